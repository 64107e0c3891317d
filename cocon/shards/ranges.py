"""Resolves ids of time ranges, such as ``day1@12.000-15.500``, to frames that are already stored.

A recording is stored whole or in chunks such as ``day1@0-60``, so its ranges need no extraction of their own.
"""

import math
import re
import zlib
from bisect import bisect_right
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from cocon.shards.format import VideoInfo

_RANGE = re.compile(r"(.+)@(\d+(?:\.\d+)?)-(\d+(?:\.\d+)?|end)", re.DOTALL)
#: The id of a chunk has whole seconds, which tells it from a range in a user's table.
_CHUNK = re.compile(r"(.+)@(\d+)-(\d+|end)", re.DOTALL)


class Part(NamedTuple):
    """The frames ``first`` until before ``stop`` of a stored video."""

    id: str
    first: int
    stop: int


def range_of(video_id: str, pattern: re.Pattern[str] = _RANGE) -> tuple[str, float, float]:
    """Split an id into recording, start and end in seconds. Without a range, they are 0 and infinity."""
    match = pattern.fullmatch(video_id)
    if not match:
        return video_id, 0.0, math.inf
    recording, start, end = match.groups()
    return recording, float(start), math.inf if end == "end" else float(end)


def chunk_of(video_id: str) -> tuple[str, float, float]:
    """Split the id of a stored chunk or whole recording into recording, start and end in seconds."""
    return range_of(video_id, _CHUNK)


class VideoTable(dict[str, VideoInfo]):
    """The rows of stored videos by id. Ranges can be looked up too, but iteration does not yield them.

    Args:
        rows: the rows of the stored videos.
        times: returns a stored video's timestamps, like :meth:`cocon.shards.Shard.times`.
    """

    def __init__(self, rows: Mapping[str, VideoInfo], times: Callable[[str], np.ndarray]) -> None:
        super().__init__(rows)
        self._times = times
        self._chunks: dict[str, list[tuple[float, float, str]]] = {}
        self._ranges: dict[str, tuple[VideoInfo, list[Part]]] = {}

    def __missing__(self, video_id: str) -> VideoInfo:
        return self._resolve_range(video_id)[0]

    def __contains__(self, video_id: object) -> bool:
        return self.get(video_id) is not None

    def get(self, video_id: Any, default: Any = None) -> Any:
        """Return the row of a stored video or of a range, or ``default`` if there is none."""
        try:
            return self[video_id]
        except KeyError:
            return default

    def parts(self, video_id: str) -> list[Part]:
        """Return where the frames of a range are stored, in order. Raise KeyError if they are not."""
        return self._resolve_range(video_id)[1]

    def _resolve_range(self, video_id: str) -> tuple[VideoInfo, list[Part]]:
        if video_id not in self._ranges:
            if not isinstance(video_id, str) or not _RANGE.fullmatch(video_id):
                raise KeyError(video_id)
            recording, start, end = range_of(video_id)
            rows = self._overlapping_chunks(recording, start, end)
            if not rows:
                raise KeyError(video_id)
            usable = [row for row in rows if row.usable]
            # The size of a stream can change, and a chunk has that of its first frame.
            usable = [row for row in usable if (row.height, row.width) == (usable[0].height, usable[0].width)]
            parts = self._parts(usable, start, end)
            self._ranges[video_id] = _range_row(video_id, usable or rows, parts), parts
        return self._ranges[video_id]

    def _overlapping_chunks(self, recording: str, start: float, end: float) -> list[VideoInfo]:
        if not self._chunks:
            for video_id in self:
                name, first, last = chunk_of(video_id)
                self._chunks.setdefault(name, []).append((first, last, video_id))
            for chunks in self._chunks.values():
                chunks.sort()
        chunks = self._chunks.get(recording, [])
        first_index = max(0, bisect_right(chunks, (start,)) - 1)
        stop_index = bisect_right(chunks, (end,))
        return [
            self[video_id] for _, chunk_end, video_id in chunks[first_index:stop_index] if chunk_end > start
        ]

    def _parts(self, rows: list[VideoInfo], start: float, end: float) -> list[Part]:
        """Return the frames that begin within a range or, if none does, the last frame before it."""
        parts = []
        preceding = []
        for row in rows:
            first, stop = np.searchsorted(self._times(row.id)[:-1] + 1e-3, [start, end]).tolist()
            if stop > first:
                parts.append(Part(row.id, first, stop))
            if first:
                preceding.append(Part(row.id, first - 1, first))
        return parts or preceding[-1:]


def _range_row(video_id: str, rows: list[VideoInfo], parts: list[Part]) -> VideoInfo:
    """Build the row of a range from the rows of its chunks. It inherits any status other than ok."""
    worst = next((row for row in rows if row.status != "ok"), rows[0])
    if not parts:
        return replace(worst, id=video_id, frames=0, status="skipped", reason=worst.reason or "no frames")
    frames = sum(part.stop - part.first for part in parts)
    contents = repr([[row.crc32 for row in rows], [part[1:] for part in parts]])
    return replace(worst, id=video_id, frames=frames, crc32=zlib.crc32(contents.encode()), nobody=-1)
