"""Tells from SLURM's own words whether a job that it refuses, or keeps pending, can start later.

The words are those of sbatch's errors, and of JOB REASON CODES in squeue(1).
"""

import re
from enum import Enum

#: The reason of any job that exceeds its partition, until the scheduler has looked at it and names the limit.
VAGUE_REASON = "PartitionConfig"
#: The controller is busy, down or being replaced, or takes no jobs for the moment.
_UNAVAILABLE = re.compile(
    r"Unable to contact slurm controller|Socket timed out|Unexpected message received|Zero Bytes were"
    r"|Communication (connection|shutdown) failure|Message (send|receive) failure|Transport endpoint"
    r"|Connection (refused|reset|timed out)|in standby mode|temporarily un(available|able)|try again"
    r"|System submissions disabled|Required partition not available",
    re.IGNORECASE,
)
#: The user, the account or the cluster has as many jobs as it may.
_FULL_QUEUE = re.compile(r"(Max|Grp)SubmitJob|queue full")
#: This ends a refusal for any limit of an account. The line before it usually says which.
_ANY_LIMIT = "violates accounting/QOS policy"
#: Reasons of a pending job that only the cluster's administrators can remove.
_UNUSUAL = re.compile(r"Partition(Down|Inactive)|Invalid(Account|QOS)|ReqNodeNotAvail")


class Obstacle(Enum):
    """What has to change before a job can start, with SLURM's words for it. The first that matches counts."""

    TIME = r"PartitionTimeLimit|Max(WallDuration|\w+Minutes)PerJob|time limit is invalid"
    MEMORY = r"MaxMem(ory)?Per(Job|Node|Limit)|Memory specification can not|Memory required by task"
    CORES = r"MaxCpuPer(Job|Node)|CPU count|More processors requested"
    NODES = r"PartitionNodeLimit|MaxNodePerJob|Node count specification"
    GPUS = r"MaxGRESPer(Job|Node)"
    OPTION_FOR_GPUS = r"GRES option unsupported"
    PARTITION = (
        r"PartitionConfig|BadConstraints|QOSMin|Max\w+Per(Job|Node)|node configuration is not available"
        r"|Invalid (feature|generic resource)"
    )
    ACCESS = (
        r"(QOS|Account)NotAllowed|[Ii]nvalid (partition|account|qos)|No partition specified"
        r"|not permitted to use this partition|account \S+ appears to be invalid"
    )


def obstacle_in(words: str) -> Obstacle | None:
    """Return why a job can never start, if a refusal or the reason of a pending job says so."""
    return next((obstacle for obstacle in Obstacle if re.search(obstacle.value, words)), None)


def may_pass(refusal: str) -> bool:
    """Return whether the same job may be accepted later."""
    if obstacle_in(refusal):
        return False
    return bool(_UNAVAILABLE.search(refusal) or _FULL_QUEUE.search(refusal)) or _ANY_LIMIT in refusal


def is_unusual(reason: str) -> bool:
    """Return whether a pending job waits for more than its turn."""
    return bool(obstacle_in(reason) or _UNUSUAL.search(reason))
