"""The status of a run as a document, which ``cocon status --json`` prints."""

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from cocon.errors import CoConError
from cocon.grouping import grouped
from cocon.machine.slurm_queue import COMPLETED, HELD, PENDING
from cocon.registry.rules import RunStage, rule_named
from cocon.workflow.watch.job_logs import last_words, position_in, progress_in
from cocon.workflow.watch.journal import Entry, Run, State
from cocon.workflow.watch.results import results_of
from cocon.workflow.watch.submissions import refresh
from cocon.workflow.watch.time_left import Speeds


def at_work(runs: Sequence[Run]) -> list[Run]:
    """Return the runs that are alive or have jobs in a queue, and bring all such jobs up to date."""
    with suppress(CoConError):  # on a machine without SLURM, the journal has to do
        refresh(job for run in runs for job in run.submissions)
    return [run for run in runs if run.is_alive or not all(job.state.is_final for job in run.submissions)]


def status_of(run: Run) -> dict[str, Any]:
    """Return how far a run is. Times are in seconds, and None where nothing has been measured."""
    now = time.time()
    jobs = list(run.jobs.values())
    for job in jobs:
        if job.attempts and job.state == (State.QUEUED if run.is_alive else State.STOPPED):
            _follow_scheduler(job, run)
    queued = [job for job in jobs if job.state == State.QUEUED]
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
        "queued": [_described(job) | {"seconds": now - job.began} for job in queued],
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


def _follow_scheduler(job: Entry, run: Run) -> None:
    """Give a submitted job the state that its scheduler has for it, which its run may not have learned."""
    state = job.attempts[-1].state
    if state.name == COMPLETED:
        job.state = State.DONE
    elif run.state not in (State.RUNNING, State.KILLED):  # it has cancelled its jobs
        return
    elif state.is_final:
        job.state = State.FAILED
        job.last_words = last_words(Path(job.log)) if state.started else []
    else:
        job.state = State.QUEUED if state.name in (PENDING, HELD, "REQUEUED") else State.RUNNING
        job.began = state.started or state.submitted or job.began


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
    progress = progress_in(job.log)
    return {
        **_described(job),
        "seconds": now - job.began,
        "position": position._asdict() if position else None,
        "clips_per_second": progress.get("clips_per_second"),
        "waiting_for_data": progress.get("waiting"),
        "seconds_left": speeds.left_by_position(job),
    }


def _failed(job: Entry) -> dict[str, Any]:
    is_tried_again = job.state in (State.RUNNING, State.QUEUED, State.WAITING)
    return {**_described(job), "last_words": job.last_words, "is_tried_again": is_tried_again}


def _described(job: Entry) -> dict[str, Any]:
    attempts = [{"number": attempt.number, "state": attempt.state._asdict()} for attempt in job.attempts]
    return {"job": job.title, "stage": rule_named(job.rule).stage, "log": job.log, "attempts": attempts}
