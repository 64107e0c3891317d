"""Paths of recordings that are not one whole file: a region of the picture, or several files in order.

Such a path is that of the first file with a fragment: ``rec/a.mp4#then=b.mp4&xywh=0,0,240,180``, where
``xywh`` is as in the W3C's Media Fragments. It passes through tables and processes like any other path.
"""

from __future__ import annotations

import os
import re
from collections.abc import Hashable
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from cocon.video.span import Span

_NAME = re.compile(r"(.+)#(?=.)(?:then=([^#&]+))?(?:&?xywh=(\d+,\d+,[1-9]\d*,[1-9]\d*))?", re.DOTALL)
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
        """Why it is no part of a picture of this size; empty if it is one."""
        fits = self.x + self.width <= width and self.y + self.height <= height
        return "" if fits else f"the region of {self} reaches beyond the picture of {width}x{height} px"


class Footage(NamedTuple):
    """What a recording consists of.

    Attributes:
        files: in order; each begins when the picture of the one before ends.
        region: None: the whole picture.
    """

    files: tuple[Path, ...]
    region: Region | None = None

    @classmethod
    def of(cls, path: Path | str) -> Footage:
        """What any path of a video stands for; a file that has this very name is itself."""
        path = Path(path)
        if not (found := _NAME.fullmatch(path.name)) or os.path.lexists(path):
            return cls((path,))
        names = [found[1], *map(unquote, found[2].split(",") if found[2] else ())]
        region = Region(*map(int, found[3].split(","))) if found[3] else None
        return cls(tuple(path.parent / name for name in names), region)

    @property
    def is_file(self) -> bool:
        """Whether it is the whole picture of a single file."""
        return len(self.files) == 1 and not self.region

    @property
    def path(self) -> Path:
        """The inverse of :meth:`of`."""
        first, *others = self.files
        keys = [f"then={','.join(_from(first.parent, other) for other in others)}"] if others else []
        keys += [f"xywh={','.join(map(str, self.region))}"] if self.region else []
        return first.with_name(f"{first.name}#{'&'.join(keys)}") if keys else first

    @property
    def uncropped(self) -> Path:
        """The path of the whole picture of the same files."""
        return Footage(self.files).path


def decoding_key(video_id: str, path: Path, span: Span | None = None) -> Hashable:
    """Videos with one key are decoded together: the regions of the same range of the same files."""
    files, region = Footage.of(path)
    return (files, span) if region else video_id


def _from(folder: Path, file: Path) -> str:
    """The way from a folder to a file, as one word; ``..`` leaves a linked folder by its real parent."""
    way = os.path.relpath(file.parent.resolve() / file.name, folder.resolve())
    return _RESERVED.sub(lambda sign: f"%{ord(sign[0]):02X}", way)
