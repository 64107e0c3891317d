"""Reads the tables of a shard, and refuses what is inconsistent or lies outside of the file."""

import math
from collections import Counter
from itertools import accumulate
from typing import get_args

import h5py
import numpy as np

from cocon.shards.format import COLUMNS, ShardHeader, Status, VideoInfo, in_order

#: In pixels. An 8K picture has half as many.
_LARGEST_PICTURE = 1 << 26


def open_column(file: h5py.File, name: str, type_: str, header: ShardHeader) -> h5py.h5d.DatasetID:
    """Open a one-dimensional data set without reading it, and check that it lies within the file.

    This uses h5py's low-level API, with which a shard opens in 0.7 of the time.

    Args:
        file: the open shard.
        name: the data set's path, such as ``frames/offsets``.
        type_: its expected dtype, or "S" for strings of any fixed length.
        header: the shard's header, which gives the size of the file.

    Raises:
        ValueError: it is missing, a link, of another type or rank, or not stored contiguously.
    """
    for part in accumulate(name.encode().split(b"/"), lambda above, part: above + b"/" + part):
        if not file.id.links.exists(part) or file.id.links.get_info(part).type != h5py.h5l.TYPE_HARD:
            raise ValueError(f"{part.decode()} is not in this file")
    column = h5py.h5o.open(file.id, name.encode())
    if not isinstance(column, h5py.h5d.DatasetID) or column.rank != 1:
        raise ValueError(f"{name} is not a list")
    dtype = column.dtype
    creation = column.get_create_plist()
    actual_type = dtype.kind if type_ == "S" else dtype
    if actual_type != type_:
        raise ValueError(f"{name} has a different type from {type_}")
    in_pieces = creation.get_layout() in (h5py.h5d.CHUNKED, h5py.h5d.VIRTUAL) or creation.get_external_count()
    if in_pieces or column.shape[0] * dtype.itemsize > header.file_size:
        raise ValueError(f"{name} is not stored in one piece in the file itself")
    return column


def read_column(file: h5py.File, name: str, type_: str, header: ShardHeader) -> np.ndarray:
    """Read a one-dimensional data set. Arguments and errors are those of :func:`open_column`."""
    column = open_column(file, name, type_, header)
    values = np.zeros(column.shape, column.dtype)
    if values.size:
        column.read(h5py.h5s.ALL, h5py.h5s.ALL, values)
    return values


def read_times(file: h5py.File, header: ShardHeader, rows: list[VideoInfo]) -> dict[str, np.ndarray]:
    """Return the timestamps by video id, for the videos that have them.

    Args:
        file: the open shard.
        header: its header.
        rows: its video table.
    """
    if "frames/times" not in file:
        return {}
    times = read_column(file, "frames/times", "<f8", header)
    counts = {row.id: row.frames + 1 for row in rows if row.usable}
    if len(times) != sum(counts.values()):
        raise ValueError("the times do not fit the frames")
    parts = zip(counts, np.split(times, list(accumulate(counts.values()))), strict=False)
    known = {video_id: part for video_id, part in parts if not np.isnan(part).all()}
    if not all(map(in_order, known.values())):
        raise ValueError("the times are not in order")
    return known


def read_rows(file: h5py.File, header: ShardHeader) -> list[VideoInfo]:
    """Return the rows of the video table in order. Raise ValueError if one is invalid."""
    table = {}
    for name, type_ in COLUMNS.items():
        # Reading the ids first makes sure that the group is not a link to another file.
        if name == "id" or file.id.links.exists(f"videos/{name}".encode()):
            table[name] = read_column(file, f"videos/{name}", type_, header).tolist()
            if type_ == "S":
                table[name] = [text.decode("utf-8", "surrogateescape") for text in table[name]]
    rows = [VideoInfo(**dict(zip(table, row, strict=True))) for row in zip(*table.values(), strict=True)]
    repeated = [video_id for video_id, number in Counter(row.id for row in rows).items() if number > 1]
    if repeated:
        raise ValueError(f"the video '{repeated[0]}' is listed twice")
    for row in rows:
        if min(row.frames, row.source_height, row.source_width, row.source_bytes) < 0:
            raise ValueError(f"the row of video '{row.id}' has a negative number")
        if row.usable and not (min(row.height, row.width) > 0 and row.height * row.width <= _LARGEST_PICTURE):
            raise ValueError(f"video '{row.id}' has frames of {row.height} x {row.width} px")
        if row.status not in get_args(Status) or not math.isfinite(row.fps):
            raise ValueError(f"the row of video '{row.id}' has an unknown status or rate")
    return rows
