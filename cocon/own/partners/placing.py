"""Puts the files of trackers and sensors on the clock of their video, by offsets, dates, times or rates."""

import contextlib
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import takewhile
from pathlib import Path

import numpy as np

from cocon.datasets.chunks import extent_of
from cocon.datasets.manifest import Video
from cocon.datasets.stretching import Stretch, last_alike, negligible_seconds
from cocon.errors import DatasetError
from cocon.files.measurements import frame_times, has_guessed_times, timestamps_of
from cocon.signals.clock import MISCOUNTED_FRAMES, SignalFile
from cocon.signals.dates import Moment
from cocon.signals.signal import Signal
from cocon.video import Span, VideoError

#: Rows per second of a file that has no clock, and whose video cannot be read.
_ASSUMED_RATE = 30

FilesByView = dict[str, dict[str, SignalFile]]
"""Files by the name of their view, and then by the id of their video."""


def place_signals(by_view: FilesByView, videos: Sequence[Video], *, are_clips: bool) -> FilesByView:
    """Return the files on the clocks of their videos.

    Those of recordings are checked at once. Clips are many, so each opens its video only when it is read.

    Args:
        by_view: the files. Those of earlier views come first as the anchors of dates.
        videos: the clips or recordings. A file with the path of one stands in its place.
        are_clips: whether they are clips.

    Raises:
        DatasetError: a file does not fit its recording.
    """
    placed: FilesByView = {view: {} for view in by_view}
    for video in videos:
        files = {view: of_view[video.id] for view, of_view in by_view.items() if video.id in of_view}
        main = next((file for file in files.values() if file.path == video.path), None)
        if not main:
            files = {view: replace(file, video=video.path) for view, file in files.items()}
            if files and (timestamps := timestamps_of(video.path)):
                files = {view: _placed_by_timestamps(file, timestamps) for view, file in files.items()}
        place = _on_clip if are_clips else _on_recording
        for view, file in place(files, video, main).items():
            placed[view][video.id] = file
    return placed


def _placed_by_timestamps(file: SignalFile, timestamps: Sequence[float]) -> SignalFile:
    """Give a file without an offset the one that follows from the Unix times of its video's pictures."""
    if file.offset is not None:
        return file
    with contextlib.suppress(DatasetError):  # it is reported when it is read
        return _placed_by_date(file, Moment.from_unix(timestamps[0]), timestamps[-1] - timestamps[0]) or file
    return file


def _placed_by_date(file: SignalFile, start: Moment, seconds: float) -> SignalFile | None:
    """Give a file its offset in a recording of this start and length; None if it has no date in that time."""
    if not file.origin or not file.outline.clock:
        return None
    first, last, _ = file.outline.clock
    shift = file.origin.seconds_since(start)
    if last + shift <= 0 or first + shift >= seconds:
        return None
    return replace(file, offset=round(first + shift, 6))


def _on_clip(files: Mapping[str, SignalFile], clip: Video, main: SignalFile | None) -> dict[str, SignalFile]:
    return {
        view: ClipFile(
            file.path,
            file.rate,
            file.video,
            file.options,
            file.offset,
            main=None if file is main else main,
            siblings=tuple(files.values()),
            span=clip.span,
            stretch=clip.stretch,
        )
        for view, file in files.items()
    }


def _on_recording(
    files: Mapping[str, SignalFile], recording: Video, main: SignalFile | None
) -> dict[str, SignalFile]:
    beside = {view: file for view, file in files.items() if file is not main}
    if not beside:
        return dict(files)
    extent = main.extent if main else extent_of(recording.path)
    if not extent:  # A damaged video is reported by its extraction.
        return {}
    return {**files, **_aligned(beside, recording.path, extent.end, main)}


@dataclass(frozen=True)
class ClipFile(SignalFile):
    """The file of a clip. It is placed by its time, unless :mod:`.stretching` lets it span the clip.

    Attributes:
        main: the file that stands in the place of the video, if there is one and this is another.
        siblings: the files of all the clip's trackers and sensors, whose dates may place this one.
        span: the seconds of the video that the clip has; None: all.
        stretch: when the file of a whole clip is stretched.
    """

    main: SignalFile | None = None
    siblings: tuple[SignalFile, ...] = ()
    span: Span | None = None
    stretch: Stretch = "alike"

    @cached_property
    def whole(self) -> Span | None:
        """The seconds of its whole video. None if that cannot be read, or the file is the clip itself."""
        if self.main:
            return _ends(self.main) if self.main.offset is None else self.main.extent
        with self.reading.applied():
            extent = extent_of(self.video) if self.video else None
        return Span(0.0, extent.end) if extent else None

    @cached_property
    def has_row_per_frame(self) -> bool:
        """Whether its rows are the frames of its video, or the rows of the file in the video's place."""
        if self.outline.clock or not self.whole:
            return False
        if not self.video:
            return bool(self.main and not self.rate and self.main.outline.samples == self.outline.samples)
        try:
            with self.reading.applied():
                surplus = self.outline.samples + 1 - len(frame_times(self.video))
        except VideoError:  # its extraction reports it
            return False
        ends_with_animal = surplus < 0 and self.outline.details.omits_empty_frames
        return abs(surplus) <= MISCOUNTED_FRAMES or (ends_with_animal and not self.rate)

    @property
    def has_clock(self) -> bool:
        """Whether anything says how long it lasts."""
        return bool(self.outline.clock or self.rate or self.has_row_per_frame)

    def video_times(self) -> np.ndarray | None:
        """Return N + 1 seconds of the video for rows without times, or None if their rate counts."""
        if self.offset is not None or (self.video and self.has_row_per_frame and self._needs_frames):
            return super().video_times()
        if (self.rate and not self.has_row_per_frame) or not (self.video or self.main):
            return None
        samples = self.outline.samples
        start, end = self.whole or (0, samples / _ASSUMED_RATE)
        return np.linspace(start, end, samples + 1)

    @property
    def _needs_frames(self) -> bool:
        """Whether it is not enough to spread its rows evenly over the video."""
        return bool(self.span) or self.stretch == "never" or self.outline.details.omits_empty_frames

    @cached_property
    def covered(self) -> Span:
        """The seconds of the video at which it begins and ends. They may lie outside it."""
        start, end = _ends(self)
        if self.offset is not None or not self.whole:
            return Span(start, end)
        seconds = end - start
        dated = self._start_by_date(self.whole.end)
        if dated is not None:
            start = dated
        elif not self.span:
            # A trimmed file may still count the seconds of its session.
            has_own_zero = start >= self.whole.end or end <= self.whole.start
            if has_own_zero or not (self.outline.clock or self.has_row_per_frame):
                start = self.whole.start
        return Span(start, start + seconds)

    def _start_by_date(self, end: float) -> float | None:
        """Return its first second by the dates of another file; None if they have no time in common."""
        with contextlib.suppress(DatasetError):
            timed = [file for file in self.siblings if file.outline.clock]
            timed.sort(
                key=lambda file: (file is not self.main, file.offset is None, abs(file.extent.end - end))
            )
            anchors = list(takewhile(lambda file: file.path != self.path, timed))
            return _placed_by_clock(self, anchors, "VIEW", end).offset
        return None

    @property
    def is_stretched(self) -> bool:
        """Whether it is taken to show its clip from the beginning to the end, however long it lasts."""
        if self.span or self.offset is not None:
            return False
        if not self.whole:
            return True
        if self.stretch == "never":
            return False
        with self.reading.applied():
            if self.video and has_guessed_times(self.video) and not self.has_row_per_frame:
                return True
        clip_seconds = self.whole.end - self.whole.start
        if self.outline.clock or self.has_row_per_frame:
            return bool(np.abs(np.subtract(self.covered, self.whole)).max() <= self._tolerance(self.whole))
        return last_alike(self.covered.end - self.covered.start, clip_seconds)

    @property
    def is_outside(self) -> bool:
        """Whether it has no time in common with its clip."""
        return self.covered.end <= self._wanted.start or self.covered.start >= self._wanted.end

    @property
    def _wanted(self) -> Span:
        """The seconds of the clip."""
        whole = self.whole or self.extent
        if not self.span:
            return whole
        return Span(self.span.start, whole.end) if self.span.end == math.inf else self.span

    def _tolerance(self, clip: Span) -> float:
        return negligible_seconds(clip.end - clip.start) + 1 / self.usual_rate

    def read(self) -> Signal:
        """Return the samples of the clip. Raises DatasetError if there are none."""
        signal = self.all_samples()
        times_N = np.asarray(signal.times_N)
        if self.is_stretched:
            return replace(signal, times_N=times_N - times_N[0])
        times_N = times_N + (self.covered.start - times_N[0])
        start, end = self._wanted
        kept = slice(*np.searchsorted(times_N, [start, end]))
        if not len(times_N[kept]):
            raise DatasetError(f"{self.path} has no sample from {start:g} to {end:g} s")
        first, last = times_N[kept][[0, -1]]
        shortfall = ""
        if self.whole and max(first - start, min(end, self.whole.end) - last) > self._tolerance(self._wanted):
            shortfall = f"covers only {first:.1f} to {last:.1f} s of {start:.1f} to {end:.1f} s"
        # A whole file in the place of a video counts from its first row, and so do the files beside it.
        counts_from_main = self.main and self.main.offset is None and not self.span
        return replace(
            signal,
            values_NPD=signal.values_NPD[kept],
            times_N=times_N[kept] - (start if counts_from_main else 0),
            confidence_NP=None if signal.confidence_NP is None else signal.confidence_NP[kept],
            details=replace(signal.details, shortfall=shortfall),
        )

    def identity(self) -> list[object]:
        """Return what decides its samples, without opening the video."""
        rate = self.rate or (self.main and self.main.rate)
        content: list[object] = [self.outline.checksum, rate, str(self.span)]
        return [*content, self.offset, self.reading.rate, self.reading.timestamps, str(self.origin)]


def _ends(file: SignalFile) -> Span:
    """Return the extent of a file, including its time before second 0."""
    start = file.outline.clock[0] + file.shift if file.outline.clock else float(file.times()[0])
    return Span(start, file.extent.end)


def _aligned(
    files: Mapping[str, SignalFile], recording: Path, end: float, main: SignalFile | None
) -> dict[str, SignalFile]:
    """Return the files of one recording's views, placed on its clock.

    A file keeps an offset that the user has given. The others are placed by their dates, against the first of
    these: the main file, a file with an offset, a file that lasts as long as the recording.

    Args:
        files: by the name of their view.
        recording: its path, for messages.
        end: the second at which it ends.
        main: the file that is the recording, if it is no video.

    Raises:
        DatasetError: a file lies outside the recording or its picture, or has another length while nothing
            says when it begins.
    """
    anchors = [main] if main else []
    aligned = {}
    for view in sorted(files, key=lambda view: (files[view].offset is None, not files[view].ends_at(end))):
        file = files[view]
        if file.offset is None:
            file = _placed_by_clock(file, anchors, view, end)
        if math.isfinite(end) and not file.ends_at(end):
            _check_may_end_apart(file, view, recording, end)
            file = replace(file, until=end)
        file.check_in_picture()
        aligned[view] = file
        anchors.append(file)
    return aligned


def offset_hint(view: str) -> str:
    """Return the advice on how to say when the files of a view begin."""
    return (
        "give the time of its first row, in seconds, in layout.csv beside the recordings, as "
        f"video,{view}_offset"
    )


def _placed_by_clock(file: SignalFile, anchors: list[SignalFile], view: str, end: float) -> SignalFile:
    """Give a file the offset that follows from the first anchor with a comparable clock."""
    if not file.outline.clock:
        return file
    first, last, _ = file.outline.clock
    for anchor in anchors:
        if file.origin and anchor.origin:
            placed = _placed_by_date(file, anchor.origin, end)
            if placed is None:
                raise DatasetError(
                    f"{file.path} begins at {file.origin} and {anchor.path} at {anchor.origin}, so they do "
                    "not overlap in time",
                    f"if their clocks or time zones differ, {offset_hint(view)}",
                )
            return placed
        # Two counters are those of one device only if they run through much the same values.
        shift = _counter_at_start(file) - _counter_at_start(anchor)
        if abs(shift) < min(last, end) / 2:
            return replace(file, offset=round(first + shift, 6))
    return file


def _counter_at_start(file: SignalFile) -> float:
    """Return the seconds that the device's own counter shows at second 0; NaN if it has none."""
    column = file.outline.details.time_column
    return column.counter[0] - file.shift if column and column.counter else math.nan


def _check_may_end_apart(file: SignalFile, view: str, recording: Path, end: float) -> None:
    if file.offset is not None:
        if file.offset >= end:
            raise DatasetError(
                f"{file.path} begins after {file.offset:g} s, but {recording} ends after {end:.1f} s",
                "correct its offset, which is in seconds",
            )
    elif not (file.outline.details.omits_empty_frames and file.extent.end < end):
        raise DatasetError(
            f"{file.path} ends after {file.extent.end:.1f} s, but {recording} after {end:.1f} s",
            "check its rate or the unit of its times; if it does begin or end at a different time, "
            f"{offset_hint(view)}",
        )
