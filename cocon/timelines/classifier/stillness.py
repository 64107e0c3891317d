"""Decides which classes can be detected while nothing moves.

Freezing is a behaviour, but an empty room is not.

A classifier says anything about a scene that training never showed, so the table decides which classes can
happen in a still one.

A class can begin in a still scene if over 5 % of its annotated time is still. It can begin in an empty scene,
where nobody is seen either, if at least 40 % of that time is empty.
"""

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import runs_of
from cocon.timelines.features.presence import ABSENT, MOVING

# The kinds of scene, from the most active to the stillest.
#: Something moves.
ACTIVE = 0
#: Nothing moves, but somebody is seen.
STILL = 1
#: Nothing moves, and nobody is seen.
EMPTY = 2
#: The scene has been empty since the track began.
UNVISITED = 3


class Stillness(Record):
    """The rule for when a scene is still, and the classes that can happen in such a scene."""

    seconds: float = Field(description="a scene is still if nothing moves for so long")
    flicker: float = Field(description="motion of fewer seconds leaves it still")
    stillest: tuple[int, ...] = Field(description="the stillest kind of scene that each class can begin in")
    going_on: tuple[float, ...] = Field(description="the score that each needs to continue in stiller scenes")

    def scenes(self, times_N: np.ndarray, presence_N: np.ndarray) -> np.ndarray:
        """Return the kind of scene, from ``ACTIVE`` to ``UNVISITED``, at each time step of a track, (N,)."""
        still_N = lasting(times_N, presence_N != MOVING, self.seconds, self.flicker)
        empty_N = lasting(times_N, presence_N == ABSENT, self.seconds, self.flicker)
        unvisited_N = np.logical_and.accumulate(empty_N)
        return np.select([unvisited_N, empty_N, still_N], [UNVISITED, EMPTY, STILL], default=ACTIVE)


def lasting(times_N: np.ndarray, flags_N: np.ndarray, seconds: float, flicker: float) -> np.ndarray:
    """Return whether each time step lies in a long run of true flags, bool (N,).

    Args:
        times_N: the times of the steps, in seconds.
        flags_N: a flag for each step.
        seconds: the minimum duration of a run. A run that covers all steps is always long enough.
        flicker: an interruption of fewer seconds does not end a run.
    """
    flags_N = flags_N.copy()
    lasting_N = np.zeros(len(times_N), bool)
    if flags_N.any():
        for first, stop in runs_of(~flags_N):
            flags_N[first:stop] = times_N[stop - 1] - times_N[first] < flicker
    for first, stop in runs_of(flags_N):
        lasting_N[first:stop] = times_N[stop - 1] - times_N[first] >= seconds or stop - first == len(times_N)
    return lasting_N
