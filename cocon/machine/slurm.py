"""Calls SLURM's commands to start and stop job steps, and to requeue jobs."""

import logging
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from types import FrameType

from cocon.errors import CoConError
from cocon.files import write_text
from cocon.machine.exit_status import SIGNALS
from cocon.machine.forked_usage import LAUNCHER
from cocon.machine.gpu.cards import visible_devices
from cocon.machine.gpu.lease import take_for_step
from cocon.machine.host import allocated_nodes
from cocon.machine.process_group import PATIENCE
from cocon.system import WARNING_SIGNALS, ignore_unsupported
from cocon.text import messages

log = logging.getLogger(__name__)

#: EX_TEMPFAIL of sysexits.h: the exit code of a training after a signal, with its state saved
_TRY_AGAIN = 75
_FIRST_PORT = 20000
_PORTS = 10000
#: seconds until a controller that does not answer counts as unavailable
_TIMEOUT = 60
_COMMANDS = ("sacct", "sacctmgr", "sbatch", "scancel", "scontrol", "sinfo", "squeue", "srun", "sshare")
#: Variables that begin so are defaults of squeue and scancel. As filters, they would hide our jobs.
_FILTERS = ("SQUEUE_", "SCANCEL_")
#: wraps a command of SLURM; another node may have the configuration and the command in other places
_WRAPPER = """\
#!/bin/sh
if [ -r {file} ] || [ "$(uname -n)" = {host} ]; then
    [ -n "$SLURM_CONF" ] || export SLURM_CONF={file}
fi
exec "$(PATH={path}; command -v {name})" "$@"
"""


def ask(*command: str) -> str:
    """Run one of SLURM's commands and return its output. Only its options choose the jobs and the cluster.

    Raises:
        CoConError: with the command's error message.
    """
    environment = {name: value for name, value in os.environ.items() if not name.startswith(_FILTERS)}
    environment.pop("SLURM_CLUSTERS", None)
    environment.pop("SLURM_TIME_FORMAT", None)
    try:
        done = subprocess.run(
            command,
            env=environment,
            capture_output=True,
            text=True,
            timeout=_TIMEOUT,
            check=True,
            start_new_session=True,  # so an scancel outlasts a second Ctrl-C
        )
    except FileNotFoundError as error:
        raise CoConError(f"there is no '{command[0]}'", "run this on a machine of the cluster") from error
    except subprocess.TimeoutExpired as error:
        raise CoConError(f"SLURM did not answer '{command[0]}'", "check whether sinfo works") from error
    except subprocess.CalledProcessError as error:
        raise CoConError(f"'{' '.join(command)}' failed: {error.stderr.strip()}") from error
    return done.stdout.strip()


def drop_filters() -> None:
    """Remove the user's defaults of squeue and scancel from this process, for those who call them in it."""
    for name in [name for name in os.environ if name.startswith(_FILTERS)]:
        del os.environ[name]


def keep_configuration(folder: Path) -> None:
    """Let SLURM's commands keep ``SLURM_CONF``, by wrappers in a shared folder at the front of the path.

    Snakemake's executor deletes the variable in every job, and in Snakemake itself if that runs in one.
    """
    if not (file := os.environ.get("SLURM_CONF")):
        return
    folder = folder.absolute()
    path = os.pathsep.join(entry for entry in os.get_exec_path() if entry != str(folder))
    quoted = {"file": shlex.quote(file), "path": shlex.quote(path), "host": shlex.quote(os.uname().nodename)}
    for name in _COMMANDS:
        if shutil.which(name, path=path):
            write_text(folder / name, _WRAPPER.format(name=name, **quoted))
            with ignore_unsupported():  # such a drive gives all files one mode
                (folder / name).chmod(0o755)
    os.environ["PATH"] = f"{folder}{os.pathsep}{path}"


def _nodes_of(job: str) -> list[str]:
    nodes = ask("squeue", "--noheader", "--jobs", job, "--format", "%N")
    return ask("scontrol", "show", "hostnames", nodes).split()


def _address(node: str) -> str:
    """Return the network address that SLURM uses for a node."""
    fields = ask("scontrol", "show", "--oneliner", "node", node).split()
    return next(field.removeprefix("NodeAddr=") for field in fields if field.startswith("NodeAddr="))


def step(job: str, nodes: int, processes: int, threads: int, gpus: int, command: Sequence[str]) -> list[str]:
    """Return the ``srun`` command line that runs a command once per process, under ``cocon rank``.

    This waits for GPUs that no other step uses. It notes them in this process's environment, together with
    the address where the processes connect.

    Args:
        job: the id of the SLURM job.
        nodes: the number of nodes.
        processes: the number of processes per node.
        threads: the number of threads per process.
        gpus: the number of GPUs per node.
        command: what each process runs.

    Raises:
        CoConError: the job has too few nodes.
    """
    job_nodes = _nodes_of(job) if nodes > 1 or allocated_nodes() > 1 else []
    if nodes > max(1, len(job_nodes)):
        raise CoConError(
            f"{nodes} nodes are requested, SLURM has assigned {len(job_nodes)} to this job",
            "request more with --nodes, or lower nodes under jobs in your settings",
        )
    chosen = take_for_step(gpus, job_nodes, nodes)
    if not chosen and nodes > 1:
        chosen = job_nodes[:nodes]
    os.environ["MASTER_ADDR"] = _address(chosen[0]) if nodes > 1 else "127.0.0.1"
    options: dict[str, object] = {
        "nodes": nodes,
        "ntasks": nodes * processes,
        "ntasks-per-node": processes,
        "cpus-per-task": threads,
        # After one has failed, the others would wait for it in vain; after a signal to all, they need a
        # moment.
        "kill-on-bad-exit": 0,
        "wait": round(PATIENCE),
    }
    if chosen:
        options["nodelist"] = ",".join(chosen)
    if nodes < len(job_nodes) and (devices := visible_devices()):
        options["gpus"] = nodes * len(devices)  # or it would ask these nodes for all GPUs of the job
    srun = ["srun", "--overlap", *(f"--{name}={value}" for name, value in options.items())]
    rank = [sys.executable, "-m", "cocon", "rank", *messages.as_options()]
    return [*srun, *rank, "--gpus", str(gpus), "--", *command]


def port_of_step() -> int:
    """Return the port where the processes of this step connect; neighbouring jobs and steps get others."""
    job, number = (int(os.environ.get(name, "0")) for name in ("SLURM_JOB_ID", "SLURM_STEP_ID"))
    return _FIRST_PORT + (job + 1009 * number) % _PORTS


def run_step(job: str, command: Sequence[str]) -> int:
    """Run a :func:`step` and return its exit status.

    If SLURM stopped it and its state is saved, the job is requeued and starts again under the same
    number. A job that is being cancelled stays so, and SLURM may refuse (JobRequeue, sbatch --no-requeue).
    """
    log.debug("running %s", shlex.join(command))
    status, was_stopped_here = _run_srun(command)
    if was_stopped_here:
        return status
    try:
        if status == _TRY_AGAIN and ask("squeue", "--noheader", "--jobs", job, "--format", "%T") == "RUNNING":
            ask("scontrol", "requeue", job)
    except CoConError as error:
        log.warning("the job is not requeued: %s", error)
    return status


def _run_srun(command: Sequence[str]) -> tuple[int, bool]:
    """Return srun's exit status, and whether this process got Ctrl-C or SIGTERM meanwhile.

    srun ignores a first Ctrl-C, and kills its tasks at SIGTERM. So it is kept from both, and gets SIGUSR1 in
    their place, which it passes on. A second Ctrl-C kills the tasks.
    """
    received: list[int] = []

    def note(number: int, frame: FrameType | None) -> None:
        received.append(number)

    for number in SIGNALS:  # before srun starts, or a stop at that moment would leave it running
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, note)
    srun = subprocess.Popen(command, start_new_session=True, env=os.environ | {LAUNCHER: str(os.getpid())})

    def signal_when(is_due: Callable[[], bool], number: int) -> None:
        while srun.poll() is None and not is_due():
            time.sleep(0.1)
        srun.send_signal(number)  # does nothing once it has ended

    signal_when(lambda: bool(received), WARNING_SIGNALS[0])
    signal_when(lambda: received.count(signal.SIGINT) > 1, signal.SIGTERM)
    return srun.wait(), bool(received)
