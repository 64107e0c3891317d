"""The journal of a run: ``.snakemake/journals/<time>-<process>.jsonl``, with a JSON object per event.

The run begins it with its ``plan``, and notes a new one after a download. Then follow the ``start``,
``finish`` and ``failure`` of jobs, each state of a ``submission`` to a cluster, and the ``end``.
It also touches the file, so that other machines see that it lives.
"""

import platform
import time
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any

from cocon import system
from cocon.evaluation.training_notes import read_lines
from cocon.machine.slurm_queue import JobState
from cocon.workflow.watch.submissions import Submission

FOLDER = Path(".snakemake/journals")
#: The run touches its journal so often, in seconds.
HEARTBEAT = 10.0
#: Seconds without that after which it counts as killed. A network disk shows changes late.
_SILENCE = 180.0
#: Ctrl-C may end a job so many seconds before the run notes it. That job has not failed.
_SIGNAL_DELAY = 3.0


class State(StrEnum):
    """Of a job, a stage or a run."""

    WAITING = "waiting"
    QUEUED = "queued"  # on a cluster
    RUNNING = "running"
    DONE = "done"
    FAILED = "failed"
    STOPPED = "stopped"
    KILLED = "killed"


@dataclass
class Entry:
    """A job of a run, also one that an earlier run has finished.

    Attributes:
        rule: our name of its rule.
        dataset: its data set, or "".
        kind: what sets it apart from the rule's jobs that take another time, such as its view.
        state: how far it is.
        share: the part of the run's cores, GPUs or places in the queue that it takes, whichever is largest.
        benchmark: the file with its seconds, once it is done.
        result: its file of metrics, or its table; "" if it makes neither.
        title: what it does; known once it has started, as are the next two.
        log: its log.
        began: its start, in seconds since 1970.
        last_words: the end of its log when it last failed; None if it never has.
        failed: when that was.
        attempts: its submissions to a cluster.
    """

    rule: str
    dataset: str
    kind: str
    state: State
    share: float = 1.0
    benchmark: str = ""
    result: str = ""
    title: str = ""
    log: str = ""
    began: float = 0.0
    last_words: list[str] | None = None
    failed: float = 0.0
    attempts: list[Submission] = field(default_factory=list)

    @property
    def is_done(self) -> bool:
        """Whether it has succeeded, or had nothing to do."""
        return self.state == State.DONE


@dataclass
class Run:
    """What the journal of a run says.

    Attributes:
        command: its command line.
        host: the machine of its main process.
        began: its start, in seconds since 1970.
        last_seen: its end, or its last sign of life.
        state: running, done, failed, stopped or killed.
        is_cluster: whether its jobs go to a cluster.
        awaits_download: whether more jobs are planned once a download has ended.
        jobs: by Snakemake's number.
        gates: for each evaluated data set, its ``manifest``, and what its training has ``seen`` or what to
            ``leave_out``, as :func:`cocon.workflow.stages.seen.seen_options` gives them.
    """

    command: str
    host: str
    began: float
    last_seen: float
    state: State = State.RUNNING
    is_cluster: bool = False
    awaits_download: bool = False
    jobs: dict[int, Entry] = field(default_factory=dict)
    gates: dict[str, dict[str, Any]] = field(default_factory=dict)

    @property
    def is_alive(self) -> bool:
        """Whether its main process is running."""
        return self.state == State.RUNNING

    @property
    def submissions(self) -> list[Submission]:
        """The last attempts at its unfinished jobs on a cluster. A run that ends has cancelled them."""
        jobs = self.jobs.values() if self.state in (State.RUNNING, State.KILLED) else ()
        return [job.attempts[-1] for job in jobs if job.attempts and not job.is_done]

    @property
    def datasets(self) -> set[str]:
        """The data sets whose files it reads or writes."""
        return {job.dataset for job in self.jobs.values() if job.dataset}


def read_runs(working_folder: Path = Path()) -> list[Run]:
    """Return the runs that have a journal in a working folder, the newest first."""
    files = sorted((working_folder / FOLDER).glob("*.jsonl"), reverse=True)
    runs = list(filter(None, map(_read_run, files)))
    newest: dict[str, Entry] = {}
    for job in (job for run in runs for job in run.jobs.values() if job.attempts):
        if newest.setdefault(job.attempts[-1].outputs[0], job) is not job:  # a later run has taken it over
            job.attempts = []
            job.state = State.DONE if job.is_done else State.STOPPED
    return runs


def _read_run(file: Path) -> Run | None:
    """Return None for a journal that is gone by now, or has no plan yet."""
    try:
        touched = file.stat().st_mtime
        first, *events = read_lines(file)
    except (OSError, ValueError):
        return None
    run = Run(first["command"], first["host"], first["at"], touched, is_cluster=first["is_cluster"])
    for event in (first, *events):
        _apply(event, run)
    is_gone = run.host == platform.node() and not system.is_running(first["process"])
    if run.is_alive and (is_gone or time.time() - touched > _SILENCE):
        run.state = State.KILLED
    for job in run.jobs.values():
        if job.state in (State.RUNNING, State.QUEUED) and not run.is_alive:
            job.state = State.STOPPED
    return run


def _apply(event: dict[str, Any], run: Run) -> None:
    job = run.jobs.get(event.get("job", -1))
    match event["event"]:
        case "plan":
            jobs = {int(number): Entry(**entry) for number, entry in event["jobs"].items()}
            run.jobs = {key: new if new.is_done else run.jobs.get(key, new) for key, new in jobs.items()}
            run.gates = event["gates"]
            run.awaits_download = event["awaits_download"]
        case "start" if job:
            job.state = State.WAITING if event.get("is_for_cluster") else State.RUNNING
            job.title = event["title"]
            job.log = event["log"]
            job.began = event["at"]
        case "submission" if job:
            job.state = State.QUEUED if job.state == State.WAITING else job.state
            attempt = Submission(**event["attempt"] | {"state": JobState(*event["attempt"]["state"])})
            job.attempts = [*(former for former in job.attempts if former.at != attempt.at), attempt]
        case "finish" if job:
            job.state = State.DONE
        case "failure" if job:
            job.state = State.FAILED
            job.last_words = event["last_words"]
            job.failed = event["at"]
        case "end":
            run.state = State(event["state"])
            run.last_seen = event["at"]
            if run.state == State.STOPPED:
                _excuse_failures(run, since=event["signal"] - _SIGNAL_DELAY)


def _excuse_failures(run: Run, since: float) -> None:
    for job in run.jobs.values():
        if job.state == State.FAILED and job.failed > since:
            job.state = State.STOPPED
            job.last_words = None
