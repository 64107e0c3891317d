"""Calls of SLURM's own commands: job steps, requeueing, orphans; only on a machine that has them."""

import logging
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.process_group import PATIENCE
from cocon.text import messages

log = logging.getLogger(__name__)

#: of sysexits.h: exit code of a training after a signal, with its state saved
_TRY_AGAIN = 75
_FIRST_PORT, _PORTS = 20000, 10000
#: seconds until a controller that does not answer counts as unavailable
_TIMEOUT = 60


def ask(*command: str) -> str:
    """The output of one of SLURM's commands.

    Raises:
        CoConError: with the command's error message.
    """
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT, check=True)
    except FileNotFoundError as error:
        raise CoConError(f"there is no '{command[0]}'", "run this on a machine of the cluster") from error
    except subprocess.TimeoutExpired as error:
        raise CoConError(f"SLURM did not answer '{command[0]}'", "check whether sinfo works") from error
    except subprocess.CalledProcessError as error:
        raise CoConError(f"'{' '.join(command)}' failed: {error.stderr.strip()}") from error
    return done.stdout.strip()


def _first_address(job: str) -> str:
    """The network address, as SLURM itself uses it, of the node where rank 0 of a job runs."""
    nodes = ask("squeue", "--noheader", "--jobs", job, "--format", "%N")
    first = ask("scontrol", "show", "hostnames", nodes).split()[0]
    fields = ask("scontrol", "show", "--oneliner", "node", first).split()
    return next(field.removeprefix("NodeAddr=") for field in fields if field.startswith("NodeAddr="))


def step(job: str, nodes: int, processes: int, threads: int, gpus: int, command: Sequence[str]) -> list[str]:
    """The command as a job step, once per process; ``cocon rank`` sets the rank of each.

    ``processes`` and ``gpus`` are those of a node, ``threads`` those of a process. With several processes,
    sets the address where they connect in this process's environment.
    """
    count = nodes * processes
    if count > 1:
        os.environ["MASTER_ADDR"] = _first_address(job)
        os.environ["MASTER_PORT"] = str(_FIRST_PORT + int(job) % _PORTS)
    options = {
        "nodes": nodes,
        "ntasks": count,
        "ntasks-per-node": processes,
        "cpus-per-task": threads,
        # After one has failed, the others would wait for it in vain; after a signal to all, they need a
        # moment.
        "kill-on-bad-exit": 0,
        "wait": round(PATIENCE),
    }
    srun = ["srun", "--overlap", *(f"--{name}={value}" for name, value in options.items())]
    rank = [sys.executable, "-m", "cocon", "rank", *messages.as_options()]
    return [*srun, *rank, "--gpus", str(gpus), "--", *command]


def run_step(job: str, command: Sequence[str]) -> int:
    """Run a :func:`step` and return its exit status.

    If it stopped with its state saved, the job goes back into the queue and starts again under the same
    number. A job that is being cancelled stays so, and SLURM may refuse (JobRequeue, sbatch --no-requeue).
    """
    log.debug("running %s", shlex.join(command))
    status = subprocess.call(command)
    try:
        if status == _TRY_AGAIN and ask("squeue", "--noheader", "--jobs", job, "--format", "%T") == "RUNNING":
            ask("scontrol", "requeue", job)
    except CoConError as error:
        log.warning("the job is not requeued: %s", error)
    return status


def cancel_orphans(folder: Path) -> list[str]:
    """Cancel the SLURM jobs that a killed run has left behind for its working folder, and wait for their end.

    They are identified by their working folder and by the comment that Snakemake's executor gives to a job,
    ``rule_<name>...``. Two runs that write the same files would be worse than the minutes that are lost:
    extraction resumes at the video, training at the checkpoint that it writes when it is cancelled.

    Returns:
        the numbers of the jobs.

    Raises:
        CoConError: they do not end.
    """
    home = folder.resolve()

    def left() -> list[str]:
        rows = ask("squeue", "--me", "--noheader", "--format", "%i|%k|%Z").splitlines()
        jobs = (row.split("|", 2) for row in rows)
        return [
            number for number, comment, where in jobs if comment.startswith("rule_") and Path(where) == home
        ]

    orphans = left()
    if orphans:
        ask("scancel", *orphans)
    deadline = time.monotonic() + 300
    while orphans and left():
        if time.monotonic() > deadline:
            raise CoConError(
                f"jobs of an earlier run are still running: {' '.join(orphans)}", "see squeue --me"
            )
        time.sleep(1)
    return orphans
