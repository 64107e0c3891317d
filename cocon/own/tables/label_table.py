"""The table of a project's videos as ``cocon run --table`` reads it, with the suggested rows to label."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Self

from cocon.datasets.manifest import Video, splits_of
from cocon.files import write_csv
from cocon.files.videos import video_id
from cocon.own.tables.columns import PROJECT, with_safe_times
from cocon.video import Footage

Row = dict[str, str]
_FRAMES = ("start_frame", "end_frame")


@dataclass(frozen=True)
class LabelTable:
    """Cells by column; a column that a row lacks is empty.

    Attributes:
        columns: in their order.
        rows: all that the project has, by id and label: behaviours may share a range.
        suggested: the rows to label. Each replaces the row of its key, or is a further one.
        project: the cell by which every written row names the project; empty: there is no such column.
    """

    columns: list[str]
    rows: Mapping[tuple[str, str], Row]
    suggested: Mapping[tuple[str, str], Row]
    project: str = ""

    @classmethod
    def of(
        cls,
        videos: Sequence[Video],
        suggested: Sequence[Video],
        project: str = "",
        times: Sequence[str] = ("start", "end"),
    ) -> Self:
        """Return the table in which these videos keep their ids, labels, roles and groups.

        ``times`` are the titles of the columns that have the start and the end of a range in seconds.
        """
        every = [*videos, *suggested]
        splits = {name: f"split_{name}" for name in splits_of(every)}
        if len(splits) == 1:
            splits = dict.fromkeys(splits, "split")
        groups = {video.group for video in every if video.group not in ("", _id_of_file(video))}
        rows = {(video.id, video.label): _row(video, splits, groups, times) for video in videos}
        new = {(video.id, video.label): _row(video, splits, groups, times) for video in suggested}
        used = {column for row in (*rows.values(), *new.values()) for column in row}
        columns = ["video", *times, *_FRAMES, "label", *splits.values(), "group"]
        columns = [column for column in columns if column in used]
        return cls([*columns, PROJECT] if project else columns, rows, new, project)

    def write(self, path: Path) -> None:
        """Write it as CSV, the rows to label first."""
        others = [row for key, row in self.rows.items() if key not in self.suggested]
        rows = (with_safe_times(row) | {PROJECT: self.project} for row in (*self.suggested.values(), *others))
        write_csv(path, rows, self.columns)


def name_of(video: Video) -> str:
    """Return the path of a video's file below the folder of videos, or its id in the folder's layout."""
    stem = _id_of_file(video)
    if not Footage.of(video.path).is_file:
        return stem
    name = stem + video.path.suffix
    return name if video_id(PurePosixPath(name), video.path) == stem else stem  # a folder keeps its suffix


def _id_of_file(video: Video) -> str:
    """Return the id of a video without its range."""
    return video.id.rpartition("@")[0] if video.span and "@" in video.id else video.id


def _row(video: Video, splits: Mapping[str, str], groups: Collection[str], times: Sequence[str]) -> Row:
    """Return the cells of a video, given the column of each split, and the groups that need a cell."""
    row = {"video": name_of(video), "label": video.label}
    row |= {column: video.splits.get(name) or "none" for name, column in splits.items()}
    if video.group in groups:
        row["group"] = video.group
    if video.span:
        # From the id, which has frame numbers if the table had them: other cells would give another id.
        start, _, end = video.id.rpartition("@")[2].partition("-")
        start_column, end_column = _FRAMES if start.startswith("f") else times
        row |= {start_column: start.lstrip("f"), end_column: end.lstrip("f").replace("end", "")}
    return row
