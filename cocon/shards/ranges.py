"""Ranges of recordings that are stored whole, or in chunks: ``day1@12.000-15.500`` needs no extraction."""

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
#: unlike the ranges of tables, chunks have whole seconds
_CHUNK = re.compile(r"(.+)@(\d+)-(\d+|end)", re.DOTALL)


class Part(NamedTuple):
    """The frames ``first`` until before ``stop`` of a stored video."""

    id: str
    first: int
    stop: int


def range_of(video_id: str, pattern: re.Pattern[str] = _RANGE) -> tuple[str, float, float]:
    """The recording that an id names, and its start and end, s; 0 and infinity for an id without a range."""
    if not (found := pattern.fullmatch(video_id)):
        return video_id, 0.0, math.inf
    return found[1], float(found[2]), math.inf if found[3] == "end" else float(found[3])


def chunk_of(video_id: str) -> tuple[str, float, float]:
    """The same for a stored video, which is a chunk or a whole recording."""
    return range_of(video_id, _CHUNK)


class VideoTable(dict[str, VideoInfo]):
    """The rows of stored videos by id. Looking up a range of them gives its row; iteration gives no range.

    Args:
        rows: of the stored videos.
        times: as :meth:`cocon.shards.Shard.times`, for stored videos.
    """

    def __init__(self, rows: Mapping[str, VideoInfo], times: Callable[[str], np.ndarray]) -> None:
        super().__init__(rows)
        self._times = times
        self._chunks: dict[str, list[tuple[float, float, str]]] = {}
        self._ranges: dict[str, tuple[VideoInfo, list[Part]]] = {}

    def __missing__(self, video_id: str) -> VideoInfo:
        return self._range(video_id)[0]

    def __contains__(self, video_id: object) -> bool:
        return self.get(video_id) is not None

    def get(self, video_id: Any, default: Any = None) -> Any:
        """The row of a stored video or of a range, else ``default``."""
        try:
            return self[video_id]
        except KeyError:
            return default

    def parts(self, video_id: str) -> list[Part]:
        """Where the frames of a range are stored, in order; raises KeyError if they are not."""
        return self._range(video_id)[1]

    def _range(self, video_id: str) -> tuple[VideoInfo, list[Part]]:
        if video_id not in self._ranges:
            if not isinstance(video_id, str) or not _RANGE.fullmatch(video_id):
                raise KeyError(video_id)
            recording, start, end = range_of(video_id)
            rows = self._covering(recording, start, end)
            if not rows:
                raise KeyError(video_id)
            usable = [row for row in rows if row.usable]
            # The size of a stream can change, and a chunk has that of its first frame.
            usable = [row for row in usable if (row.height, row.width) == (usable[0].height, usable[0].width)]
            parts = self._parts(usable, start, end)
            self._ranges[video_id] = _row(video_id, usable or rows, parts), parts
        return self._ranges[video_id]

    def _covering(self, recording: str, start: float, end: float) -> list[VideoInfo]:
        if not self._chunks:
            for video_id in self:
                name, first, last = chunk_of(video_id)
                self._chunks.setdefault(name, []).append((first, last, video_id))
            for chunks in self._chunks.values():
                chunks.sort()
        chunks = self._chunks.get(recording, [])
        near = chunks[max(0, bisect_right(chunks, (start,)) - 1) : bisect_right(chunks, (end,))]
        return [self[video_id] for _, last, video_id in near if last > start]

    def _parts(self, rows: list[VideoInfo], start: float, end: float) -> list[Part]:
        """The frames that begin in a range; of a range between two frames, the one that is being shown."""
        parts, shown = [], []
        for row in rows:
            first, stop = np.searchsorted(self._times(row.id)[:-1] + 1e-3, [start, end]).tolist()
            parts += [Part(row.id, first, stop)] if stop > first else []
            shown += [Part(row.id, first - 1, first)] if first else []
        return parts or shown[-1:]


def _row(video_id: str, rows: list[VideoInfo], parts: list[Part]) -> VideoInfo:
    worst = next((row for row in rows if row.status != "ok"), rows[0])
    if not parts:
        return replace(worst, id=video_id, frames=0, status="skipped", reason=worst.reason or "no frames")
    frames = sum(part.stop - part.first for part in parts)
    contents = repr([[row.crc32 for row in rows], [part[1:] for part in parts]])
    return replace(worst, id=video_id, frames=frames, crc32=zlib.crc32(contents.encode()), nobody=-1)
