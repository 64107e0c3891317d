"""Shows on the terminal whether the running pretrainings learn. Their jobs write only into their logs."""

import logging
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from snakemake.logging import logger

from cocon.registry.rules import rule_named
from cocon.text.terminal import printable
from cocon.training.news import news_in

_POLL_SECONDS = 5.0


@dataclass
class _Training:
    """A running pretraining: what its job does, its log, and the messages that have been shown."""

    title: str
    log: Path
    shown: set[str] = field(default_factory=set)

    def show_news(self) -> None:
        try:
            text = self.log.read_text(encoding="utf-8", errors="replace")
        except OSError:  # a job on a cluster may still be waiting
            return
        for message, is_warning in news_in(text):
            if message in self.shown:
                continue
            self.shown.add(message)
            line = printable(f"{self.title}: {message}")
            if is_warning:
                logger.warning(f"warning: {line}")
            else:
                logger.info(line, extra={"decision": True})


class TrainingNews:
    """Follows the logs of the pretrainings that Snakemake starts while the context lasts.

    Args:
        own_name: returns our name for a rule, which a workflow that uses ours as a module may have renamed.
    """

    def __init__(self, own_name: Callable[[str], str]) -> None:
        self._own_name = own_name
        self._trainings: dict[int, _Training] = {}
        self._lock = threading.Lock()
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._follow, daemon=True)

    def __enter__(self) -> Self:
        logger.addFilter(self._note_job)
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        logger.removeFilter(self._note_job)
        self._end.set()
        self._thread.join()

    def _note_job(self, record: logging.LogRecord) -> bool:
        """Note the start or the end of a pretraining, and let every record pass."""
        event = str(getattr(record, "event", None))
        fields = record.__dict__
        if event == "job_info" and rule_named(self._own_name(fields["rule_name"])).pretrains:
            with self._lock:
                self._trainings[fields["jobid"]] = _Training(fields["rule_msg"], Path(fields["log"][0]))
        elif event == "job_finished":
            with self._lock:
                if training := self._trainings.pop(fields["job_id"], None):
                    training.show_news()
        return True

    def _follow(self) -> None:
        while not self._end.wait(_POLL_SECONDS):
            with self._lock:
                for training in self._trainings.values():
                    training.show_news()
