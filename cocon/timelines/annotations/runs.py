"""Turns a table with a row per frame, or per step of time, into events."""

import math
import statistics
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Self

from cocon.errors import DatasetError
from cocon.signals.recordings import frame_times
from cocon.timelines.annotations.annotation import Annotation
from cocon.video import VideoError

#: Decoders disagree on the length of a video by up to so many frames.
SLACK = 2
#: Fewer seconds without a row are a dropped frame, or rounding.
_MISSED = 0.5
#: A first row within so many seconds of the first frame is that frame's.
_FIRST_FRAME = 0.1
#: In a regular table, at least this share of the steps from row to row are alike.
_REGULAR = 0.8
#: So many rows, at steps of up to so many seconds or frames, are no point events.
_FEWEST_ROWS = 10
_LONGEST_STEP = 1.0

Change = tuple[int, str | None, str]
"""A row, the label from there on (None: there is none; empty: not watched), and the place of the row."""


@dataclass(frozen=True)
class Steps:
    """The time for which each row stands.

    Attributes:
        starts: the second at which each row begins.
        ends: the second at which it ends, which is before the next start where rows are missing.
        begins_late: whether the video has time before the first row.
        is_short: whether the video has time after the last row.
    """

    starts: Sequence[float]
    ends: Sequence[float]
    begins_late: bool
    is_short: bool

    @classmethod
    def of_frames(cls, numbers: Sequence[float], times: Sequence[float], video: str, last: str) -> Self:
        """Return the times of rows that count frames.

        Args:
            numbers: the frame of each row, from 0 or from 1.
            times: the times of the video's frames, see :func:`frame_times_of`.
            video: its name, for errors.
            last: the file and line of the last row, for errors.

        Raises:
            DatasetError: the row at the place ``last`` is behind the last frame.
        """
        first_number = 1 if numbers[0] == 1 else 0
        frames = [int(number) - first_number for number in numbers]
        if frames[-1] >= len(times) - 1 + SLACK:
            raise DatasetError(
                f"{last}: this is frame {frames[-1] + 1:,}, but {video} has {len(times) - 1:,}",
                "give the video that was annotated, at its frame rate",
            )
        padded = [*times, *[times[-1]] * SLACK]
        starts = [padded[frame] for frame in frames]
        ends = [padded[frame + 1] for frame in frames]
        return cls(starts, ends, begins_late=frames[0] > 0, is_short=frames[-1] + 1 + SLACK < len(times) - 1)

    @classmethod
    def of_seconds(cls, starts: Sequence[float], times: Sequence[float]) -> Self:
        """Return the times of rows that begin at these seconds of a video with these frame ``times``.

        A row lasts until the next one, unless rows of a regular table are missing between them.
        """
        last_step = starts[-1] - starts[-2] if len(starts) > 1 else 0.0
        length = times[-1]
        ends = [*starts[1:], starts[-1] + last_step]
        if step := regular_step(starts):
            longest = step + max(step / 2, _MISSED)
            ends = [
                start + step if end - start > longest else end
                for start, end in zip(starts, ends, strict=True)
            ]
        if starts[-1] <= length + last_step:  # the last row may be that of the last moment
            beyond = length if starts[-1] >= length - 1e-3 else length + _MISSED
            ends = [length if end >= beyond else end for end in ends]
        return cls(
            starts,
            ends,
            begins_late=starts[0] > times[0] + _FIRST_FRAME,
            is_short=length > ends[-1] + last_step,
        )

    def events(self, video: str, tracks: Iterable[Sequence[Change]], place: str) -> Iterator[Annotation]:
        """Yield an event for each run of a label, and the time without a row as not watched.

        Args:
            video: the recording.
            tracks: for each behaviour, the rows at which it begins and ends.
            place: names the table in messages.
        """
        starts = self.starts
        ends = self.ends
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
    """Return the step by which nearly every number exceeds the one before, or 0 if there is none."""
    steps = [later - earlier for earlier, later in pairwise(positions)]
    usual = statistics.median(steps) if len(steps) > 1 else 0.0
    alike = sum(abs(step - usual) <= usual / 3 for step in steps)  # 0.03 and 0.04, of times that are rounded
    return usual if usual > 0 and alike >= _REGULAR * len(steps) else 0.0


def are_frames(positions: Sequence[float]) -> bool:
    """Return whether rows at these seconds or frames leave no time out."""
    return len(positions) >= _FEWEST_ROWS and 0 < regular_step(positions) <= _LONGEST_STEP


def frame_times_of(video: Path, table: str) -> list[float]:
    """Return the seconds at which each frame begins and the last one ends.

    Raises:
        DatasetError: the video cannot be read. The message names the ``table`` that counts its frames.
    """
    try:
        return list(frame_times(video).tolist())
    except VideoError as error:
        raise DatasetError(
            f"{table} counts the frames of {video}: {error.message}", "replace the video, or remove both"
        ) from None
