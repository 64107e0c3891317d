"""Normalises the videos, labels and groups passed to the Python API as paths, lists, arrays or DataFrames."""

import os
import tempfile
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import compress
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.inputs import videos_from
from cocon.datasets.label_sets import SEPARATOR, cell_of
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError

PathLike = str | os.PathLike[str]
Videos = PathLike | Iterable[PathLike]


def listed_videos(videos: Videos, signals: bool = False) -> list[Video]:
    """Return the videos of a path, of several paths, or of a ``DataFrame``, which is read like a table.

    Unlike on the command line, a path may be given twice. With ``signals``, they are tracks or channels.

    Raises:
        CoConError: there is no video, or something else than a path.
    """
    frame: Any = videos
    if hasattr(frame, "to_csv") and len(getattr(frame, "columns", ())) > 1:
        with tempfile.TemporaryDirectory(prefix="cocon-") as folder:
            table = Path(folder, "DataFrame.csv")
            frame.to_csv(table, index=False)
            return videos_from([table], root=Path(), signals=signals)
    is_collection = np.iterable(frame) or hasattr(frame, "__array__")
    paths = _as_list(frame) if is_collection and not isinstance(frame, str | os.PathLike) else [frame]
    if wrong := [path for path in paths if not isinstance(path, str | os.PathLike)]:
        raise ConfigError(f"a video is given by its path, not as {type(wrong[0]).__name__}")
    paths = [os.fspath(path) if isinstance(path, os.PathLike) else str(path) for path in paths]
    if not paths:
        return videos_from([])  # raises the usual error
    return [video for path in paths for video in videos_from([path], signals=signals)]


def unique_videos(videos: Sequence[Video]) -> list[Video]:
    """Remove repeated videos. Raise DatasetError if two different videos have the same id."""
    by_id: dict[str, Video] = {}
    for video in videos:
        if by_id.setdefault(video.id, video) != video:
            raise DatasetError(f"two different videos have the id '{video.id}'", "give one table at a time")
    return list(by_id.values())


def per_video(values: Iterable[Any], what: str, videos: int) -> list[Any]:
    """Return labels or groups as a list of Python values, with None where one is missing.

    Args:
        values: one value per video. A column of shape (N, 1) is flattened, for labels with a warning.
        what: "labels" or "groups".
        videos: the number of videos.

    Raises:
        ConfigError: there is not one value per video, or two different labels have the same text.
    """
    if isinstance(values, str | Mapping):
        raise ConfigError(f"the {what} are a {type(values).__name__}", "give a list, with one for each video")
    flat = _as_list(values, warn=what == "labels")
    if what == "labels" and any(map(_is_row, flat)):
        raise ConfigError("there are several labels per video", "give one for each video, not one-hot rows")
    if len(flat) != videos:
        raise ConfigError(f"there are {videos} videos and {len(flat)} {what}", "give one for each video")
    plain_values = [_plain_value(value) for value in flat]
    if what == "labels":
        by_text: dict[str, Any] = {}
        for value in plain_values:
            earlier = value if value is None else by_text.setdefault(str(value), value)
            if earlier != value:
                raise ConfigError(
                    f"the labels {earlier!r} and {value!r} are equal as strings", "use one type"
                )
    return plain_values


def has_rows(labels: Any) -> bool:
    """Return whether labels are a matrix, or a collection for each video, and not one for each."""
    if hasattr(labels, "toarray"):  # a sparse matrix
        return True
    if labels is None or isinstance(labels, str | Mapping | Iterator):
        return False
    return any(map(_is_row, _as_list(labels)))


def label_sets_per_video(
    values: Any, videos: int, classes: Sequence[Any] = ()
) -> tuple[list[str], list[Any]]:
    """Return each video's labels as the cell of a manifest, and all labels in the order of their columns.

    Args:
        values: an indicator matrix (N, C), or a list of labels for each video. None, or a row of NaN, stands
            for a video that nobody has labelled.
        videos: the number of videos.
        classes: the labels of a matrix's columns. A ``DataFrame`` has its own, and the default is 0, 1, ...

    Raises:
        ConfigError: the shape does not fit, a matrix has other values than 0 and 1, or a label a semicolon.
    """
    names = list(getattr(values, "columns", classes))
    values = values.toarray() if hasattr(values, "toarray") else values
    entries = list(np.asarray(values) if hasattr(values, "__array__") else values)
    if len(entries) != videos:
        raise ConfigError(f"there are {videos} videos and {len(entries)} labels", "give a row for each video")
    rows = {}
    for number, entry in enumerate(entries):
        row = list(map(_plain_value, entry if _is_row(entry) or isinstance(entry, set) else [entry]))
        if set(row) != {None}:
            rows[number] = row
    distinct = {label for row in rows.values() for label in row}
    widths = set(map(len, rows.values()))
    if len(widths) == 1 and distinct and distinct <= {0, 1}:
        names = names or list(range(max(widths)))
        if {len(names)} != widths:
            raise ConfigError(f"the matrix has {max(widths)} columns, and the model {len(names)} labels")
        rows = {number: list(compress(names, row)) for number, row in rows.items()}
    elif getattr(values, "ndim", 0) > 1 or not all(isinstance(label, str | int) for label in distinct):
        raise ConfigError(
            "a matrix of labels may only hold 0 and 1", "or give a list of names for each video"
        )
    else:
        names = sorted(distinct, key=lambda label: (isinstance(label, str), label))
    if joined := [name for name in names if SEPARATOR in str(name)]:
        raise ConfigError(f"the label {joined[0]!r} has a semicolon, which separates labels", "rename it")
    return [cell_of(map(str, rows[number])) if number in rows else "" for number in range(videos)], names


def _plain_value(value: Any) -> Any:
    if _is_missing(value):
        return None
    return value.item() if isinstance(value, np.generic) else value


def _is_row(value: object) -> bool:
    return isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0


def _is_missing(value: Any) -> bool:
    """Return whether a value is None, "", or one of the NaN, NaT and NA of pandas."""
    return value is None or str(value) in ("", "<NA>") or (not _is_row(value) and bool(value != value))


def _as_list(values: Any, warn: bool = False) -> list[Any]:
    """Return the values as a list. A single column is flattened."""
    rows = list(np.asarray(values) if hasattr(values, "__array__") else values)
    if not rows or not all(_is_row(row) and len(row) == 1 for row in rows):
        return rows
    if warn:
        from sklearn.exceptions import DataConversionWarning

        message = "the labels are a column, (N, 1), and are read as a list, (N,)"
        warnings.warn(message, DataConversionWarning, stacklevel=4)
    return [row[0] for row in rows]
