"""Makes the table of videos from a folder alone: its folders say what is a class, and what is tested."""

import math
import os
import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath

from cocon.annotations.columns import EMPTY
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, role_of
from cocon.errors import DatasetError
from cocon.files import prepare_for_spreadsheets, write_csv
from cocon.files.videos import left_out_in_words, video_id, videos_below

#: as the names of UCF101 have it: v_Biking_g05_c02
_GROUP = re.compile(r"(?:^|_)(g\d+)(?=_|$)")
_DIGITS = re.compile(r"(\d+)")
#: one group in so many is tested
_TESTED = 4
#: of more videos, the contents would take too much time and memory to compare
_MOST_COMPARED = 20_000


@dataclass(frozen=True)
class FolderRow:
    """One video.

    Attributes:
        video: its path below the folder, with ``/``.
        label: its class; empty: it is pretrained on only.
        split: "train", "test", "validation", or empty: it has no part.
        group: videos of one group are never divided; a video alone is its own, by its path without suffix.
        span: start and end of the range that is the video, s; None: the whole file.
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
        rows: in the order of their paths.
        labels: the classes, in order; empty: there are none, so that the videos can be pretrained on and
            embedded, not evaluated.
        split_by_folders: folders such as ``train`` and ``test`` say what is tested; otherwise it was chosen.
        every_video_alone: every video is a group of its own: clips of one recording may stand on both sides.
        without_test: classes whose videos cannot stand on both sides; those that ``labels`` has are learned.
        by_content: names and contents were compared to keep copies and clips of one recording together.
        left_out: the files that are not taken as videos.
    """

    rows: tuple[FolderRow, ...]
    labels: tuple[str, ...]
    split_by_folders: bool
    every_video_alone: bool
    without_test: tuple[str, ...]
    by_content: bool = False
    left_out: tuple[Path, ...] = ()

    def describe(self, table: Path) -> str:
        """What was made of the folder, in a few lines about the table that holds it."""
        splits, sizes = Counter(row.split for row in self.rows), Counter(row.group for row in self.rows)
        lines = [f"{table}: new, {len(self.rows):,} videos"]
        if self.labels:
            roles = f"{splits[TRAIN]:,} to train and {splits[TEST]:,} to test"
            lines[0] += (
                f" of {len(self.labels):,} classes, {roles}{', as the folders say' * self.split_by_folders}"
            )
        else:
            lines[0] += " without classes: encoders are trained, nothing is tested"
        if self.left_out:
            lines.append(left_out_in_words(self.left_out))
        if learned := [label for label in self.without_test if label in self.labels]:
            lines.append(f"learned but not tested, since no video can be held out: {', '.join(learned)}")
        if dropped := [label for label in self.without_test if label not in self.labels]:
            lines.append(f"without a label, since none of their videos is trained on: {', '.join(dropped)}")
        if self.by_content and not self.every_video_alone:
            lines.append(
                f"Copies and clips of one scene stay on one side: {len(sizes):,} groups by names and "
                "content. If you know persons or recordings, correct the columns 'group' and 'split'."
            )
        elif self.labels and self.every_video_alone and not self.split_by_folders:
            lines.append("Clips of one recording may stand on both sides: correct the column 'split' if so.")
        return "\n  ".join(lines)

    def write(self, path: Path) -> None:
        """Write the CSV file, with the columns video, label, split, group and, of ranges, start and end."""
        columns = ["video", "label", "split", "group"]
        rows = [{column: getattr(row, column) for column in columns} for row in self.rows]
        if any(row.span for row in self.rows):
            for cells, row in zip(rows, self.rows, strict=True):
                start, end = row.span or ("", "")
                cells |= {"start": start, "end": "" if end == math.inf else end}
        write_csv(path, rows, list(rows[0]))
        prepare_for_spreadsheets(path)

    def understood(self, folder: Path) -> str:
        """What was read from the folder, in one line."""
        if not self.labels:
            return f"{folder}: {len(self.rows):,} videos; no folders are classes, so they have no labels"
        tested = (
            "folders say what is tested"
            if self.split_by_folders
            else "a quarter is tested, and every video is a group of its own"
            if self.every_video_alone
            else "a quarter of the groups is tested"
        )
        without = f"; not tested, for lack of a second group: {', '.join(self.without_test)}"
        return (
            f"{folder}: {len(self.rows):,} videos; {len(self.labels):,} folders are classes; {tested}"
            f"{without if self.without_test else ''}"
        )


def table_from_folder(folder: Path, *, all_formats: bool = True, by_content: bool = False) -> FolderTable:
    """Find the videos below a folder, and their classes, roles and groups.

    ``walking/a.mp4``: the first level is the classes. ``train/walking/a.mp4``: folders whose names are roles
    (train, training, val, valid, validation, dev, test, testing, eval) are the splits, and the next level the
    classes; ``walking/train/a.mp4`` is the same. With a validation folder and no test folder, its videos are
    tested; videos beside these folders have no part. A level that has one folder for all videos says nothing
    and is passed over; so the videos of one single class have no label. Hidden files and folders are left
    out; links are followed.

    A group is the folder below the class (``walking/anna/a.mp4``: anna, in every class), else ``g01`` of a
    name such as ``v_walking_g01_c02.avi``, else the single video. Without folders for the splits, one group
    in four is tested, the last by name in numeric order, since clips of one recording mostly have
    neighbouring names. Every class has videos on both sides; one that has a single group cannot, and is not
    tested.

    Args:
        folder: of videos.
        all_formats: see :func:`cocon.files.videos_below`.
        by_content: decode a few frames of each video, and keep copies and clips of one recording together
            (:mod:`cocon.datasets.own.recordings`), as for a table that is written. Otherwise the result
            depends on nothing but the paths, and a class that is not tested loses its label.

    Returns:
        A row per video, and what a caller should say about them.

    Raises:
        DatasetError: the folder is missing or has no videos.
    """
    if not folder.is_dir():
        raise DatasetError(f"there is no folder {folder}", "give the folder of your videos")
    left_out: list[Path] = []
    paths = videos_below(folder, all_formats=all_formats, left_out=left_out)
    videos = [PurePosixPath(path.relative_to(folder).as_posix()) for path in paths]
    if not videos:
        raise DatasetError(
            f"{folder} has no videos" + (f": {left_out_in_words(left_out)}" if left_out else ""),
            "put them into a folder per class: walking/a.mp4, or numbered pictures as walking/a/001.jpg",
        )
    videos.sort(key=lambda video: _in_numeric_order(str(video)))
    folders, roles = _without_roles(_telling([video.parts[:-1] for video in videos]))
    folders = _telling(folders)
    labels = [parts[0] if parts else "" for parts in folders]
    if by_content:  # as the written table will be read
        labels = ["" if label in EMPTY else label for label in labels]
    if len(set(filter(None, labels))) < 2:
        labels = [""] * len(videos)
    inner = _telling([parts[1:] for parts in folders])
    alone = [video_id(video, folder / video) for video in videos]
    groups, split = _divided(videos, alone, labels, inner, roles, rare_classes=by_content)
    compared = by_content and not roles
    table = _table(folder, videos, labels, groups, split, by_content=compared, rare_classes=by_content)
    return replace(table, split_by_folders=bool(roles), left_out=tuple(left_out))


def table_from_videos(videos: Sequence[Video]) -> tuple[Path, FolderTable]:
    """Split videos that have their labels, as :func:`table_from_folder` splits a folder by content.

    Args:
        videos: in any order; a ``group`` that is empty, or the video's id, says nothing.

    Returns:
        The absolute folder that all of them are below, and their table.
    """
    paths = [Path(os.path.abspath(video.path)) for video in videos]
    folder = Path(os.path.commonpath([path.parent for path in paths]))
    files = [PurePosixPath(path.relative_to(folder).as_posix()) for path in paths]
    order = sorted(range(len(videos)), key=lambda n: (_in_numeric_order(str(files[n])), videos[n].span or ()))
    files, videos = [files[n] for n in order], [videos[n] for n in order]
    labels = [video.label for video in videos]
    alone = [video_id(file, folder / file) for file in files]
    if any(given := [video.group if video.group != video.id else "" for video in videos]):
        groups = [group or single for group, single in zip(given, alone, strict=True)]
        split = deal_splits(groups, labels)
    else:
        groups, split = _divided(files, alone, labels, [()] * len(files), [], rare_classes=True)
    whole = not any(video.span for video in videos)  # the ranges of a file would be copies of each other
    table = _table(folder, files, labels, groups, split, by_content=whole, rare_classes=True)
    rows = (replace(row, span=video.span) for row, video in zip(table.rows, videos, strict=True))
    return folder, replace(table, rows=tuple(rows))


def _table(
    folder: Path,
    videos: Sequence[PurePosixPath],
    labels: Sequence[str],
    groups: list[str],
    split: list[str],
    *,
    by_content: bool,
    rare_classes: bool,
) -> FolderTable:
    """The table of videos that are split by names; with ``rare_classes``, untested classes are learned."""
    by_content = by_content and any(labels) and len(videos) <= _MOST_COMPARED
    if by_content:
        found = _by_content([folder / video for video in videos], labels, groups, split)
        by_content, (groups, split) = bool(found), found or (groups, split)
    untested = set(filter(None, labels)) - on_both_sides(labels, split)
    learned = {label for label, role in zip(labels, split, strict=True) if rare_classes and role == TRAIN}
    labels = ["" if label in untested and label not in learned else label for label in labels]
    # A video without a class cannot be tested, and must not be learned from beside others of its group.
    split = [role if label or role != TEST else UNUSED for label, role in zip(labels, split, strict=True)]
    return FolderTable(
        tuple(map(FolderRow, map(str, videos), labels, split, groups)),
        tuple(sorted(set(filter(None, labels)))),
        split_by_folders=False,
        every_video_alone=len(set(groups)) == len(videos),
        without_test=tuple(sorted(untested)),
        by_content=by_content,
    )


def unlisted(settings: FolderDataset, listed: Sequence[Video]) -> str:
    """A line on the videos of a data set's folder that its table lacks; empty if there are none."""
    if settings.table and (added := sum(video.origin == str(video.path) for video in listed)):
        return f"{settings.table} lacks {added:,} videos of {settings.videos}: they are used without labels"
    there = {path.resolve() for path in videos_below(settings.videos)}
    more = len(there - {path.resolve() for path in {video.path for video in listed}})
    if more and not settings.table:
        return f"{more:,} videos of {settings.videos} are left out: 'all_formats: true' takes them"
    return (
        f"{settings.table} lacks {more:,} videos of {settings.videos}: add rows to use them" if more else ""
    )


def _by_content(
    paths: Sequence[Path], labels: Sequence[str], groups: list[str], split: list[str]
) -> tuple[list[str], list[str]] | None:
    """Groups and roles by content; None if they would not test a class that ``split`` tests."""
    from cocon.datasets.own.recordings import split_by_recordings  # it loads NumPy, OpenCV and PyAV

    firsts, tested = split_by_recordings(paths, labels, groups, 1 / _TESTED)
    joined = [groups[first] for first in firsts]
    for roles in (
        [TEST if video in tested else TRAIN for video in range(len(paths))],
        deal_splits(joined, labels),
    ):
        if on_both_sides(labels, roles) >= on_both_sides(labels, split):
            return joined, roles
    return None


Folders = Sequence[tuple[str, ...]]
"""For each video, the names of the folders that it is in."""


def _telling(folders: Folders) -> Folders:
    """Without the first levels on which all videos are in one folder."""
    while len({parts[:1] for parts in folders}) == 1 and folders[0]:
        folders = [parts[1:] for parts in folders]
    return folders


def _without_roles(folders: Folders) -> tuple[Folders, list[str]]:
    """The folders without the level that says the role, and the role of each video; none if no level does."""
    for level in (0, 1):
        names = [parts[level] if len(parts) > level else "" for parts in folders]
        role_of_name = {name: role_of(name) or UNUSED for name in set(names)}
        roles = [role_of_name[name] for name in names]
        if TEST not in roles:
            roles = [TEST if role == VALIDATION else role for role in roles]
        if TRAIN in roles and TEST in roles:  # "train" alone, beside "bus", is a class
            return [parts[:level] + parts[level + 1 :] for parts in folders], roles
    return folders, []


def _divided(
    videos: Sequence[PurePosixPath],
    alone: list[str],
    labels: Sequence[str],
    inner: Folders,
    roles: Sequence[str],
    *,
    rare_classes: bool,
) -> tuple[list[str], list[str]]:
    """The group and the role of each video.

    A group is the same in every class, as a person is, unless then a class would be on one side only, or a
    group on both. With ``rare_classes``, a class of one group is no reason: it is on one side either way.
    """
    named = [parts[0] if parts else _numbered(video) for video, parts in zip(videos, inner, strict=True)]
    own = [f"{label}/{name}" if label and name else name for label, name in zip(labels, named, strict=True)]
    groups, split = alone, list(roles)
    for names in (named, own):
        groups = [name or single for name, single in zip(names, alone, strict=True)]
        if not roles:
            split = deal_splits(groups, labels)
            sizes = Counter(label for label, _ in set(zip(labels, groups, strict=True)) if label)
            if on_both_sides(labels, split) == {c for c, n in sizes.items() if n > 1 or not rare_classes}:
                break
        elif len(set(zip(groups, roles, strict=True))) == len(set(groups)):  # each has one role
            break
    return groups, split


def _numbered(video: PurePosixPath) -> str:
    found = _GROUP.search(video.stem)
    return found[1] if found else ""


def deal_splits(groups: Sequence[str], labels: Sequence[str]) -> list[str]:
    """The role of each video: of every class, the last groups are tested, and never all of them.

    A video without a label in a tested group has no role.
    """
    classes_of: dict[str, set[str]] = defaultdict(set)
    groups_of: dict[str, list[str]] = defaultdict(list)
    for group, label in zip(groups, labels, strict=True):
        if label and label not in classes_of[group]:
            classes_of[group].add(label)
            groups_of[label].append(group)
    trained = {label: len(names) for label, names in groups_of.items()}
    tested: set[str] = set()
    # The class with the fewest groups has the least choice.
    for label in sorted(groups_of, key=lambda label: (trained[label], label)):
        names = sorted(groups_of[label], key=_in_numeric_order, reverse=True)
        wanted = max(1, round(len(names) / _TESTED))
        for name in names:
            if len(names) - trained[label] >= wanted:
                break
            if name not in tested and all(trained[other] > 1 for other in classes_of[name]):
                tested.add(name)
                trained.update({other: trained[other] - 1 for other in classes_of[name]})
    return [
        TRAIN if group not in tested else TEST if label else UNUSED
        for group, label in zip(groups, labels, strict=True)
    ]


def on_both_sides(labels: Sequence[str], split: Sequence[str]) -> set[str]:
    """The classes with videos to learn from and videos to be tested on."""
    pairs = set(zip(labels, split, strict=True))
    return {label for label, role in pairs if label and role == TRAIN and (label, TEST) in pairs}


def _in_numeric_order(name: str) -> tuple[list[tuple[int, str]], str]:
    """A key that sorts clip10 after clip9."""
    return [(int(part), "") if part.isdecimal() else (0, part) for part in _DIGITS.split(name) if part], name
