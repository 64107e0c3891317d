"""Decodes a video frame by frame, so that frame i is the same instant for every reader."""

from __future__ import annotations

import contextlib
import functools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.video.footage import Footage, Region
from cocon.video.gaps import with_gaps_filled
from cocon.video.halving import halved, resized
from cocon.video.levels import levels_of_video
from cocon.video.motion import Frame, Repeats, motion_pairs, neighbour_pairs
from cocon.video.opening import VideoError
from cocon.video.pictures import Converter, Turn, turn_of
from cocon.video.reading import current_reading
from cocon.video.source import Frames, frames_from
from cocon.video.span import Span
from cocon.video.whole import USUAL_FPS as USUAL_FPS

#: With ``scale_early``, frames are scaled to this shorter side (px) once for all views.
EARLY_SIDE = 240
#: A stream of constant rate may have this many irregular intervals per regular one.
_MAX_IRREGULAR_RATIO = 0.05
#: The tolerance of timestamps in seconds. Matroska rounds them to milliseconds.
_ROUNDING = 0.002
#: A file may end so many seconds before a range does, since tables round and the sound may be longer.
_END_TOLERANCE = 0.5

#: A frame is dark if its mean and its highlights are below these levels. It is amplified up to them.
_DARK_MEAN = 56
_DARK_HIGHLIGHTS = 128
_MAX_GAIN = 16
#: Brightness is measured on a grid with this many pixels along the shorter side.
_BRIGHTNESS_SAMPLES = 45


def period_of(seconds: float, fps: float) -> int:
    """Return the index of the period of ``1 / fps`` seconds that contains a time."""
    return int(seconds * fps + 1e-6)


def share_kept(rate: float, fps: float) -> float:
    """Return the share of frames kept when ``rate`` frames/s are reduced to ``fps``. 0 keeps all."""
    return min(1.0, fps / (rate or USUAL_FPS)) if fps else 1.0


@dataclass
class Times:
    """Checks whether the times of a stream's frames are regular.

    Attributes:
        rate: frames per second that the file declares.
        elapsed: seconds from the first frame to the last. An interval is taken to have the declared length
            unless it clearly differs and the times are in order. Containers round times, and AVI has them
            in decoding order.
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
        """Record the time of the next frame in seconds, or None if it has no timestamp."""
        declared = 1 / (self.rate or USUAL_FPS)
        self.elapsed += declared if self._frames else 0.0
        self._frames += 1
        if time is None:
            return
        if self._first is None:
            self._first = self._last = time
            return
        interval = time - self._last
        self._last = time
        self._ordered &= interval > 0
        if self._ordered and abs(interval - declared) > _ROUNDING:
            self.elapsed += interval - declared
        if abs(interval * self.rate - 1) < 0.5:
            self._regular += 1
        else:
            self._irregular += 1

    @property
    def average(self) -> float:
        """The mean frame rate if the times are irregular but in order, and otherwise 0."""
        is_regular = self._irregular <= _MAX_IRREGULAR_RATIO * self._regular
        if is_regular or not self._ordered or self._first is None:
            return 0.0
        return (self._regular + self._irregular) / (self._last - self._first)


class Instant(NamedTuple):
    """A sampled frame of a video, with its time and optionally the two frames for its optical flow.

    Attributes:
        frame: RGB ``uint8`` (height, width, 3).
        pair: if requested, this frame and a later one. At the end of the video, the last such pair.
        scale: the factor that converts the pair's displacement to that per ``1 / reference_fps`` seconds.
        time: when the frame is shown, in seconds as a player counts them.
    """

    frame: np.ndarray
    pair: tuple[np.ndarray, ...] = ()
    scale: float = 1.0
    time: float = 0.0

    def cropped(self, region: Region, short_side: int = 0) -> Instant:
        """Return a copy cropped to a region, and scaled down to ``short_side`` px unless that is 0.

        Raises:
            VideoError: the picture does not contain the region.
        """
        if misfit := region.misfit(*self.frame.shape[:2]):
            raise VideoError(misfit)
        x, y, width, height = region
        size = _scaled_size(width, height, short_side)
        # The frame is usually in its own pair, and is cropped only once.
        distinct = {id(picture): picture for picture in (self.frame, *self.pair)}
        crops = {
            key: resized(picture[y : y + height, x : x + width], *size) for key, picture in distinct.items()
        }
        pair = tuple(crops[id(picture)] for picture in self.pair)
        return self._replace(frame=crops[id(self.frame)], pair=pair)

    def brightened(self) -> Instant:
        """Return an amplified copy if the frame is dark, both on average and in its brightest 5 %.

        The pair gets the same gain, because optical flow assumes constant brightness. Videos that share
        their grey levels are never amplified.
        """
        import cv2

        if current_reading().levels:
            return self
        step = max(1, min(self.frame.shape[:2]) // _BRIGHTNESS_SAMPLES)
        values = np.sort(self.frame[::step, ::step], axis=None, kind="stable")
        highlights = values[-len(values) // 20 :]
        light = max(values.mean() / _DARK_MEAN, highlights.mean() / _DARK_HIGHLIGHTS)
        gain = 1 / max(light, 1 / _MAX_GAIN)
        if gain <= 1:
            return self
        levels = np.rint(np.arange(256) * gain).clip(0, 255).astype(np.uint8)
        pair = tuple(cv2.LUT(frame, levels) for frame in self.pair)
        return self._replace(frame=cv2.LUT(self.frame, levels), pair=pair)


class _Decoded(NamedTuple):
    """A frame that has not been converted to RGB yet.

    Attributes:
        frame: PyAV's frame.
        size: the width and height that all frames of the video are scaled to.
        time: when it is shown, in seconds.
        turn: its rotation, if the frame was halved and has lost its display matrix.
    """

    frame: Any
    size: tuple[int, int]
    time: float
    turn: Turn | None = None


class VideoReader:
    """An open video. Iterate over it once to get its frames.

    Frames are RGB ``uint8`` of shape ``(height, width, 3)``, in presentation order. They are rotated and
    mirrored as the camera noted, and all have the size of the first. They are decoded one at a time, so
    memory does not grow with the length. A frame that is damaged, or predicted from a damaged one, is left
    out. After the last frame, ``reason`` says what is missing.

    Attributes:
        path: the file.
        span: the range that is read, or None for the whole video.
        rate: the frames per second that the file declares.
        frames: the number of frames decoded so far.
        end: when the last of them ends, in seconds as a player counts them.
        height: the height in pixels, known after the first frame.
        width: the width in pixels, known after the first frame.
    """

    def __init__(
        self,
        path: Path,
        source: Frames,
        span: Span | None = None,
        as_displayed: bool = False,
        fill_gaps: bool = False,
    ) -> None:
        self.path = path
        self.span = span
        self.rate = source.rate
        self.frames = self.height = self.width = 0
        self.end = 0.0
        self._source = source
        self._fill_gaps = fill_gaps
        self._resize_note = self._ends_early = ""
        self._gaps = 0
        self._previous_time = source.delay - 1 / (self.rate or USUAL_FPS)
        self._times = Times(self.rate)
        self._region = Footage.of(path).region
        self._convert = Converter(
            source.aspect, as_displayed or bool(self._region), lambda: levels_of_video(path)
        )

    def __iter__(self) -> Iterator[np.ndarray]:
        return (instant.frame for instant in self.instants())

    def instants(
        self,
        fps: float = 0.0,
        *,
        pairs: bool = False,
        reference_fps: float = 0.0,
        repeats: Repeats | None = None,
        short_side: int = 0,
    ) -> Iterator[Instant]:
        """Yield the first frame of every ``1 / fps`` seconds. The others are not converted to RGB.

        Args:
            fps: the highest frame rate, or 0 for all frames. No frame is repeated to reach it.
            pairs: whether to add the pair of frames that shows each frame's motion.
            reference_fps: pairs are distinct pictures about ``1 / reference_fps`` seconds apart. With 0, they
                are consecutive frames.
            repeats: an object that counts the repeated frames at the beginning of the video.
            short_side: larger pictures are scaled down to this shorter side in pixels. 0 keeps their size.
        """
        if not self._region:
            return self._uncropped(fps, pairs, reference_fps, repeats, short_side)
        whole = self._uncropped(fps, pairs, reference_fps, repeats, 0)
        return (instant.cropped(self._region, short_side) for instant in whole)

    def _uncropped(
        self, fps: float, pairs: bool, reference_fps: float, repeats: Repeats | None, short_side: int
    ) -> Iterator[Instant]:
        chosen = self._mark_stored_frames(fps, short_side, all_are_read=pairs or bool(repeats))
        frames = repeats.counted(chosen) if repeats else chosen

        @functools.lru_cache(maxsize=2)  # a frame recurs in its own pair and in the next one
        def picture(image: _Decoded) -> np.ndarray:
            return self._picture(image.frame, image.size, short_side, image.turn)

        if not pairs:
            return (Instant(picture(frame.image), time=frame.image.time) for frame in frames if frame.stored)
        paired = motion_pairs(frames, 1 / reference_fps) if reference_fps else neighbour_pairs(frames)
        return (
            Instant(
                picture(image), tuple(map(picture, pair)), _flow_scale(seconds, reference_fps), image.time
            )
            for image, pair, seconds in paired
        )

    def _mark_stored_frames(self, fps: float, short_side: int, all_are_read: bool) -> Iterator[Frame]:
        """Yield all frames, with the first of each period of ``1 / fps`` seconds marked as stored."""
        period = -1
        for image in self._counted_frames():
            previous_period = period
            period = period_of(self._times.elapsed, fps) if fps else self.frames
            frame = Frame(image, self._times.elapsed, stored=period != previous_period)
            if short_side and (all_are_read or frame.stored):
                # Shrink it at once, so that no large frame waits in a buffer.
                frame.image = image._replace(frame=halved(image.frame, short_side), turn=turn_of(image.frame))
            yield frame

    def _picture(
        self, frame: Any, size: tuple[int, int], short_side: int = 0, turn: Turn | None = None
    ) -> np.ndarray:
        """Convert PyAV's frame to an upright RGB array, and update the reader's height and width."""
        turn = turn or turn_of(frame)
        width, height = self._convert.shown(size)
        self.height, self.width = (width, height) if turn.transposed else (height, width)
        if self._region:
            self.height = self._region.height
            self.width = self._region.width
        if not 0 < short_side < min(width, height):
            return turn.apply(self._convert(frame, (width, height)))
        scaled = _scaled_size(width, height, short_side)
        return turn.apply(resized(self._convert(frame, (frame.width, frame.height)), *scaled))

    def skim(self) -> None:
        """Decode all frames without making pictures; all attributes but the size are known afterwards.

        Raises:
            VideoError: not one frame can be decoded.
        """
        for _ in self._counted_frames():
            pass

    @property
    def fps(self) -> float:
        """The declared frame rate or, if the times so far are irregular, their mean rate."""
        return self.rate if self._lost else self._times.average or self.rate

    @property
    def expected_frames(self) -> int:
        """The estimated number of frames before they are decoded; 0 if the file declares nothing."""
        if not self.span:
            return self._source.expected
        start = max(self.span.start, self._source.delay)
        seconds = min(self.span.end, self._source.seconds or math.inf) - start
        return round(seconds * self.rate) if 0 < seconds < math.inf else 0

    @property
    def unlike_display(self) -> set[str]:
        """The properties of the frames so far that ``as_displayed`` corrects, such as "HDR"."""
        return self._convert.unlike_display

    @property
    def reason(self) -> str:
        """A description of any damage in the file or range, or "". It is final after the last frame."""
        if self.span:
            damage = f"{self._lost} frames left out, damaged or predicted from these" if self._lost else ""
            faults = [damage, self._ends_early]
        else:
            faults = self._source.faults(self.frames)
        return "; ".join(filter(None, [self._resize_note, *faults]))

    @property
    def _lost(self) -> int:
        """The number of lost frames. Decoding starts before a range, but only losses within it count."""
        return min(self._source.lost, self._gaps) if self.span else self._source.lost

    def _counted_frames(self) -> Iterator[_Decoded]:
        """Yield the intact frames within the range, and update the reader's counts and times."""
        source = self._source
        size = self._source.size
        start = self.span.start if self.span else 0.0
        if self._fill_gaps:
            shown = with_gaps_filled(source, start)
        else:
            shown = ((frame, time, 0.0) for frame, time in source)
        for frame, time, held_seconds in shown:
            size = size or (frame.width, frame.height)
            place = self._place(time, self.span) if self.span else 0
            if place > 0:  # after the range
                break
            if place < 0:  # before the range
                continue
            if size != (frame.width, frame.height) and not self._resize_note:
                sizes = f"{size[0]}x{size[1]} to {frame.width}x{frame.height} px"
                self._resize_note = f"size changes from {sizes} at frame {self.frames}: scaled to the first"
            self.frames += 1
            self.end = max(time, min(source.end, self.span.end if self.span else math.inf))
            stamp = source.pts(frame)
            self._times.add(None if stamp is None else stamp + held_seconds)
            yield _Decoded(frame, size, time)
        else:
            if self.span:
                self._check_end(self.span)
        if not self.frames:
            empty = "none is shown in the range" if self.span else "none is coded"
            raise VideoError(f"no frame can be decoded: {self.reason or empty}")

    def _place(self, time: float, span: Span) -> int:
        """Return :meth:`Span.place` of the next frame, and count the frames missing before it."""
        step = 1 / (self.rate or USUAL_FPS)
        if self._source.lost:
            missing = range(1, round((min(time, span.end + step) - self._previous_time) / step))
            self._gaps += sum(not span.place(self._previous_time + number * step) for number in missing)
        self._previous_time = time
        return span.place(time)

    def _check_end(self, span: Span) -> None:
        """At the end of the file, note whether it ends before the range does."""
        wanted = span.end if span.end < math.inf else self._source.seconds
        self._place(self._source.read_until, span)
        if not self.frames or self._source.read_until < wanted - _END_TOLERANCE:
            self._ends_early = f"ends after {self._source.read_until:.2f} s, before the range does"


@contextlib.contextmanager
def open_video(
    path: Path, span: Span | None = None, *, as_displayed: bool = False, fill_gaps: bool = False
) -> Iterator[VideoReader]:
    """Open a video file or an image sequence. Of several streams, take the one that FFmpeg plays.

    It is decoded in one thread, since with several the frames around damage depend on their timing.

    Args:
        path: a file, a folder or the path of a :class:`~cocon.video.Footage`. A region implies
            ``as_displayed``.
        span: read only this range. Its frames equal those of a full decode. Decoding starts at an earlier
            keyframe or, in a raw stream other than H.264, at the beginning.
        as_displayed: tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit to
            the levels that the video uses.
        fill_gaps: where a camera has dropped frames, repeat the one before.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, span.start if span else None) as source:
        yield VideoReader(Path(path), source, span, as_displayed, fill_gaps)


def decode(path: Path) -> Iterator[np.ndarray]:
    """Yield the RGB frames of a video; see :class:`VideoReader`."""
    with open_video(path) as video:
        yield from video


def _scaled_size(width: int, height: int, short_side: int) -> list[int]:
    """Return the width and height after scaling down to ``short_side``. 0 keeps the size."""
    if not 0 < short_side < min(width, height):
        return [width, height]
    # An even length can be halved, which is fast.
    return [2 * round(side * short_side / min(width, height) / 2) for side in (width, height)]


def _flow_scale(seconds: float, reference_fps: float) -> float:
    """Return the factor that converts a displacement over ``seconds`` to one per reference frame.

    It is rounded, so that it is exactly 1 for a video at the reference rate.
    """
    return float(f"{1 / (seconds * reference_fps or 1):.4g}")
