"""Writes the frames of each video to a temporary spool file, and assembles a shard from these files.

Tables are written through HDF5, frames by plain writes at the position that HDF5 reserved.
"""

import io
import json
import os
import struct
import zlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, BinaryIO, Self

import h5py
import numpy as np
from xxhash import xxh64_intdigest

from cocon.errors import ShardError
from cocon.files import sync_folder
from cocon.shards.codecs import codec_of, with_nobody_counted
from cocon.shards.format import (
    COLUMNS,
    FORMAT,
    KEYPOINT_SHAPE,
    USER_BLOCK,
    VERSION,
    FileState,
    ShardFile,
    ShardHeader,
    Status,
    VideoInfo,
    frame_seconds,
    in_order,
)

_INDEX = np.dtype([("length", "<i8"), ("checksum", "<u8")])
_COPY_BYTES = 1 << 20


class VideoSpool:
    """Writes the frames of one video to a spool file; see :meth:`cocon.shards.ShardWriter.video`.

    Memory use is a few bytes per frame. The file holds the frames, their times if known, then their lengths
    and checksums; it gets its final name when it is complete.

    Args:
        video_id: id of the video.
        path: the spool file.
        codecs: the allowed codecs. All frames must use the same one.
        source: the state of the file that the video is read from.
        keep: a callback that receives the row of the finished video.
        durable: whether the file must survive a power cut, which costs two waits for the disk.
    """

    def __init__(
        self,
        video_id: str,
        path: Path,
        codecs: set[str],
        source: FileState,
        keep: Callable[[VideoInfo], None],
        durable: bool = True,
    ) -> None:
        self._id = video_id
        self._path = path
        self._codecs = codecs
        self._source = source
        self._keep = keep
        self._is_durable = durable
        self._part = path.with_name(f"{path.name}.part")
        self._index = bytearray()
        self._crc32 = 0
        self._dimension = 0

    @property
    def frames(self) -> int:
        """The number of frames appended so far."""
        return len(self._index) // _INDEX.itemsize

    def __enter__(self) -> Self:
        self._file = self._part.open("wb")
        return self

    def append(self, frame: bytes | np.ndarray) -> None:
        """Append the next frame.

        Args:
            frame: a coded picture; for the codec ``keypoints`` an array (persons, 17, 3) with x and y as
                fractions of the source's width and height, and the score; for ``embedding`` a vector (D,);
                for ``samples`` the bytes of :mod:`cocon.shards.signals`.

        Raises:
            ValueError: the frame does not fit the codec.
        """
        if "keypoints" in self._codecs:
            frame = np.asarray(frame, "<f2").reshape(-1, *KEYPOINT_SHAPE).tobytes()
        elif "embedding" in self._codecs:
            with np.errstate(over="ignore"):
                vector_D = np.asarray(frame, "<f2")
            self._dimension = self._dimension or vector_D.size
            if not vector_D.size or vector_D.shape != (self._dimension,) or not np.isfinite(vector_D).all():
                raise ValueError("embeddings must be vectors of one length that are finite in float16")
            frame = vector_D.tobytes()
        elif "samples" in self._codecs:
            frame = bytes(frame)
        elif isinstance(frame, bytes) and (codec := codec_of(frame)) in self._codecs:
            self._codecs = {codec}
        else:
            raise ValueError(f"this frame does not belong in a {' or '.join(sorted(self._codecs))} shard")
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
        times: Sequence[float] | np.ndarray | None = None,
        end: float | None = None,
        borders: tuple[int, int] = (0, 0),
    ) -> None:
        """Finish the video and record its row.

        Args:
            height: the height of the stored frames, px.
            width: their width, px.
            source_height: the height of the original video, px.
            source_width: its width, px.
            fps: stored frames per second.
            status: whether the video was intact or had to be repaired.
            reason: what was wrong with it, if anything.
            times: when each stored frame begins, in seconds from the beginning of the video's file.
            end: when the last frame ends. The default is 1 / ``fps`` after it begins.
            borders: the px that were cut off the video at the left and at the top.

        Raises:
            ValueError: there are no frames, or ``times`` are not finite, sorted and one per frame.
        """
        if not self._index:
            raise ValueError(f"video '{self._id}' has no frames; skip it with a reason instead")
        if times is not None:
            if len(times) != self.frames:
                raise ValueError(f"video '{self._id}' has {self.frames} frames and {len(times)} times")
            if end is None:
                end = times[-1] + frame_seconds(fps)
            edges = np.append(times, end).astype("<f8")
            if not in_order(edges):
                raise ValueError(f"the times of video '{self._id}' are not finite and in order")
            self._file.write(edges.tobytes())
        self._file.write(self._index)
        if self._is_durable:
            self._file.flush()
            os.fsync(self._file.fileno())
        self._file.close()
        self._part.replace(self._path)
        if self._is_durable:
            sync_folder(self._path.parent)
        sizes = self.frames, height, width, source_height, source_width
        row = VideoInfo(self._id, *sizes, fps, status, reason, self._crc32, *self._source)
        left, top = borders
        self._keep(replace(row, border_left=left, border_top=top))

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self._file.close()
        except OSError:
            if error is None:
                raise
        finally:
            self._part.unlink(missing_ok=True)


def read_index(path: Path, frames: int) -> np.ndarray | None:
    """Return each frame's ``length`` and ``checksum`` from a spool file, or None if it is incomplete."""
    file_size = path.stat().st_size if path.exists() else 0
    index_offset = file_size - frames * _INDEX.itemsize
    if index_offset < 0:
        return None
    index = np.fromfile(path, _INDEX, offset=index_offset)
    # Between the frames and the index there is either nothing, or frames + 1 times in float64.
    times_size = index_offset - index["length"].sum()
    return index if times_size in (0, 8 * (frames + 1)) else None


def _read_times(path: Path, index: np.ndarray) -> np.ndarray:
    """Return the (frames + 1,) times in a spool file, or NaNs if it has none."""
    begin = int(index["length"].sum())
    if path.stat().st_size == begin + index.nbytes:
        return np.full(len(index) + 1, np.nan)
    return np.fromfile(path, "<f8", len(index) + 1, offset=begin)


def assemble(
    path: Path, view: str, codec: str, parameters: dict[str, Any], videos: Mapping[VideoInfo, Path]
) -> None:
    """Write a shard.

    Args:
        path: the file.
        view: name of the view.
        codec: the codec of the frames. ``dct`` becomes ``jpeg`` if no video uses it.
        parameters: the extraction settings that produced the frames.
        videos: all rows in their order, each with the file that it was spooled to.

    Raises:
        ShardError: a spooled video is damaged; it is removed, so that the next run extracts it again.
    """
    spooled = {row: file for row, file in videos.items() if row.usable}
    indices = []
    times = [np.empty(0)]
    for row, file in spooled.items():
        if (index := read_index(file, row.frames)) is None:
            raise _discard_damaged(row, file)
        indices.append(index)
        times.append(_read_times(file, index))
        if not (np.isnan(times[-1]).all() or in_order(times[-1])):
            raise _discard_damaged(row, file)
    if codec == "dct" and not any(map(_holds_dct, spooled.values())):
        codec = "jpeg"
    attributes = {"view": view, "codec": codec, "parameters": json.dumps(parameters, sort_keys=True)}
    whole_index = np.concatenate([np.empty(0, _INDEX), *indices])
    tables, header = _build_tables(attributes, list(videos), whole_index, np.concatenate(times))
    with path.open("wb") as target:
        target.write(header.to_bytes() + tables[USER_BLOCK:])
        target.seek(header.position)
        for (row, file), index in zip(spooled.items(), indices, strict=True):
            if _copy_bytes(file, int(index["length"].sum()), target) != row.crc32:
                raise _discard_damaged(row, file)
        target.truncate(header.file_size)
        header = header._replace(crc32=header.checksum(ShardFile(path)))
        target.seek(0)
        target.write(header.to_bytes())


def _holds_dct(spooled: Path) -> bool:
    with spooled.open("rb") as file:
        return codec_of(file.read(1)) == "dct"


def _discard_damaged(row: VideoInfo, spooled: Path) -> ShardError:
    """Delete a damaged spool file, and return the error to raise."""
    spooled.unlink(missing_ok=True)
    return ShardError(
        f"the work on video '{row.id}' in {spooled.parents[1]} is damaged", "run the command again"
    )


def _copy_bytes(source: Path, size: int, target: BinaryIO) -> int:
    """Append the first ``size`` bytes of ``source`` to ``target``, and return their CRC-32."""
    crc = 0
    with source.open("rb") as file:
        while piece := file.read(min(_COPY_BYTES, size - file.tell())):
            target.write(piece)
            crc = zlib.crc32(piece, crc)
    return crc


def _build_tables(
    attributes: dict[str, str], rows: list[VideoInfo], index: np.ndarray, times: np.ndarray
) -> tuple[bytes, ShardHeader]:
    """Return the bytes of a shard that precede its frames, and its header without the checksum.

    They are made in memory, since HDF5 crashes when the disk is full. The frames are the last thing in the
    file and are not written, so they take no memory.
    """
    offsets = np.concatenate([[0], index["length"]]).cumsum()
    checksums = index["checksum"]
    rows = with_nobody_counted(rows, attributes["view"], attributes["codec"], offsets, checksums)
    memory = _MemoryFile()
    size = int(offsets[-1])
    # The oldest layout of HDF5 keeps no times: the same videos give the same bytes.
    with h5py.File(memory, "w", libver="earliest", userblock_size=USER_BLOCK) as file:
        for name, text in {"format": FORMAT, **attributes}.items():
            file.attrs[name] = np.bytes_(text.encode())
        file.attrs["version"] = VERSION
        for name, type_ in COLUMNS.items():
            values = [getattr(row, name) for row in rows]
            if name.startswith("border_") and not any(values):
                continue  # these columns are optional
            if type_ == "S":
                values = [value.encode("utf-8", "surrogateescape") for value in values]
            file[f"videos/{name}"] = np.array(values, type_)
        file["frames/offsets"] = offsets
        file["frames/xxh64"] = checksums
        if not np.isnan(times).all():
            file["frames/times"] = times.astype("<f8")
        data = _reserve(file["frames"], size)
        position = int(data.get_offset()) if size else USER_BLOCK  # an empty data set has no position
    return memory.getvalue(), ShardHeader(VERSION, 0, memory.size, position, size)


def _reserve(group: h5py.Group, size: int) -> h5py.h5d.DatasetID:
    """Create a contiguous data set ``data`` of this size, allocated in the file but not written."""
    settings = h5py.h5p.create(h5py.h5p.DATASET_CREATE)
    settings.set_alloc_time(h5py.h5d.ALLOC_TIME_EARLY)
    settings.set_fill_time(h5py.h5d.FILL_TIME_NEVER)
    settings.set_obj_track_times(False)
    return h5py.h5d.create(group.id, b"data", h5py.h5t.STD_U8LE, h5py.h5s.create_simple((size,)), settings)


class _MemoryFile(io.BytesIO):
    """A file in memory that notes the size which HDF5 gives it, and holds only what was written."""

    size = 0

    def truncate(self, size: int | None = None, /) -> int:
        self.size = size or 0
        return self.size
