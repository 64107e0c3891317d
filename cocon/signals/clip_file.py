"""The file of a tracker or a sensor that belongs to a clip."""

import contextlib
from dataclasses import dataclass, replace

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile
from cocon.signals.signal import Signal
from cocon.video import Span, VideoError, duration

#: Rows per second of a file that has no clock, and whose video cannot be read.
_ASSUMED_RATE = 30


@dataclass(frozen=True)
class ClipFile(SignalFile):
    """A file that shows its clip from beginning to end. Without times or a rate, it lasts just as long.

    Attributes:
        main: the file that stands in the place of the video, if there is one and this is another.
        span: the seconds of the file that the clip has; None: all.
    """

    main: SignalFile | None = None
    span: Span | None = None

    def video_times(self) -> np.ndarray | None:
        """Return N + 1 evenly spaced seconds of the clip's own file, or None if the rows have a rate."""
        if self.rate or not (self.video or self.main):
            return None
        samples = self.outline.samples
        seconds = self.main.extent.end if self.main else samples / _ASSUMED_RATE
        if self.video:
            with contextlib.suppress(VideoError), self.reading.applied():  # its extraction reports it
                seconds = duration(self.video)
        return np.linspace(0, seconds, samples + 1)

    def read(self) -> Signal:
        """Return the samples of the clip. Raises DatasetError if there are none."""
        signal = super().read()
        times_N = np.asarray(signal.times_N)
        if not self.span:
            return replace(signal, times_N=times_N - times_N[0])
        kept = slice(*np.searchsorted(times_N, self.span))
        if not len(times_N[kept]):
            raise DatasetError(f"{self.path} has no sample from {self.span.start:g} to {self.span.end:g} s")
        confidence_NP = None if signal.confidence_NP is None else signal.confidence_NP[kept]
        return replace(
            signal, values_NPD=signal.values_NPD[kept], times_N=times_N[kept], confidence_NP=confidence_NP
        )

    def identity(self) -> list[object]:
        """Return what decides its samples, without opening the video."""
        return [self.outline.checksum, self.rate or (self.main and self.main.rate), str(self.span)]
