"""The jobs of a run in SLURM's queue: what has become of them, and their cancellation."""

import logging
import os
import shutil
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from cocon.errors import CoConError
from cocon.machine.exit_status import stops_postponed
from cocon.machine.slurm import ask

log = logging.getLogger(__name__)

#: our name for the cluster of this machine, with any that are in a federation with it
OWN_CLUSTER = ""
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


def default_clusters() -> set[str]:
    """Return the clusters to which sbatch may send a job that names none."""
    named = ",".join(os.environ.get(name, "") for name in ("SBATCH_CLUSTERS", "SLURM_CLUSTERS"))
    return set(filter(None, named.split(","))) or {OWN_CLUSTER}


def job_states(name: str, clusters: Collection[str]) -> dict[str, str]:
    """Return the state of each job of this name that these clusters remember, by its number.

    Raises:
        CoConError: a controller does not answer.
    """
    options = ("--array", "--states=all", "--name", name, "--format=%i|%T|%r")
    rows = [row for cluster in _each_of(clusters) for row in _queue(cluster, *options)]
    states = {}
    for row in rows:
        number, _, rest = row.partition("|")
        state, _, reason = rest.partition("|")
        if state in _HELD_STATES or (state == "PENDING" and "held" in reason.lower()):
            states[number] = HELD
        elif state != "REVOKED":  # the cluster that has taken the job over has its own row
            states[number] = state
    return states


def cancel_jobs(folder: Path, clusters: Collection[str] = (OWN_CLUSTER,)) -> list[str]:
    """Cancel the jobs that runs have submitted from a working folder to clusters, and wait for their end.

    The caller must hold the folder's lock. Little is lost: an extraction resumes at the video, and a training
    at the checkpoint that it writes when it is cancelled.

    Returns:
        the numbers of the jobs; none on a machine without SLURM.

    Raises:
        CoConError: a controller does not answer, or they do not end.
    """
    if not shutil.which("squeue"):
        return []
    cancelled = _cancel_once(folder, clusters)
    if not cancelled:
        return []
    log.warning("waiting for the end of cancelled SLURM jobs: %s", " ".join(cancelled))
    deadline = time.monotonic() + _PATIENCE
    while left := _cancel_once(folder, clusters):
        if time.monotonic() > deadline:
            raise CoConError(f"cancelled jobs are still running: {' '.join(left)}", "see squeue --me")
        time.sleep(2)
    return cancelled


def _cancel_once(folder: Path, clusters: Collection[str]) -> list[str]:
    """Cancel a folder's jobs, which Snakemake's executor has given the comment ``rule_<name>...``."""
    cancelled = []
    with stops_postponed():
        for cluster in _each_of(clusters):  # one at a time, since each has its own numbers
            numbers = []
            for row in _queue(cluster, "--me", "--format", "%i|%k|%Z"):
                number, _, rest = row.partition("|")
                comment, _, working_folder = rest.partition("|")
                if comment.startswith("rule_") and Path(working_folder) == folder.resolve():
                    numbers.append(number)
            if numbers:
                scope = [] if cluster == OWN_CLUSTER else [f"--clusters={cluster}"]
                with suppress(CoConError):  # one has just ended; the queue tells what is left
                    ask("scancel", *scope, *numbers)
            cancelled += numbers
    return cancelled


def _each_of(clusters: Collection[str]) -> list[str]:
    """Return the names of clusters, with those for which SLURM's ``all`` stands."""
    names = set(clusters) - {"all"}
    if "all" in clusters:
        names.update(
            ask("sacctmgr", "--noheader", "--parsable2", "list", "clusters", "format=cluster").split()
        )
    return sorted(names)


def _queue(cluster: str, *options: str) -> list[str]:
    """Return squeue's rows for a cluster and its hidden partitions, in a format with bars between fields."""
    scope = "--federation" if cluster == OWN_CLUSTER else f"--clusters={cluster}"
    lines = ask("squeue", scope, "--all", "--noheader", *options).splitlines()
    return [line for line in lines if "|" in line]  # despite --noheader, a line may name the cluster
