"""When frames are shown: at a constant rate or not."""

from __future__ import annotations

from dataclasses import dataclass

#: irregular intervals per regular one that a stream of constant rate may have
_IRREGULAR = 0.05
#: s; Matroska keeps milliseconds
_ROUNDING = 0.002
#: frames per second of a video that does not say
USUAL_FPS = 25.0


def period_of(seconds: float, fps: float) -> int:
    """The number of the period of ``1 / fps`` s that a time lies in; its first frame stands for a period."""
    return int(seconds * fps + 1e-6)


def share_kept(rate: float, fps: float) -> float:
    """The share of the frames of a video with ``rate`` frames/s that ``fps`` frames/s keep; 0 keeps all."""
    return min(1.0, fps / (rate or USUAL_FPS)) if fps else 1.0


@dataclass
class Times:
    """Checks whether the times of a stream's frames are regular.

    Attributes:
        rate: frames per second that the file declares.
        elapsed: seconds from the first frame to the last one. An interval counts as declared unless it is
            clearly another one, and times are in order: containers round them, and AVI has those of decoding.
    """

    rate: float
    elapsed: float = 0.0
    _frames: int = 0
    _first: float | None = None
    _last: float = 0.0
    _ordered: bool = True
    _regular: int = 0
    _irregular: int = 0

    def add(self, time: float | None) -> None:
        """The next frame is shown at this time (s), if the file says so."""
        declared = 1 / (self.rate or USUAL_FPS)
        self.elapsed += declared if self._frames else 0.0
        self._frames += 1
        if time is None:
            return
        if self._first is None:
            self._first = self._last = time
            return
        interval, self._last = time - self._last, time
        self._ordered &= interval > 0
        if self._ordered and abs(interval - declared) > _ROUNDING:
            self.elapsed += interval - declared
        if abs(interval * self.rate - 1) < 0.5:
            self._regular += 1
        else:
            self._irregular += 1

    @property
    def is_regular(self) -> bool:
        """Whether almost every frame follows the one before at the declared rate."""
        return self._irregular <= _IRREGULAR * self._regular

    @property
    def average(self) -> float:
        """Frames per second of times that are irregular but in order; else 0."""
        if self.is_regular or not self._ordered or self._first is None:
            return 0.0
        return (self._regular + self._irregular) / (self._last - self._first)
