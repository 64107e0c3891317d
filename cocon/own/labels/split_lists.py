"""Joins lists with a file for each split, such as MMAction2's train.txt and val.txt, into one table."""

import os
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, role_of
from cocon.errors import DatasetError
from cocon.own.folder.levels import role_in_name
from cocon.own.labels.class_folders import class_folders, folders_of_labels, may_have_labels
from cocon.own.labels.files import has_file, paths_of
from cocon.own.labels.for_training import TrainingReader
from cocon.own.labels.table import need_videos_and_labels
from cocon.own.tables.columns import COLUMNS, known_names, named, read_rows
from cocon.own.tables.time_columns import has_pair
from cocon.text.tables import Table, open_table

#: The split of videos that are neither trained on nor tested.
LEFT_OUT = "none"

_Cells = dict[str, str]


def splits_of_lists(paths: Sequence[Path]) -> dict[Path, str]:
    """Return the split of each list by the name of its file, or else of its folder.

    The result is empty unless all names tell different splits, one of which is train.
    """
    splits = {path: _split_in_name(path) for path in paths}
    different = set(splits.values()) - {""}
    if len(different) < max(2, len(splits)) or TRAIN not in different:
        return {}
    return splits


def join_lists(
    splits: Mapping[Path, str], folder: Path, reader: TrainingReader, classes: Collection[str] = ()
) -> tuple[list[_Cells], dict[Path, str]]:
    """Return the rows of some lists, each with the split of its list unless it names another; and the splits.

    If the labels correspond to the videos' folders, these label a list that has no labels, and name the
    classes that are only numbered. Without a test list that has labels, the validation list is tested, and
    without that too, the split is left open. Held-out videos without labels are left out, since they would
    otherwise be pretrained on. A row that validation and test share, as in SlowFast, is tested once.

    Args:
        splits: the split in the name of each list.
        folder: the folder of the videos.
        reader: the reader of the data set's table, which will read the joined one too.
        classes: those that the project has so far. They keep their names.

    Raises:
        DatasetError: a file is no list of clips and their labels.
    """
    if missing := [path for path in splits if not path.is_file()]:
        raise DatasetError(f"there is no table {missing[0]}", "correct its name")
    video = reader.columns.video or "video"
    lists = {path: _rows_of_list(path, split, folder, reader) for path, split in splits.items()}
    labelled = _with_labels_of_folders(lists, folder, reader.columns, classes)
    splits = {path: split if labelled[path] else LEFT_OUT for path, split in splits.items()}
    if TEST not in splits.values():
        new_splits = {VALIDATION: TEST} if VALIDATION in splits.values() else {TRAIN: ""}
        splits = {path: new_splits.get(split, split) for path, split in splits.items()}
    rows = [row | {"split": row["split"] or splits[path]} for path in lists for row in labelled[path]]
    tested = {frozenset((row | {"split": VALIDATION}).items()) for row in rows if row["split"] == TEST}
    rows = [row for row in rows if frozenset(row.items()) not in tested]
    listed = {row[video] for row in rows}
    left_out = [row[video] for of_list, _ in lists.values() for row in of_list if row[video] not in listed]
    return [*rows, *({video: name, "split": LEFT_OUT} for name in left_out if has_file(folder, name))], splits


def _with_labels_of_folders(
    lists: Mapping[Path, tuple[list[_Cells], bool]], folder: Path, columns: Columns, classes: Collection[str]
) -> dict[Path, list[_Cells]]:
    """Return the rows of each list with labels, and those rows of the others that their folders label."""
    video = columns.video or "video"
    label = "".join(columns.label) or "label"
    every_row = [row for rows, _ in lists.values() for row in rows]
    folder_of = class_folders({row[video] for row in every_row}, folder)
    folders = folders_of_labels((row.get(label, ""), folder_of[row[video]]) for row in every_row)
    are_numbered = all(written.isdecimal() and not name.isdecimal() for written, name in folders.items())
    is_renamed = are_numbered and folders.keys().isdisjoint(classes)
    label_of = {name: name if is_renamed else written for written, name in folders.items()}
    labelled = {}
    for path, (rows, has_labels) in lists.items():
        for row in rows:
            name = folders.get(row.get(label, "")) if has_labels else folder_of[row[video]]
            if name in label_of:
                row[label] = label_of[name]
        labelled[path] = [row for row in rows if has_labels or row.get(label)]
    return labelled


def _rows_of_list(path: Path, split: str, folder: Path, reader: TrainingReader) -> tuple[list[_Cells], bool]:
    """Return a list's rows, and whether it has labels.

    The cells have the titles under which the ``reader`` will look for them. "split" is empty, unless it names
    another split than that of the list.
    """
    columns = reader.columns
    reader = replace(reader, asks_folders=split == TRAIN)  # only the training list tells what the classes are
    with open_table(path, known_names(columns)) as table:
        if split == TEST and not named(table.columns, columns.label):
            reader = replace(reader, columns=columns.changed_by({"label": ()}))
    with reader.open(path, [folder]) as table:
        has_labels = split == TRAIN or any(row.get("label") for row in table.peek().values())
        if has_labels or (split == VALIDATION and may_have_labels(table)):
            need_videos_and_labels(table)
        if has_labels:
            table.need("video", "label")
        table.find("split")
        # The exports of annotation tools have times too, and cannot be joined row by row.
        is_plain = table.sources or columns.label or "label" in map(str.lower, table.titles)
        if has_labels and not is_plain and has_pair(table.columns, columns):
            raise DatasetError(f"{path} has times and no column 'label', so it is no plain list of clips")
        rows = [row for _, row in read_rows(table, literal=True)] if "video" in table.columns else []
    names = [row["video"] for row in rows]
    paths = _paths_beside(path, names, folder) or paths_of(names, folder, split)
    for row in rows:
        row["video"] = paths[row["video"]]
        if not row.get("split") or role_of(row["split"]) == split:
            row["split"] = ""
    titles = _joined_titles(table, columns)
    rows = [{titles[column]: cell for column, cell in row.items() if column in titles} for row in rows]
    return rows, has_labels


def _joined_titles(table: Table, columns: Columns) -> dict[str, str]:
    """Return the title in the joined table of each column that it keeps."""
    titles = {column: column for column in (*table.columns, "split") if column}
    if not set(table.sources).isdisjoint(table.columns):  # the labels are derived from these again
        titles.pop("label", None)
    else:
        titles["label"] = "".join(columns.label) or "label"
        for name in COLUMNS:  # a column whose name was given to another one
            titles.pop(name.title(), None)
    return titles | {"video": columns.video or "video"}


def _paths_beside(table: Path, names: Sequence[str], folder: Path) -> dict[str, str]:
    """Return the path below the folder of each name, if the names start from a subfolder with the table."""
    inside = Path(os.path.relpath(table.parent.resolve(), folder.resolve()))
    paths = {name: (inside / name.replace("\\", "/")).as_posix() for name in names}
    is_subfolder = inside.parts and inside.parts[0] != os.pardir
    return paths if is_subfolder and any(has_file(folder, path) for path in paths.values()) else {}


def _split_in_name(path: Path) -> str:
    """Return the one split in ``k400_val_list.txt``, ``trainlist01.txt`` or ``test/labels.csv``, or ""."""
    return role_in_name(path.stem.lower().replace("list", "_")) or role_in_name(path.parent.name) or ""
