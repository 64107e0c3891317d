"""Starts, signals and ends the processes of a job on one machine.

torchrun would kill them 30 s after a signal, before a large state is saved, and would hide their exit status
and their message behind its own.
"""

import contextlib
import logging
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from types import FrameType
from typing import IO, NoReturn

from cocon import system
from cocon.errors import CoConError
from cocon.machine.gpu import lease
from cocon.machine.gpu.errors import CROWDED, sharing_jobs

log = logging.getLogger(__name__)

#: names the socket on which the first process waits for the others
LISTENER = "COCON_LISTENER"
#: exit status of a process that has lost contact with the others (EX_UNAVAILABLE of sysexits.h)
LOST = 69
#: seconds that the other processes get to end, once one has failed or stopped
PATIENCE = 60.0
_SIGNALS = (signal.SIGINT, signal.SIGTERM, *system.WARNING_SIGNALS)
_HOST = "127.0.0.1"
_POLL_SECONDS = 0.05
_SHOWN_BYTES = 20_000
_Process = subprocess.Popen[bytes]


def run_on_gpus(
    command: Sequence[str], gpus: int, jobs_per_gpu: int, memory_mb: int, processes: int = 1
) -> NoReturn:
    """Lease GPUs, run a command, and exit with its status; see :func:`cocon.machine.gpu.lease.take`.

    A command that runs out of memory beside other jobs is repeated alone. A single process that has its GPU
    to itself replaces this one.
    """
    locks = lease.take(gpus, jobs_per_gpu, memory_mb << 20)
    if processes == 1 and not (locks and sharing_jobs() > 1):
        become(command)
    status = run_together(processes, command)
    if status != CROWDED:
        raise SystemExit(status)
    log.warning("the job is repeated with the GPU to itself")
    for lock in locks:
        lock.release()
    run_on_gpus(command, gpus, 1, memory_mb, processes)


def run_together(count: int, command: Sequence[str]) -> int:
    """Run a command in ``count`` processes, with torchrun's variables in their environments.

    Every stop signal goes to all of them. The first one writes to this process's standard error; of the
    others, only the output of the first to fail is shown.

    Raises:
        CoConError: there is no such command.

    Returns:
        0 when all have ended well. Otherwise the exit status of the process that failed first, with 128
        added to the number of a signal; those that failed because it was gone do not count.
    """
    processes: list[_Process] = []
    signals: list[int] = []

    def forward(number: int, frame: FrameType | None) -> None:
        signals.append(number)
        for process in processes:
            process.send_signal(number)

    with contextlib.ExitStack() as stack:
        stack.callback(_kill, processes)
        for number in _SIGNALS:
            stack.callback(signal.signal, number, signal.signal(number, forward))
        errors = [stack.enter_context(tempfile.TemporaryFile()) for _ in range(count)]
        # Once all are started the listener is the first process's, and gone when that is gone.
        with socket.create_server((_HOST, 0)) as listener:
            for rank in range(count):
                if not signals:
                    processes.append(_start(command, rank, count, listener, errors[rank]))
        failed = _wait(processes)
        if not failed:
            return 0 if len(processes) == count else 128 + signal.SIGTERM
        causes = [rank for rank, status in failed.items() if status != LOST] or list(failed)
        rank = 0 if 0 in causes else causes[0]
        _tell(rank, count, failed[rank], errors[rank])
        return failed[rank] if failed[rank] > 0 else 128 - failed[rank]


def _start(
    command: Sequence[str], rank: int, count: int, listener: socket.socket, errors: IO[bytes]
) -> _Process:
    variables = {
        "RANK": rank,
        "LOCAL_RANK": rank,
        "WORLD_SIZE": count,
        "LOCAL_WORLD_SIZE": count,
        "MASTER_ADDR": _HOST,
        "MASTER_PORT": listener.getsockname()[1],
        LISTENER: listener.fileno(),
    }
    os.set_inheritable(listener.fileno(), rank == 0)
    try:
        process = subprocess.Popen(
            command,
            env=os.environ | {name: str(value) for name, value in variables.items()},
            stderr=errors if rank else None,
            close_fds=False,  # the GPUs are leased as long as one process has the locks open
            start_new_session=True,  # Ctrl-C comes once, from here
            preexec_fn=system.end_with_parent,
        )
    except OSError as error:
        raise CoConError(f"'{command[0]}' cannot be run: {error.strerror}") from error
    log.debug("process %d of %d is %d: %s", rank, count, process.pid, shlex.join(command))
    return process


def _wait(processes: Sequence[_Process]) -> dict[int, int]:
    """Wait for the processes, and return the status of each failed one by rank, in the order of failure.

    Those that still run :data:`PATIENCE` seconds after the first failure are killed.
    """
    ended: dict[int, int] = {}
    deadline = float("inf")
    while len(ended) < len(processes) and time.monotonic() <= deadline:
        time.sleep(_POLL_SECONDS)
        for rank, process in enumerate(processes):
            if (status := process.poll()) is not None:
                ended[rank] = status
        if any(ended.values()):
            deadline = min(deadline, time.monotonic() + PATIENCE)
    _kill(processes)
    return {rank: status for rank, status in ended.items() if status}


def _kill(processes: Sequence[_Process]) -> None:
    for process in processes:
        process.kill()
        process.wait()


def _tell(rank: int, count: int, status: int, errors: IO[bytes]) -> None:
    """Say why a process has failed, unless it is the first one and has said so itself."""
    if status < 0:
        log.error("cocon launch: process %d of %d was ended by %s", rank, count, signal.Signals(-status).name)
        if status == -signal.SIGKILL:
            log.error("  hint: the kernel does this when memory runs out; look at `dmesg`")
    elif rank:
        log.error("cocon launch: process %d of %d ended with status %d:", rank, count, status)
    if rank:
        errors.seek(max(0, errors.seek(0, os.SEEK_END) - _SHOWN_BYTES))
        shutil.copyfileobj(errors, sys.stderr.buffer)
        sys.stderr.flush()


def become(command: Sequence[str]) -> NoReturn:
    """Replace this process by a command.

    Raises:
        CoConError: there is no such command.
    """
    log.debug("running %s", shlex.join(command))
    try:
        os.execvp(command[0], list(command))
    except OSError as error:
        raise CoConError(f"'{command[0]}' cannot be run: {error.strerror}") from error
