"""Stands in for a folder of videos that is on another machine, so that its project can still be listed.

:mod:`cocon.datasets.elsewhere` decides which folders these are. All stored paths are absolute.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from cocon.errors import DatasetError

Value = TypeVar("Value")

#: The name under which the fingerprint of an absent video stands among its measurements.
FINGERPRINT = "fingerprint"


class StandIns(NamedTuple):
    """What takes the place of the videos of one data set.

    Attributes:
        files_by_folder: for each of its folders, the files of the last run if it is absent, and else none.
        measurements: what runs have :func:`measured`: by a video's path, and then by its name.
    """

    files_by_folder: Mapping[str, Collection[str]]
    measurements: Mapping[str, Mapping[str, Any]]


#: The stand-ins of all data sets that this process has listed, and what it has measured since.
_files_by_folder: dict[str, Collection[str]] = {}
_measurements: dict[str, dict[str, Any]] = defaultdict(dict)


def use_stand_ins(stand_ins: StandIns) -> None:
    """Let the functions of this module answer for the folders of a data set from now on."""
    _files_by_folder.update(stand_ins.files_by_folder)
    for path, values in stand_ins.measurements.items():
        _measurements[path].update(values)


def all_measurements() -> Mapping[str, Mapping[str, Any]]:
    """Return what was :func:`measured` or recalled: by a video's path, and then by its name."""
    return _measurements


def noted_fingerprint(path: Path) -> str:
    """Return the fingerprint that an absent video had, or "" if no run has noted one."""
    return str(_measurements[os.path.abspath(path)].get(FINGERPRINT, ""))


def is_absent(path: Path | str) -> bool:
    """Return whether a path is an absent folder, or lies in one."""
    folders = [os.path.join(folder, "") for folder, files in _files_by_folder.items() if files]
    return bool(folders) and os.path.join(os.path.abspath(path), "").startswith(tuple(folders))


def stands_in(file: Path | str) -> bool:
    """Return whether a file is one of those that an absent folder had."""
    return any(os.path.abspath(file) in files for files in _files_by_folder.values())


def absent_below(folder: Path) -> list[Path]:
    """Return the videos that an absent folder had, in the order of their folders and names."""
    prefix = os.path.join(os.path.abspath(folder), "")
    files = {file for of_folder in _files_by_folder.values() for file in of_folder if file.startswith(prefix)}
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
    if not _files_by_folder:  # a process that labels new videos has nothing to note
        return measure()
    of_video = _measurements[os.path.abspath(path)]
    if not is_absent(path):
        of_video[name] = measure()
    elif name not in of_video:
        raise DatasetError(
            f"{path} is not on this machine, and no run has recorded its {name}",
            "run the project once where the videos are, and copy its results again",
        )
    value: Value = of_video[name]
    return value
