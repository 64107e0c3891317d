"""Contents of a shard: names, types, the records for writing and reading, and the state of a source file.

``docs/shard_format.md`` is the specification. Frames and videos are defined here, the user block in
:mod:`cocon.shards.header`, the limits in :mod:`cocon.shards.reader`, codecs in :mod:`cocon.shards.codecs`.
"""

from __future__ import annotations

import math
import os
import re
import zlib
from collections.abc import Sequence
from dataclasses import Field, dataclass, field, fields
from pathlib import Path
from typing import Any, Literal, NamedTuple

import numpy as np

_SHA256 = re.compile(r"[0-9a-fA-F]{64}")
_LATEST = 2**63 - 1
_SECOND, _ROUNDING = 1_000_000_000, 1_000  # ns

FORMAT = "cocon-shard"
VERSION = 3
READABLE = (2, 3)
"""Version 2 has neither checksums of frames nor the columns about the source files."""

Codec = Literal["jpeg", "dct", "delta", "keypoints"]
Status = Literal["ok", "repaired", "skipped"]

NUMBERS = {"int": "<i8", "float": "<f8"}
"""How columns of the video table are stored, by their type; all others are strings."""

KEYPOINT_SHAPE = (17, 3)
"""Per person: 17 COCO keypoints x (x / source width, y / source height, score)."""

PERSON_BYTES = 2 * math.prod(KEYPOINT_SHAPE)
"""A person's keypoints in half precision."""


class FileState(NamedTuple):
    """The state of a video's file.

    Attributes:
        size: bytes.
        modified: time of the last change, ns since 1970; 0 like the size: there is no file, or it is unknown.
        sha256: of its content, in hexadecimal; empty: not read.
    """

    size: int = 0
    modified: int = 0
    sha256: str = ""

    @classmethod
    def of(cls, path: Path) -> FileState:
        """The state of a file by its directory entry, without reading it; :data:`UNKNOWN` when it is
        missing."""
        try:
            state = os.stat(path)
        except OSError:
            return UNKNOWN
        return cls(state.st_size, min(state.st_mtime_ns, _LATEST))

    @property
    def known(self) -> bool:
        """Whether there is a size and a time to compare."""
        return self.size != 0 or self.modified != 0

    def contradicts(self, other: FileState) -> bool:
        """Whether two descriptions contradict each other.

        If both have checksums, only these are compared. Otherwise size and time must agree; unknown values
        match.
        """
        if self.sha256 and other.sha256:
            return self.sha256 != other.sha256
        return self.known and other.known and not self.same_state(other)

    def same_state(self, other: FileState) -> bool:
        """Whether size and time are the same; see :func:`same_time`."""
        return self.size == other.size and same_time(self.modified, other.modified)


UNKNOWN = FileState()


def same_time(one: int, other: int) -> bool:
    """Whether two times of a file, ns since 1970, are one: tar, zip and scp keep whole seconds only.

    They are equal to the microsecond, since some file systems and unpackers round; or one has no fraction of
    a second and the other is in that second.
    """
    if abs(one - other) < _ROUNDING:
        return True
    return one // _SECOND == other // _SECOND and (one % _SECOND == 0 or other % _SECOND == 0)


def sha256_in(text: str | None) -> str:
    """The sha256 that a cell of a table holds, in lower case; empty when it holds something else."""
    return text.lower() if text and _SHA256.fullmatch(text) else ""


@dataclass(frozen=True)
class VideoInfo:
    """One row of a shard's video table.

    ``frames`` is 0 when the video was skipped. ``nobody`` counts the frames in which no person was found; -1:
    the view does not show persons, or the count is not known.
    """

    id: str
    frames: int
    height: int
    width: int
    source_height: int
    source_width: int
    fps: float
    status: Status
    reason: str
    crc32: int
    source_bytes: int = field(default=0, metadata={"since": 3})
    source_modified: int = field(default=0, metadata={"since": 3})
    source_sha256: str = field(default="", metadata={"since": 3})
    nobody: int = -1

    @property
    def usable(self) -> bool:
        """Whether there are frames to read."""
        return self.frames > 0

    @property
    def source(self) -> FileState:
        """The source file of the frames, as far as known."""
        return FileState(self.source_bytes, self.source_modified, self.source_sha256)


def columns(version: int) -> list[Field[Any]]:
    """The columns that every video table in a version of the format has; ``nobody`` may be added."""
    return [
        column
        for column in fields(VideoInfo)
        if column.metadata.get("since", 0) <= version and column.name != "nobody"
    ]


@dataclass(frozen=True)
class VideoRecord:
    """A whole video at once, for :meth:`cocon.shards.ShardWriter.add`.

    Exactly one of ``frames`` and ``keypoints`` is given. ``frames`` are coded pictures, one per frame of
    the video; ``keypoints`` are arrays (persons, 17, 3), one per frame of the video, with x and y as
    fractions of the source's width and height. ``height`` and ``width`` are the stored size in pixels; for
    keypoints, the size of the heatmaps that the reader renders.
    """

    id: str
    height: int
    width: int
    source_height: int
    source_width: int
    fps: float
    frames: Sequence[bytes] | None = None
    keypoints: Sequence[np.ndarray] | None = None
    status: Status = "ok"
    reason: str = ""

    def __post_init__(self) -> None:
        if (self.frames is None) == (self.keypoints is None):
            raise ValueError("a video has either frames or keypoints")

    @property
    def content(self) -> Sequence[bytes] | Sequence[np.ndarray]:
        """The frames or the keypoints."""
        content = self.frames if self.frames is not None else self.keypoints
        assert content is not None
        return content


def shard_of(video_id: str, shards: int) -> int:
    """The shard that a video belongs to.

    It depends on the id alone, so that adding or removing a video changes one shard and no other.
    """
    return zlib.crc32(video_id.encode("utf-8", "surrogateescape")) % shards
