"""Writes the journal of a run, which ``cocon status`` reads; see :mod:`cocon.workflow.watch.journal`.

In this module, a ``node`` is a job in Snakemake's graph.
"""

import json
import logging
import os
import platform
import shlex
import sys
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.errors import CoConError
from cocon.files.addresses import without_secrets
from cocon.machine.run_guard import stopping
from cocon.registry.rules import STAGE2, rule_named
from cocon.wiring.patches import scheduler
from cocon.wiring.patches.planning import plans_for_cluster
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.stages.evaluated import Cell
from cocon.workflow.stages.seen import seen_options
from cocon.workflow.watch.job_logs import last_words, position_file
from cocon.workflow.watch.journal import FOLDER, HEARTBEAT, Entry, State
from cocon.workflow.watch.results import METRICS_RULES, TABLE_RULES
from cocon.workflow.watch.submissions import Submission

#: The journals of so many runs stay, and those that were touched within a day.
_KEPT = 5
_DAY = 86400


class Journal(PartOfRun):
    """The journal of a run. If it cannot be written, the run goes on."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self._file = FOLDER / f"{time.time_ns()}-{os.getpid()}.jsonl"
        self._unfinished: dict[int, Any] = {}
        self._logs: dict[int, str] = {}
        self._signal = 0.0  # when the run was told to stop
        self._lock = threading.RLock()
        self._end = threading.Event()

    def keep(self, schedule: Callable[[], bool], has_orphans: bool) -> bool:
        """Note the jobs that ``schedule`` runs, and return whether all have succeeded."""
        if not has_orphans:  # an old journal may be all that knows them
            _delete_old_journals()
        logger.addFilter(self._note_event)
        heart = threading.Thread(target=self._beat, daemon=True)
        heart.start()
        state = State.FAILED
        try:
            state = State.DONE if schedule() else State.FAILED
        except (KeyboardInterrupt, SystemExit):
            state = State.STOPPED
            raise
        finally:
            logger.removeFilter(self._note_event)
            self._end.set()
            heart.join()
            self._note_finished()
            if state != State.DONE and stopping.is_set():
                state = State.STOPPED
            self._write("end", state=state, signal=self._signal or time.time())
        return state == State.DONE

    def note_plan(self, *, awaits_download: bool) -> None:
        """Note all jobs that the targets need, also those that are up to date."""
        dag = self._workflow.dag
        nodes = {dag.jobid(node): node for node in dag.jobs if rule_named(self._rule_of(node)).stage}
        limits = scheduler.limits(self._workflow)
        with self._lock:
            self._unfinished = {
                number: node for number, node in nodes.items() if dag.needrun(node) and not dag.finished(node)
            }
            entries = {
                number: asdict(self._entry(node, number in self._unfinished, limits))
                for number, node in nodes.items()
            }
            self._write(
                "plan",
                command=shlex.join([Path(sys.argv[0]).name, *map(without_secrets, sys.argv[1:])]),
                host=platform.node(),
                process=os.getpid(),
                is_cluster=plans_for_cluster(self._workflow),
                awaits_download=awaits_download,
                jobs=entries,
                gates=self._gates(nodes.values()),
            )

    def note_submission(self, node: Any, submission: Submission) -> None:
        """Note that a job has gone to a cluster, or what has become of it there."""
        self._write("submission", job=self._workflow.dag.jobid(node), attempt=vars(submission))

    def _rule_of(self, node: Any) -> str:
        return self._own_name(node.rule.name)

    def _entry(self, node: Any, is_waiting: bool, limits: dict[str, float]) -> Entry:
        rule = self._rule_of(node)
        names = node.wildcards
        kind = [names.get("view"), names.get("protocol")]
        if rule_named(rule).trains == STAGE2:
            kind.append(names.get("pretraining"))
        entry = Entry(rule, names.get("dataset", ""), " ".join(filter(None, kind)), State.DONE)
        entry.benchmark = str(node.benchmark or "")
        if rule in (*METRICS_RULES, *TABLE_RULES, "trial"):
            entry.result = next(str(file) for file in node.output if file.endswith(".json"))
        if is_waiting:
            entry.state = State.WAITING
            needs = scheduler.needs_of(node)
            entry.share = max((needs.get(name, 0) / limit for name, limit in limits.items()), default=1.0)
        return entry

    def _gates(self, nodes: Iterable[Any]) -> dict[str, dict[str, Any]]:
        """Return what the training of each evaluated data set has seen of its test videos."""
        cells: dict[str, list[Cell]] = {}
        for node in nodes:
            if self._rule_of(node) in METRICS_RULES:
                cell = Cell(*(node.wildcards.get(name, "") for name in Cell._fields))
                cells.setdefault(node.wildcards.dataset, []).append(cell)
        gates = {}
        for dataset, its_cells in cells.items():
            original = self._config.original_of(dataset)
            with suppress(CoConError):  # then it shows no results before its table
                options = seen_options(self._project, original, its_cells)
                gates[dataset] = {**options, "manifest": self._project.paths.manifest(original)}
        return gates

    def _note_event(self, record: logging.LogRecord) -> bool:
        """Note the start or the failure of a job, and let every record pass."""
        event = str(getattr(record, "event", None))
        fields = record.__dict__
        number = fields.get("jobid", -1)
        with self._lock:
            if event == "job_info" and number in self._unfinished:
                log = self._logs[number] = next(iter(fields["log"]), "")
                title = fields["rule_msg"] or fields["rule_name"]
                is_for_cluster = plans_for_cluster(self._workflow) and not self._unfinished[number].is_local
                if not is_for_cluster:  # there, the job may be one of an earlier run
                    position_file(log).unlink(missing_ok=True)
                self._write("start", job=number, title=title, log=log, is_for_cluster=is_for_cluster)
            elif event == "job_error" and number in self._logs and not stopping.is_set():
                # Snakemake names it again at the end, and a further attempt overwrites the log.
                self._write("failure", job=number, last_words=last_words(Path(self._logs.pop(number))))
        return True

    def _note_finished(self) -> None:
        """Ask the graph, since Snakemake logs no end of a job with ``--quiet``."""
        with self._lock:
            for number, node in list(self._unfinished.items()):
                if self._workflow.dag.finished(node):
                    del self._unfinished[number]
                    self._write("finish", job=number)

    def _beat(self) -> None:
        touched = time.monotonic()
        while not self._end.wait(1):
            self._note_finished()
            if stopping.is_set() and not self._signal:
                self._signal = time.time()
            if time.monotonic() - touched > HEARTBEAT:
                touched = time.monotonic()
                with suppress(OSError):
                    os.utime(self._file)

    def _write(self, event: str, **fields: Any) -> None:
        line = json.dumps({"event": event, "at": time.time(), **fields})
        with self._lock, suppress(OSError):
            FOLDER.mkdir(exist_ok=True)
            with self._file.open("a", encoding="utf-8") as file:
                file.write(f"{line}\n")


def _delete_old_journals() -> None:
    for file in sorted(FOLDER.glob("*.jsonl"))[:-_KEPT]:
        with suppress(OSError):
            if time.time() - file.stat().st_mtime > _DAY:
                file.unlink()
