"""Reads a folder of numbered pictures (an image sequence) as a video."""

from __future__ import annotations

import errno
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import av
import numpy as np

from cocon.video.float_pictures import depth_frame
from cocon.video.reading import current_reading
from cocon.video.series import clock_times, count_strays, numbered_pictures
from cocon.video.whole import MAX_PIXELS, USUAL_FPS, error_text, prepare

#: The codec by the first two bytes of a file, since the suffix is often wrong.
_CODECS = {
    b"\x89P": "png",
    b"BM": "bmp",
    b"II": "tiff",
    b"MM": "tiff",
    b"RI": "webp",
    b"P5": "pgm",
    b"P6": "ppm",
}
#: The seconds between the pictures of a camera. Others are a time-lapse, or have long serial numbers.
_SHORTEST_INTERVAL = 0.002
_LONGEST_INTERVAL = 0.9


def picture_rate() -> float:
    """Return the frames per second of a folder, by the reading that is applied."""
    return current_reading().rate or USUAL_FPS


def picture_times(pictures: Sequence[Path]) -> tuple[np.ndarray, float]:
    """Return the P + 1 seconds at which P pictures begin and the last one ends, and their rate in Hz."""
    starts_P = _timestamps(pictures)
    if not len(starts_P):
        return np.arange(len(pictures) + 1) / picture_rate(), picture_rate()
    intervals = np.diff(starts_P)
    usual = float(intervals[intervals < 1.5 * np.median(intervals)].mean())  # without those of dropped frames
    return np.append(starts_P, starts_P[-1] + usual), 1 / usual


def has_timestamps(video: Path) -> bool:
    """Return whether a video is a folder of pictures that the applied reading places by their names."""
    return current_reading().timestamps and len(_timestamps(numbered_pictures(video))) > 0


def has_guessed_times(video: Path) -> bool:
    """Return whether a video is a folder of pictures that has neither a rate nor timestamps."""
    return video.is_dir() and not current_reading().rate and not has_timestamps(video)


def _timestamps(pictures: Sequence[Path]) -> np.ndarray:
    """Return the seconds since the first picture by their names, or none if the names do not count."""
    times_P = np.array(clock_times(pictures) if current_reading().timestamps else [])
    intervals = np.diff(times_P)
    is_rising = len(intervals) > 0 and intervals.min() > 0
    if is_rising and _SHORTEST_INTERVAL < np.median(intervals) < _LONGEST_INTERVAL:
        return np.asarray(times_P - times_P[0]).round(6)
    return np.zeros(0)


class PictureFrames:
    """Iterate once to get the pictures of a folder and their times, from ``start`` s on or a little earlier.

    See :class:`cocon.video.source.FileFrames` for the attributes.
    """

    aspect = 1.0
    delay = 0.0

    def __init__(self, folder: Path, start: float = 0.0) -> None:
        self._paths = numbered_pictures(folder)
        self._others = count_strays(folder)
        times, self.rate = picture_times(self._paths)
        self._times: list[float] = times.tolist()
        self._first = int(np.searchsorted(times[1:], start, "right"))
        self._fault = ""
        self.expected = len(self._paths)
        self.seconds = self._times[-1]
        self.lost = 0
        self.end = 0.0
        self.size: tuple[int, int] | None = None

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        for number in range(self._first, self.expected):
            self.end = self._times[number + 1]
            try:
                frames = _decode(self._paths[number].read_bytes())
                fault = "not an image"
            except (av.FFmpegError, OSError) as error:
                frames = []
                fault = error_text(error)
                if isinstance(error, av.FFmpegError) and error.errno == errno.EINVAL:  # damage has another
                    fault = f"too large for the limit of {MAX_PIXELS:,} px, or without a valid size"
            if frames:
                yield frames[0], self._times[number]
            else:
                self.lost += 1
                self._fault = self._fault or f"{self._paths[number].name!a}: {fault}"

    @property
    def read_until(self) -> float:
        """When the last picture so far ends, s."""
        return self.seconds if self._first >= self.expected else self.end

    def pts(self, frame: Any) -> None:
        """Return None, since pictures have no timestamps."""

    def faults(self, given: int) -> list[str]:
        """Describe the unreadable and the ignored pictures. A description is empty if there are none."""
        unreadable = ignored = ""
        if self.lost:
            unreadable = f"{self.lost} images cannot be read ({self._fault})"
        if self._others:
            ignored = f"{self._others} images are left out, not named like {self._paths[0].name!a}"
        return [unreadable, ignored]


def _decode(data: bytes) -> list[Any]:
    """Return the frames in the file of a picture. Raises FFmpegError if it is damaged."""
    name = _CODECS.get(data[:2], "mjpeg")
    codec = av.CodecContext.create(name, "r")
    prepare(codec)
    try:
        return [*codec.decode(av.Packet(data)), *codec.decode(None)] if data else []  # type: ignore[attr-defined]
    except av.FFmpegError:
        if name == "tiff" and (frame := depth_frame(data)):
            return [frame]
        raise
