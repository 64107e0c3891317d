"""The memory that the jobs of this machine may fill."""

import contextlib
import os
import re
from collections.abc import Iterator
from pathlib import Path

_OWN_GROUPS = Path("/proc/self/cgroup")
_ALL_GROUPS = Path("/sys/fs/cgroup")


def memory_mb() -> int:
    """Return the machine's memory in MB, or the lower limit of this process's container or SLURM job."""
    installed = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    limits = [installed]
    for file in _files_with_limits():
        with contextlib.suppress(OSError, ValueError):  # without a limit, the file is missing or says "max"
            limits.append(int(file.read_text()))
    enforced_mb = min(limits) // 10**6
    return min(enforced_mb, _allocated_mb() or enforced_mb)


def _allocated_mb() -> int:
    """Return what SLURM has given this job on this node, or 0. A site may enforce it without cgroups."""
    cpus = _number_in("SLURM_CPUS_ON_NODE") or _number_in("SLURM_JOB_CPUS_PER_NODE")
    by_cpus = cpus * _number_in("SLURM_MEM_PER_CPU")
    by_gpus = _number_in("SLURM_GPUS_ON_NODE") * _number_in("SLURM_MEM_PER_GPU")
    return _number_in("SLURM_MEM_PER_NODE") or by_gpus or by_cpus


def _number_in(variable: str) -> int:
    """Return the number with which a variable begins, such as 8 of ``8(x2),4``, or else 0."""
    number = re.match(r"\d+", os.environ.get(variable, ""))
    return int(number[0]) if number else 0


def _files_with_limits() -> Iterator[Path]:
    """Yield the files of this process's control groups and of those above them; see cgroups(7)."""
    try:
        lines = os.fsdecode(_OWN_GROUPS.read_bytes()).splitlines()
    except OSError:  # only Linux has them
        return
    for line in lines:
        _, controllers, name = line.split(":", 2)
        group = Path(name.lstrip("/"))
        for folder in (group, *group.parents):
            if not controllers:  # version 2
                yield _ALL_GROUPS / folder / "memory.max"
            elif "memory" in controllers.split(","):
                yield _ALL_GROUPS / "memory" / folder / "memory.limit_in_bytes"
