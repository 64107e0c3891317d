"""Handles signals that stop a run: it finishes its step, saves its state and prints how to resume."""

import contextlib
import os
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
    """Put signals into a list instead of exiting. After one, Ctrl-C and a second SIGTERM act as usual.

    SIGUSR1 and SIGTERM are one request: SLURM and the run may each send their own. In a SLURM job, so is
    every further SIGTERM, since a pre-emption sends two within milliseconds.
    """
    repeatable = set(system.WARNING_SIGNALS)
    if "SLURM_JOB_ID" in os.environ:
        repeatable.add(signal.SIGTERM)
    received: list[signal.Signals] = []
    previous: dict[int, Any] = {}

    def note(number: int, frame: FrameType | None) -> None:
        received.append(signal.Signals(number))
        if number not in repeatable:
            signal.signal(number, previous[number])
        signal.signal(signal.SIGINT, previous[signal.SIGINT])

    for number in SIGNALS:
        previous[number] = signal.signal(number, note)
    try:
        yield received
    finally:
        for number in SIGNALS:
            signal.signal(number, previous[number])
