"""Assembles one shard: tables through HDF5, frames by plain writes at the position that HDF5 reserved."""

from __future__ import annotations

import io
import json
import os
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any, BinaryIO

import h5py
import numpy as np

from cocon.shards.format import FORMAT, VERSION, Codec, VideoInfo, columns
from cocon.shards.header import SIZE, ShardHeader
from cocon.shards.nobody import count

_CHUNK = 1 << 20

_PAGE = 1 << 12


def write_tables(
    path: Path,
    *,
    view: str,
    codec: Codec,
    parameters: dict[str, Any],
    rows: Sequence[VideoInfo],
    offsets: np.ndarray,
    checksums: np.ndarray,
) -> int:
    """Write everything but the frames and the user block; returns the file position of the frames."""
    tables = SparseFile()
    # The oldest layout of HDF5 keeps no times: the same videos give the same bytes.
    with h5py.File(
        path.name, "w", libver="earliest", userblock_size=SIZE, driver="fileobj", fileobj=tables
    ) as file:
        texts = {
            "format": FORMAT,
            "view": view,
            "codec": codec,
            "parameters": json.dumps(parameters, sort_keys=True),
        }
        for name, text in texts.items():
            file.attrs[name] = np.bytes_(text.encode())
        file.attrs["version"] = VERSION
        file["frames/offsets"] = offsets
        file["frames/xxh64"] = checksums
        data = _reserve(file["frames"], int(offsets[-1]))
        _write_table(file, rows)
        file["videos/nobody"] = np.array(count(view, codec, rows, offsets, checksums), np.int64)
        position = int(data.get_offset()) if offsets[-1] else SIZE  # an empty data set has no position
    with path.open("wb") as target:
        tables.save(target)
    return position


def _reserve(group: h5py.Group, size: int) -> h5py.h5d.DatasetID:
    """Create a contiguous data set ``data`` of this size, allocated in the file but not written."""
    settings = h5py.h5p.create(h5py.h5p.DATASET_CREATE)
    settings.set_layout(h5py.h5d.CONTIGUOUS)
    settings.set_alloc_time(h5py.h5d.ALLOC_TIME_EARLY)
    settings.set_fill_time(h5py.h5d.FILL_TIME_NEVER)
    settings.set_obj_track_times(False)
    return h5py.h5d.create(group.id, b"data", h5py.h5t.STD_U8LE, h5py.h5s.create_simple((size,)), settings)


def _write_table(file: h5py.File, rows: Sequence[VideoInfo]) -> None:
    """Store the rows column by column under ``videos/``, strings as fixed-length UTF-8 bytes."""
    for column in columns(VERSION):
        values = [getattr(row, column.name) for row in rows]
        if column.type == "int":
            array = np.array(values, np.int64)
        elif column.type == "float":
            array = np.array(values, np.float64)
        else:
            encoded = [value.encode("utf-8", "surrogateescape") for value in values]
            array = np.array(encoded, f"S{max(1, *map(len, encoded))}" if encoded else "S1")
        file[f"videos/{column.name}"] = array


def copy_frames(source: Path, size: int, target: BinaryIO) -> int:
    """Append the first ``size`` bytes of ``source``, piece by piece; returns their CRC-32."""
    crc = 0
    with source.open("rb") as file:
        while size > 0 and (piece := file.read(min(_CHUNK, size))):
            target.write(piece)
            crc = zlib.crc32(piece, crc)
            size -= len(piece)
    return crc


def seal(path: Path, position: int, size: int) -> None:
    """Write the user block of an otherwise complete file, and sync it to disk."""
    with path.open("r+b") as file:
        header = ShardHeader(VERSION, 0, os.fstat(file.fileno()).st_size, position, size)
        for _ in range(2):  # the checksum covers the block's own other bytes
            file.seek(0)
            file.write(header.to_bytes())
            file.flush()
            header = header._replace(crc32=header.checksum(file.fileno()))
        os.fsync(file.fileno())


class SparseFile:
    """A file object for HDF5 to write its tables into; gaps of gigabytes between them take no memory.

    HDF5 crashes when the disk is full; with this it never writes to the disk.
    """

    def __init__(self) -> None:
        self._pages: dict[int, bytearray] = {}
        self._position = 0
        self._size = 0

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to a position; as of a file."""
        base = {io.SEEK_SET: 0, io.SEEK_CUR: self._position, io.SEEK_END: self._size}[whence]
        self._position = base + offset
        return self._position

    def tell(self) -> int:
        """The position."""
        return self._position

    def truncate(self, size: int) -> int:
        """Set the size; what is beyond it is lost."""
        self._size = size
        for number in [number for number in self._pages if number * _PAGE >= size]:
            del self._pages[number]
        return size

    def flush(self) -> None:
        """Do nothing: writes are not buffered."""

    def write(self, data: memoryview) -> int:
        """Write at the position; returns the number of bytes."""
        view, done = memoryview(data).cast("B"), 0
        while done < len(view):
            number, begin = divmod(self._position, _PAGE)
            length = min(_PAGE - begin, len(view) - done)
            page = self._pages.setdefault(number, bytearray(_PAGE))
            page[begin : begin + length] = view[done : done + length]
            done += length
            self._position += length
        self._size = max(self._size, self._position)
        return done

    def readinto(self, buffer: memoryview) -> int:
        """Read at the position, zeros where nothing was written; returns the number of bytes."""
        view, done = memoryview(buffer).cast("B"), 0
        size = min(len(view), max(0, self._size - self._position))
        while done < size:
            number, begin = divmod(self._position, _PAGE)
            length = min(_PAGE - begin, size - done)
            page = self._pages.get(number)
            view[done : done + length] = page[begin : begin + length] if page else bytes(length)
            done += length
            self._position += length
        return done

    def save(self, file: BinaryIO) -> None:
        """Write the same content to a file on the disk, with holes where nothing was written."""
        file.truncate(self._size)
        for number in sorted(self._pages):
            file.seek(number * _PAGE)
            file.write(self._pages[number][: self._size - number * _PAGE])
