"""The status of a run as a document, which ``cocon status --json`` prints."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.grouping import grouped
from cocon.registry.rules import RunStage, rule_named
from cocon.workflow.watch.job_logs import epoch_in, position_in
from cocon.workflow.watch.journal import Entry, Run, State
from cocon.workflow.watch.results import results_of
from cocon.workflow.watch.time_left import Speeds

#: Seconds by which the clock of a cluster's disk may lag behind.
_CLOCK_ERROR = 5


def status_of(run: Run) -> dict[str, Any]:
    """Return how far a run is. Times are in seconds, and None where nothing has been measured."""
    now = time.time()
    jobs = list(run.jobs.values())
    for job in jobs:
        if run.is_cluster and job.state == State.RUNNING and not _has_begun_its_log(job):
            job.state = State.QUEUED
    speeds = Speeds(run, now)
    by_stage = grouped(jobs, lambda job: rule_named(job.rule).stage)
    stages = [_stage(name, by_stage[name], speeds) for name in RunStage if name in by_stage]
    return {
        "command": run.command,
        "host": run.host,
        "state": run.state,
        "began": run.began,
        "seconds": (now if run.is_alive else run.last_seen) - run.began,
        "seconds_left": sum(stage["seconds_left"] or 0 for stage in stages),
        "not_measured": [stage["stage"] for stage in stages if stage["seconds_left"] is None],
        "awaits_download": run.awaits_download,
        "is_cluster": run.is_cluster,
        "stages": stages,
        "running": [_running(job, speeds, now) for job in jobs if job.state == State.RUNNING],
        "failed": [_failed(job) for job in jobs if job.last_words is not None and not job.is_done],
        "results": [
            {
                "dataset": results.dataset,
                "is_complete": results.planned is None,
                "planned_rows": results.planned,
                "tables": list(results.tables),
                "rows": [row.row() for row in results.rows],
            }
            for results in results_of(run)
        ],
    }


def _has_begun_its_log(job: Entry) -> bool:
    try:
        return Path(job.log).stat().st_mtime >= job.began - _CLOCK_ERROR
    except OSError:
        return False


def _stage(name: str, jobs: Sequence[Entry], speeds: Speeds) -> dict[str, Any]:
    states = [State(job.state) for job in jobs]
    precedence = (State.FAILED, State.RUNNING, State.QUEUED, State.STOPPED, State.WAITING, State.DONE)
    return {
        "stage": name,
        "state": min(states, key=precedence.index),
        "jobs": len(jobs),
        **{str(state): states.count(state) for state in precedence},
        "seconds_left": speeds.left_of_stage(jobs),
    }


def _running(job: Entry, speeds: Speeds, now: float) -> dict[str, Any]:
    position = position_in(Path(job.log))
    epoch = epoch_in(Path(job.log))
    return {
        "job": job.title,
        "stage": rule_named(job.rule).stage,
        "log": job.log,
        "seconds": now - job.began,
        "position": position._asdict() if position else None,
        "clips_per_second": epoch.clips_per_second if epoch else None,
        "waiting_for_data": epoch.waiting if epoch else None,
        "seconds_left": speeds.left_by_log(job),
    }


def _failed(job: Entry) -> dict[str, Any]:
    return {
        "job": job.title,
        "log": job.log,
        "last_words": job.last_words,
        "is_tried_again": job.state in (State.RUNNING, State.QUEUED),
    }
