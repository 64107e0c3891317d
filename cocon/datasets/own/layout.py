"""``layout.csv`` in a folder of videos: which recordings are a region of a file, or several files."""

import os
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path, PurePosixPath

from cocon.annotations.columns import known_names, usual_column
from cocon.config.schema import Columns
from cocon.datasets.cut_columns import region_columns
from cocon.datasets.manifest import Video
from cocon.datasets.video_table import read_videos
from cocon.errors import DatasetError
from cocon.files.videos import video_id
from cocon.text.tables import open_table
from cocon.video import Footage

LAYOUTS = ("layout.csv", "layout.xlsx")


def read_layout(folder: Path) -> list[Video]:
    """The recordings of a folder's layout; none without one. A table without ids and regions is none.

    Raises:
        DatasetError: there are two layouts, or it has a fault, with its line.
    """
    tables = [folder / name for name in LAYOUTS if (folder / name).is_file() and _is_layout(folder / name)]
    if tables[1:]:
        raise DatasetError(f"{folder} has both {' and '.join(LAYOUTS)}", "delete or rename one of them")
    return read_videos(tables[0], folder) if tables else []


def _is_layout(path: Path) -> bool:
    with open_table(path, {**known_names(Columns()), "id": ()}) as table:
        return bool(usual_column(table, "video") and ("id" in table.columns or region_columns(table)))


def layout_to_train(folder: Path) -> list[Video]:
    """The same with ids as a data set has them; raises DatasetError if two show the same."""
    found: dict[Path, Video] = {}
    for video in read_layout(folder):
        if video.path in found:
            raise DatasetError(
                f"{video.origin}: '{video.id}' has the file and the region of '{found[video.path].id}'",
                "for training, give them one row",
            )
        name = os.path.relpath(video.path, folder)
        is_unnamed = video.id.partition(f"{name}@")[0] in ("", name)
        found[video.path] = (
            replace(video, id=video_id(PurePosixPath(name), video.path)) if is_unnamed else video
        )
    return list(found.values())


def other_files(files: Iterable[Path], layout: Sequence[Video]) -> list[Path]:
    """Those that are in no recording of the layout."""
    used = {os.path.realpath(file) for video in layout for file in Footage.of(video.path).files}
    return [file for file in files if not used or os.path.realpath(file) not in used]
