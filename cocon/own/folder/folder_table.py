"""Derives a table of videos from a folder structure: classes, groups, and training and test videos."""

import math
import os
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import Self

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import every_label
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.errors import DatasetError
from cocon.files import write_csv
from cocon.files.absent_videos import is_absent
from cocon.files.videos import left_out_in_words, video_id, videos_below
from cocon.own.folder.levels import FolderLevels, Place, groups_in_paths, places_of, roles_in_paths
from cocon.own.split.clips import Clip
from cocon.own.split.steps import in_given_split, split_clips
from cocon.own.tables.columns import COLUMNS, rows_of
from cocon.own.tables.split_column import dividing_roles
from cocon.signals.recordings import recording_id, signals_below
from cocon.text.tables import open_table
from cocon.text.words import natural_key


@dataclass(frozen=True)
class FolderRow:
    """One video.

    Attributes:
        video: its path below the folder, with ``/``.
        label: its class, or empty if it is only pretrained on.
        split: "train", "test", "validation", or empty if it is not used.
        group: videos of one group have the same role. A lone video's group is its path without suffix.
        span: the start and end of its range in seconds, or None for the whole file.
        grouped_by: see :class:`~cocon.datasets.manifest.Video`.
    """

    video: str
    label: str
    split: str
    group: str
    span: tuple[float, float] | None = None
    grouped_by: tuple[str, ...] = ()


@dataclass(frozen=True)
class FolderTable:
    """The videos of a folder, and how they were read.

    Attributes:
        rows: the videos, sorted by path.
        labels: the sorted classes. Without any, the videos can be pretrained on but not evaluated.
        is_split: whether folders such as ``train`` and ``test``, or a user's table, gave the split.
        left_out: the files that are not taken as videos.
    """

    rows: tuple[FolderRow, ...]
    labels: tuple[str, ...]
    is_split: bool
    left_out: tuple[Path, ...] = ()

    def describe(self, table: Path) -> str:
        """Describe in a few lines how the folder was read, for a table newly written to ``table``."""
        role_counts = Counter(row.split for row in self.rows)
        lines = [f"{table}: new, {len(self.rows):,} videos"]
        if self.labels:
            roles = f"{role_counts[TRAIN]:,} to train and {role_counts[TEST]:,} to test"
            lines[0] += f" of {len(self.labels):,} classes, {roles}"
            if self.is_split:
                lines[0] += ", as you have split them"
        else:
            lines[0] += " without classes: encoders are trained, nothing is tested"
        if role_counts[UNUSED]:
            lines[0] += f"; {role_counts[UNUSED]:,} are not used"
        if self.left_out:
            lines.append(left_out_in_words(self.left_out))
        untested = {row.label for row in self.rows} & {*self.labels}
        untested -= {row.label for row in self.rows if row.split == TEST}
        if untested:
            lines.append(
                f"trained on but not tested, since no video can be held out: {', '.join(sorted(untested))}"
            )
        return "\n  ".join(lines)

    def write(self, path: Path) -> None:
        """Write the CSV file, with the columns video, label, split, group and, of ranges, start and end."""
        rows = self._cells()
        write_csv(path, rows, list(rows[0]))

    def with_split_in(self, path: Path) -> Self:
        """Return the table with the split of a written one, if that has the same clips, labels and groups."""
        try:
            with open_table(path, COLUMNS) as table:
                written = [cells for _, cells in rows_of(table, literal=True)]
        except (DatasetError, OSError):
            return self
        roles = [cells.pop("split", None) for cells in written]
        generated = [
            {column: cells[column] for column in cells if column != "split"} for cells in self._cells()
        ]
        if self.is_split or written != generated or not set(roles) <= {TRAIN, TEST, UNUSED}:
            return self
        rows = (replace(row, split=role or UNUSED) for row, role in zip(self.rows, roles, strict=True))
        return replace(self, rows=tuple(rows))

    def _cells(self) -> list[dict[str, str]]:
        rows = [{column: getattr(row, column) for column in COLUMNS} for row in self.rows]
        if any(row.span for row in self.rows):
            for cells, row in zip(rows, self.rows, strict=True):
                start, end = row.span or ("", "")
                cells |= {"start": str(start), "end": "" if end == math.inf else str(end)}
        return rows


def table_from_folder(folder: Path, *, settings: FolderDataset | None = None) -> FolderTable:
    """Return the table of a folder's clips; the arguments and errors are those of :func:`clips_in_folder`."""
    left_out: list[Path] = []
    clips = clips_in_folder(folder, left_out=left_out)
    return replace(_table_of(folder, clips, settings), left_out=tuple(left_out))


def clips_in_folder(folder: Path, *, left_out: list[Path] | None = None) -> list[Clip]:
    """Find the videos below a folder, and read their classes, roles and groups from their paths.

    - In ``walking/a.mp4``, the first level gives the class.
    - In ``train/walking/a.mp4`` or ``walking/train/a.mp4``, a folder named after a role (train, val_clips,
      03_test, ...) gives the split. Without a test folder that has classes, the validation videos are
      tested. Videos outside these folders are not used.
    - A level with one folder for all videos is skipped, so the videos of a single class have no label.
    - The folder below the class, as anna in ``walking/anna/a.mp4``, is a group across classes.

    Hidden files and folders are left out, and links are followed.

    Args:
        folder: the folder of videos.
        left_out: a list that receives the files that are not taken as videos.

    Raises:
        DatasetError: the folder is missing or has no videos.
    """
    if not folder.is_dir() and not is_absent(folder):
        raise DatasetError(f"there is no folder {folder}", "give the folder of your videos")
    left_out = [] if left_out is None else left_out
    videos = clips_below(folder, left_out=left_out)
    if not videos:
        raise DatasetError(
            f"{folder} has no videos" + (f": {left_out_in_words(left_out)}" if left_out else ""),
            "put them into a folder per class: walking/a.mp4, or numbered images as walking/a/001.jpg",
        )
    places = places_of(FolderLevels.of(videos), videos)
    if len({place.label for place in places} - {""}) < 2:
        places = [Place("", place.role, place.group) for place in places]
    clips = []
    for video, (label, role, subfolder) in zip(videos, places, strict=True):
        name = recording_id(video, folder / video)
        clips.append(Clip(Video(name, folder / video, label, name, {}), False, subfolder, role))
    return clips


def clips_below(folder: Path, *, left_out: list[Path] | None = None) -> list[PurePosixPath]:
    """Return the sorted paths, from a folder, of its videos or of the tracks that stand in their place.

    The arguments are those of :func:`cocon.files.videos_below`.
    """
    paths = signals_below(folder) or videos_below(folder, left_out=left_out)
    names = [path.relative_to(folder).as_posix() for path in paths]
    return [PurePosixPath(name) for name in sorted(names, key=natural_key)]


def common_folder(videos: Sequence[Video]) -> Path:
    """Return the absolute folder that all videos are below."""
    return Path(os.path.commonpath([os.path.dirname(os.path.abspath(video.path)) for video in videos]))


def table_from_videos(
    videos: Sequence[Video], *, multi_label: bool = False, settings: FolderDataset | None = None
) -> FolderTable:
    """Split videos that have their labels, as :func:`table_from_folder` splits a folder for a new table.

    Args:
        videos: the videos in any order. A ``group`` that is empty or equals the id is ignored. Where their
            tables have divided them into splits, they keep these.
        multi_label: whether their labels are cells of :mod:`cocon.datasets.label_sets`.
        settings: the data set, if it may have other modalities.

    Returns:
        Their table, whose paths start in their :func:`common_folder`.
    """
    paths = [Path(os.path.abspath(video.path)) for video in videos]
    folder = common_folder(videos)
    files = [PurePosixPath(path.relative_to(folder).as_posix()) for path in paths]
    order = sorted(
        range(len(videos)), key=lambda index: (natural_key(str(files[index])), videos[index].span or ())
    )
    files = [files[index] for index in order]
    videos = [videos[index] for index in order]
    labels = [video.label for video in videos]
    given_roles = dividing_roles(videos)
    roles = given_roles or roles_in_paths(files, labels)
    clips = []
    for video, file, subfolder, role in zip(
        videos, files, groups_in_paths(files, labels), roles, strict=True
    ):
        name = video_id(file, folder / file)
        has_group = video.group not in ("", video.id)
        own = Video(name, folder / file, video.label, video.group if has_group else name, {}, span=video.span)
        clips.append(Clip(own, has_group, subfolder, role))
    return _table_of(folder, clips, settings, several=multi_label, is_split=bool(given_roles))


def is_split_by_folders(clips: Sequence[Clip]) -> bool:
    """Return whether the roles that some clips have from their folders leave none to choose."""
    return all(clip.role is not None for clip in clips) or any(clip.role == TEST for clip in clips)


def _table_of(
    folder: Path,
    clips: Sequence[Clip],
    settings: FolderDataset | None,
    *,
    several: bool = False,
    is_split: bool = False,
) -> FolderTable:
    """Return the table of some clips. Unless it ``is_split``, the open roles are chosen."""
    is_split = is_split or is_split_by_folders(clips)
    videos = in_given_split(clips) if is_split else split_clips(settings, clips, several=several)
    rows = []
    for video in videos:
        path = video.path.relative_to(folder).as_posix()
        rows.append(
            FolderRow(path, video.label, video.splits["1"], video.group, video.span, video.grouped_by)
        )
    cells = (video.label for video in videos)
    return FolderTable(tuple(rows), tuple(sorted(set(every_label(cells, several=several)))), is_split)


def unlisted(settings: FolderDataset, listed: Sequence[Video]) -> str:
    """Return a line about the videos in a data set's folder that its table lacks, or "" if none do."""
    # A video that was added without a row has its own path as its origin.
    if settings.table and (added := sum(video.origin == str(video.path) for video in listed)):
        return f"{settings.table} lacks {added:,} videos of {settings.videos}: they are used without labels"
    present = {path.resolve() for path in videos_below(settings.videos)}
    listed_paths = {video.path for video in listed}
    count = len(present - {path.resolve() for path in listed_paths})
    if not (count and settings.table):
        return ""
    return f"{settings.table} lacks {count:,} videos of {settings.videos}: add rows to use them"
