"""Handles signals that stop a run: it finishes its step, saves its state and prints how to resume."""

import contextlib
import signal
from collections.abc import Iterator
from types import FrameType
from typing import Any

from cocon import system
from cocon.errors import CoConError

#: the signals at which a training saves its state and ends
SIGNALS = (signal.SIGINT, signal.SIGTERM, *system.WARNING_SIGNALS)


class TrainingInterruptedError(CoConError):
    """A signal stopped the run; its state is saved."""

    exit_code = 75  # EX_TEMPFAIL of sysexits.h: try again


@contextlib.contextmanager
def stop_requests() -> Iterator[list[signal.Signals]]:
    """Put the first signal into a list instead of exiting; a second one has its usual effect."""
    received: list[signal.Signals] = []
    previous: dict[signal.Signals, Any] = {}

    def restore() -> None:
        for number, handler in previous.items():
            signal.signal(number, handler)

    def note(number: int, frame: FrameType | None) -> None:
        received.append(signal.Signals(number))
        restore()

    for number in SIGNALS:
        previous[number] = signal.signal(number, note)
    try:
        yield received
    finally:
        restore()
