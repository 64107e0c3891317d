"""Answers for a folder of videos that is on another machine, by what runs have noted there.

The user's table names videos, and counts in their seconds and frames. So to read it again, a listing needs
the names of the files and a few measurements. :mod:`cocon.datasets.elsewhere` decides which folders are
absent. All stored paths are absolute.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any, TypeVar

from cocon.errors import DatasetError

Value = TypeVar("Value")

#: For each folder that this process has listed: the files of the last run if it is absent, and else none.
files_by_folder: dict[str, Collection[str]] = {}
#: The fingerprint that each absent video had.
fingerprints: dict[str, str] = {}
#: What was :func:`measured` or recalled: by a video's path, and then by its name.
measurements: dict[str, dict[str, Any]] = defaultdict(dict)


def is_absent(path: Path | str) -> bool:
    """Return whether a path is an absent folder, or lies in one."""
    folders = [os.path.join(folder, "") for folder, files in files_by_folder.items() if files]
    return bool(folders) and os.path.join(os.path.abspath(path), "").startswith(tuple(folders))


def stands_in(file: Path | str) -> bool:
    """Return whether a file is one of those that an absent folder had."""
    return any(os.path.abspath(file) in files for files in files_by_folder.values())


def absent_below(folder: Path) -> list[Path]:
    """Return the videos that an absent folder had, in the order of their folders and names."""
    prefix = os.path.join(os.path.abspath(folder), "")
    files = {file for of_folder in files_by_folder.values() for file in of_folder if file.startswith(prefix)}
    return sorted(folder / file.removeprefix(prefix) for file in files)


def measured(path: Path, name: str, measure: Callable[[], Value]) -> Value:
    """Measure something that a listing needs of a video, or recall it if the video is absent.

    Args:
        path: the video.
        name: says what is measured, in words for the user.
        measure: returns a value that JSON can hold. A tuple is recalled as a list.

    Raises:
        DatasetError: the video is absent, and no run has measured this.
    """
    if not files_by_folder:  # a process that labels new videos has nothing to note
        return measure()
    of_video = measurements[os.path.abspath(path)]
    if not is_absent(path):
        of_video[name] = measure()
    elif name not in of_video:
        raise DatasetError(
            f"{path} is not on this machine, and no run has recorded its {name}",
            "run the project once where the videos are, and copy its results again",
        )
    value: Value = of_video[name]
    return value
