"""Measures the jobs of the fork server, for whoever measures the command that has asked for them.

A forked job descends from the server, so the processes of its command are only a shell and a small client.
The job's supervisor therefore appends what it has used to a file in the server's folder.
"""

import contextlib
import json
import os
import shutil
import threading
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from itertools import chain, repeat
from pathlib import Path
from typing import Any

#: The name of the file, beside the client. It has a line of JSON for each job that has ended.
FILE = "usage"
#: The processes of a SLURM step have the id of the process that has started it in this variable.
LAUNCHER = "COCON_LAUNCHER"
#: The waits between the samples of memory, each of which reads all processes. The last one repeats.
_SAMPLE_SECONDS = (2, 2, 4, 8, 15)
_MIB = 2**20
_BLOCK_BYTES = 512


@dataclass(frozen=True)
class Usage:
    """What a job and its children have used.

    Attributes:
        job: its process id.
        askers: the process ids of its client and of the client's ancestors.
        cpu_seconds: in user and system mode.
        memory: the peak of the sum of their resident sizes, MiB.
        read: what came from a disk, MiB.
        written: what went to a disk, MiB.
    """

    job: int
    askers: list[int]
    cpu_seconds: float
    memory: float
    read: float
    written: float


def wait_and_note(job: int, client: int, folder: Path) -> int:
    """Wait for a child process, note its usage in the server's folder, and return its exit code."""
    sampled = 0

    def sample() -> None:
        nonlocal sampled
        for seconds in chain(_SAMPLE_SECONDS, repeat(_SAMPLE_SECONDS[-1])):
            time.sleep(seconds)
            sampled = max(sampled, _resident_bytes(job))

    threading.Thread(target=sample, daemon=True).start()
    _, status, used = os.wait4(job, 0)
    with contextlib.suppress(OSError):  # the client or the workflow has been killed
        usage = Usage(
            job=job,
            askers=list(_with_ancestors(client)),
            cpu_seconds=used.ru_utime + used.ru_stime,
            # The kernel knows the exact peak, but only that of the largest process.
            memory=max(sampled, used.ru_maxrss * 1024) / _MIB,
            read=used.ru_inblock * _BLOCK_BYTES / _MIB,
            written=used.ru_oublock * _BLOCK_BYTES / _MIB,
        )
        with (folder / FILE).open("a") as file:
            file.write(json.dumps(asdict(usage)) + "\n")
    return os.waitstatus_to_exitcode(status)


def _with_ancestors(process: int) -> Iterator[int]:
    while process > 1:
        yield process
        after_name = Path(f"/proc/{process}/stat").read_bytes().rpartition(b")")[2]
        process = int(after_name.split()[1])  # the parent, see proc_pid_stat(5)


def _resident_bytes(job: int) -> int:
    """Return the sum of the resident sizes of a process and its descendants."""
    import psutil  # most jobs end before their first sample

    total = 0
    with contextlib.suppress(psutil.Error):  # the job has ended meanwhile
        for process in (psutil.Process(job), *processes_of(job)):
            with contextlib.suppress(psutil.Error):
                total += process.memory_info().rss
    return total


def processes_of(job: int) -> list[Any]:
    """Return psutil's descendants of a process, and those of its SLURM steps, which descend from a daemon."""
    import psutil

    processes = set(psutil.Process(job).children(recursive=True))
    if slurm_job := os.environ.get("SLURM_JOB_ID"):
        launchers = {str(job), *(str(process.pid) for process in processes)}
        for process in psutil.process_iter(["environ"], ad_value={}):
            variables = process.info["environ"]
            if variables.get(LAUNCHER) in launchers and variables.get("SLURM_JOB_ID") == slurm_job:
                processes.add(process)
    return list(processes)


def folder_of_server() -> Path | None:
    """Return the folder of the fork server, if the ``cocon`` on the path is its client."""
    program = shutil.which("cocon")
    return Path(program).parent if program and Path(program).with_name(FILE).is_file() else None


@contextlib.contextmanager
def forked_for(process: int) -> Iterator[list[Usage]]:
    """Yield a list that, after the block, has the jobs that a process or its descendants have asked for."""
    usages: list[Usage] = []
    folder = folder_of_server()
    if folder is None:
        yield usages
        return
    with (folder / FILE).open() as file:
        file.seek(0, os.SEEK_END)  # an earlier process may have had the same id
        yield usages
        ended = [Usage(**json.loads(line)) for line in file if line.endswith("\n")]
    # A job such as `cocon lease` asks for another, which ends before it.
    ours = {process}
    for usage in reversed(ended):
        if ours.intersection(usage.askers):
            ours.add(usage.job)
            usages.append(usage)
