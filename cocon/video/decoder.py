"""Decodes a video frame by frame, so that frame i is the same instant for every reader."""

from __future__ import annotations

import contextlib
import functools
import itertools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.video.footage import Footage, Region
from cocon.video.gaps import with_gaps_filled
from cocon.video.halving import halved, resized
from cocon.video.motion import Frame, Repeats, motion_pairs, neighbour_pairs
from cocon.video.opening import VideoError, per_file
from cocon.video.pictures import Converter, Turn, grey_levels, turn_of
from cocon.video.source import Frames, duration, frames_from, picture_delay
from cocon.video.span import Span
from cocon.video.whole import USUAL_FPS as USUAL_FPS

#: irregular intervals per regular one that a stream of constant rate may have
_IRREGULAR = 0.05
#: s; Matroska keeps milliseconds
_ROUNDING = 0.002
#: s by which a file may end before a range does: tables round, and sound may be longer
_SHORTER = 0.5
#: frames, spread over a video, that tell which levels of grey it uses
_PROBES = 16

#: grey levels below which a frame is dark, and up to which it is amplified
_DARK_MEAN, _DARK_HIGHLIGHTS, _MOST_GAIN = 56, 128, 16
#: pixels along the shorter side that tell how bright a frame is
_SAMPLES = 45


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
    def average(self) -> float:
        """Frames per second of times that are irregular but in order; else 0."""
        is_regular = self._irregular <= _IRREGULAR * self._regular
        if is_regular or not self._ordered or self._first is None:
            return 0.0
        return (self._regular + self._irregular) / (self._last - self._first)


class Instant(NamedTuple):
    """A frame of a video that may be one of a few.

    Attributes:
        frame: RGB ``uint8`` (height, width, 3).
        pair: on request, the frame and a later one of the video; at the end, the last such two.
        scale: turns the displacement in the pair into that per ``1 / reference_fps`` s.
        time: when the frame is shown, s, as a player counts them.
    """

    frame: np.ndarray
    pair: tuple[np.ndarray, ...] = ()
    scale: float = 1.0
    time: float = 0.0

    def cropped(self, region: Region, short_side: int = 0) -> Instant:
        """A region of the same, scaled down to this shorter side (px; 0: not scaled).

        Raises:
            VideoError: the picture does not contain the region.
        """
        if misfit := region.misfit(*self.frame.shape[:2]):
            raise VideoError(misfit)
        x, y, width, height = region
        size = _scaled(width, height, short_side)
        distinct = {id(picture): picture for picture in (self.frame, *self.pair)}
        cut = {key: resized(each[y : y + height, x : x + width], *size) for key, each in distinct.items()}
        return self._replace(frame=cut[id(self.frame)], pair=tuple(cut[id(each)] for each in self.pair))

    def brightened(self) -> Instant:
        """The same, amplified if the frame is dark: as a whole, and in its brightest twentieth.

        The pair has the frame's gain: flow needs constant light.
        """
        step = max(1, min(self.frame.shape[:2]) // _SAMPLES)
        values = np.sort(self.frame[::step, ::step], axis=None, kind="stable")
        light = max(values.mean() / _DARK_MEAN, values[-len(values) // 20 :].mean() / _DARK_HIGHLIGHTS)
        gain = 1 / max(light, 1 / _MOST_GAIN)
        if gain <= 1:
            return self
        levels = np.rint(np.arange(256) * gain).clip(0, 255).astype(np.uint8)
        return self._replace(frame=levels[self.frame], pair=tuple(levels[frame] for frame in self.pair))


class VideoReader:
    """An open video: iterate over it once to get its frames.

    Frames are RGB ``uint8`` of shape ``(height, width, 3)``, in order of presentation, upright (the quarter
    turns and mirrorings that cameras write are applied), all of the size of the first one, decoded one at a
    time: memory does not grow with the length. A frame that is damaged, or predicted from a damaged one, is
    left out and nothing is put in its place; after the last frame, ``reason`` then lists what is missing.

    Attributes:
        path: the file.
        span: the range of it that is read; None: all.
        rate: frames per second that the file declares.
        frames: decoded so far.
        end: when the last of them ends, s, as a player counts them.
        height: px, known from the first frame on.
        width: px, known from the first frame on.
    """

    def __init__(
        self,
        path: Path,
        source: Frames,
        span: Span | None = None,
        as_displayed: bool = False,
        fill_gaps: bool = False,
    ) -> None:
        self.path, self.span = path, span
        self.rate = source.rate
        self.frames = self.height = self.width = 0
        self.end = 0.0
        self._source, self._fill_gaps = source, fill_gaps
        self._resized = self._ends_early = ""
        self._gaps, self._before = 0, source.delay - 1 / (self.rate or USUAL_FPS)
        self._times = Times(self.rate)
        self._region = Footage.of(path).region
        self._convert = Converter(
            source.aspect, as_displayed or bool(self._region), lambda: _grey_levels(path)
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
        """The first frame of every ``1 / fps`` s; the others are decoded, but not made into pictures.

        Args:
            fps: frames per second, at most: no frame is repeated. 0: all frames.
            pairs: whether each comes with the pair of frames that shows its motion.
            reference_fps: pairs are distinct pictures about ``1 / reference_fps`` s apart. 0: neighbours.
            repeats: counts the repeated frames among the first ones.
            short_side: larger pictures are scaled to this shorter side, px; 0: none are.
        """
        if not self._region:
            return self._uncropped(fps, pairs, reference_fps, repeats, short_side)
        whole = self._uncropped(fps, pairs, reference_fps, repeats, 0)
        return (instant.cropped(self._region, short_side) for instant in whole)

    def _uncropped(
        self, fps: float, pairs: bool, reference_fps: float, repeats: Repeats | None, short_side: int
    ) -> Iterator[Instant]:
        chosen = self._chosen(fps, short_side, all_are_read=pairs or bool(repeats))
        frames = repeats.counted(chosen) if repeats else chosen
        picture = functools.lru_cache(maxsize=2)(
            lambda image: self._picture(image[0], image[1], short_side, *image[3:])
        )
        if not pairs:
            return (Instant(picture(frame.image), time=frame.image[2]) for frame in frames if frame.stored)
        paired = motion_pairs(frames, 1 / reference_fps) if reference_fps else neighbour_pairs(frames)
        return (
            Instant(picture(image), tuple(map(picture, pair)), _scale(seconds, reference_fps), image[2])
            for image, pair, seconds in paired
        )

    def _chosen(self, fps: float, short_side: int, all_are_read: bool) -> Iterator[Frame]:
        period = -1
        for image in self._counted_frames():
            before, period = period, period_of(self._times.elapsed, fps) if fps else self.frames
            frame = Frame(image, self._times.elapsed, period != before)
            if short_side and (all_are_read or frame.stored):  # at once, so that no large frame waits
                frame.image = halved(image[0], short_side), *image[1:], turn_of(image[0])
            yield frame

    def _picture(
        self, frame: Any, size: tuple[int, int], short_side: int = 0, turn: Turn | None = None
    ) -> np.ndarray:
        turn = turn or turn_of(frame)
        width, height = self._convert.shown(size)
        self.height, self.width = (width, height) if turn.transposed else (height, width)
        if self._region:
            self.height, self.width = self._region.height, self._region.width
        if not 0 < short_side < min(width, height):
            return turn.apply(self._convert(frame, (width, height)))
        scaled = _scaled(width, height, short_side)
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
        """Average frames per second; of irregular times, of what was decoded so far."""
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
        """What the pictures so far have that ``as_displayed`` corrects: "HDR" and the like."""
        return self._convert.unlike_display

    @property
    def reason(self) -> str:
        """What was wrong with the file, or its range; empty if nothing was. Final after the last frame."""
        if self.span:
            damage = f"{self._lost} frames left out, damaged or predicted from these" if self._lost else ""
            faults = [damage, self._ends_early]
        else:
            faults = self._source.faults(self.frames)
        return "; ".join(filter(None, [self._resized, *faults]))

    @property
    def _lost(self) -> int:
        """Decoding begins before a range: only what is lost and leaves a gap in the range counts."""
        return min(self._source.lost, self._gaps) if self.span else self._source.lost

    def _counted_frames(self) -> Iterator[tuple[Any, tuple[int, int], float]]:
        """Whole frames, each with the size (width, height) that all of them get, and with its time."""
        source, size = self._source, self._source.size
        start = self.span.start if self.span else 0.0
        shown = with_gaps_filled(source, start) if self._fill_gaps else ((*each, 0.0) for each in source)
        for frame, time, held in shown:
            size = size or (frame.width, frame.height)
            if self.span and (place := self._place(time, self.span)):
                if place > 0:
                    break
                continue
            if size != (frame.width, frame.height) and not self._resized:
                sizes = f"{size[0]}x{size[1]} to {frame.width}x{frame.height} px"
                self._resized = f"size changes from {sizes} at frame {self.frames}: scaled to the first"
            self.frames += 1
            self.end = max(time, min(source.end, self.span.end if self.span else math.inf))
            self._times.add(None if (stamp := source.pts(frame)) is None else stamp + held)
            yield frame, size, time
        else:
            if self.span:
                self._ended(self.span)
        if not self.frames:
            empty = "none is shown in the range" if self.span else "none is coded"
            raise VideoError(f"no frame can be decoded: {self.reason or empty}")

    def _place(self, time: float, span: Span) -> int:
        """:meth:`Span.place` of the next frame; those that should have come before it are counted."""
        step = 1 / (self.rate or USUAL_FPS)
        if self._source.lost:
            missing = range(1, round((min(time, span.end + step) - self._before) / step))
            self._gaps += sum(not span.place(self._before + number * step) for number in missing)
        self._before = time
        return span.place(time)

    def _ended(self, span: Span) -> None:
        """The file has no more frames."""
        wanted = span.end if span.end < math.inf else self._source.seconds
        self._place(self._source.read_until, span)
        if not self.frames or self._source.read_until < wanted - _SHORTER:
            self._ends_early = f"ends after {self._source.read_until:.2f} s, before the range does"


@contextlib.contextmanager
def open_video(
    path: Path, span: Span | None = None, *, as_displayed: bool = False, fill_gaps: bool = False
) -> Iterator[VideoReader]:
    """Open a video file, or a folder of numbered pictures; of several videos, the one that FFmpeg shows.

    It is decoded in one thread, since with several the frames around damage depend on their timing.

    Args:
        path: of the file, the folder, or :class:`~cocon.video.Footage`. A region is always as displayed.
        span: only the frames of this range, equal to those of a decode from the beginning. Decoding begins
            at a keyframe before it; in a raw stream other than H.264 at the beginning.
        as_displayed: tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit to
            the levels that the video uses.
        fill_gaps: where a camera has dropped frames, repeat the one before.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, span.start if span else None) as source:
        yield VideoReader(Path(path), source, span, as_displayed, fill_gaps)


def decode(path: Path) -> Iterator[np.ndarray]:
    """The RGB frames of ``path``, see :class:`VideoReader`."""
    with open_video(path) as video:
        yield from video


def _scaled(width: int, height: int, short_side: int) -> list[int]:
    """Width and height of a picture that is scaled down to this shorter side; 0: it is not."""
    if not 0 < short_side < min(width, height):
        return [width, height]
    # An even length can be halved, which is fast.
    return [2 * round(side * short_side / min(width, height) / 2) for side in (width, height)]


def _scale(seconds: float, reference_fps: float) -> float:
    """Rounded, so that a video at the reference rate has exactly the flow of its neighbours."""
    return float(f"{1 / (seconds * reference_fps or 1):.4g}")


@per_file
def _grey_levels(path: Path) -> tuple[float, float]:
    """The same for every frame and range of a video: levels that follow the scene would look like motion."""

    def probes() -> Iterator[Any]:
        for start in np.linspace(picture_delay(path), duration(path), _PROBES, endpoint=False).tolist():
            with frames_from(path, start) as frames:
                yield from itertools.islice((frame for frame, time in frames if time >= start), 1)

    return grey_levels(probes())
