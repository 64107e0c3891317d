"""Adds up the values and the seconds of an epoch's steps, and reports each step."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from time import perf_counter
from typing import NamedTuple, TypeVar

from cocon.training.log import Reporter, Row
from cocon.training.loggers import Loggers
from cocon.training.step_values import StepValues

ItemT = TypeVar("ItemT")
#: The least seconds between two rows about single steps.
_LOG_SECONDS = 1.0


class _UnreadStep(NamedTuple):
    """A step whose values a GPU may still be computing, with its number and its other entries for the log."""

    values: StepValues
    number: int
    entries: Row


class EpochMeter:
    """Measures the steps of one epoch after another.

    Reading a step's values at once would leave a GPU idle, so each is read during the next step.

    Args:
        reporter: shows the loss of each step.
        loggers: get a row about a step every second.

    Attributes:
        sums: the sum of each value over the steps that have been read.
        seconds: the time of this epoch that was spent waiting for ``data``, and on ``compute``.
    """

    def __init__(self, reporter: Reporter, loggers: Loggers) -> None:
        self._reporter = reporter
        self._loggers = loggers
        self._unread: _UnreadStep | None = None
        self._logged_at = self._loaded_at = perf_counter()
        self._waited = 0.0
        self.reset()

    def reset(self) -> None:
        """Begin another epoch."""
        self.sums: dict[str, float] = defaultdict(float)
        self.seconds = {"data": 0.0, "compute": 0.0}

    def timed(self, steps: Iterable[ItemT]) -> Iterator[ItemT]:
        """Yield the batches of each step, and note how long they took to come."""
        asked_at = perf_counter()
        for batches in steps:
            self._loaded_at = perf_counter()
            self._waited = self._loaded_at - asked_at
            yield batches
            asked_at = perf_counter()

    def add(self, values: StepValues, number: int, learning_rate: float) -> None:
        """Count the step that was just taken, which has this number among those of all epochs.

        Raises:
            TrainingDivergedError: the loss or the gradient of the step before it was not finite.
        """
        self._read()
        computed = perf_counter() - self._loaded_at
        self.seconds["data"] += self._waited
        self.seconds["compute"] += computed
        entries = {"learning_rate": learning_rate, "data_seconds": self._waited, "compute_seconds": computed}
        self._unread = _UnreadStep(values, number, entries)

    def flush(self) -> None:
        """Wait for the last step, and read it too.

        Raises:
            TrainingDivergedError: its loss or its gradient is not finite.
        """
        began = perf_counter()
        self._read()
        self.seconds["compute"] += perf_counter() - began

    def _read(self) -> None:
        step = self._unread
        if step is None:
            return
        self._unread = None
        means = step.values.read()
        for name, value in means.items():
            self.sums[name] += value
        self._reporter.step(means["loss"])
        if perf_counter() - self._logged_at > _LOG_SECONDS:
            self._logged_at = perf_counter()
            self._loggers.step({"step": step.number} | means | step.entries)
