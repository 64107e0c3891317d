"""Turns a table with a row per frame, or per step of time, into events."""

import math
import statistics
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Self

from cocon.annotations.annotation import Annotation
from cocon.errors import DatasetError

#: frames by which decoders disagree on the length of a video
SLACK = 2
#: s; less time without a row is a dropped frame, or rounding
_MISSED = 0.5
#: s; a first row may be that of the first frame, whatever its time
_FIRST_FRAME = 0.1
#: of the steps from row to row, the share that is alike in a regular table
_REGULAR = 0.8
#: so many rows at steps of up to so many seconds or frames are no single moments
_FEWEST_ROWS, _LONGEST_STEP = 10, 1.0

Change = tuple[int, str | None, str]
"""A row, the label from there on (None: there is none; empty: not watched), and the place of the row."""


@dataclass(frozen=True)
class Steps:
    """The time for which each row stands.

    Attributes:
        starts: s.
        ends: s; before the next start where rows are missing.
        begins_late: the video has time before the first row.
        is_short: it has time behind the last.
    """

    starts: Sequence[float]
    ends: Sequence[float]
    begins_late: bool
    is_short: bool

    @classmethod
    def of_frames(cls, numbers: Sequence[float], times: Sequence[float], video: str, last: str) -> Self:
        """Of rows that count frames from 0 or 1; ``times`` are those of :func:`frame_times_of`.

        Raises:
            DatasetError: the row at the place ``last`` is behind the last frame.
        """
        frames = [int(number) - (numbers[0] == 1) for number in numbers]
        if frames[-1] >= len(times) - 1 + SLACK:
            raise DatasetError(
                f"{last}: this is frame {frames[-1] + 1:,}, but {video} has {len(times) - 1:,}",
                "give the video that was annotated, at its frame rate",
            )
        padded = [*times, *[times[-1]] * SLACK]
        starts, ends = [padded[frame] for frame in frames], [padded[frame + 1] for frame in frames]
        return cls(starts, ends, frames[0] > 0, frames[-1] + 1 + SLACK < len(times) - 1)

    @classmethod
    def of_seconds(cls, starts: Sequence[float], times: Sequence[float]) -> Self:
        """Of rows that last until the next, unless rows of a regular table are missing between them."""
        last, length = starts[-1] - starts[-2] if len(starts) > 1 else 0.0, times[-1]
        ends = [*starts[1:], starts[-1] + last]
        if step := regular_step(starts):
            longest = step + max(step / 2, _MISSED)
            ends = [
                start + step if end - start > longest else end
                for start, end in zip(starts, ends, strict=True)
            ]
        if starts[-1] <= length + last:  # the last row may be that of the last moment
            beyond = length if starts[-1] >= length - 1e-3 else length + _MISSED
            ends = [length if end >= beyond else end for end in ends]
        return cls(starts, ends, starts[0] > times[0] + _FIRST_FRAME, length > ends[-1] + last)

    def events(self, video: str, tracks: Iterable[Sequence[Change]], place: str) -> Iterator[Annotation]:
        """The runs of each track, and the time without a row as not watched; ``place`` is the table's."""
        starts, ends = self.starts, self.ends
        if self.begins_late:
            yield Annotation(video, 0.0, starts[0], "", place)
        gaps = [row for row in range(1, len(starts)) if ends[row - 1] < starts[row] <= ends[row]]
        yield from (Annotation(video, ends[row - 1], starts[row], "", place) for row in gaps)
        for changes in tracks:
            for (first, label, where), (stop, *_) in pairwise([*changes, (len(starts), None, "")]):
                cuts = [first, *gaps[bisect_right(gaps, first) : bisect_left(gaps, stop)], stop]
                for begin, until in pairwise(cuts):
                    if label is not None and starts[begin] < ends[until - 1]:
                        yield Annotation(video, starts[begin], ends[until - 1], label, where)
        if self.is_short:
            yield Annotation(video, ends[-1], math.inf, "", place)


def regular_step(positions: Sequence[float]) -> float:
    """By how much nearly every number is larger than the one before; 0 if they have no such step."""
    steps = [b - a for a, b in pairwise(positions)]
    usual = statistics.median(steps) if len(steps) > 1 else 0.0
    alike = sum(abs(step - usual) <= usual / 3 for step in steps)  # 0.03 and 0.04, of times that are rounded
    return usual if usual > 0 and alike >= _REGULAR * len(steps) else 0.0


def are_frames(positions: Sequence[float]) -> bool:
    """Whether rows at these seconds or frames leave no time out."""
    return len(positions) >= _FEWEST_ROWS and 0 < regular_step(positions) <= _LONGEST_STEP


def frame_times_of(video: Path, table: str) -> list[float]:
    """When each frame begins and the last one ends, s; raises DatasetError if the video cannot be read."""
    from cocon.signals.recordings import frame_times
    from cocon.video import VideoError  # PyAV takes time to load

    try:
        return list(frame_times(video).tolist())
    except VideoError as error:
        raise DatasetError(
            f"{table} counts the frames of {video}: {error.message}", "replace the video, or remove both"
        ) from None
