"""The jobs that a run has handed to a cluster. SLURM tells their states; elsewhere, each notes its own."""

import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from cocon.files import fingerprint
from cocon.machine.slurm_queue import COMPLETED, FORGOTTEN, JobState, job_states


@dataclass
class Submission:
    """An attempt at a job. The jobs of a group have one each, with the same ``number`` of the scheduler.

    SLURM lists it by its ``name`` on its ``clusters``, and writes its ``log``; other schedulers have neither.
    Its first output identifies the job in any run, and ``settings`` is a fingerprint of what it depends on.
    """

    number: str
    name: str
    clusters: list[str]
    log: str
    outputs: list[str]
    inputs: list[str]
    settings: str
    at: float
    state: JobState


def refresh(submissions: Iterable[Submission]) -> None:
    """Bring the states of some jobs up to date, or raise ``CoConError`` if SLURM does not answer."""
    listed = cache(job_states)
    for job in submissions:
        if job.name and (state := listed(job.name, tuple(job.clusters)).get(job.number)):
            job.state = state
        elif not job.state.is_final:
            with suppress(OSError, ValueError):
                job.state = job.state._replace(**json.loads(note_of(job.outputs[0]).read_bytes()))
            if job.name and job.state.name != COMPLETED:
                job.state = job.state._replace(name=FORGOTTEN)


def note_of(output: str) -> Path:
    """Return the file in which the job with this first output keeps the fields of its ``JobState``."""
    return Path(".snakemake/job_states", f"{fingerprint(output)}.json")
