"""The interfaces that every kind of timeline shares.

A timeline is made in two steps. A classifier computes :class:`Scores` over time, which is slow, so
they can be kept in a file. Decoding them into segments then takes milliseconds.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Any, ClassVar, NamedTuple

import numpy as np

from cocon.errors import ConfigError
from cocon.timelines.annotations import NONE as NONE
from cocon.timelines.classifier.intervals import interpolated


class Segment(NamedTuple):
    """A stretch of a video with one label. Those of different labels may overlap.

    Attributes:
        start: seconds from the beginning of the file.
        end: the exclusive end, in seconds; equal to ``start`` for a point event.
        label: the class; None: none of the classes.
        score: the mean probability of the class; without one, 1 minus that of the likeliest class.
    """

    start: float
    end: float
    label: str | None
    score: float


@dataclass(frozen=True, eq=False)
class Scores(ABC):
    """The scores of the classes along one video.

    A subclass adds fields for all that its decoding needs, so that kept scores need no model. A field is an
    array, or a value of JSON; a tuple comes back from a file as a tuple.

    Attributes:
        classes: the names of the columns.
        times: begin and end of each row, (T, 2), seconds from the beginning of the file.
        probabilities: float32 (T, C).
        warnings: why these scores may be wrong: sentences without the video's name and without a full
            stop, such as "it is unlike the training recordings".
        extent: the start and the end of a video whose blank time has no rows; None for any other.
    """

    #: Identifies the subclass in files.
    kind: ClassVar[str]

    classes: tuple[Any, ...]
    times: np.ndarray
    probabilities: np.ndarray
    warnings: tuple[str, ...] = field(default=(), kw_only=True)
    extent: tuple[float, float] | None = field(default=None, kw_only=True)

    @abstractmethod
    def segments(self, threshold: float | None = None, min_duration: float | None = None) -> list[Segment]:
        """Decode the segments, ordered by start. An argument of None stands for the model's own value."""

    def at(self, times_N: np.ndarray) -> np.ndarray:
        """Return the scores at these times, (N, C), interpolated between the middles of the rows."""
        return interpolated(times_N, self.times.mean(1), self.probabilities)

    @property
    def span(self) -> tuple[float, float]:
        """The start and the end of the video, in seconds."""
        return self.extent or (float(self.times[0, 0]), float(self.times[-1, 1]))


def check_decoding(threshold: float | None, min_duration: float | None) -> None:
    """Raise ConfigError if the threshold is no probability, or the duration is negative."""
    if threshold is not None and not 0 <= threshold <= 1:
        raise ConfigError(f"the threshold {threshold} is not between 0 and 1")
    if min_duration is not None and not min_duration >= 0:
        raise ConfigError(f"the minimum duration {min_duration} is not 0 seconds or more")
