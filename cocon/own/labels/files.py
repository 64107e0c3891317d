"""Finds the files that a list names without their suffix, or without the folder of their split."""

import contextlib
import os
from collections import defaultdict
from collections.abc import Collection
from pathlib import Path, PurePosixPath

from cocon.files.videos import RARE_SUFFIXES, VIDEO_SUFFIXES, lexists, video_id, videos_below
from cocon.own.folder.levels import role_in_name


def completed_names(names: Collection[str], folder: Path, role: str = "") -> dict[str, str]:
    """Return the path below a folder for each name that ends the path of exactly one video.

    ``walk/a`` and ``walk/a.mp4`` both fit ``training/walk/a.mp4``.

    Args:
        names: the cells of a column of videos.
        folder: where the videos lie, at any depth.
        role: the split of the list. Of several fitting videos, one in a folder of that split wins.
    """
    if not names:
        return {}
    paths_by_name: dict[str, list[str]] = defaultdict(list)
    with contextlib.suppress(OSError):  # the names are then reported as missing
        for file in videos_below(folder):
            for name in {file.name, video_id(PurePosixPath(file.name), file)}:
                paths_by_name[name].append(file.relative_to(folder).as_posix())
    completed = {}
    for name in names:
        parent, _, last = name.replace("\\", "/").lstrip("/").rpartition("/")
        ending = f"/{parent}" if parent else ""
        paths = [path for path in paths_by_name.get(last, ()) if f"/{os.path.dirname(path)}".endswith(ending)]
        in_place = [path for path in paths if os.path.dirname(path) == parent]
        in_split = [path for path in paths if role in map(role_in_name, path.split("/")[:-1])]
        fitting = in_place or in_split or paths
        if len(fitting) == 1:
            completed[name] = fitting[0]
    return completed


def paths_of(names: Collection[str], folder: Path, role: str = "") -> dict[str, str]:
    """Return each name, or else its path if all files lie further down; see :func:`completed_names`."""
    paths = {name: name for name in names}
    if any(has_file(folder, name) for name in names):
        return paths
    return paths | completed_names(names, folder, role)


def has_file(folder: Path, name: str) -> bool:
    """Return whether a name is a path below a folder."""
    return bool(name) and lexists(folder / name)


def is_video(cell: str) -> bool:
    """Return whether a cell has the suffix of a video. An id has none, although it may hold dots."""
    return cell.lower().endswith((*VIDEO_SUFFIXES, *RARE_SUFFIXES))
