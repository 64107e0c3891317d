"""Reads a folder of numbered pictures (an image sequence) as a video."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import av

from cocon.video.whole import USUAL_FPS, error_text, prepare

PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".bmp", ".tif", ".tiff", ".webp", ".pgm", ".ppm")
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
_NUMBER = re.compile("[0-9]+")


def _sequences(folder: Path) -> list[list[str]]:
    """Group a folder's numbered pictures by name pattern, longest first; none if it has subfolders."""
    try:
        entries = [entry for entry in os.scandir(folder) if not entry.name.startswith(".")]
        if any(entry.is_dir() for entry in entries):
            return []
    except OSError:
        return []
    by_pattern: dict[str, list[str]] = {}
    for entry in entries:
        stem, suffix = os.path.splitext(entry.name)
        if suffix.lower() in PICTURE_SUFFIXES and _NUMBER.search(stem) and entry.is_file():
            by_pattern.setdefault(_NUMBER.sub("0", stem.lower()), []).append(entry.name)
    # Folders of raw frames often hold as many flow_x and flow_y pictures as frames.
    patterns = sorted(by_pattern, key=lambda pattern: ("flow" in pattern, -len(by_pattern[pattern]), pattern))
    return [by_pattern[pattern] for pattern in patterns]


def numbered_pictures(folder: Path) -> list[Path]:
    """Return an image sequence's files in numeric order (2 before 10), or [] for any other folder.

    Such a folder has no subfolders, and two or more pictures whose names differ only in numbers.
    """
    names = next((names for names in _sequences(folder) if len(names) > 1), [])
    names.sort(key=lambda name: ([int(number) for number in _NUMBER.findall(name)], name))
    return [Path(folder, name) for name in names]


class PictureFrames:
    """Iterate once to get the pictures of a folder and their times, from ``start`` s on or a little earlier.

    See :class:`cocon.video.source.FileFrames` for the attributes.
    """

    rate = USUAL_FPS
    aspect = 1.0
    delay = 0.0

    def __init__(self, folder: Path, start: float = 0.0) -> None:
        self._paths = numbered_pictures(folder)
        self._others = sum(map(len, _sequences(folder))) - len(self._paths)
        self._first = int(start * self.rate)
        self._fault = ""
        self.expected = len(self._paths)
        self.seconds = self.expected / self.rate
        self.lost = 0
        self.end = 0.0
        self.size: tuple[int, int] | None = None

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        for number in range(self._first, self.expected):
            self.end = (number + 1) / self.rate
            try:
                data = self._paths[number].read_bytes()
                codec = av.CodecContext.create(_CODECS.get(data[:2], "mjpeg"), "r")
                prepare(codec)
                frames = [*codec.decode(av.Packet(data)), *codec.decode(None)] if data else []  # type: ignore[attr-defined]
                fault = "no picture"
            except (av.FFmpegError, OSError) as error:
                frames = []
                fault = error_text(error)
            if frames:
                yield frames[0], number / self.rate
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
            unreadable = f"{self.lost} pictures cannot be read ({self._fault})"
        if self._others:
            ignored = f"{self._others} pictures are left out, not named like {self._paths[0].name!a}"
        return [unreadable, ignored]
