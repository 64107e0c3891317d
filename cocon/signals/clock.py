"""Puts the samples of a file on the clock of their recording."""

import math
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.outline import Outline, outline_of, samples_of
from cocon.signals.signal import Signal
from cocon.video import Footage, Span, frame_times, open_video

#: s by which a file may end before or after its recording: with a clock of its own, and with a row per frame
_MOMENT, _MOMENT_OF_FRAMES = 2.0, 0.5
#: s per row on average; with more, a time is wrong, as when a clock was set during the recording
_SLOWEST = 600
#: frames by which decoders disagree
_MISCOUNTED = 3
#: share of the picture's side by which points may lie outside it
_OUTSIDE = 0.05


@dataclass(frozen=True)
class SignalFile:
    """The file of a tracker or a sensor.

    Its own times count first. Without any, its rows are the frames of the video if there are as many, and
    otherwise follow each other at the rate. Every method raises DatasetError if the file cannot be read, or
    has no clock at all.

    Attributes:
        path: where it is.
        rate: samples per second, as the user gives it.
        video: of the same recording, if there is one that can be read.
    """

    path: Path
    rate: float | None = None
    video: Path | None = None

    @cached_property
    def outline(self) -> Outline:
        """All but its samples."""
        return outline_of(self.path)

    @cached_property
    def extent(self) -> Span:
        """When its first sample begins and its last one ends, s."""
        if self.outline.clock:
            first, last, rate = self.outline.clock
            if last < 0:
                raise DatasetError(f"{self.path} ends before its recording begins", "count its times from 0")
            if last - first > _SLOWEST * self.outline.samples:
                raise DatasetError(
                    f"{self.path} has only {self.outline.samples:,} rows in {last - first:,.0f} s",
                    "correct its first or last time, or name their unit in the header: time_ms",
                )
            return Span(max(0.0, first), last + 1 / rate)
        return Span(*self.times()[[0, -1]].tolist())

    @property
    def usual_rate(self) -> float:
        """Samples per second."""
        start, end = self.extent
        return self.outline.clock[2] if self.outline.clock else self.outline.samples / (end - start)

    def times(self) -> np.ndarray:
        """When its N samples begin and the last one ends, (N + 1,), s."""
        samples = self.outline.samples
        if self.outline.clock:
            return np.append(np.asarray(samples_of(self.path).times_N), self.extent.end)
        if self.video:
            times_F = frame_times(self.video)
            frame, more = float(np.median(np.diff(times_F))), samples + 1 - len(times_F)
            if abs(more) <= _MISCOUNTED or (not self.rate and abs(more) * frame <= _MOMENT_OF_FRAMES):
                return np.append(times_F, times_F[-1] + frame * np.arange(1, more + 1))[: samples + 1]
            if not self.rate:
                raise DatasetError(
                    f"{self.path} has no times and {samples:,} rows, but {self.video} has "
                    f"{len(times_F) - 1:,} frames",
                    "give the file of that very video, or its rows per second: --rate 50",
                )
        if not self.rate:
            raise DatasetError(
                f"{self.path} has no column of times, and no rate is given",
                "say how many rows it has per second: --rate 30",
            )
        return np.arange(samples + 1) / self.rate

    def read(self) -> Signal:
        """Its samples, with their times."""
        signal = samples_of(self.path)
        if len(signal.values_NPD) != self.outline.samples:
            raise DatasetError(f"{self.path} has changed while it was read", "wait until it is complete")
        return signal if self.outline.clock else replace(signal, times_N=self.times()[:-1])

    def check_fits(self, recording: Path, end: float) -> None:
        """Raise DatasetError unless it ends with its recording, at ``end`` s, and lies in the picture."""
        if math.isfinite(end) and abs(self.extent.end - end) > _MOMENT + 1 / self.usual_rate:
            raise DatasetError(
                f"{self.path} ends after {self.extent.end:.1f} s, but {recording} after {end:.1f} s",
                "check its rate, or cut both to the same time; empty cells mark time without samples",
            )
        if self.video and self.outline.box:
            with open_video(Footage.of(self.video).uncropped) as reader:
                height, width = next(iter(reader)).shape[:2]
            shares_22 = np.reshape(self.outline.box, (2, 2)) / [width, height]
            if (np.abs(shares_22 - 0.5) > 0.5 + _OUTSIDE).any():
                left, top, right, bottom = self.outline.box
                raise DatasetError(
                    f"{self.path} has points outside the picture: from ({left:.0f}, {top:.0f}) to "
                    f"({right:.0f}, {bottom:.0f}), where {self.video} has {width} x {height} px",
                    "give the video that was tracked, or scale the points to this one",
                )
