"""Estimates the time that the jobs of a run still take, from nothing but measured speeds.

A job takes as long as it says itself, or else as the finished and running jobs that are most like it, or
else as the run's smoke test has measured.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.files import read_json
from cocon.registry.rules import rule_named
from cocon.workflow.watch.job_logs import progress_in
from cocon.workflow.watch.journal import Entry, Run, State

#: So many finished jobs of a kind are asked, since each is a file to open.
_SAMPLE = 6
#: What a job has in common with others, from the most alike to the least.
_LIKENESSES: tuple[Callable[[Entry], tuple[str, ...]], ...] = (
    lambda job: (job.rule, job.dataset, job.kind),
    lambda job: (job.rule, job.kind),
    lambda job: (job.rule, job.dataset),
    lambda job: (job.rule,),
)


def _likeness_keys(job: Entry) -> list[tuple[object, ...]]:
    """Return the keys that a job shares with similar jobs, from the most alike to the least."""
    return [(level, *likeness(job)) for level, likeness in enumerate(_LIKENESSES)]


class _Cost(NamedTuple):
    """The seconds of a job, and those for which it would take the whole machine."""

    seconds: float
    work: float


class Speeds:
    """The measured speeds of a run at the time ``now``, in seconds since 1970."""

    def __init__(self, run: Run, now: float) -> None:
        self._run = run
        self._now = now
        self._alike: dict[tuple[object, ...], list[Entry]] = {}
        for job in run.jobs.values():
            if job.state in (State.DONE, State.RUNNING):
                for key in _likeness_keys(job):
                    self._alike.setdefault(key, []).append(job)
        self._seconds_of_alike = cache(self._mean_seconds)
        self._of_trial = cache(self._cost_in_trial)

    def left_of_stage(self, jobs: Sequence[Entry]) -> float | None:
        """Return the seconds that some jobs take together, or None if a long one has no measurement yet."""
        costs = []
        for job in jobs:
            if job.is_done:
                continue
            cost = self._cost(job)
            if cost:
                costs.append(cost)
            elif _is_long(job):
                return None
        return max([sum(cost.work for cost in costs), *(cost.seconds for cost in costs)])

    def left_by_position(self, job: Entry) -> float | None:
        """Return the seconds that a running job still takes by its own position, if it has one."""
        if not (progress := progress_in(job.log)):
            return None
        since = min(self._now - progress["at"], progress["seconds"])
        return float(progress["seconds"] * (progress["total"] - progress["done"]) - since)

    def _cost(self, job: Entry) -> _Cost | None:
        is_running = job.state == State.RUNNING
        seconds = self.left_by_position(job) if is_running else None
        if seconds is None:
            means = map(self._seconds_of_alike, _likeness_keys(job))
            seconds = next(filter(None, means), None)
            if seconds is None:
                return self._of_trial(job.rule)
            seconds = max(0.0, seconds - (self._now - job.began)) if is_running else seconds
        return _Cost(seconds, seconds * job.share)

    def _mean_seconds(self, key: tuple[object, ...]) -> float | None:
        jobs = sorted(self._alike.get(key, ()), key=lambda job: not job.is_done)[:_SAMPLE]
        measured = [_seconds_in(job.benchmark) if job.is_done else _whole_of(job) for job in jobs]
        known = [seconds for seconds in measured if seconds is not None]
        return mean(known) if known else None

    def _cost_in_trial(self, rule: str) -> _Cost | None:
        """Return the mean cost of a rule's jobs by the smoke test; see :mod:`cocon.planning.trial`."""
        files = [job.result for job in self._run.jobs.values() if job.rule == "trial" and job.is_done]
        with suppress(CoConError, OSError, LookupError, ValueError):
            trial = read_json(Path(files[0]))
            rows = [
                row
                for name, row in trial["stages"].items()
                if name.split()[0] == rule.removesuffix("_persons")
            ]
            longest = 3600 * max(row["longest_job"] for row in rows)
            if not trial["cores"]:
                return _Cost(longest, 0.0)
            on_cores = sum(row["core_hours"] for row in rows) / trial["cores"]
            on_gpus = sum(row["gpu_hours"] for row in rows) / (trial["gpus"] or 1)
            return _Cost(longest, 3600 * max(on_cores, on_gpus) / sum(row["jobs"] for row in rows))
        return None


def _is_long(job: Entry) -> bool:
    rule = rule_named(job.rule)
    return bool(rule.trains or rule.writes_videos) or job.rule.startswith("extract")


def _whole_of(job: Entry) -> float | None:
    """Return the seconds of a running job from its start to its end, at its speed so far."""
    progress = progress_in(job.log)
    return progress["seconds"] * progress["total"] if progress else None


def _seconds_in(benchmark: str) -> float | None:
    """Return the seconds in a benchmark file of Snakemake, which stand first in its second line."""
    try:
        return float(Path(benchmark).read_text(encoding="utf-8").splitlines()[1].split()[0])
    except (OSError, IndexError, ValueError):
        return None
