"""Tables that label only some videos of their folder, and whether these are enough to measure an accuracy."""

import os
from collections.abc import Callable, Sequence
from pathlib import Path, PurePath

from cocon.annotations.columns import Row, is_total
from cocon.annotations.time_columns import RangeColumns
from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, Video, role_of
from cocon.files.videos import video_id, videos_below

FEWEST_TESTED = 20
"""Test videos that an accuracy needs while most videos have no label; its interval is then 40 points wide."""

#: Labels of a smaller share of the videos may have been chosen, by `cocon suggest` or by eye.
_NEARLY_ALL = 0.9


def uses_unlabelled(settings: Dataset) -> bool:
    """Whether a data set of clips has the key ``use_unlabelled``, and it is true."""
    return isinstance(settings, FolderDataset) and settings.use_unlabelled and not settings.untrimmed


def is_untrimmed(settings: Dataset) -> bool:
    """Whether the videos of a data set are whole recordings, in which its table marks events."""
    return isinstance(settings, FolderDataset) and settings.untrimmed


def takes_any_table(settings: Dataset) -> bool:
    """Whether the videos of a data set are those of its folder, whatever its table lists."""
    return uses_unlabelled(settings) or is_untrimmed(settings)


def with_unlabelled(
    settings: FolderDataset,
    columns: Sequence[str],
    rows: Sequence[Row],
    ranges: RangeColumns | None,
    place_of: Callable[[Path, str], tuple[str, Path]],
) -> tuple[list[str], list[Row]]:
    """Complete a table: the videos of the folder that it lacks are training videos without a label.

    So every table of a folder gives the same videos under the same ids. A test video without a label has no
    role. Empty cells of a split say "train" unless others do. Without a column for the split, test videos are
    chosen only with ``auto_split``, or if nearly all videos have a label. A table with times gets no rows.

    Args:
        settings: of the data set.
        columns: of its table.
        rows: of its table.
        ranges: its columns of times.
        place_of: the name and the file of a cell of the column ``video``, below a folder.

    Returns:
        The columns and the rows; one that was added stands at the path of its video.
    """
    folder = settings.videos
    last = rows[-1][1]["video"]
    if is_total(last) and not os.path.lexists(folder / last):
        rows = rows[:-1]
    if ranges and any(row[ranges.start] or row[ranges.end] for _, row in rows):
        return list(columns), list(rows)
    names = {
        os.path.abspath(path): path.relative_to(folder).as_posix()
        for path in videos_below(folder, all_formats=settings.all_formats)
    }
    rows = _once(
        [
            (where, row | {"video": names.get(os.path.abspath(place_of(folder, name)[1]), name)})
            for where, row in rows
            for name in [row["video"]]
        ]
    )
    listed = {_id(folder, row["video"]) for _, row in rows}
    added = [
        (str(folder / name), dict.fromkeys(columns, "") | {"video": name})
        for name in names.values()
        if _id(folder, name) not in listed
    ]
    splits = [column for column in columns if column.rstrip("_- 0123456789").lower() == "split"]
    if not splits and not settings.auto_split:
        labelled = sum(bool(row["label"]) for _, row in rows)
        splits = ["split"] if labelled < _NEARLY_ALL * (len(rows) + len(added)) else []
    for column in () if settings.folds else splits:
        _complete_split(folder, column, [row for _, row in rows], [row for _, row in added])
    return list(dict.fromkeys([*columns, *splits])), [*rows, *added]


def _id(folder: Path, name: str) -> str:
    return video_id(PurePath(name), folder / name) if PurePath(name).name not in ("", "..") else name


def _once(rows: Sequence[Row]) -> list[Row]:
    """Without rows that repeat another, or have no label where another has: tables are pasted together."""
    labelled = {row["video"] for _, row in rows if row["label"]}
    kept: dict[tuple[str, ...], Row] = {}
    for where, row in rows:
        if row["label"] or row["video"] not in labelled:
            kept.setdefault(tuple(row.values()), (where, row))
    return list(kept.values())


def _complete_split(
    folder: Path, column: str, rows: Sequence[dict[str, str]], added: Sequence[dict[str, str]]
) -> None:
    roles = [role_of(row[column]) if row.get(column) else None for row in rows]
    empty_trains = TRAIN not in roles
    tested = set()
    for row, role in zip(rows, roles, strict=True):
        if role == TEST and row["label"]:
            tested.add(os.path.realpath(folder / row["video"]))
        elif role == TEST:
            row[column] = "none"
        elif empty_trains and not row.get(column):
            row[column] = TRAIN
    for row in added:  # a link to a test video is that video
        row[column] = "none" if tested and os.path.realpath(folder / row["video"]) in tested else TRAIN


def has_classes(videos: Sequence[Video]) -> bool:
    """Whether the training videos have labels of two classes or more."""
    labels = (video.label for video in videos if video.label and TRAIN in video.splits.values())
    first = next(labels, "")
    return any(label != first for label in labels)


def has_report(settings: Dataset, videos: Sequence[Video]) -> bool:
    """Whether there are labels for a summary and a report: of test videos or, while labelling, of classes."""
    if uses_unlabelled(settings):
        return has_classes(videos)
    return any(video.label and TEST in video.splits.values() for video in videos)


def why_no_accuracy(settings: Dataset, videos: Sequence[Video]) -> str:
    """Why a data set that takes any table has no accuracy of clips, and what gives one; else empty."""
    if not takes_any_table(settings):
        return ""
    tested = sum(bool(video.label) and TEST in video.splits.values() for video in videos)
    if is_untrimmed(settings) and not (tested and has_classes(videos)):
        return "The marked ranges are not tested as clips: that needs two classes, and ranges to test on."
    if not uses_unlabelled(settings) or settings.evaluate_on != TEST:
        return ""
    mostly_unlabelled = 2 * sum(bool(video.label) for video in videos) < len(videos)
    if not tested:
        have = "there are no test videos"
    elif mostly_unlabelled and tested < FEWEST_TESTED:
        have = f"it needs {FEWEST_TESTED} test videos, not {tested}"
    elif len({video.label for video in videos if TEST in video.splits.values()} - {""}) < 2:
        have = "all test videos are of one class"
    else:
        return ""
    return (
        f"There is no accuracy yet: {have}. Label videos that are drawn at random and give them the split "
        "'test'; `cocon suggest` draws them."
    )
