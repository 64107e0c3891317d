"""Reads the tables of a shard, and refuses what is inconsistent or lies outside of the file."""

import math
from collections import Counter
from itertools import accumulate
from typing import get_args

import h5py
import numpy as np

from cocon.shards.format import COLUMNS, ShardHeader, Status, VideoInfo, in_order

#: pixels; a picture of 8K has half of that
_LARGEST_PICTURE = 1 << 26


def open_column(file: h5py.File, name: str, type_: str, header: ShardHeader) -> h5py.h5d.DatasetID:
    """A list of a type that is stored in one piece in the file itself; its content is not read.

    A shard has many, and opens in 0.7 of the time without h5py's high-level objects.
    """
    for part in accumulate(name.encode().split(b"/"), lambda above, part: above + b"/" + part):
        if not file.id.links.exists(part) or file.id.links.get_info(part).type != h5py.h5l.TYPE_HARD:
            raise ValueError(f"{part.decode()} is not in this file")
    found = h5py.h5o.open(file.id, name.encode())
    if not isinstance(found, h5py.h5d.DatasetID) or found.rank != 1:
        raise ValueError(f"{name} is not a list")
    dtype, creation = found.dtype, found.get_create_plist()
    if (dtype.kind if type_ == "S" else dtype) != type_:
        raise ValueError(f"{name} has another type than {type_}")
    in_pieces = creation.get_layout() in (h5py.h5d.CHUNKED, h5py.h5d.VIRTUAL) or creation.get_external_count()
    if in_pieces or found.shape[0] * dtype.itemsize > header.file_size:
        raise ValueError(f"{name} is not stored in one piece in the file itself")
    return found


def read_column(file: h5py.File, name: str, type_: str, header: ShardHeader) -> np.ndarray:
    """The content of such a list."""
    column = open_column(file, name, type_, header)
    values = np.zeros(column.shape, column.dtype)
    if values.size:
        column.read(h5py.h5s.ALL, h5py.h5s.ALL, values)
    return values


def read_times(file: h5py.File, header: ShardHeader, rows: list[VideoInfo]) -> dict[str, np.ndarray]:
    """The timestamps of the videos that have some, by id."""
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
    """The rows of the video table, in their order; raises ValueError for the first impossible one."""
    table = {}
    for name, type_ in COLUMNS.items():
        # ids first: the group may be a link to another file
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
            raise ValueError(f"video '{row.id}' has pictures of {row.height} x {row.width} px")
        if row.status not in get_args(Status) or not math.isfinite(row.fps):
            raise ValueError(f"the row of video '{row.id}' has an unknown status or rate")
    return rows
