"""The files that a writer makes: one per video, spooled frame by frame, and the shard assembled from them.

Tables are written through HDF5, frames by plain writes at the position that HDF5 reserved.
"""

import io
import json
import os
import struct
import zlib
from collections.abc import Callable, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, BinaryIO, Self

import h5py
import numpy as np
from xxhash import xxh64_intdigest

from cocon.files import sync_folder
from cocon.shards.codecs import is_of
from cocon.shards.format import (
    FORMAT,
    KEYPOINT_SHAPE,
    NUMBERS,
    VERSION,
    Codec,
    FileState,
    Status,
    VideoInfo,
    columns,
)
from cocon.shards.header import SIZE, ShardFile, ShardHeader
from cocon.shards.nobody import count

_INDEX = np.dtype([("length", "<i8"), ("checksum", "<u8")])

_CHUNK = 1 << 20


class VideoSpool:
    """Takes the frames of one video; see :meth:`cocon.shards.ShardWriter.video`.

    Memory use is a few bytes per frame. The file holds the frames, then their lengths and checksums; it gets
    its final name when it is complete and synced to disk.

    Args:
        video_id: id of the video.
        path: the file.
        codec: how frames are coded.
        source: the file that the video is read from.
        keep: called with the row of the finished video.

    Attributes:
        frames: how many were appended.
    """

    def __init__(
        self, video_id: str, path: Path, codec: Codec, source: FileState, keep: Callable[[VideoInfo], None]
    ) -> None:
        self._id, self._path, self._codec, self._source, self._keep = video_id, path, codec, source, keep
        self._part = path.with_name(f"{path.name}.part")
        self._index = bytearray()
        self._crc32 = 0

    @property
    def frames(self) -> int:
        """Frames so far."""
        return len(self._index) // _INDEX.itemsize

    def __enter__(self) -> Self:
        self._file = self._part.open("wb")
        return self

    def append(self, frame: bytes | np.ndarray) -> None:
        """Append the next frame.

        Args:
            frame: a coded picture; for the codec ``keypoints`` an array (persons, 17, 3) with x and y as
                fractions of the source's width and height, and the score.
        """
        if self._codec == "keypoints":
            frame = np.asarray(frame, "<f2").reshape(-1, *KEYPOINT_SHAPE).tobytes()
        elif not isinstance(frame, bytes) or not is_of(self._codec, frame):
            raise ValueError(f"this frame does not belong in a {self._codec} shard")
        self.append_stored(frame)

    def append_stored(self, frame: bytes) -> None:
        """Append the next frame as stored in another shard of this codec."""
        self._file.write(frame)
        self._crc32 = zlib.crc32(frame, self._crc32)
        self._index += struct.pack("<qQ", len(frame), xxh64_intdigest(frame))

    def commit(
        self,
        *,
        height: int,
        width: int,
        source_height: int,
        source_width: int,
        fps: float,
        status: Status = "ok",
        reason: str = "",
    ) -> None:
        """Finish the video and keep it. The arguments are those of its row.

        Raises:
            ValueError: when it has no frames.
        """
        if not self._index:
            raise ValueError(f"video '{self._id}' has no frames; skip it with a reason instead")
        self._file.write(self._index)
        self._file.flush()
        os.fsync(self._file.fileno())
        self._file.close()
        self._part.replace(self._path)
        sync_folder(self._path.parent)
        sizes = self.frames, height, width, source_height, source_width
        self._keep(VideoInfo(self._id, *sizes, fps, status, reason, self._crc32, *self._source))

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            self._file.close()
        except OSError:
            if error is None:
                raise
        finally:
            self._part.unlink(missing_ok=True)


def read_index(path: Path, frames: int) -> np.ndarray | None:
    """``length`` and ``checksum`` of the frames of a spooled video; None when it is missing or incomplete."""
    try:
        with path.open("rb") as file:
            size = os.fstat(file.fileno()).st_size
            begin = size - frames * _INDEX.itemsize
            if begin < 0:
                return None
            file.seek(begin)
            index = np.frombuffer(file.read(), _INDEX)
    except FileNotFoundError:
        return None
    return index if len(index) == frames and index["length"].sum() == begin else None


def write_tables(
    target: BinaryIO,
    view: str,
    codec: Codec,
    parameters: dict[str, Any],
    rows: Sequence[VideoInfo],
    indices: Sequence[np.ndarray],
) -> ShardHeader:
    """Write everything but the frames; returns the user block, which lacks its checksum.

    ``indices`` are those of the usable rows' spooled videos.
    """
    index = np.concatenate([np.empty(0, _INDEX), *indices])
    offsets, checksums = np.concatenate([[0], index["length"]]).cumsum(), index["checksum"]
    tables = SparseFile()
    # The oldest layout of HDF5 keeps no times: the same videos give the same bytes.
    with h5py.File(
        target.name, "w", libver="earliest", userblock_size=SIZE, driver="fileobj", fileobj=tables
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
    tables.save(target)
    header = ShardHeader(VERSION, 0, tables.size, position, int(offsets[-1]))
    target.seek(0)
    target.write(header.to_bytes())
    return header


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
        type_ = NUMBERS.get(str(column.type), "S")
        if type_ == "S":
            values = [value.encode("utf-8", "surrogateescape") for value in values]
        file[f"videos/{column.name}"] = np.array(values, type_)


def copy_frames(source: Path, size: int, target: BinaryIO) -> int:
    """Append the first ``size`` bytes of ``source``, piece by piece; returns their CRC-32."""
    crc = 0
    with source.open("rb") as file:
        while size > 0 and (piece := file.read(min(_CHUNK, size))):
            target.write(piece)
            crc = zlib.crc32(piece, crc)
            size -= len(piece)
    return crc


def seal(target: BinaryIO, header: ShardHeader) -> None:
    """Add the checksum to the user block of an otherwise complete file."""
    target.flush()
    target.seek(0)
    target.write(header._replace(crc32=header.checksum(ShardFile(Path(target.name)))).to_bytes())


class SparseFile:
    """A file object for HDF5 to write its tables into; gaps of gigabytes between them take no memory.

    HDF5 crashes when the disk is full; with this it never writes to the disk.
    """

    def __init__(self) -> None:
        self._writes: list[tuple[int, bytes]] = []
        self._position = 0
        self.size = 0

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to a position; as of a file."""
        base = {io.SEEK_SET: 0, io.SEEK_CUR: self._position, io.SEEK_END: self.size}[whence]
        self._position = base + offset
        return self._position

    def tell(self) -> int:
        """The position."""
        return self._position

    def truncate(self, size: int) -> int:
        """Set the size; what is beyond it is not saved."""
        self.size = size
        return size

    def flush(self) -> None:
        """Do nothing: writes are not buffered."""

    def write(self, data: memoryview) -> int:
        """Write at the position; returns the number of bytes."""
        piece = bytes(data)
        self._writes.append((self._position, piece))
        self._position += len(piece)
        self.size = max(self.size, self._position)
        return len(piece)

    def readinto(self, buffer: memoryview) -> int:
        """Read at the position, zeros where nothing was written; returns the number of bytes."""
        view, begin = memoryview(buffer).cast("B"), self._position
        view[:] = bytes(len(view))
        for position, piece in self._writes:
            low, high = max(begin, position), min(begin + len(view), position + len(piece))
            if low < high:
                view[low - begin : high - begin] = piece[low - position : high - position]
        self._position += len(view)
        return len(view)

    def save(self, file: BinaryIO) -> None:
        """Write the same content to a file on the disk, with holes where nothing was written."""
        for position, piece in self._writes:
            file.seek(position)
            file.write(piece)
        file.truncate(self.size)
