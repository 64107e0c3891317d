"""Handles signals that stop a run: it finishes its step, saves its state and prints how to resume."""

import contextlib
import os
import signal
from collections.abc import Iterator
from types import FrameType
from typing import Any, NamedTuple

from cocon import system
from cocon.errors import CoConError
from cocon.machine.host_to_device import PendingCopy
from cocon.training.devices import World

#: the signals at which a training saves its state and ends
SIGNALS = (signal.SIGINT, signal.SIGTERM, *system.WARNING_SIGNALS)


class TrainingInterruptedError(CoConError):
    """A signal stopped the run; its state is saved."""

    exit_code = 75  # EX_TEMPFAIL of sysexits.h: try again


class Decision(NamedTuple):
    """What all processes do between two steps: whether they stop, and whether they write a checkpoint."""

    stops: bool = False
    saves: bool = False


class Votes:
    """Lets all processes stop or save after the same step, as soon as one of them wishes to."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._uncounted: PendingCopy | None = None

    def cast(self, wish: Decision) -> Decision:
        """Vote after a step, and return what to do now.

        Several processes get the result a step later, since waiting for it would leave their GPUs idle.
        """
        if self._world.size == 1:
            return wish
        votes = self._world.vote(*wish)
        decision = self.count()
        self._uncounted = votes
        return decision

    def count(self) -> Decision:
        """Wait for the last votes, and return what they have decided unless that is known already."""
        votes = self._uncounted
        self._uncounted = None
        return Decision(*map(bool, votes.read())) if votes else Decision()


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
