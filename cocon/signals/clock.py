"""Puts the samples of a file on the clock of their recording."""

from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path

import numpy as np

from cocon.errors import DatasetError
from cocon.files.measurements import frame_times
from cocon.signals.dates import Moment
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.outline import Outline, outline_of, samples_of
from cocon.signals.signal import Signal
from cocon.signals.swaps import FREQUENT_SWAPS, repair_swaps
from cocon.video import Footage, Span, open_video
from cocon.video.reading import Reading, current_reading

#: A file with times or a rate ends with its recording if the two differ by at most so many seconds.
_END_TOLERANCE = 2.0
#: The tolerance of a file with a row per frame, in seconds.
_END_TOLERANCE_OF_FRAMES = 0.5
#: With more seconds per row on average, a time is wrong, as when a clock was set during the recording.
_LONGEST_INTERVAL = 600
#: Decoders disagree on the length of a video by up to so many frames.
MISCOUNTED_FRAMES = 3
#: Points may lie outside the picture by this share of its side.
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
        video: the video of the same recording, if there is one that can be read.
        options: how it is read.
        offset: the second of the recording at which its first sample lies; None if its own times say that.
        until: the second at which the recording ends, if the file has to be cut or extended to it.
        reading: how the video is read.
    """

    path: Path
    rate: float | None = None
    video: Path | None = None
    options: ReadOptions = DEFAULT_OPTIONS
    offset: float | None = None
    until: float | None = None
    reading: Reading = field(default_factory=current_reading, kw_only=True, repr=False)

    @cached_property
    def outline(self) -> Outline:
        """Everything about the file but its samples."""
        return outline_of(self.path, self.options)

    @cached_property
    def extent(self) -> Span:
        """The seconds of the recording at which the first sample begins and the last one ends."""
        if self.outline.clock:
            first, last, rate = self.outline.clock
            longest_interval = max(_LONGEST_INTERVAL, 10 / rate) if self.origin else _LONGEST_INTERVAL
            if last - first > longest_interval * self.outline.samples:
                raise DatasetError(
                    f"{self.path} has only {self.outline.samples:,} rows in {last - first:,.0f} s",
                    "correct its first or last time, or name their unit in the header: time_ms",
                )
            start = first + self.shift
            end = last + 1 / rate + self.shift
        else:
            start, end = self.times()[[0, -1]].tolist()
        if end <= 0:
            hint = "count its times from 0" if self.offset is None else "correct its offset"
            raise DatasetError(f"{self.path} ends before its recording begins", hint)
        return Span(max(0.0, start), end)

    @property
    def shift(self) -> float:
        """The seconds that the offset adds to the file's own times."""
        if self.offset is None or not self.outline.clock:
            return 0.0
        return self.offset - self.outline.clock[0]

    @property
    def origin(self) -> Moment | None:
        """The date or the time of day at second 0 of the recording, if the file says it."""
        column = self.outline.details.time_column
        return column.origin.plus(-self.shift) if column and column.origin else None

    @property
    def usual_rate(self) -> float:
        """The usual number of samples per second."""
        start, end = self.extent
        if self.outline.clock:
            return self.outline.clock[2]
        return self.outline.samples / (end - (start if self.offset is None else self.offset))

    def times(self) -> np.ndarray:
        """Return the seconds at which its N samples begin and the last one ends, (N + 1,)."""
        if self.outline.clock:
            times_N = np.asarray(samples_of(self.path, self.options).times_N)
            return np.append(times_N + self.shift, self.extent.end)
        times_M = self.video_times()
        if times_M is None:
            if not self.rate:
                raise DatasetError(
                    f"{self.path} has no column of times, and no rate is given",
                    "say how many rows it has per second: --rate 30; or name its times: --read-as COLUMN=ms",
                )
            times_M = np.arange(self.outline.samples + 1) / self.rate
        return times_M if self.offset is None else times_M - times_M[0] + self.offset

    def video_times(self) -> np.ndarray | None:
        """Return the N + 1 times of the video's frames if the rows are these frames, and otherwise None."""
        if not self.video:
            return None
        samples = self.outline.samples
        with self.reading.applied():
            times_F = frame_times(self.video)
        frame_seconds = float(np.median(np.diff(times_F)))
        surplus = samples + 1 - len(times_F)
        ends_with_animal = surplus < 0 and self.outline.details.omits_empty_frames
        if self.rate:
            rate_fits = abs(samples / self.rate - times_F[-1]) <= _END_TOLERANCE + 1 / self.rate
            if abs(surplus) > MISCOUNTED_FRAMES and (rate_fits or not ends_with_animal):
                return None
        elif abs(surplus) > MISCOUNTED_FRAMES and abs(surplus) * frame_seconds > _END_TOLERANCE_OF_FRAMES:
            are_shifted_tracks = self.offset is not None and self.outline.layout.dimensions > 1
            if not (ends_with_animal or are_shifted_tracks):
                raise DatasetError(
                    f"{self.path} has no times and {samples:,} rows, but {self.video} has "
                    f"{len(times_F) - 1:,} frames",
                    "give the file of exactly that video, or its rows per second: --rate 50",
                )
        further_M = times_F[-1] + frame_seconds * np.arange(1, surplus + 1)
        return np.append(times_F, further_M)[: samples + 1]

    def read(self) -> Signal:
        """Return the samples that lie within its recording, with their times there."""
        if self.offset is None and self.until is None:
            return self.all_samples()
        return _cut_to_recording(self.all_samples(), self.until)

    def all_samples(self) -> Signal:
        """Return all its samples, with their times in the recording."""
        times_N = self.times()[:-1]
        signal = samples_of(self.path, self.options, keep=False)
        if len(signal.values_NPD) != self.outline.samples:
            raise DatasetError(f"{self.path} has changed while it was read", "wait until it is complete")
        signal = replace(signal, times_N=times_N)
        if self.outline.swap_share > FREQUENT_SWAPS:
            signal = repair_swaps(signal)
        return signal

    def identity(self) -> list[object]:
        """Return what decides its samples: its content, and its place on the recording's clock."""
        start, end = self.extent
        return [self.outline.checksum, start, end, self.until]

    def doubts(self) -> list[str]:
        """Return sentences on what was repaired in the file, or may be misread."""
        doubts = list(self.outline.details.doubts)
        if self.outline.swap_share > FREQUENT_SWAPS:
            doubts.append(
                "its animals often swap their identities, so their tracks were joined anew by distance: "
                "check which animal is which"
            )
        return doubts

    def ends_at(self, end: float) -> bool:
        """Return whether the file ends at about this second of its recording."""
        return abs(self.extent.end - end) <= _END_TOLERANCE + 1 / self.usual_rate

    def check_in_picture(self) -> None:
        """Raise DatasetError if its points are pixels that lie outside the picture of its video."""
        if not (self.video and self.outline.box) or not Footage.of(self.video).files[0].exists():
            return
        with open_video(Footage.of(self.video).uncropped) as reader:
            height, width = next(iter(reader)).shape[:2]
        shares_22 = np.reshape(self.outline.box, (2, 2)) / [width, height]
        if (np.abs(shares_22 - 0.5) > 0.5 + _OUTSIDE).any():
            left, top, right, bottom = self.outline.box
            raise DatasetError(
                f"{self.path} has points outside the frame: from ({left:.0f}, {top:.0f}) to "
                f"({right:.0f}, {bottom:.0f}), where {self.video} has {width} x {height} px",
                "give the video that was tracked; if they are not pixels, name their unit, as in nose_x (cm)",
            )


def _cut_to_recording(signal: Signal, end: float | None) -> Signal:
    """Drop the samples before second 0 and after the end. An empty sample at the end marks a missing rest."""
    times_N = np.asarray(signal.times_N)
    first = min(int(np.searchsorted(times_N, -1e-6)), len(times_N) - 1)
    kept = slice(first, None if end is None else np.searchsorted(times_N, end))
    times_N = times_N[kept].clip(0)
    values_NPD = signal.values_NPD[kept]
    confidence_NP = None if signal.confidence_NP is None else signal.confidence_NP[kept]
    if end is not None:
        times_N = np.append(times_N, end)
        values_NPD = np.insert(values_NPD, len(values_NPD), np.nan, axis=0)
        if confidence_NP is not None:
            confidence_NP = np.insert(confidence_NP, len(confidence_NP), 0, axis=0)
    return replace(signal, values_NPD=values_NPD, times_N=times_N, confidence_NP=confidence_NP)
