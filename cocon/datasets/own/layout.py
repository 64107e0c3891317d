"""``layout.csv`` in a folder of videos: which recordings are a region of a file, or several files."""

import math
import os
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path, PurePosixPath

from cocon.annotations.columns import known_names, usual_column
from cocon.annotations.layout import LaidOut
from cocon.config.schema import Columns
from cocon.datasets.cut_columns import region_columns
from cocon.datasets.manifest import Video
from cocon.datasets.video_table import read_videos
from cocon.errors import DatasetError
from cocon.files.videos import video_id
from cocon.text.tables import open_table
from cocon.video import Footage, VideoError, file_starts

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
        video.location = folder / name  # as the rows of annotations will have it
        found[video.path] = (
            replace(video, id=video_id(PurePosixPath(name), video.path)) if is_unnamed else video
        )
    return list(found.values())


def laid_out(folder: Path) -> list[LaidOut]:
    """The same for the readers of annotations; raises DatasetError if the clock of one is not known."""
    found = []
    for video in layout_to_train(folder):
        name, *files = (os.path.relpath(each, folder) for each in (video.path, *Footage.of(video.path).files))
        try:
            starts = file_starts(video.path) if files[1:] else (0.0, math.inf)
        except VideoError as error:
            raise DatasetError(f"{video.origin}: {error.message}", "correct its row, or delete it") from None
        times = dict(zip(files, pairwise(starts), strict=True))
        found.append(LaidOut(video.id, name, times, video.span or (0.0, math.inf), video.cells))
    return found


def of_recordings(rows: Sequence[Video], layout: Sequence[Video]) -> list[Video]:
    """The rows of a table with the ids of the layout. One of a whole file is one of all its recordings."""
    meant: dict[str, list[Video]] = defaultdict(list)
    for video in layout:
        for name in {video.id, str(video.path), *map(str, Footage.of(video.path).files)}:
            meant[name].append(video)
    found = []
    for row in rows:
        recordings = meant.get(str(row.location)) or meant.get(row.id, [])
        found += [
            replace(row, id=each.id, location=each.path, group=each.id if row.group == row.id else row.group)
            for each in recordings
        ] or [row]
    return found


def other_files(files: Iterable[Path], layout: Sequence[Video]) -> list[Path]:
    """Those that are in no recording of the layout."""
    used = {os.path.realpath(file) for video in layout for file in Footage.of(video.path).files}
    return [file for file in files if not used or os.path.realpath(file) not in used]
