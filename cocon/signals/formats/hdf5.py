"""Reads SLEAP's analysis files, and the tables that DeepLabCut has pandas write."""

import io
import json
import pickle
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, NoReturn

import h5py
import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats.columns import Columns
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.points import keypoints
from cocon.signals.formats.table import table_signal
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.signal import Signal

_HINT = "export it as CSV: save_as_csv=True in DeepLabCut, File > Export Analysis CSV in SLEAP"
_Blocks = Iterator[tuple[list[tuple[str, ...]], NDArray[Any]]]
"""pandas stores the columns of each type together: the levels of their names, and their values."""


def read_hdf5(path: Path, options: ReadOptions = DEFAULT_OPTIONS) -> Signal:
    """Return the signal in an HDF5 file.

    Raises:
        DatasetError: another program has written it, or it is damaged or too large.
    """
    try:
        with h5py.File(path, "r", locking=False) as file:
            if "tracks" in file and "node_names" in file:
                return _sleap(file)
            groups = [file[name] for name in file if isinstance(file.get(name, getlink=True), h5py.HardLink)]
            tables = [group for group in groups if "pandas_type" in group.attrs]
            if not tables:
                raise DatasetError(f"{path} is neither a DeepLabCut file nor a SLEAP analysis file", _HINT)
            if len(tables) > 1:
                raise DatasetError(f"{path} has several tables", _HINT)
            columns = _pandas(path, tables[0])
    except (
        OSError,
        LookupError,
        ValueError,
        TypeError,
        AttributeError,
        EOFError,
        pickle.PickleError,
    ) as error:
        raise DatasetError(f"{path} cannot be read as tracks in HDF5: {error}", _HINT) from None
    return table_signal(replace(columns, options=options))


def _array(group: h5py.Group, name: str) -> NDArray[Any]:
    """Read a dataset, unless it is too large or refers to another file."""
    if (
        isinstance(group.get(name, getlink=True), h5py.ExternalLink)
        or (data := group[name]).external
        or data.is_virtual
    ):
        raise ValueError(f"'{name}' is in another file")
    check_shape(Path(group.file.filename), *data.shape, max(1, data.dtype.itemsize // 8))
    return np.asarray(data[()])


def _text(value: object) -> str:
    if not isinstance(value, str | bytes | int | np.number):
        raise TypeError("a name is not a string")
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)


def _sleap(file: h5py.File) -> Signal:
    """Return the tracks of an analysis file of SLEAP."""

    def ordered(name: str, *axes: str) -> NDArray[np.float32]:
        # sleap-io can store the axes in any order, and then names them.
        stored = file[name].attrs.get("dims", [a for a in ("track", "xy", "node", "frame") if a in axes])
        stored = list(map(_text, json.loads(stored) if isinstance(stored, str | bytes) else stored))
        return _array(file, name).astype(np.float32).transpose([stored.index(axis) for axis in axes])

    values_NTPD = ordered("tracks", "frame", "track", "node", "xy")
    N, T, P, D = values_NTPD.shape
    scores_NTP = ordered("point_scores", "frame", "track", "node") if "point_scores" in file else None
    nodes = list(map(_text, _array(file, "node_names")))
    tracks = list(map(_text, _array(file, "track_names"))) if "track_names" in file else []
    if not values_NTPD.size or D not in (2, 3) or not len(nodes) == len(set(nodes)) == P:
        raise ValueError(f"{len(nodes)} body parts have tracks of the shape {file['tracks'].shape}")
    if not len(tracks) == len(set(tracks)) == T:
        tracks = [f"track_{track}" for track in range(T)] if T > 1 else [""]
    keys = [(track, node) for track in tracks for node in nodes]
    confidence_NP = None if scores_NTP is None else scores_NTP.reshape(N, len(keys))
    signal = keypoints(values_NTPD.reshape(N, -1, D), keys, confidence_NP)
    signal.details.omits_empty_frames = True  # It ends with the last frame that has an instance.
    return signal


def _pandas(path: Path, group: h5py.Group) -> Columns:
    """Return the numeric columns of a data frame, in pandas' format "table" or "fixed"."""
    if "table" in group:
        rows = _array(group, "table")
        index_N = rows["index"]
        index_kind = group["table"].attrs.get("index_kind", "")
        blocks = _table_blocks(group, rows)
    elif "axis1" in group:
        index_N = _array(group, "axis1")
        index_kind = group["axis1"].attrs.get("kind", "")
        blocks = _fixed_blocks(group)
    else:
        raise ValueError("its rows are single images, not a video's frames")
    if not len(index_N):
        raise ValueError("it has no rows")
    headers = []
    arrays = [index_N.astype(np.float64)]
    for block_headers, values in blocks:
        if values.dtype.kind in "fiu":
            headers += block_headers
            arrays.append(values.reshape(len(index_N), len(block_headers)))
            check_shape(path, len(index_N), len(headers))
    names = ["_".join(levels[-2:]) for levels in headers]
    if len(headers[0]) == 1:
        index_name = "time" if "time" in _text(index_kind) else ""
        return Columns(path, [index_name, *names], np.column_stack(arrays))
    # DeepLabCut's levels are the scorer, the individual if there are several, the body part and the axis.
    individuals = [levels[-3] if len(levels) > 3 else "" for levels in headers]
    return Columns(path, ["frame", *names], np.column_stack(arrays), individuals=["", *individuals])


def _fixed_blocks(group: h5py.Group) -> _Blocks:
    for block in range(group.attrs["nblocks"]):
        items = f"block{block}_items"
        levels = [
            _array(group, f"{items}_level{level}")[_array(group, f"{items}_label{level}")]
            for level in range(group.attrs.get(f"{items}_nlevels", 0))
        ] or [_array(group, items)]
        yield (
            [tuple(map(_text, header)) for header in zip(*levels, strict=True)],
            _array(group, f"block{block}_values"),
        )


def _table_blocks(group: h5py.Group, rows: NDArray[Any]) -> _Blocks:
    for block in (rows.dtype.names or ())[1:]:
        names = _OnlyData(io.BytesIO(group["table"].attrs[f"{block}_kind"]), encoding="utf-8").load()
        headers = [name if isinstance(name, tuple) else (name,) for name in names]
        yield [tuple(map(_text, header)) for header in headers], rows[block]


class _OnlyData(pickle.Unpickler):
    """Reads lists, tuples and texts. A pickle can only run what it looks up here."""

    def find_class(self, module: str, name: str) -> NoReturn:
        raise pickle.UnpicklingError(f"the names of its columns ask to run {module}.{name}")
