"""A fork server for the jobs of a workflow on one machine, so that torch is imported once and not by each.

:func:`preload_jobs` starts the server and puts its clients ``cocon`` and ``view-extractors`` on the path, see
:mod:`cocon.machine.preloader_client`. The socket is in a folder that only this user can enter. For a request
the server imports what the command needs and forks a supervisor, which forks the job, passes the client's
signals on and returns the exit status. A job is a process of its own, and ends if its client is killed.
"""

import ast
import atexit
import contextlib
import fcntl
import functools
import gc
import importlib
import inspect
import logging
import marshal
import os
import runpy
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import weakref
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from cocon import system
from cocon.machine import forked_usage, preloader_client
from cocon.machine.gpu.cards import visible_devices
from cocon.machine.host import available_cores
from cocon.registry.commands import all_commands
from cocon.registry.plugins import installed_plugins

log = logging.getLogger(__name__)

#: the file descriptor of standard input, which becomes readable when the workflow ends
_STDIN = 0
#: by the name of a client, the module that it runs
_CLIENTS = {"cocon": "cocon", "view-extractors": "view_extractors"}
#: What most extractions import. ONNX Runtime is not among them, since it may start a thread.
_OF_EXTRACTIONS = (
    "view_extractors.cli",
    "view_extractors.mask.selfie",
    "view_extractors.pose.movenet",
    "view_extractors.flow.tvl1.extractor",
    "numba",
)
#: the folder of this process's server, once it has one
_started: list[Path] = []


def preload_jobs(expected: Sequence[str] = ()) -> None:
    """Until this process ends, fork our commands that it starts; where that is unsafe, do nothing.

    CUDA does not survive a fork, nor do the system libraries of macOS; SLURM signals and accounts for the
    processes of a job itself. ``COCON_PRELOAD=0`` turns it off.

    Args:
        expected: commands whose modules the server imports while it waits, if this call starts it.
    """
    unsafe = not system.CAN_FORK or visible_devices() or "SLURM_JOB_ID" in os.environ
    if unsafe or os.environ.get("COCON_PRELOAD") == "0":
        return
    with contextlib.suppress(OSError):  # no temporary folder, or one whose name is too long for a socket
        if not _started:
            stack = contextlib.ExitStack()
            atexit.register(stack.close)
            _started.append(stack.enter_context(server(["-m", __name__, *expected], _CLIENTS)))
        os.environ["PATH"] = os.pathsep.join([str(_started[0]), os.environ.get("PATH", os.defpath)])


@contextlib.contextmanager
def server(program: Sequence[str], clients: Mapping[str, str], **environment: str) -> Iterator[Path]:
    """Run a server until the block or this process ends; jobs that have begun run to their end.

    Args:
        program: arguments of Python that call :func:`serve`.
        clients: by the name of a command, the module that it runs.
        **environment: further variables of the server.

    Yields:
        The folder of the commands.
    """
    with tempfile.TemporaryDirectory(prefix="cocon", ignore_cleanup_errors=True) as temporary:
        folder = Path(temporary)
        address = f"{temporary}/socket"
        (folder / forked_usage.FILE).touch()
        for name, module in clients.items():
            client = [sys.executable, "-IS", preloader_client.__file__, address, sys.executable, module]
            (folder / name).write_bytes(os.fsencode(f'#!/bin/sh\nexec {shlex.join(client)} "$@"\n'))
            (folder / name).chmod(0o700)
        one_thread = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS"), "1")
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(address)
            listener.listen()
            process = subprocess.Popen(
                [sys.executable, "-P", *program, str(listener.fileno())],
                env=os.environ | one_thread | environment,
                pass_fds=[listener.fileno()],
                stdin=subprocess.PIPE,  # the server ends when this pipe is closed
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,  # signals of a terminal reach a job once, through its client
            )
        try:
            yield folder
        finally:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.communicate(timeout=5)


def import_command(command: Sequence[str]) -> Sequence[str]:
    """Import what a module with its arguments is likely to need, and return the commands that follow it."""
    installed_plugins()  # searched once here; each job loads them itself
    is_extraction = command[0] == "view_extractors"
    for name in _OF_EXTRACTIONS if is_extraction else _modules_of(command[1]):
        importlib.import_module(name)
        if name == "numba":
            _start_numba()
    return () if is_extraction else all_commands()[command[1]].followed_by


@functools.cache
def _start_numba() -> None:
    """Fill numba's registries, which takes 0.4 s of the first call of any kernel, even of a cached one."""
    from numba.core.registry import cpu_target

    cpu_target.target_context.refresh()


@functools.cache
def _modules_of(command: str) -> list[str]:
    """Return the modules that the functions of a command of ``cocon`` import."""
    entry = all_commands()[command]
    tree = ast.parse(inspect.getsource(importlib.import_module(entry.module)))
    named = [node.module or "" for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)]
    return ["cocon.cli", *(name for name in named if name.startswith("cocon.")), *entry.slow_imports]


def serve(prepare: Callable[[Sequence[str]], Sequence[str] | None], expected: Sequence[str] = ()) -> NoReturn:
    """Answer requests on the socket whose descriptor is the last argument, until standard input ends.

    Args:
        prepare: imports what a command needs; it gets the module and its arguments, and may return further
            expected commands.
        expected: commands of ``cocon`` whose modules are imported while no request waits.
    """
    status = [1]  # a list, so that a job can set the exit status that _leave reads later
    atexit.register(_leave, status)  # before any library's, so that it runs after them
    listener = socket.socket(fileno=int(sys.argv[-1]))
    folder = os.path.dirname(listener.getsockname())
    ahead = deque(expected)
    while _STDIN not in _wait(listener, ahead):
        with listener.accept()[0] as client:
            size, files, *_ = socket.recv_fds(client, 8, 250)
            with contextlib.suppress(EOFError):  # the client was killed
                asker, *request = marshal.loads(client.recv(int.from_bytes(size), socket.MSG_WAITALL))
                command = request[0]  # the rest are the further arguments of _run
                with contextlib.suppress(Exception):  # the job meets the same error, and reports it
                    ahead.extend(prepare(command) or ())
                if len(os.listdir("/proc/self/task")) > 1:  # a library has started a thread: no more forks
                    break
                gc.freeze()  # or a job's garbage collection would copy every page
                _keep_finalisers_from_jobs()
                if os.fork() == 0:
                    listener.close()
                    _supervise(client, asker, files, Path(folder))
                    status[0] = _run(files, *request)
                    sys.exit()  # waits for its threads, and ends in _leave
        for file in files:
            os.close(file)
        with contextlib.suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
    else:
        shutil.rmtree(folder, ignore_errors=True)  # the workflow cannot if it was killed
    listener.close()
    with contextlib.suppress(ChildProcessError):
        while os.wait():  # so that their CPU time counts as the workflow's
            pass
    os._exit(0)


def _wait(listener: socket.socket, expected: deque[str]) -> list[int]:
    """Import for expected commands until standard input or the socket can be read; returns which."""
    while not (ready := select.select([_STDIN, listener.fileno()], [], [], 0 if expected else None)[0]):
        with contextlib.suppress(Exception):  # the job meets the same error, and reports it
            import_command(["cocon", expected.popleft()])
    return ready


def _keep_finalisers_from_jobs() -> None:
    """Stop jobs from running the server's finalisers at exit; those of torch take 0.1 s."""
    for finaliser in list(getattr(weakref.finalize, "_registry", ())):
        finaliser.atexit = False


def _supervise(client: socket.socket, asker: int, files: Sequence[int], folder: Path) -> None:
    """Fork the job, and return in it; this process stands between it and its client, the ``asker``."""
    try:
        client.sendall(b"\0")
        if not client.recv(1):
            os._exit(0)
        job = os.fork()
        with contextlib.suppress(OSError):
            os.setpgid(job, 0)  # in both processes, so that it holds before either goes on
        if job == 0:
            client.close()
            return
        for file in files:
            os.close(file)
        threading.Thread(target=_forward_signals, args=(client, job), daemon=True).start()
        client.sendall(b"%d\n" % forked_usage.wait_and_note(job, asker, folder))
    except OSError:  # the client is gone
        pass
    os._exit(0)


def _forward_signals(client: socket.socket, job: int) -> None:
    """Pass the client's signals on to the job, and kill the job when the client is gone."""
    with contextlib.suppress(OSError):
        while received := client.recv(1):
            number = signal.SIGSTOP if received[0] == signal.SIGTSTP else received[0]
            if number in (signal.SIGTERM, signal.SIGUSR1):
                os.kill(job, number)
            else:  # a terminal would signal the whole process group
                os.killpg(job, number)
    with contextlib.suppress(OSError):
        os.killpg(job, signal.SIGKILL)


def _run(
    files: list[int],
    command: list[str],
    folder: str,
    environment: Any,
    numbers: list[int],
    ignored: list[int],
) -> int:
    """Take the client's files, environment and folder, and run the module; returns the exit status.

    ``files`` are the received descriptors, and ``numbers`` their numbers in the client. ``ignored`` lists the
    signals that the client ignores.
    """
    for signal_number in preloader_client.SIGNALS:
        default = signal.default_int_handler if signal_number == signal.SIGINT else signal.SIG_DFL
        signal.signal(signal_number, signal.SIG_IGN if signal_number in ignored else default)
    copies = [fcntl.fcntl(file, fcntl.F_DUPFD, max(*files, *numbers) + 1) for file in files]
    for file in files:
        os.close(file)
    for number, copy in zip(numbers, copies, strict=True):
        os.dup2(copy, number)
        os.close(copy)
    sys.stdin = open(0, closefd=False)  # noqa: SIM115
    sys.stdout = open(1, "w", closefd=False)  # noqa: SIM115
    sys.stderr = open(2, "w", buffering=1, errors="backslashreplace", closefd=False)  # noqa: SIM115
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = command
    try:
        os.chdir(folder)
        _restore_threads()
        runpy.run_module(command[0], run_name="__main__", alter_sys=True)
    except SystemExit as end:
        if isinstance(end.code, int | None):
            return end.code or 0
        log.error("%s", end.code)
        return 1
    except BaseException as error:
        sys.excepthook(type(error), error, error.__traceback__)
        return 1
    return 0


def _restore_threads() -> None:
    """Give loaded libraries the threads that the job's variables ask for: they have read the server's."""

    def asked(*variables: str) -> int:
        values = (os.environ.get(name, "") for name in variables)
        return next((int(text) for text in values if text.isdecimal() and int(text)), available_cores())

    limits = {
        "openmp": asked("OMP_NUM_THREADS"),
        "blas": asked("OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "OMP_NUM_THREADS"),
    }
    if max(limits.values()) > 1:
        from threadpoolctl import threadpool_limits

        threadpool_limits(limits)
        if torch := sys.modules.get("torch"):
            torch.set_num_threads(limits["openmp"])


def _leave(status: Sequence[int]) -> None:
    """Exit without freeing what was imported, which takes longer than most jobs."""
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(OSError, ValueError):
            stream.flush()
    os._exit(status[0])


if __name__ == "__main__":
    serve(import_command, sys.argv[1:-1])
