"""Derives a table of videos from a folder structure: classes, groups, and training and test videos."""

import math
import os
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import compress
from pathlib import Path, PurePosixPath
from typing import Self

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import labels_in, rarest_labels
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.errors import DatasetError
from cocon.files import write_csv
from cocon.files.absent_videos import is_absent
from cocon.files.videos import left_out_in_words, video_id, videos_below
from cocon.own.folder.levels import FolderLevels, Place, groups_in_paths
from cocon.own.split.dealing import deal_label_sets, on_both_sides
from cocon.own.split.grouping import Clip, Known
from cocon.own.split.steps import deal_anew, deal_by_names, split_clips
from cocon.own.tables.columns import COLUMNS, EMPTY, rows_of
from cocon.own.tables.split_column import dividing_roles
from cocon.signals.recordings import signal_at, signals_below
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
    """

    video: str
    label: str
    split: str
    group: str
    span: tuple[float, float] | None = None


@dataclass(frozen=True)
class FolderTable:
    """The videos of a folder, and how they were read.

    Attributes:
        rows: the videos, sorted by path.
        labels: the sorted classes. Without any, the videos can be pretrained on but not evaluated.
        split_by_folders: whether folders such as ``train`` and ``test`` gave the split.
        every_video_alone: whether each video is its own group, so that clips of one recording may be in
            both training and test.
        without_test: the classes that lack training or test videos. Those in ``labels`` are still learned.
        compared: whether the clips were compared to keep copies and related ones together.
        are_signals: whether they are files of tracks or sensors, which show no scene.
        left_out: the files that are not taken as videos.
        split_by_table: whether a user's table gave the split.
    """

    rows: tuple[FolderRow, ...]
    labels: tuple[str, ...]
    split_by_folders: bool
    every_video_alone: bool
    without_test: tuple[str, ...]
    compared: bool = False
    are_signals: bool = False
    left_out: tuple[Path, ...] = ()
    split_by_table: bool = False

    def describe(self, table: Path) -> str:
        """Describe in a few lines how the folder was read, for a table newly written to ``table``."""
        role_counts = Counter(row.split for row in self.rows)
        group_sizes = Counter(row.group for row in self.rows)
        lines = [f"{table}: new, {len(self.rows):,} videos"]
        if self.labels:
            roles = f"{role_counts[TRAIN]:,} to train and {role_counts[TEST]:,} to test"
            lines[0] += f" of {len(self.labels):,} classes, {roles}"
            if self.split_by_folders:
                lines[0] += ", as the folders say"
        else:
            lines[0] += " without classes: encoders are trained, nothing is tested"
        if role_counts[UNUSED]:
            lines[0] += f"; {role_counts[UNUSED]:,} are not used"
        if self.left_out:
            lines.append(left_out_in_words(self.left_out))
        if learned := [label for label in self.without_test if label in self.labels]:
            lines.append(f"trained on but not tested, since no video can be held out: {', '.join(learned)}")
        if dropped := [label for label in self.without_test if label not in self.labels]:
            lines.append(f"without a label, since none of their videos is trained on: {', '.join(dropped)}")
        if self.compared and not self.every_video_alone:
            source, clues = ("recording", "names") if self.are_signals else ("scene", "names and content")
            lines.append(
                f"Copies and clips of one {source} stay in one split: {len(group_sizes):,} groups by "
                f"{clues}. If you know persons or recordings, correct the columns 'group' and 'split'."
            )
        elif self.labels and self.every_video_alone and not (self.split_by_folders or self.split_by_table):
            lines.append(
                "Clips of one recording may be on both sides of the split: correct the column 'split' if so."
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
        if self.split_by_table or written != generated or not set(roles) <= {TRAIN, TEST, UNUSED}:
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

    def understood(self, folder: Path) -> str:
        """Describe in one line how the folder was read."""
        if not self.labels:
            return f"{folder}: {len(self.rows):,} videos; no folders are classes, so they have no labels"
        if self.split_by_folders:
            tested = "folders say what is tested"
        elif self.every_video_alone:
            tested = "a quarter is tested, and every video is a group of its own"
        else:
            tested = "a quarter of the groups is tested"
        line = f"{folder}: {len(self.rows):,} videos; {len(self.labels):,} folders are classes; {tested}"
        if self.without_test:
            line += f"; not tested, since no group can be held out: {', '.join(self.without_test)}"
        return line


def table_from_folder(
    folder: Path, *, is_written: bool = False, settings: FolderDataset | None = None
) -> FolderTable:
    """Find the videos below a folder, and derive their classes, roles and groups from their paths.

    - In ``walking/a.mp4``, the first level gives the class.
    - In ``train/walking/a.mp4`` or ``walking/train/a.mp4``, a folder named after a role (train, val_clips,
      03_test, ...) gives the split. Without a test folder that has classes, the validation videos are
      tested. Videos outside these folders are not used.
    - A level with one folder for all videos is skipped, so the videos of a single class have no label.
    - The group is the folder below the class (anna in ``walking/anna/a.mp4``, across classes), or else
      ``g01`` in a name like ``v_walking_g01_c02.avi``, or else the video itself. Unless folders give the
      split, the groups that :mod:`belong together <cocon.own.split.grouping>` are joined.
    - If no folder has labelled videos to test, a quarter of the groups is tested. A class that only the
      division of a group would give training and test videos is not tested.

    Hidden files and folders are left out, and links are followed.

    Args:
        folder: the folder of videos.
        is_written: whether the table is written, and so keeps its split. The test groups are then chosen by
            their scenes, and a class with a single group keeps its label.
        settings: the data set, if it may have other modalities.

    Raises:
        DatasetError: the folder is missing or has no videos.
    """
    if not folder.is_dir() and not is_absent(folder):
        raise DatasetError(f"there is no folder {folder}", "give the folder of your videos")
    left_out: list[Path] = []
    videos = clips_below(folder, left_out=left_out)
    if not videos:
        raise DatasetError(
            f"{folder} has no videos" + (f": {left_out_in_words(left_out)}" if left_out else ""),
            "put them into a folder per class: walking/a.mp4, or numbered images as walking/a/001.jpg",
        )
    places = FolderLevels.of(videos).places(videos)
    if is_written:  # the reader of the written table would take these for empty cells
        places = [place._replace(label="") if place.label in EMPTY else place for place in places]
    if len({place.label for place in places} - {""}) < 2:
        places = [place._replace(label="") for place in places]
    table = _table_of_places(folder, videos, places, settings, is_written=is_written)
    return replace(table, left_out=tuple(left_out))


def clips_below(folder: Path, *, left_out: list[Path] | None = None) -> list[PurePosixPath]:
    """Return the sorted paths, from a folder, of its videos or of the tracks that stand in their place.

    The arguments are those of :func:`cocon.files.videos_below`.
    """
    paths = signals_below(folder) or videos_below(folder, left_out=left_out)
    names = [path.relative_to(folder).as_posix() for path in paths]
    return [PurePosixPath(name) for name in sorted(names, key=natural_key)]


def _table_of_places(
    folder: Path,
    videos: Sequence[PurePosixPath],
    places: Sequence[Place],
    settings: FolderDataset | None,
    *,
    is_written: bool,
) -> FolderTable:
    """Build the table from what the folders say, and choose the roles that they leave open."""
    is_undecided = [place.role is None for place in places]
    are_split = not any(is_undecided) or any(place.role == TEST for place in places)
    set_aside = []
    if not are_split:
        for video, place in zip(videos, places, strict=True):
            if place.role is not None:
                group = place.group or video_id(video, folder / video)
                set_aside.append(FolderRow(str(video), place.label, place.role, group))
        videos = list(compress(videos, is_undecided))
        places = list(compress(places, is_undecided))
    labels = [place.label for place in places]
    video_ids = [video_id(video, folder / video) for video in videos]
    groups = [place.group or own_id for place, own_id in zip(places, video_ids, strict=True)]
    if are_split:
        split = [TRAIN if place.role is None else place.role for place in places]
        if len(set(zip(groups, split, strict=True))) > len(set(groups)):  # a name means another in each class
            groups = [
                f"{place.label}/{group}" if place.label and place.group else group
                for place, group in zip(places, groups, strict=True)
            ]
    else:
        alone = [
            Video(own_id, folder / video, label, own_id, {})
            for own_id, video, label in zip(video_ids, videos, labels, strict=True)
        ]
        clips = clips_in_paths(settings, alone, [place.group for place in places])
        groups, split = _groups_and_roles(settings, clips, is_written=is_written)
    table = _build_table(folder, videos, labels, groups, split, rare_classes=is_written)
    table = replace(table, compared=not are_split)
    rows = sorted([*table.rows, *set_aside], key=lambda row: natural_key(row.video))
    return replace(table, rows=tuple(rows), split_by_folders=are_split)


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
    cells = [video.label for video in videos]
    labels = rarest_labels(cells) if multi_label else cells
    video_ids = [video_id(file, folder / file) for file in files]
    given = [video.group if video.group != video.id else "" for video in videos]
    names = given if any(given) else groups_in_paths(files, labels)
    groups = [name or own_id for name, own_id in zip(names, video_ids, strict=True)]
    split = given_roles = dividing_roles(videos)
    if not given_roles:
        alone = [
            Video(own_id, folder / file, label, own_id, {}, span=video.span)
            for own_id, file, label, video in zip(video_ids, files, labels, videos, strict=True)
        ]
        clips = _named_clips(alone, names, Known.GIVEN if any(given) else Known.IN_PATH)
        groups, split = _groups_and_roles(settings, clips, is_written=True)
    table = _build_table(folder, files, labels, groups, split, rare_classes=True)
    table = replace(table, compared=not given_roles)
    if multi_label:
        roles = given_roles or deal_label_sets([row.group for row in table.rows], cells)
        dealt = (replace(row, split=role) for row, role in zip(table.rows, roles, strict=True))
        table = replace(table, rows=tuple(dealt), labels=tuple(labels_in(*cells)), without_test=())
    rows = (
        replace(row, label=video.label, span=video.span)
        for row, video in zip(table.rows, videos, strict=True)
    )
    return replace(table, rows=tuple(rows), split_by_table=bool(given_roles))


def _build_table(
    folder: Path,
    videos: Sequence[PurePosixPath],
    labels: Sequence[str],
    groups: list[str],
    split: list[str],
    *,
    rare_classes: bool,
) -> FolderTable:
    """Build the table of some videos with their groups and roles.

    A class that cannot be tested keeps its label and is learned, if it has several groups or with
    ``rare_classes``.
    """
    untested = set(filter(None, labels)) - on_both_sides(labels, split)
    trained = {
        (label, group) for label, group, role in zip(labels, groups, split, strict=True) if role == TRAIN
    }
    group_counts = Counter(label for label, _ in trained)
    learned = {label for label, count in group_counts.items() if rare_classes or count > 1}
    labels = ["" if label in untested and label not in learned else label for label in labels]
    # An unlabelled video of a test group can neither be tested nor, without a leak, be trained on.
    split = [role if label or role != TEST else UNUSED for label, role in zip(labels, split, strict=True)]
    return FolderTable(
        rows=tuple(map(FolderRow, map(str, videos), labels, split, groups)),
        labels=tuple(sorted(set(filter(None, labels)))),
        split_by_folders=False,
        every_video_alone=len(set(groups)) == len(videos),
        without_test=tuple(sorted(untested)),
        are_signals=any(signal_at(folder / video) for video in videos[:1]),
    )


def clips_in_paths(
    settings: FolderDataset | None, videos: Sequence[Video], groups: Sequence[str]
) -> list[Clip]:
    """Return some videos with the groups that their paths name; "" stands for none.

    In folds, these count like the groups of a table, so that each person can be left out.
    """
    return _named_clips(videos, groups, Known.GIVEN if settings and settings.folds else Known.IN_PATH)


def _named_clips(videos: Sequence[Video], groups: Sequence[str], known: Known) -> list[Clip]:
    pairs = zip(videos, groups, strict=True)
    return [Clip(replace(video, group=group), known) if group else Clip(video) for video, group in pairs]


def _groups_and_roles(
    settings: FolderDataset | None, clips: Sequence[Clip], *, is_written: bool
) -> tuple[list[str], list[str]]:
    videos = split_clips(settings, clips, deal_anew if is_written else deal_by_names)
    return [video.group for video in videos], [video.splits["1"] for video in videos]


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
