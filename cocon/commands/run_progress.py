"""Shows the progress of Snakemake's jobs in ``cocon run``.

On a terminal the stages and the running jobs are redrawn every second; elsewhere a finished stage or a
long job is a line. A failed job is shown with the end of its log.
"""

import contextlib
import logging
import re
import shutil
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import Any, Self, TextIO

from tqdm.utils import disp_len, disp_trim

from cocon.errors import CoConError
from cocon.registry.rules import RunStage, rule_named
from cocon.text.messages import level
from cocon.text.terminal import printable, roughly, say
from cocon.workflow.plain_errors import sentence
from cocon.workflow.watch.job_logs import last_words, position_in

#: Snakemake's messages that are shown because they announce a long wait
_SLOW = ("Creating conda environment", "Running post-deploy script", "Pulling singularity image")
#: its errors that are hidden because they only repeat that a job failed
_REPEATED = ("Exiting because a job execution failed", "At least one job did not complete")
#: its messages that a dry run shows only with -v
_NOT_IN_DRY_RUN = ("Reasons:", "Would remove temporary output", "Assuming unrestricted", "Building DAG")
_RETRY = "Trying to restart job"
_REDRAW_SECONDS = 1.0
#: In a log, a job gets a line of its own if it has taken this long.
_LONG_SECONDS = 60
#: what a job says if its GPU computes less, or nothing; on a cluster only the job can know
_GPU_WARNING = re.compile(r"^warning: (.*(?:the GPU|fused kernels).*)$", re.M)


@dataclass
class RunningJob:
    """A running job.

    Attributes:
        text: what it does.
        stage: its line in the display.
        logs: its log files.
        began: its start by the monotonic clock, in seconds.
        seen: the first and the latest progress that its log showed, each as (count, time).
    """

    text: str
    stage: str
    logs: list[Path]
    began: float
    seen: list[tuple[int, float]] = field(default_factory=list)

    def line(self, width: int) -> str:
        """Return a line of at most ``width`` characters with the job's task, time and progress."""
        now = time.monotonic()
        state = f", {clock(now - self.began)}"
        if positions := list(filter(None, map(position_in, self.logs))):
            unit, done, total = positions[-1]
            state += f": {unit} {done}/{total}"
            if not self.seen or done != self.seen[-1][0]:
                self.seen = [*self.seen[:1], (done, now)]
            (first, since) = self.seen[0]
            (last, until) = self.seen[-1]
            if last > first and done < total:
                left = (until - since) / (last - first) * (total - last) - (now - until)
                state += f", about {roughly(left)} left"
        room = width - len(state)
        return (self.text if disp_len(self.text) <= room else f"{disp_trim(self.text, room - 2)}..") + state


class Progress:
    """Takes the events of Snakemake's logger and shows them while the context lasts.

    Args:
        stream: where it writes; by default, standard error.
        quiet: whether to show only warnings and failed jobs, as with ``--quiet``.

    Attributes:
        stopped: whether Ctrl-C or SIGTERM came. Snakemake then stops its jobs, and does not say why.
        results_differ: whether a warning has named a result that is missing, damaged or edited.
        failed: what the failed jobs did.
        errors: what Snakemake said of errors that belong to no job.
        total: number of jobs by stage; none if there was nothing to run.
        made: files of the targets.
        said: what else Snakemake said, except for what it was about to do ("Building DAG of jobs...").
    """

    def __init__(self, stream: TextIO | None = None, *, quiet: bool = False) -> None:
        self.stopped = False
        self.results_differ = False
        self.failed: list[str] = []
        self.errors: list[str] = []
        self.made: list[str] = []
        self.said: list[str] = []
        self.total: Counter[str] = Counter()
        self._done: Counter[str] = Counter()
        self._warned: set[str] = set()
        self._jobs: dict[int, RunningJob] = {}
        self._stream = stream or sys.stderr
        self._quiet = quiet or level() > logging.INFO
        self._terminal = self._stream.isatty() and not self._quiet
        self._began = time.monotonic()
        self._drawn = 0
        self._lock = threading.RLock()
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._redraw, daemon=True)

    def __enter__(self) -> Self:
        if self._terminal:
            self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._end.set()
        if self._terminal:
            self._thread.join()

    def stop(self) -> None:
        """Note that a signal has come, so that the jobs that end now have not failed."""
        self.stopped = True

    def raise_own_error(self) -> None:
        """Raise an error of ours that has ended the run, if there is one. Failed jobs must not hide it."""
        for error in self.errors:
            message, separator, hint = error.partition("\n  hint: ")
            if separator:
                raise CoConError(message, hint)

    def stage_of(self, rule: str) -> str:
        """Return the line of the display for a rule's jobs; none for a target."""
        return rule_named(rule).stage

    def take(self, record: logging.LogRecord) -> None:
        """Take one event: https://github.com/snakemake/snakemake-interface-logger-plugins lists them."""
        event = str(getattr(record, "event", None) or "")
        fields = record.__dict__
        with self._lock:
            if event == "run_info":
                self._planned(fields["stats"])
            elif event == "job_info":
                self._started(fields)
            elif event == "job_finished":
                self._finished(fields["job_id"])
            elif event == "job_error":
                self._failed(fields)
            elif event == "error":
                self.errors.append(sentence(record.getMessage()))
            elif fields.get("why_again") and not self._quiet:
                self._say(f"changed: {record.getMessage()}")
            elif (fields.get("device") or fields.get("decision")) and not self._quiet:
                self._say(record.getMessage())
            elif not event:
                self.results_differ |= "differs_from_record" in fields
                self._message(record.getMessage(), record.levelno)

    def _message(self, text: str, severity: int) -> None:
        if severity >= logging.WARNING:
            if not text.startswith(_REPEATED):
                self._warned.add(text)
                self._say(text)
        elif text.startswith(_RETRY) and not self.stopped:
            self._say("The failed job is tried again.")
        elif text.startswith(_SLOW):
            if not self._quiet:
                self._say(text)
        elif severity == logging.INFO and not text.endswith("..."):
            self.said.append(text)

    def _planned(self, jobs_by_rule: dict[str, int]) -> None:
        """Count the jobs of the run by stage; after a download, this is called again."""
        self.total = Counter()
        for rule, count in jobs_by_rule.items():
            if stage := self.stage_of(rule):
                self.total[stage] += count

    def name_of(self, stage: str) -> str:
        """Return what a stage is called in this run, which may have a single stage of pretraining."""
        return "pretraining" if stage == RunStage.STAGE2 and not self.total[RunStage.STAGE1] else stage

    def _started(self, fields: dict[str, Any]) -> None:
        rule = fields["rule_name"]
        if stage := self.stage_of(rule):
            text = printable(fields["rule_msg"] or rule)
            logs = [Path(log) for log in fields["log"]]
            self._jobs[fields["jobid"]] = RunningJob(text, stage, logs, time.monotonic())
        else:
            self.made += fields["input"]

    def _finished(self, number: int) -> None:
        if job := self._jobs.pop(number, None):
            self._done[job.stage] += 1
            for text in (text for log in job.logs for text in _GPU_WARNING.findall(_read_start(log))):
                if text not in self._warned:
                    self._message(text, logging.WARNING)
            if self._terminal or self._quiet:
                return
            now = time.monotonic()
            position = f"[{self._done.total()}/{self.total.total()}]"
            if now - job.began >= _LONG_SECONDS:
                self._say(f"{position} {job.text} ({clock(now - job.began)})")
            if self._done[job.stage] == self.total[job.stage]:
                self._say(f"{position} {self.name_of(job.stage)}: done after {clock(now - self._began)}")

    def _failed(self, fields: dict[str, Any]) -> None:
        job = self._jobs.pop(fields["jobid"], None)
        if job is None or self.stopped:  # Snakemake names a failed one again at the end
            return
        self.failed.append(job.text)
        lines = [f"FAILED: {job.text}"]
        for log in job.logs:
            lines += [f"    {line}" for line in last_words(log)]
            lines.append(f"  log: {log}")
        self._say("\n".join(lines))

    def _say(self, text: str) -> None:
        """Print text above the progress display."""
        self._show([])
        say(text, file=self._stream)

    def _redraw(self) -> None:
        """Draw every second, and once more at the end."""
        ended = False
        while not ended:
            ended = self._end.wait(_REDRAW_SECONDS)
            width, height = shutil.get_terminal_size()
            with self._lock:
                self._show(self._lines(width - 1, height - 1))

    def _show(self, lines: list[str]) -> None:
        """Replace the progress display with these lines."""
        erase = f"\x1b[{self._drawn}F\x1b[J" if self._drawn else ""
        self._stream.write(erase + "".join(f"{line}\n" for line in lines))
        self._stream.flush()
        self._drawn = len(lines)

    def _lines(self, width: int, height: int) -> list[str]:
        passed = clock(time.monotonic() - self._began)
        if not self.total:
            return [] if self._end.is_set() else [f"reading the settings and planning, {passed}"]
        lines = []
        for stage in RunStage:
            if total := self.total[stage]:
                done = self._done[stage]
                state = " done" if done == total else ""
                lines.append(f"{self.name_of(stage):<11}{done:>4}/{total:<4}{state}".rstrip())
                lines += [f"    {job.line(width - 4)}" for job in self._jobs.values() if job.stage == stage]
        done = self._done.total()
        total = self.total.total()
        end = "" if self._end.is_set() else " Ctrl-C stops; the same command resumes."
        last = f"{done} of {total} jobs, {passed}.{end}"
        return [*lines[: height - 1], disp_trim(last, width)]


def clock(seconds: float) -> str:
    """Format a duration, as 1:05 or 2:00:10."""
    minutes, rest = divmod(int(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}" if hours else f"{minutes}:{rest:02}"


@contextlib.contextmanager
def errors_held_back() -> Iterator[list[str]]:
    """Collect the :func:`sentence` of each error of Snakemake, which would print it with a traceback."""
    from snakemake.logging import logger

    errors: list[str] = []

    def passes(record: logging.LogRecord) -> bool:
        if is_error := str(getattr(record, "event", None)) == "error":
            errors.append(sentence(record.getMessage()))
        return not is_error

    logger.addFilter(passes)
    try:
        yield errors
    finally:
        logger.removeFilter(passes)


@contextlib.contextmanager
def single_jobs_held_back() -> Iterator[None]:
    """Let a dry run count its jobs by stage, and print nothing about rules or single jobs."""
    from snakemake.logging import logger

    progress = Progress()

    def passes(record: logging.LogRecord) -> bool:
        event = str(getattr(record, "event", None))
        text = str(record.msg)
        if event == "run_info":
            progress.take(record)
        if text.startswith("This was a dry-run"):
            stages = filter(progress.total.get, RunStage)
            counts = ", ".join(f"{progress.name_of(stage)} {progress.total[stage]:,}" for stage in stages)
            record.msg = f"This was a dry run. With -v, it lists each job and its reason.\njobs: {counts}"
        if text.startswith(_NOT_IN_DRY_RUN) or "is extended by additional config" in text:
            return False
        return event not in ("run_info", "job_info", "group_info", "shellcmd")

    logger.addFilter(passes)
    try:
        yield
    finally:
        logger.removeFilter(passes)


def register(progress: Progress, *, is_shown: bool = True) -> str:
    """Register a progress display as a logger of Snakemake, and return its name for ``--logger``.

    One that is shown takes the place of Snakemake's own output.
    """
    from snakemake_interface_logger_plugins.base import LogHandlerBase
    from snakemake_interface_logger_plugins.registry import LoggerPluginRegistry

    class LogHandler(LogHandlerBase):  # type: ignore[misc, unused-ignore]
        writes_to_stream = is_shown
        has_filter = has_formatter = True
        writes_to_file = needs_rulegraph = False

        def __post_init__(self) -> None:
            logging.Handler.__init__(self)  # the interface's first version leaves it out

        def emit(self, record: logging.LogRecord) -> None:
            try:
                progress.take(record)
            except Exception:  # as every handler: what cannot be shown stops no run
                self.handleError(record)

    plugin = ModuleType("snakemake_logger_plugin_cocon")
    plugin.LogHandler = LogHandler  # type: ignore[attr-defined]
    LoggerPluginRegistry().register_plugin(plugin.__name__, plugin)
    return "cocon"


def _read_start(log: Path, size: int = 10_000) -> str:
    try:
        with log.open(errors="replace") as file:
            return file.read(size)
    except OSError:
        return ""
