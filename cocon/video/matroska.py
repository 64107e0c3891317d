"""Seeks in Matroska and WebM files without an index, such as browsers record.

FFmpeg would read such a file from its start. It consists of a header and of clusters with timestamps, so we
hide the earlier clusters from FFmpeg.
"""

from __future__ import annotations

import bisect
import io
import math
import re
from pathlib import Path
from typing import BinaryIO

_CUES = bytes.fromhex("1c53bb6b")
#: Matches a cluster's id, its size of 1 to 8 bytes, an optional checksum, and its timestamp with its length.
_CLUSTER = re.compile(
    rb"\x1f\x43\xb6\x75(?:[\x80-\xff]|[\x40-\x7f].|[\x20-\x3f].{2}|[\x10-\x1f].{3}|[\x08-\x0f].{4}|"
    rb"[\x04-\x07].{5}|[\x02\x03].{6}|\x01.{7})(?:\xbf\x84.{4})?\xe7([\x81-\x88])(.{8})",
    re.DOTALL,
)
#: The file is searched in blocks of bytes, which overlap by more than the length of the pattern.
_BLOCK = 1 << 16
_OVERLAP = 32


def part_before(path: Path, ticks: float) -> range:
    """Return the byte range of the clusters that end before a timestamp; empty if there is an index."""
    with Path(path).open("rb") as file:
        size = file.seek(0, io.SEEK_END)
        first, _ = _next_cluster(file, 0)
        file.seek(0)
        if _CUES in file.read(min(first, _BLOCK)):  # the header lists the parts of the file
            return range(0)
        offsets = range(first, size, _BLOCK)
        after = bisect.bisect_right(offsets, ticks, key=lambda offset: _next_cluster(file, offset)[1])
        if not after:
            return range(0)
        stop, _ = _next_cluster(file, offsets[after - 1])
        return range(first, stop)


def _next_cluster(file: BinaryIO, offset: int) -> tuple[int, float]:
    """Return the offset and timestamp of the next cluster. The timestamp is infinite if there is none."""
    file.seek(offset)
    while block := file.read(_BLOCK + _OVERLAP):
        if match := _CLUSTER.search(block):
            timestamp_length = match[1][0] - 128
            return offset + match.start(), int.from_bytes(match[2][:timestamp_length])
        offset = file.seek(offset + _BLOCK)
    return offset, math.inf


class Without:
    """A read-only view of an open file from which the byte range ``gap`` is cut out."""

    def __init__(self, file: BinaryIO, gap: range) -> None:
        self._file = file
        self._gap = gap
        self._position = 0
        self._size = file.seek(0, io.SEEK_END) - len(gap)

    def tell(self) -> int:
        """Return the current position, counted without the gap."""
        return self._position

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Go to a byte, counted without the gap."""
        self._position = (
            offset + {io.SEEK_SET: 0, io.SEEK_CUR: self._position, io.SEEK_END: self._size}[whence]
        )
        return self._position

    def read(self, size: int) -> bytes:
        """Read at most ``size`` bytes. A single read does not cross the gap."""
        bytes_until_gap = self._gap.start - self._position
        if bytes_until_gap > 0:
            self._file.seek(self._position)
            size = min(size, bytes_until_gap)
        else:
            self._file.seek(self._position + len(self._gap))
        data = self._file.read(size)
        self._position += len(data)
        return data
