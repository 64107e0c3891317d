"""Paths of recordings that are not one whole file: a region of the picture, or several files in order.

Such a path is that of the first file with a fragment: ``rec/a.mp4#then=b.mp4&xywh=0,0,240,180``, where
``xywh`` is as in the W3C's Media Fragments. It passes through tables and processes like any other path.
``side/a.mp4#offset=-2.5`` is a second camera's file on the clock of the first.
"""

from __future__ import annotations

import os
import re
from collections.abc import Hashable
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from cocon import system
from cocon.video.span import Span

_NAME = re.compile(
    r"(.+)#(?=.)(?:then=([^#&]+))?(?:&?xywh=(\d+,\d+,[1-9]\d*,[1-9]\d*))?"
    r"(?:&?offset=(-?\d+(?:\.\d+)?))?",
    re.DOTALL,
)
_RESERVED = re.compile(r"[%#&,/\\]")


class Region(NamedTuple):
    """A rectangle of the picture as a player shows it, px from its top left corner."""

    x: int
    y: int
    width: int
    height: int

    def __str__(self) -> str:
        return f"{self.width}x{self.height} px at {self.x},{self.y}"

    def misfit(self, height: int, width: int) -> str:
        """Describe why the region does not fit a picture of this size, or return "" if it fits."""
        fits = self.x + self.width <= width and self.y + self.height <= height
        return "" if fits else f"the region of {self} reaches beyond the frame of {width}x{height} px"


class Footage(NamedTuple):
    """The files and the region that a recording consists of.

    Attributes:
        files: the files in order. Each begins when the picture of the previous one ends.
        region: the part of the picture, or None for all of it.
        offset: the second at which the first file begins. It is added to all times.
    """

    files: tuple[Path, ...]
    region: Region | None = None
    offset: float = 0.0

    @classmethod
    def of(cls, path: Path | str) -> Footage:
        """Parse the path of a video. If a file has this exact name, its "#" is not a fragment."""
        path = Path(path)
        match = _NAME.fullmatch(path.name)
        if not match or os.path.lexists(path):
            return cls((path,))
        first_name, later_names, xywh, offset = match.groups()
        names = [first_name]
        if later_names:
            names += [unquote(name) for name in later_names.split(",")]
        region = Region(*map(int, xywh.split(","))) if xywh else None
        return cls(tuple(path.parent / name for name in names), region, float(offset or 0))

    @property
    def is_file(self) -> bool:
        """Whether it is the whole picture of a single file, on its own clock."""
        return len(self.files) == 1 and not self.region and not self.offset

    @property
    def path(self) -> Path:
        """The path, with its fragment, that :meth:`of` parses to this footage."""
        first, *others = self.files
        keys = []
        if others:
            keys.append("then=" + ",".join(_escaped_relative_path(first.parent, other) for other in others))
        if self.region:
            keys.append("xywh=" + ",".join(map(str, self.region)))
        if self.offset:
            keys.append(f"offset={self.offset:.3f}")
        return first.with_name(f"{first.name}#{'&'.join(keys)}") if keys else first

    @property
    def uncropped(self) -> Path:
        """The path of the whole picture of the same files."""
        return self._replace(region=None).path


def decoding_key(video_id: str, path: Path, span: Span | None = None) -> Hashable:
    """Return a key that is equal for regions of the same files and range, which are decoded together.

    Args:
        video_id: the video's id, which is the key unless the video is a region.
        path: its path, with any fragment.
        span: its range, or None for the whole recording.
    """
    footage = Footage.of(path)
    return (footage._replace(region=None), span) if footage.region else video_id


def _escaped_relative_path(folder: Path, file: Path) -> str:
    """Return a file's path relative to a folder, with the fragment's special characters escaped."""
    # Links are resolved, because ".." leads from a linked folder to its real parent.
    relative = system.relative_path(file.parent.resolve() / file.name, folder.resolve())
    return _RESERVED.sub(lambda match: f"%{ord(match[0]):02X}", relative)
