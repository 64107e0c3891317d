"""Reads everything in a shard but the frames, and refuses what cannot be right.

The checksum of the user block finds accidents. What a stranger may have written on purpose is looked at as
well: nothing outside the file is read, and no number takes more memory than the file justifies.
"""

from __future__ import annotations

import json
import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from pathlib import Path
from typing import Any, get_args

import h5py
import numpy as np

from cocon.registry.views import VIEWS
from cocon.shards.format import FORMAT, READABLE, Codec, Status, VideoInfo, columns
from cocon.shards.header import DamagedShardError, ShardHeader
from cocon.shards.nobody import count

LARGEST_PICTURE = 1 << 26
"""Pixels. A picture of 8K has half of that."""

_UNREADABLE = (AttributeError, KeyError, MemoryError, OSError, RuntimeError, TypeError, ValueError)


@dataclass(frozen=True)
class Contents:
    """Everything in a shard but the frames.

    Attributes:
        version: of the format.
        starts: ``int64`` (frames + 1), where each frame begins in the file, and where the last one ends.
        checksums: ``uint64`` (frames), XXH64 of each; None in version 2.
    """

    version: int
    view: str
    codec: Codec
    parameters: dict[str, Any]
    rows: list[VideoInfo]
    starts: np.ndarray
    checksums: np.ndarray | None


def read_contents(path: Path) -> Contents:
    """Read a shard's tables, after a check of their checksum.

    Raises:
        ShardError: when the file is missing or cannot be read, is no shard, of another version, truncated,
            damaged or inconsistent, or refers to data outside the file.
    """
    header = ShardHeader.read(Path(path), READABLE)
    try:
        with h5py.File(path, "r", locking=False) as file:
            return _contents(file, header)
    except _UNREADABLE as error:
        raise DamagedShardError(f"{path} is damaged ({error})") from error


def _contents(file: h5py.File, header: ShardHeader) -> Contents:
    texts = {name: file.attrs[name] for name in ("format", "view", "codec", "parameters")}
    # Version 2 has strings of variable length, which h5py returns decoded.
    format_, view, codec, parameters = (
        text.decode() if isinstance(text, bytes) else str(text) for text in texts.values()
    )
    if (format_, file.attrs["version"]) != (FORMAT, header.version):
        raise ValueError("its attributes do not match its version")
    if view not in VIEWS or codec not in get_args(Codec):
        raise ValueError(f"the view '{view}' or the codec '{codec}' is unknown")
    data = _column(file, "frames/data", header)
    if (data.dtype, data.shape) != (np.uint8, (header.size,)) or (
        header.size and data.id.get_offset() != header.position
    ):
        raise ValueError("frames/data differs from the user block")
    settings = json.loads(parameters)
    if not isinstance(settings, dict):
        raise ValueError("its parameters are not a mapping")
    rows = _rows(file, header)
    offsets = _numbers(file, "frames/offsets", "<i8", header)
    checksums = _numbers(file, "frames/xxh64", "<u8", header) if header.version > 2 else None
    frames = sum(row.frames for row in rows)
    if len(offsets) != frames + 1 or (checksums is not None and len(checksums) != frames):
        raise ValueError("the offsets or checksums do not fit the frames")
    if offsets[0] != 0 or offsets[-1] != header.size or np.any(offsets[1:] < offsets[:-1]):
        raise ValueError("the offsets are not in order")
    if "videos/nobody" in file:
        nobody = _numbers(file, "videos/nobody", "<i8", header).tolist()
    else:  # written by 0.1.0 or 0.2.0
        nobody = count(view, codec, rows, offsets, checksums)
    return Contents(
        version=header.version,
        view=view,
        codec=codec,  # type: ignore[arg-type]
        parameters=settings,
        rows=[replace(row, nobody=number) for row, number in zip(rows, nobody, strict=True)],
        starts=offsets + header.position,
        checksums=checksums,
    )


def _column(file: h5py.File, name: str, header: ShardHeader) -> h5py.Dataset:
    """A list that is stored in one piece in the file itself; its content is not read."""
    for part in accumulate(name.split("/"), "{}/{}".format):
        if not isinstance(file.get(part, getlink=True), h5py.HardLink):
            raise ValueError(f"{part} is not in this file")
    found = file[name]
    if not isinstance(found, h5py.Dataset) or found.ndim != 1:
        raise ValueError(f"{name} is not a list")
    if found.chunks or found.external or found.is_virtual or found.nbytes > header.file_size:
        raise ValueError(f"{name} is not stored in one piece in the file itself")
    return found


def _numbers(file: h5py.File, name: str, type_: str, header: ShardHeader) -> np.ndarray:
    found = _column(file, name, header)
    if found.dtype != np.dtype(type_):
        raise ValueError(f"{name} has another type than {type_}")
    values: np.ndarray = found[:]
    return values


def _rows(file: h5py.File, header: ShardHeader) -> list[VideoInfo]:
    """The rows of the video table, in their order."""
    table: dict[str, list[Any]] = {}
    for column in columns(header.version):
        name = f"videos/{column.name}"
        if type_ := {"int": "<i8", "float": "<f8"}.get(str(column.type)):
            table[column.name] = _numbers(file, name, type_, header).tolist()
            continue
        found = _column(file, name, header)
        if found.dtype.kind != "S":
            raise ValueError(f"{name} is not a list of strings of fixed length")
        table[column.name] = [text.decode("utf-8", "surrogateescape") for text in found[:].tolist()]
    rows = [VideoInfo(**dict(zip(table, row, strict=True))) for row in zip(*table.values(), strict=True)]
    _check(rows)
    return rows


def _check(rows: Sequence[VideoInfo]) -> None:
    """Raise ValueError for the first impossible row."""
    repeated = [video_id for video_id, number in Counter(row.id for row in rows).items() if number > 1]
    if repeated:
        raise ValueError(f"the video '{repeated[0]}' is listed twice")
    for row in rows:
        if min(row.frames, row.source_height, row.source_width, row.source_bytes) < 0:
            raise ValueError(f"the row of video '{row.id}' has a negative number")
        if row.usable and not (min(row.height, row.width) > 0 and row.height * row.width <= LARGEST_PICTURE):
            raise ValueError(f"video '{row.id}' has pictures of {row.height} x {row.width} px")
        if row.status not in get_args(Status) or not math.isfinite(row.fps):
            raise ValueError(f"the row of video '{row.id}' has an unknown status or rate")
