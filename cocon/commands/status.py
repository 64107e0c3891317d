"""Show how far the runs of this folder are, or how the last one has ended. It changes nothing.

Examples:
    cocon status
    watch -n 60 cocon status
"""

import argparse
import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from cocon.errors import ConfigError
from cocon.evaluation.accuracy_table import position, terminal_width, wrapped
from cocon.evaluation.metrics import Result
from cocon.evaluation.text_table import format_tables
from cocon.grouping import grouped
from cocon.machine.slurm_queue import CANCELLED, FINAL_STATES, OUT_OF_MEMORY, TIMEOUT
from cocon.text.terminal import aligned, duration, roughly, say
from cocon.text.words import listed
from cocon.workflow.watch.job_logs import names_error
from cocon.workflow.watch.journal import State, read_runs
from cocon.workflow.watch.status import at_work, status_of

Document = Mapping[str, Any]
#: More running or queued jobs are only counted.
_MOST_JOBS = 12
_GOES_ON = "The same command continues it."
_ENDINGS = {
    State.DONE: "It has finished, after {}.",
    State.FAILED: f"It has failed, after {{}}. {_GOES_ON}",
    State.STOPPED: f"It was stopped, after {{}}. {_GOES_ON}",
    State.KILLED: f"It was killed, or its machine went down, after {{}}. {_GOES_ON}",
}
_CAUSES = {
    TIMEOUT: "It has reached its time limit, which is runtime_minutes under jobs in your settings.",
    OUT_OF_MEMORY: "It has run out of memory.",
    CANCELLED: "It was cancelled.",
    "PREEMPTED": "It had to make room for another job.",
    "NODE_FAIL": "Its node has failed.",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument("--json", action="store_true", help="print a list with an object per run instead")


def run(args: argparse.Namespace) -> None:
    """Print the status of each run that lives or has jobs in a queue, or else of the newest."""
    runs = read_runs()
    if not runs and not args.json:
        raise ConfigError(
            "this folder has no record of a run that started jobs",
            "go to the folder in which you start it; earlier releases kept no such record",
        )
    statuses = list(map(status_of, at_work(runs) or runs[:1]))
    if args.json:
        say(json.dumps(statuses, indent=1))
        return
    say("\n\n".join(paragraph for status in statuses for paragraph in _paragraphs(status)))


def _paragraphs(status: Document) -> Iterator[str]:
    yield f"{status['command']}\n{wrapped([_headline(status)], terminal_width())}"
    yield _stages(status["stages"])
    for jobs in filter(None, (status["running"], status["queued"])):
        lines = [line for job in jobs[:_MOST_JOBS] for line in (job["job"], *_attempt(job), _progress(job))]
        more = [f"and {len(jobs) - _MOST_JOBS} more"] if len(jobs) > _MOST_JOBS else []
        yield "\n".join([*lines, *more])
    for job in status["failed"]:
        title = "FAILED, and is tried again" if job["is_tried_again"] else "FAILED"
        words = job["last_words"]
        ended = [attempt for attempt in job["attempts"] if attempt["state"]["name"] in FINAL_STATES]
        if ended and (cause := _CAUSES.get(ended[-1]["state"]["name"])):
            words = [*words, f"({cause})"]
        elif not names_error(words):
            words = [*words, "(Its log names no error. It may have been killed, as for a lack of memory.)"]
        lines = [*_attempt(job), *(f"    {line}" for line in words), f"  log: {job['log']}"]
        yield "\n".join([f"{title}: {job['job']}", *lines])
    for results in status["results"]:
        yield from _results(results)


def _headline(status: Document) -> str:
    took = duration(status["seconds"])
    if status["state"] == State.KILLED and {stage["state"] for stage in status["stages"]} == {State.DONE}:
        return "It was killed, or its machine went down, but its jobs have finished."
    if status["state"] != State.RUNNING:
        ending = _ENDINGS[status["state"]].format(took)
        has_orphans = status["running"] or status["queued"]
        return f"{ending} Its jobs on the cluster go on meanwhile." if has_orphans else ending
    running = f"It has been running on {status['host']} for {took}."
    if status["awaits_download"]:
        return f"{running} The other jobs are planned after the download."
    left = roughly(status["seconds_left"])
    if not status["not_measured"]:
        queue = ", and the waits in the queue" if status["is_cluster"] else ""
        return f"{running} About {left} left{queue}."
    unknown = listed(status["not_measured"], quoted=False)
    return f"{running} More than {left} left; no speed has been measured yet for: {unknown}."


def _stages(stages: Sequence[Document]) -> str:
    rows = [["stage", "state", "jobs done", "time left"]]
    for stage in stages:
        state = stage["state"]
        counted = (State.FAILED, State.RUNNING, State.QUEUED)
        states = ", ".join(f"{stage[name]} {name}" for name in counted if stage[name]) or state
        seconds = stage["seconds_left"]
        left = "?" if seconds is None else roughly(seconds) if seconds else ""
        rows.append([stage["stage"], states, f"{stage['done']}/{stage['jobs']}", left])
    return aligned(rows if any(row[-1] for row in rows[1:]) else [row[:-1] for row in rows], left=2)


def _attempt(job: Document) -> Iterator[str]:
    """Yield a line on the last attempt at a job, if that is on a cluster."""
    for attempt in job["attempts"][-1:]:
        state = attempt["state"]
        node = f" on {state['node']}" if state["node"] else ""
        reason = f" ({state['reason']})" if state["reason"] and state["name"] != CANCELLED else ""
        yield f"    job {attempt['number']}, attempt {len(job['attempts'])}: {state['name']}{node}{reason}"


def _progress(job: Document) -> str:
    parts = [f"    for {duration(job['seconds'])}"]
    if job.get("position"):
        parts.append("{unit} {done}/{total}".format(**job["position"]))
    if job.get("clips_per_second") is not None:
        parts.append(f"{job['clips_per_second']:,.1f} clips/s")
        parts.append(f"waits for data {100 * job['waiting_for_data']:.0f} % of the time")
    if job.get("seconds_left") is not None:
        parts.append(f"about {roughly(job['seconds_left'])} left")
    return ", ".join(parts)


def _results(results: Document) -> Iterator[str]:
    rows = sorted(map(Result.from_row, results["rows"]), key=position)
    if results["is_complete"]:
        yield f"Results of {results['dataset']}: {', '.join(results['tables'])}"
    else:
        count = f"{len(rows)} of {results['planned_rows']} figures"
        heading = f"INCOMPLETE results of {results['dataset']}: {count}."
        # Means over whatever splits and seeds are done by now could not be compared with each other.
        first = min(rows, key=lambda row: (row.task.seed, len(row.task.split), row.task.split)).task
        rows = grouped(rows, lambda row: (row.task.seed, row.task.split))[first.seed, first.split]
        heading += f" These are of split {first.split} and seed {first.seed}."
        yield wrapped([heading], terminal_width())
    if rows:
        yield format_tables(rows, terminal_width())
