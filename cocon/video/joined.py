"""Reads several consecutive files as one video with one clock."""

import bisect
import contextlib
from collections.abc import Callable, Generator, Iterator, Sequence
from pathlib import Path
from typing import Any

from cocon.video.whole import USUAL_FPS

#: The unit of the frames' new timestamps, in seconds.
_TICK = 1e-6
#: An intact file may end so many seconds earlier than its header says.
_END_TOLERANCE = 0.5


class JoinedFrames:
    """Iterate once to get the frames and their times, from ``start`` s on or a little earlier.

    The attributes are those of :class:`cocon.video.source.FileFrames`; rate and size are the first file's.
    What is missing at the end of a file stays a gap, so that later times are right.

    Args:
        files: the files in order.
        starts: when each file begins and when the last one ends, in seconds.
        start: the time to start at, or None for all frames.
        frames_from: opens one file, see :func:`cocon.video.source.frames_from`.
    """

    def __init__(
        self,
        files: Sequence[Path],
        starts: Sequence[float],
        start: float | None,
        frames_from: Callable[[Path, float | None], contextlib.AbstractContextManager[Any]],
    ) -> None:
        self._files = files
        self._starts = starts
        self._frames_from = frames_from
        with frames_from(files[0], 0.0) as first:
            self.rate: float = first.rate
            self.delay: float = starts[0] + first.delay
            self.aspect: float = first.aspect
        self.size: tuple[int, int] | None = None
        self.seconds = starts[-1]
        self.expected = round((self.seconds - self.delay) * self.rate)
        self.lost = 0
        self.end = 0.0
        self.read_until = 0.0
        self._faults: list[str] = []
        self._frames = self._read_files(start)

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        return self._frames

    def close(self) -> None:
        """Close the file that is being read."""
        self._frames.close()

    def pts(self, frame: Any) -> float:
        """Return the time of a frame in seconds."""
        return float(frame.pts * _TICK)

    def faults(self, given: int) -> list[str]:
        """Describe the damage found so far, with the name of each file."""
        return self._faults

    def _read_files(self, start: float | None) -> Generator[tuple[Any, float], None, None]:
        first = bisect.bisect_right(self._starts, start or 0.0, 1, len(self._files)) - 1
        for number, file in enumerate(self._files[first:], first):
            begin, until = self._starts[number : number + 2]
            lost_before = self.lost
            given = 0
            start_in_file = None if start is None else max(0.0, start - begin)
            with self._frames_from(file, start_in_file) as source:
                for frame, time in source:
                    self.lost = lost_before + source.lost
                    self.end = begin + source.end
                    given += 1
                    frame.pts = round((begin + time) / _TICK)
                    yield frame, begin + time
                self.lost = lost_before + source.lost
                self.read_until = begin + source.read_until
                self._faults += [f"{file.name!a}: {fault}" for fault in source.faults(given) if fault]
            if self.read_until < until - _END_TOLERANCE:
                self.lost += max(1, round((until - self.read_until) * (self.rate or USUAL_FPS)))
