"""The videos, labels and groups that Python gives: paths, lists, arrays, and tables of pandas."""

import os
import tempfile
import warnings
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.inputs import videos_from
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError

PathLike = str | os.PathLike[str]
Videos = PathLike | Iterable[PathLike]


def listed_videos(videos: Videos, signals: bool = False) -> list[Video]:
    """The videos of one path or several, or of a ``DataFrame``, which is read as a table is.

    Unlike on the command line, a path may be given twice. With ``signals``, they are tracks or channels.

    Raises:
        CoConError: there is no video, or something else than a path.
    """
    frame: Any = videos
    if hasattr(frame, "to_csv") and len(getattr(frame, "columns", ())) > 1:
        with tempfile.TemporaryDirectory(prefix="cocon-") as folder:
            frame.to_csv(table := Path(folder, "DataFrame.csv"), index=False)
            return videos_from([table], root=Path(), signals=signals)
    paths = [videos] if isinstance(videos, str | os.PathLike) else _flat(videos)
    if wrong := [path for path in paths if not isinstance(path, str | os.PathLike)]:
        raise ConfigError(f"a video is given by its path, not as {type(wrong[0]).__name__}")
    paths = [os.fspath(path) if isinstance(path, os.PathLike) else str(path) for path in paths]
    return [video for path in paths for video in videos_from([path], signals=signals)] or videos_from([])


def unique_videos(videos: Sequence[Video]) -> list[Video]:
    """Each id once; raises DatasetError if two different videos have the same."""
    found: dict[str, Video] = {}
    for video in videos:
        if found.setdefault(video.id, video) != video:
            raise DatasetError(f"two different videos have the id '{video.id}'", "give one table at a time")
    return list(found.values())


def per_video(values: Iterable[Any], what: str, videos: int) -> list[Any]:
    """Labels or groups as plain values, with None for what is missing. A column is flattened, with a warning.

    Raises:
        ConfigError: there is not one value for each of so many ``videos``, or two read the same.
    """
    if isinstance(values, str | Mapping):
        raise ConfigError(f"the {what} are a {type(values).__name__}", "give a list, with one for each video")
    flat = _flat(values, warn=what == "labels")
    if what == "labels" and any(map(_is_row, flat)):
        raise ConfigError("there are several labels per video", "give one for each video, not one-hot rows")
    if len(flat) != videos:
        raise ConfigError(f"there are {videos} videos and {len(flat)} {what}", "give one for each video")
    plain = [None if _is_missing(v) else v.item() if isinstance(v, np.generic) else v for v in flat]
    first: dict[str, Any] = {}
    for value in plain:
        if value is not None and what == "labels" and first.setdefault(str(value), value) != value:
            raise ConfigError(f"the labels {first[str(value)]!r} and {value!r} read the same", "use one type")
    return plain


def _is_row(value: object) -> bool:
    return isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0


def _is_missing(value: Any) -> bool:
    """None, "", and what pandas has for them: NaN, NaT and NA."""
    return value is None or str(value) in ("", "<NA>") or (not _is_row(value) and bool(value != value))


def _flat(values: Any, warn: bool = False) -> list[Any]:
    """The entries; of a single column, its cells."""
    rows = list(np.asarray(values) if hasattr(values, "__array__") else values)
    if not rows or not all(_is_row(row) and len(row) == 1 for row in rows):
        return rows
    if warn:
        from sklearn.exceptions import DataConversionWarning

        message = "the labels are a column, (N, 1), and are read as a list, (N,)"
        warnings.warn(message, DataConversionWarning, stacklevel=4)
    return [row[0] for row in rows]
