"""Derives a table of videos from a folder structure: classes, groups, and training and test videos."""

import math
import os
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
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
from cocon.own.split.grouping import joined_groups, with_whole_groups
from cocon.own.split.held_out import groups_to_hold_out
from cocon.own.tables.columns import COLUMNS, EMPTY, rows_of
from cocon.own.tables.split_column import dividing_roles
from cocon.signals.recordings import signal_at, signals_below
from cocon.text.tables import open_table

_DIGITS = re.compile(r"(\d+)")
#: One group in this many is tested.
TEST_ONE_IN = 4
#: Comparing the content of more videos would take too much time and memory.
MAX_COMPARED = 20_000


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
    folder: Path, *, by_content: bool = False, settings: FolderDataset | None = None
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
    - If no folder has labelled videos to test, the last quarter of the groups by name is tested, since clips
      of one recording mostly have neighbouring names. A class that only the division of a group would
      give training and test videos is not tested.

    Hidden files and folders are left out, and links are followed.

    Args:
        folder: the folder of videos.
        by_content: compare the names and a few frames of each video, to keep copies and clips of one
            recording together (:mod:`cocon.own.split.recordings`). Otherwise a class with a single group
            loses its label.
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
    if by_content:  # the reader of the written table would take these for empty cells
        places = [place._replace(label="") if place.label in EMPTY else place for place in places]
    if len({place.label for place in places} - {""}) < 2:
        places = [place._replace(label="") for place in places]
    table = _table_of_places(folder, videos, places, settings, by_content=by_content)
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
    by_content: bool,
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
        clips = [
            Video(own_id, folder / video, label, group, {})
            for own_id, video, label, group in zip(video_ids, videos, labels, groups, strict=True)
        ]
        groups, split = _groups_and_roles(settings, clips, is_written=by_content)
    compared = by_content and not are_split
    table = _build_table(folder, videos, labels, groups, split, by_content=compared, rare_classes=by_content)
    rows = sorted([*table.rows, *set_aside], key=lambda row: natural_key(row.video))
    return replace(table, rows=tuple(rows), split_by_folders=are_split)


def common_folder(videos: Sequence[Video]) -> Path:
    """Return the absolute folder that all videos are below."""
    return Path(os.path.commonpath([os.path.dirname(os.path.abspath(video.path)) for video in videos]))


def table_from_videos(
    videos: Sequence[Video], *, multi_label: bool = False, settings: FolderDataset | None = None
) -> FolderTable:
    """Split videos that have their labels, as :func:`table_from_folder` splits a folder by content.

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
        clips = [
            Video(own_id, folder / file, label, group, {})
            for own_id, file, label, group in zip(video_ids, files, labels, groups, strict=True)
        ]
        groups, split = _groups_and_roles(settings, clips, is_written=True)
    # Ranges of one file would look like copies of each other.
    are_whole_files = not any(video.span for video in videos)
    by_content = are_whole_files and not given_roles
    table = _build_table(folder, files, labels, groups, split, by_content=by_content, rare_classes=True)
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
    by_content: bool,
    rare_classes: bool,
) -> FolderTable:
    """Build the table from a split by names, which ``by_content`` replaces.

    A class that cannot be tested keeps its label and is learned, if it has several groups or with
    ``rare_classes``.
    """
    by_content = by_content and any(labels) and len(videos) <= MAX_COMPARED
    if by_content:
        groups, split = _split_by_content([folder / video for video in videos], labels, groups)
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
        compared=by_content,
        are_signals=any(signal_at(folder / video) for video in videos[:1]),
    )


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


def _split_by_content(
    paths: Sequence[Path], labels: Sequence[str], groups: list[str]
) -> tuple[list[str], list[str]]:
    """Return groups and roles by content. A group stays whole even if a class then goes untested."""
    from cocon.own.split.recordings import split_by_recordings  # it loads NumPy, OpenCV and PyAV

    firsts, tested = split_by_recordings(paths, labels, groups, 1 / TEST_ONE_IN)
    joined = [groups[first] for first in firsts]
    by_scenes = [TEST if video in tested else TRAIN for video in range(len(paths))]
    by_names = deal_splits(joined, labels)
    return joined, max(by_scenes, by_names, key=lambda roles: len(on_both_sides(labels, roles)))


def _groups_and_roles(
    settings: FolderDataset | None, clips: Sequence[Video], *, is_written: bool
) -> tuple[list[str], list[str]]:
    """Return the group and the role of each clip. A table that ``is_written`` shows the joined groups."""
    labels = [clip.label for clip in clips]

    def deal(dealt: Sequence[Video], _: bool) -> list[Video]:
        roles = deal_splits([clip.group for clip in dealt], labels)
        return [replace(clip, splits={"1": role}) for clip, role in zip(dealt, roles, strict=True)]

    if is_written:
        groups = joined_groups(settings, clips)
        return groups, deal_splits(groups, labels)
    clips = with_whole_groups(settings, clips, deal)
    return [clip.group for clip in clips], [clip.splits["1"] for clip in clips]


def deal_splits(groups: Sequence[str], labels: Sequence[str], *, spare_rare: bool = False) -> list[str]:
    """Return a role for each video. The last quarter of each class's groups is tested, but never all.

    A video without a label in a tested group has no role. With ``spare_rare``, a class passes over the groups
    that would leave another one less than half of its own to train on, unless it has no test group otherwise.
    """
    classes_by_group: dict[str, set[str]] = defaultdict(set)
    groups_by_class: dict[str, list[str]] = defaultdict(list)
    for group, label in zip(groups, labels, strict=True):
        if label and label not in classes_by_group[group]:
            classes_by_group[group].add(label)
            groups_by_class[label].append(group)
    training_groups = {label: len(names) for label, names in groups_by_class.items()}
    tested: set[str] = set()

    def test_more(label: str, wanted: int, kept_share: float) -> None:
        """Test up to ``wanted`` groups of a class, as long as every class keeps a share of its groups."""
        names = sorted(groups_by_class[label], key=natural_key, reverse=True)
        for name in names:
            if len(names) - training_groups[label] >= wanted:
                break
            needed = {
                other: max(1, kept_share * len(groups_by_class[other])) for other in classes_by_group[name]
            }
            if name not in tested and all(training_groups[other] - 1 >= needed[other] for other in needed):
                tested.add(name)
                for other in needed:
                    training_groups[other] -= 1

    # The class with the fewest groups has the least choice.
    for label in sorted(groups_by_class, key=lambda label: (training_groups[label], label)):
        test_more(label, round(len(groups_by_class[label]) / TEST_ONE_IN), 0.5 if spare_rare else 0)
        test_more(label, 1, 0)
    return _roles(groups, labels, tested)


def deal_label_sets(
    groups: Sequence[str], cells: Sequence[str], tested: Collection[str] = (), trained: Collection[str] = ()
) -> list[str]:
    """Return a role for each video that may have several labels. A quarter of the labelled groups is tested.

    Args:
        groups: the group of each video.
        cells: its labels, as in a manifest.
        tested: groups that are tested in any case.
        trained: groups that never are.
    """
    labels_by_group: dict[str, set[str]] = defaultdict(set)
    for group, cell in zip(groups, cells, strict=True):
        if cell:
            labels_by_group[group].update(labels_in(cell) or [cell])
    last_first = {group: labels_by_group[group] for group in sorted(labels_by_group, key=natural_key)[::-1]}
    return _roles(groups, cells, {*tested, *groups_to_hold_out(last_first, TEST_ONE_IN, tested, trained)})


def _roles(groups: Sequence[str], labels: Sequence[str], tested: Collection[str]) -> list[str]:
    roles = []
    for group, label in zip(groups, labels, strict=True):
        if group in tested:
            roles.append(TEST if label else UNUSED)
        else:
            roles.append(TRAIN)
    return roles


def on_both_sides(labels: Sequence[str], split: Sequence[str]) -> set[str]:
    """Return the classes that have both training and test videos."""
    pairs = set(zip(labels, split, strict=True))
    return {label for label, role in pairs if label and role == TRAIN and (label, TEST) in pairs}


def natural_key(name: str) -> tuple[list[tuple[int, str]], str]:
    """Return a sort key that puts clip10 after clip9."""
    parts = [part for part in _DIGITS.split(name) if part]
    key = [(int(part), "") if part.isdecimal() else (0, part) for part in parts]
    return key, name
