"""SLURM's queue: its partitions, what has become of the jobs of a run, and their cancellation."""

import logging
import math
import os
import re
import shutil
import time
from collections.abc import Collection
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.machine.exit_status import stops_postponed
from cocon.machine.slurm import ask

log = logging.getLogger(__name__)

#: our name for the cluster of this machine, with any that are in a federation with it
OWN_CLUSTER = ""
#: our name for the partition that a job gets if it names none
DEFAULT_PARTITION = "(default)"
PENDING = "PENDING"
RUNNING = "RUNNING"
COMPLETED = "COMPLETED"
CANCELLED = "CANCELLED"
FAILED = "FAILED"
OUT_OF_MEMORY = "OUT_OF_MEMORY"
TIMEOUT = "TIMEOUT"
#: our state for a job that the controller no longer lists, as it does MinJobAge seconds after its end
FORGOTTEN = "FORGOTTEN"
#: our state for a job that does not start until somebody releases it
HELD = "HELD"
#: the states that a job leaves only if it is requeued; see JOB STATE CODES in squeue(1)
FINAL_STATES = (
    *(CANCELLED, COMPLETED, FAILED, FORGOTTEN, OUT_OF_MEMORY, TIMEOUT),
    *("BOOT_FAIL", "DEADLINE", "NODE_FAIL", "PREEMPTED"),
)
_HELD_STATES = ("REQUEUE_HOLD", "RESV_DEL_HOLD", "SPECIAL_EXIT")
#: seconds that cancelled jobs get to leave the queue
_PATIENCE = 300


class JobState(NamedTuple):
    """The state of a job, its reason, such as Priority, and its times since 1970; 0 if they are to come."""

    name: str
    reason: str = ""
    node: str = ""
    partition: str = ""
    submitted: float = 0.0
    started: float = 0.0
    ended: float = 0.0

    @property
    def is_final(self) -> bool:
        """Whether the job has left the queue."""
        return self.name in FINAL_STATES


class Partition(NamedTuple):
    """A partition, the most minutes that a job may ask for in it, and the memory of its largest node."""

    name: str
    minutes: float = math.inf
    memory_mb: float = math.inf


def partitions() -> dict[str, Partition]:
    """Return the partitions of this machine's cluster by name; none if SLURM is not there to ask."""
    if default_clusters() != {OWN_CLUSTER}:
        return {}
    try:
        rows = ask("sinfo", "--noheader", "--exact", "--sort=m", "--format=%P|%l|%m").splitlines()
    except CoConError:
        return {}
    by_name = {}
    for row in rows:  # one for each kind of node, the largest last
        name, limit, memory, *_ = f"{row}||".split("|")
        partition = Partition(name.removesuffix("*"), _minutes_of(limit), float(memory.strip("+") or "inf"))
        by_name[partition.name] = partition
        if name.endswith("*"):
            by_name[DEFAULT_PARTITION] = partition
    return by_name


def _minutes_of(limit: str) -> float:
    """Return the minutes of a limit such as 2-00:00:00, 4:00:00, 30:00 or infinite."""
    match = re.fullmatch(r"(?:(\d+)-)?(?:(\d+):)?(\d+):\d+", limit.strip())
    if not match:
        return math.inf
    days, hours, minutes = map(int, match.groups("0"))
    return (24 * days + hours) * 60 + minutes


def default_clusters() -> set[str]:
    """Return the clusters to which sbatch may send a job that names none."""
    named = ",".join(os.environ.get(name, "") for name in ("SBATCH_CLUSTERS", "SLURM_CLUSTERS"))
    return set(filter(None, named.split(","))) or {OWN_CLUSTER}


def job_states(name: str, clusters: Collection[str]) -> dict[str, JobState]:
    """Return the state of each job of this name that these clusters remember, by its number.

    Raises:
        CoConError: a controller does not answer.
    """
    states = {}
    for number, fields in _jobs_named(name, clusters, "%T|%r|%N|%P|%V|%S|%e"):
        state, reason, node, partition, *times = f"{fields}||||||".split("|")[:7]
        submitted, started, ended = map(_seconds_of, times)
        if state in _HELD_STATES or (state == PENDING and "held" in reason.lower()):
            state = HELD
        if state != "REVOKED":  # the cluster that has taken the job over has its own row
            # In the place of times that are to come, squeue has its forecasts.
            started = started if node else 0.0
            ended = ended if state in FINAL_STATES else 0.0
            states[number] = JobState(
                state, reason.removeprefix("None"), node, partition, submitted, started, ended
            )
    return states


def _seconds_of(moment: str) -> float:
    """Return the seconds since 1970 of a time such as 2026-05-04T10:00:00, and 0 for N/A."""
    return datetime.fromisoformat(moment).timestamp() if moment[:1].isdigit() else 0.0


def job_comments(name: str, clusters: Collection[str]) -> dict[str, str]:
    """Return the comment of each job of this name that these clusters have accepted, by its number.

    Failed jobs are left out, since SLURM also lists some that it has refused as such.

    Raises:
        CoConError: a controller does not answer.
    """
    comments = {}
    for number, fields in _jobs_named(name, clusters, "%k|%T"):
        comment, _, state = fields.rpartition("|")
        if state != FAILED:
            comments[number] = comment
    return comments


def _jobs_named(name: str, clusters: Collection[str], fields: str) -> list[tuple[str, str]]:
    """Return the number of each job of a name, with some fields in squeue's format."""
    options = ("--array", "--states=all", "--name", name, f"--format=%i|{fields}")
    rows = (row.partition("|") for cluster in _each_of(clusters) for row in _queue(cluster, *options))
    return [(number, rest) for number, _, rest in rows]


def cancel_jobs(
    folder: Path, clusters: Collection[str] = (OWN_CLUSTER,), spared: Collection[str] = ()
) -> list[str]:
    """Cancel the jobs of a working folder on some clusters, but for the ``spared``, and wait for their end.

    The caller must hold the folder's lock. Little is lost: an extraction resumes at the video, and a training
    at the checkpoint that it writes when it is cancelled.

    Returns:
        the numbers of the jobs; none on a machine without SLURM.

    Raises:
        CoConError: a controller does not answer, or they do not end.
    """
    if not shutil.which("squeue"):
        return []
    cancelled = _cancel_once(folder, clusters, spared)
    if not cancelled:
        return []
    log.info("waiting for the end of cancelled SLURM jobs: %s", " ".join(cancelled), extra={"decision": True})
    deadline = time.monotonic() + _PATIENCE
    while left := _cancel_once(folder, clusters, spared):
        if time.monotonic() > deadline:
            raise CoConError(f"cancelled jobs are still running: {' '.join(left)}", "see squeue --me")
        time.sleep(2)
    return cancelled


def _cancel_once(folder: Path, clusters: Collection[str], spared: Collection[str]) -> list[str]:
    """Cancel a folder's jobs, which Snakemake's executor has given the comment ``rule_<name>...``."""
    cancelled = []
    with stops_postponed():
        for cluster in _each_of(clusters):  # one at a time, since each has its own numbers
            numbers = []
            for row in _queue(cluster, "--me", "--format", "%i|%k|%Z"):
                number, _, rest = row.partition("|")
                comment, _, working_folder = rest.partition("|")
                is_ours = comment.startswith("rule_") and Path(working_folder) == folder.resolve()
                if is_ours and number not in spared:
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
