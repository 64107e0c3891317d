"""The jobs of a run in SLURM's queue: what has become of them, and their cancellation."""

import logging
import shutil
import time
from contextlib import suppress
from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.exit_status import stops_postponed
from cocon.machine.slurm import ask

log = logging.getLogger(__name__)

COMPLETED = "COMPLETED"
#: our state for a job that the controller no longer lists, as it does MinJobAge seconds after its end
FORGOTTEN = "FORGOTTEN"
#: our state for a job that does not start until somebody releases it
HELD = "HELD"
#: the states that a job leaves only if it is requeued; see JOB STATE CODES in squeue(1)
FINAL_STATES = (
    "BOOT_FAIL",
    "CANCELLED",
    COMPLETED,
    "DEADLINE",
    "FAILED",
    FORGOTTEN,
    "NODE_FAIL",
    "OUT_OF_MEMORY",
    "PREEMPTED",
    "TIMEOUT",
)
_HELD_STATES = ("REQUEUE_HOLD", "RESV_DEL_HOLD", "SPECIAL_EXIT")
#: seconds that cancelled jobs get to leave the queue
_PATIENCE = 300


def job_states(name: str, *, on_all_clusters: bool = False) -> dict[str, str]:
    """Return the state of each job of this name that the controller remembers, by its number.

    Raises:
        CoConError: the controller does not answer.
    """
    # Without these options, a job of a hidden partition, an array or another cluster would seem forgotten.
    scope = ["--all", "--array", "--clusters=all" if on_all_clusters else "--federation"]
    states = {}
    for row in ask(
        "squeue", *scope, "--states=all", "--noheader", "--name", name, "--format=%i|%T|%r"
    ).splitlines():
        number, _, rest = row.partition("|")
        state, _, reason = rest.partition("|")
        if state in _HELD_STATES or (state == "PENDING" and "held" in reason.lower()):
            states[number] = HELD
        elif state != "REVOKED":  # the cluster that has taken the job over has its own row
            states[number] = state
    return states


def cancel_jobs(folder: Path) -> list[str]:
    """Cancel the jobs that runs have submitted from a working folder, and wait for their end.

    The caller must hold the folder's lock. Little is lost: an extraction resumes at the video, and a training
    at the checkpoint that it writes when it is cancelled.

    Returns:
        the numbers of the jobs; none on a machine without SLURM.

    Raises:
        CoConError: the controller does not answer, or they do not end.
    """
    if not shutil.which("squeue"):
        return []
    cancelled = _cancel_once(folder)
    if not cancelled:
        return []
    log.warning("waiting for the end of cancelled SLURM jobs: %s", " ".join(cancelled))
    deadline = time.monotonic() + _PATIENCE
    while left := _cancel_once(folder):
        if time.monotonic() > deadline:
            raise CoConError(f"cancelled jobs are still running: {' '.join(left)}", "see squeue --me")
        time.sleep(2)
    return cancelled


def _cancel_once(folder: Path) -> list[str]:
    """Cancel a folder's jobs, which Snakemake's executor has given the comment ``rule_<name>...``."""
    numbers = []
    with stops_postponed():
        for row in ask("squeue", "--me", "--all", "--noheader", "--format", "%i|%k|%Z").splitlines():
            number, comment, working_folder = row.split("|", 2)
            if comment.startswith("rule_") and Path(working_folder) == folder.resolve():
                numbers.append(number)
        if numbers:
            with suppress(CoConError):  # one has just ended; the queue tells what is left
                ask("scancel", *numbers)
    return numbers
