"""Joins lists with a file for each split, such as MMAction2's train.txt and val.txt, into one table."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from cocon.config.schema import Columns
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, role_of
from cocon.errors import DatasetError
from cocon.own.labels.files import completed_names, has_file
from cocon.own.labels.for_training import TrainingReader
from cocon.own.labels.table import need_videos_and_labels
from cocon.own.tables.columns import COLUMNS, known_names, named, read_rows
from cocon.own.tables.time_columns import has_pair
from cocon.text.tables import Table, open_table

#: The split of videos that are neither trained on nor tested.
LEFT_OUT = "none"

_Cells = dict[str, str]


class JoinedLists(NamedTuple):
    """The cells of all rows by column, and the split that each list has got."""

    rows: list[_Cells]
    splits: dict[Path, str]


def splits_of_lists(paths: Sequence[Path]) -> dict[Path, str]:
    """Return the split of each list by its file's name.

    The result is empty unless all names tell different splits, one of which is train.
    """
    splits = {path: _split_in_name(path) for path in paths}
    different = set(splits.values()) - {""}
    if len(different) < max(2, len(splits)) or TRAIN not in different:
        return {}
    return splits


def join_lists(splits: Mapping[Path, str], folder: Path, reader: TrainingReader) -> JoinedLists:
    """Return the rows of some lists, each with the split of its list unless it names another.

    Without a test list that has labels, the validation list is tested. The videos of a test list without
    labels are then left out, since they would otherwise be pretrained on. A row that the lists of validation
    and test share, as in SlowFast, is tested once.

    Args:
        splits: the split in the name of each list.
        folder: the folder of the videos.
        reader: the reader of the data set's table, which will read the joined one too.

    Raises:
        DatasetError: a file is no list of clips and their labels.
    """
    if missing := [path for path in splits if not path.is_file()]:
        raise DatasetError(f"there is no table {missing[0]}", "correct its name")
    splits = dict(splits)
    video_column = reader.columns.video or "video"
    left_out = []
    for path, split in splits.items():
        unlabelled = _unlabelled_videos(path, folder, reader) if split == TEST else None
        if unlabelled is not None:
            splits[path] = LEFT_OUT
            left_out = unlabelled
    if TEST not in splits.values():
        splits = {path: TEST if split == VALIDATION else split for path, split in splits.items()}
    labelled = {path: split for path, split in splits.items() if split != LEFT_OUT}
    rows = [row for path, split in labelled.items() for row in _rows_of_list(path, split, folder, reader)]
    tested = {frozenset((row | {"split": VALIDATION}).items()) for row in rows if row["split"] == TEST}
    rows = [row for row in rows if frozenset(row.items()) not in tested]
    listed = {row[video_column] for row in rows}
    rows += [{video_column: name, "split": LEFT_OUT} for name in left_out if name not in listed]
    return JoinedLists(rows, splits)


def _unlabelled_videos(path: Path, folder: Path, reader: TrainingReader) -> list[str] | None:
    """Return those videos of a list without labels that are in the folder, or None if it has labels."""
    with open_table(path, known_names(reader.columns)) as table:
        if not named(table.columns, reader.columns.label):
            reader = replace(reader, columns=reader.columns.changed_by({"label": ()}))
    with reader.open(path, [folder]) as table:
        rows = table.peek().values()
    if any(row.get("label") for row in rows):
        return None
    names = [row["video"] for row in rows if row.get("video")]
    paths = _paths_of(names, folder, TEST)
    return [paths[name] for name in names if has_file(folder, paths[name])]


def _rows_of_list(path: Path, split: str, folder: Path, reader: TrainingReader) -> list[_Cells]:
    """Return a list's cells by the titles under which the ``reader`` will look for them."""
    columns = reader.columns
    with reader.open(path, [folder]) as table:
        need_videos_and_labels(table)
        table.need("video", "label")
        table.find("split")
        # The exports of annotation tools have times too, and cannot be joined row by row.
        is_plain = table.sources or columns.label or "label" in map(str.lower, table.titles)
        if not is_plain and has_pair(table.columns, columns):
            raise DatasetError(f"{path} has times and no column 'label', so it is no plain list of clips")
        rows = [row for _, row in read_rows(table, literal=True)]
    paths = _paths_of([row["video"] for row in rows], folder, _split_in_name(path))
    for row in rows:
        row["video"] = paths[row["video"]]
        if not row.get("split") or role_of(row["split"]) == _split_in_name(path):
            row["split"] = split
    titles = _joined_titles(table, columns)
    return [{titles[column]: cell for column, cell in row.items() if column in titles} for row in rows]


def _joined_titles(table: Table, columns: Columns) -> dict[str, str]:
    """Return the title in the joined table of each column that it keeps."""
    titles = {column: column for column in (*table.columns, "split") if column}
    if not set(table.sources).isdisjoint(table.columns):  # the labels are derived from these again
        del titles["label"]
    else:
        titles["label"] = "".join(columns.label) or "label"
        for name in COLUMNS:  # a column whose name was given to another one
            titles.pop(name.title(), None)
    return titles | {"video": columns.video or "video"}


def _paths_of(names: Sequence[str], folder: Path, split: str) -> dict[str, str]:
    """Return each name, or else its path if the list's files lie further down, as in ``training/``."""
    paths = {name: name for name in names}
    if any(has_file(folder, name) for name in names):
        return paths
    return paths | completed_names(names, folder, split)


def _split_in_name(path: Path) -> str:
    """Return the one split in a name such as ``k400_val_list.txt`` or ``trainlist01.txt``, or else ""."""
    words = re.findall(r"[a-z]+", path.stem.lower())
    roles = {role_of(word.removesuffix("list")) for word in words}
    splits = [split for split in (TRAIN, VALIDATION, TEST) if split in roles]
    return splits[0] if len(splits) == 1 else ""
