"""Several files in order as one video, with one clock."""

import bisect
import contextlib
from collections.abc import Callable, Generator, Iterator, Sequence
from pathlib import Path
from typing import Any

from cocon.video.whole import USUAL_FPS

#: s; the unit of the timestamps that frames get
_TICK = 1e-6
#: s by which the frames of a whole file may end before its header says
_SHORTER = 0.5


class JoinedFrames:
    """Iterate once to get the frames and their times, from ``start`` s on or a little earlier.

    The attributes are those of :class:`cocon.video.source.FileFrames`; rate and size are the first file's.
    What is missing at the end of a file stays a gap, so that later times are right.

    Args:
        files: in order.
        starts: when each begins, and when the last one ends, s.
        start: None: all frames.
        frames_from: opens one file, see :func:`cocon.video.source.frames_from`.
    """

    def __init__(
        self,
        files: Sequence[Path],
        starts: Sequence[float],
        start: float | None,
        frames_from: Callable[[Path, float | None], contextlib.AbstractContextManager[Any]],
    ) -> None:
        self._files, self._starts, self._frames_from = files, starts, frames_from
        with frames_from(files[0], 0.0) as first:
            self.rate: float = first.rate
            self.delay: float = first.delay
            self.aspect: float = first.aspect
        self.size: tuple[int, int] | None = None
        self.seconds = starts[-1]
        self.expected = round((self.seconds - self.delay) * self.rate)
        self.lost, self.end, self.read_until = 0, 0.0, 0.0
        self._faults: list[str] = []
        self._frames = self._all(start)

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        return self._frames

    def close(self) -> None:
        """Close the file that is being read."""
        self._frames.close()

    def pts(self, frame: Any) -> float:
        """The time of a frame, s."""
        return float(frame.pts * _TICK)

    def faults(self, given: int) -> list[str]:
        """What is missing after the last frame, with the name of each file."""
        return self._faults

    def _all(self, start: float | None) -> Generator[tuple[Any, float], None, None]:
        first = bisect.bisect_right(self._starts, start or 0.0, 1, len(self._files)) - 1
        for number, file in enumerate(self._files[first:], first):
            (begin, until), lost, given = self._starts[number : number + 2], self.lost, 0
            with self._frames_from(file, None if start is None else max(0.0, start - begin)) as source:
                for frame, time in source:
                    self.lost, self.end, given = lost + source.lost, begin + source.end, given + 1
                    frame.pts = round((begin + time) / _TICK)
                    yield frame, begin + time
                self.lost, self.read_until = lost + source.lost, begin + source.read_until
                self._faults += [f"{file.name!a}: {fault}" for fault in source.faults(given) if fault]
            if self.read_until < until - _SHORTER:
                self.lost += max(1, round((until - self.read_until) * (self.rate or USUAL_FPS)))
