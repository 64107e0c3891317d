"""Reads a folder's ``layout.csv``, which defines recordings as regions of a file or as several files."""

import os
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path, PurePosixPath

from cocon.config.schema import Columns
from cocon.datasets.manifest import LAYOUTS, Video
from cocon.errors import DatasetError
from cocon.files.videos import video_id
from cocon.own.tables.columns import known_names, usual_column
from cocon.own.tables.cut_columns import region_columns
from cocon.own.tables.video_table import read_videos
from cocon.text.tables import open_table
from cocon.video import Footage


def read_layout(folder: Path) -> list[Video]:
    """Return the recordings in a folder's layout, or [] if it has none.

    A table without ids and without regions does not count as a layout.

    Raises:
        DatasetError: there are two layouts, or it has a fault, with its line.
    """
    tables = [folder / name for name in LAYOUTS if (folder / name).is_file() and _is_layout(folder / name)]
    if len(tables) > 1:
        raise DatasetError(f"{folder} has both {' and '.join(LAYOUTS)}", "delete or rename one of them")
    return read_videos(tables[0], folder) if tables else []


def _is_layout(path: Path) -> bool:
    with open_table(path, {**known_names(Columns()), "id": ()}) as table:
        return bool(usual_column(table, "video") and ("id" in table.columns or region_columns(table)))


def layout_to_train(folder: Path) -> list[Video]:
    """Return a layout's recordings with the ids of a data set. Raise DatasetError for duplicates."""
    by_path: dict[Path, Video] = {}
    for video in read_layout(folder):
        if video.path in by_path:
            raise DatasetError(
                f"{video.origin}: '{video.id}' has the file and the region of '{by_path[video.path].id}'",
                "for training, give them one row",
            )
        name = os.path.relpath(video.path, folder)
        is_unnamed = video.id.partition(f"{name}@")[0] in ("", name)
        video.location = folder / name  # as the rows of annotations will have it
        if is_unnamed:
            video = replace(video, id=video_id(PurePosixPath(name), video.path))
        by_path[video.path] = video
    return list(by_path.values())


def of_recordings(rows: Sequence[Video], layout: Sequence[Video]) -> list[Video]:
    """Map a table's rows to the layout's recordings. A row about a file applies to all its recordings."""
    by_name: dict[str, list[Video]] = defaultdict(list)
    for video in layout:
        for name in {video.id, str(video.path), *map(str, Footage.of(video.path).files)}:
            by_name[name].append(video)
    mapped = []
    for row in rows:
        recordings = by_name.get(str(row.location)) or by_name.get(row.id, [])
        if not recordings:
            mapped.append(row)
        for recording in recordings:
            group = recording.id if row.group == row.id else row.group
            mapped.append(replace(row, id=recording.id, location=recording.path, group=group))
    return mapped


def other_files(files: Iterable[Path], layout: Sequence[Video]) -> list[Path]:
    """Return the files that belong to no recording of the layout."""
    used = {os.path.realpath(file) for video in layout for file in Footage.of(video.path).files}
    return [file for file in files if not used or os.path.realpath(file) not in used]
