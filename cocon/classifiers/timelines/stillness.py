"""Where a class's score counts while nothing moves: freezing is a behaviour, and an empty room is none.

A classifier says anything about a scene that training never showed, so the table decides which classes can
happen in a still one.
"""

import numpy as np
from pydantic import Field

from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import runs_of
from cocon.features.steps.presence import ABSENT, MOVING

#: something moves; nothing does, and somebody is seen; nobody is seen either; nor has anybody been so far
ACTIVE, STILL, EMPTY, UNVISITED = range(4)


class Stillness(Record):
    """What makes a scene still, and which classes can happen in one."""

    seconds: float = Field(description="a scene is still if nothing moves for so long")
    flicker: float = Field(description="a shorter change, s, leaves it still")
    stillest: tuple[int, ...] = Field(
        description="of each class: the last kind of scene in which it is found"
    )
    going_on: tuple[float, ...] = Field(
        description="of each class: the score with which it goes on in stiller ones"
    )

    def scenes(self, times_N: np.ndarray, presence_N: np.ndarray) -> np.ndarray:
        """The kind of scene at each time of a track, (N,)."""
        still_N, empty_N = (
            lasting(times_N, flags_N, self.seconds, self.flicker)
            for flags_N in (presence_N != MOVING, presence_N == ABSENT)
        )
        return np.select([np.logical_and.accumulate(empty_N), empty_N, still_N], [UNVISITED, EMPTY, STILL])


def lasting(times_N: np.ndarray, flags_N: np.ndarray, seconds: float, flicker: float) -> np.ndarray:
    """Whether each time lies in a run of flags of ``seconds`` or more, or in one of all times; bool (N,).

    An interruption of less than ``flicker`` seconds does not count.
    """
    flags_N, lasting_N = flags_N.copy(), np.zeros(len(times_N), bool)
    for first, stop in runs_of(~flags_N) if flags_N.any() else ():
        flags_N[first:stop] = times_N[stop - 1] - times_N[first] < flicker
    for first, stop in runs_of(flags_N):
        lasting_N[first:stop] = times_N[stop - 1] - times_N[first] >= seconds or stop - first == len(times_N)
    return lasting_N
