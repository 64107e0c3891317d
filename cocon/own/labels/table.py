"""Opens a table of clips in any accepted form, and finds its columns of videos and labels."""

import contextlib
import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.labels.class_columns import (
    class_columns,
    columns_of_classes,
    join_label_columns,
    refuse_unclear_train,
)
from cocon.own.labels.cut_clips import name_cut_files
from cocon.own.labels.files import has_file, is_video
from cocon.own.labels.forms import list_of_ids, name_by_titles, name_numbers_of_list, name_without_titles
from cocon.own.tables.columns import COLUMNS, check_found, known_names, named, to_type, usual_column
from cocon.own.tables.time_columns import by_side, clock_unit
from cocon.text.tables import Table, open_table
from cocon.text.words import listed

#: A column with one of these titles holds labels even if they are 0 and 1. "action" may be a class itself.
_TITLES_OF_LABELS = ("label", "labels", "label name", "class", "class name", "category")


@contextlib.contextmanager
def open_videos(
    path: Path, folders: Sequence[Path], columns: Columns, *, also: Collection[str] = ()
) -> Iterator[Table]:
    """Open a table of clips, and call its column of videos "video" if it has one.

    Args:
        path: a CSV file, a workbook, JSON or a list.
        folders: where its videos may lie.
        columns: the columns that the user has named.
        also: further titles by which its header is found.

    Raises:
        DatasetError: the file is no table, or lacks a column that the user has named.
    """
    with open_table(path, dict.fromkeys(also, ()) | dict(known_names(columns))) as opened:
        table = list_of_ids(opened, folders) or opened
        if not columns.video:
            _name_fullest_paths(table, folders)
        if table.is_list:
            name_numbers_of_list(table, folders, columns)
        elif table is opened and not (name_by_titles(table, columns) or named(table.columns, columns.names)):
            name_without_titles(table, folders)
        asked = named(table.columns, columns.names)
        check_found(table.path, columns, asked)
        if video := asked.get(columns.video) or usual_column(table, "video"):
            table.rename(video, "video")
        for folder in folders:
            name_cut_files(table, folder, columns)
        yield table
        if table is not opened:
            table.say()


def _name_fullest_paths(table: Table, folders: Sequence[Path]) -> bool:
    """If several columns name the same files, as Kaggle's do, call one "video" and return True."""
    columns = list(named(table.columns, COLUMNS["video"]).values())
    if "video" in table.columns or len(columns) < 2 or not (rows := list(table.peek().values())):
        return False
    for row in rows:
        cells = ["/" + row[column].replace("\\", "/").lstrip("/") for column in columns]
        path = max(cells, key=len)
        if not all(path.endswith(cell) or os.path.splitext(path)[0].endswith(cell) for cell in cells):
            return False
    found = [column for column in columns if any(has_file(folder, rows[0][column]) for folder in folders)]
    table.rename(max(found or columns, key=lambda column: len(rows[0][column])), "video")
    return True


def name_asked_labels(table: Table, columns: Columns) -> None:
    """Make the column "label" of those that the user has named, if there are any."""
    asked = named(table.columns, columns.label)
    if len(columns.label) > 1:
        join_label_columns(table, [asked[name] for name in columns.label])
    elif columns.label:
        table.rename(asked[columns.label[0]], "label")


def name_usual_labels(table: Table) -> None:
    """Make the column "label" of one with a usual title, or of a column for each class, if there is any.

    Raises:
        DatasetError: it is not clear which columns are meant, or that of a class has a stray value.
    """
    if "label" in table.columns:
        return
    has_videos = "video" in table.columns
    may_be_class = has_videos and not named(table.columns, _TITLES_OF_LABELS)
    classes = class_columns(table, is_strict=False) if may_be_class else []
    is_among_classes = len(classes) > 2 and not usual_column(table, "label", but=classes)
    label = "" if is_among_classes else usual_column(table, "label")
    if label in classes:
        raise DatasetError(
            f"{table.place}: the column '{label}' may mark a class, or hold two classes such as 0 and 1",
            f"if {listed(classes)} each mark a class, add {to_type('label', *classes)}; "
            f"otherwise add {to_type('label', label)}",
        )
    if label:
        table.rename(label, "label")
    elif has_videos and (classes := class_columns(table)):
        refuse_unclear_train(table, classes)
        join_label_columns(table, classes)


def name_labels_of_model(table: Table, classes: Collection[str]) -> None:
    """Make the column "label" of those that are named after a model's classes, or of one with a usual title.

    Raises:
        DatasetError: several columns may be meant.
    """
    of_classes = [] if "label" in table.columns else columns_of_classes(table, classes)
    label = usual_column(table, "label", but=of_classes)
    if of_classes and not named([label], ["label", *COLUMNS["label"]]):
        join_label_columns(table, of_classes, are_classes=True)
    elif label:
        table.rename(label, "label")


def need_videos_and_labels(table: Table) -> None:
    """Raise DatasetError if a table lacks either, with the options that would name its other columns."""
    if table.columns == ["video"]:
        first = next((row["video"] for row in table.peek().values()), "a.mp4")
        line = f"{first},walk" if table.titles else f"{first} 0"
        header = "the header 'video,label', and " if table.titles else ""
        raise DatasetError(
            f"{table.path} lists videos without labels", f"write {header}a label after each: '{line}'"
        )
    others = [column for column in table.columns if column and column not in COLUMNS]
    if not others:
        return
    for key in ("video", "label"):
        options = " or ".join(to_type(key, other) for other in others[:3])
        if key == "label" and len(others) > 1:
            options += ", or several of these if a clip has a label in each"
        table.need(key, hint=f"it needs video,label; or add {options}")


def only_seems_to_have_times(path: Path, folder: Path, columns: Columns) -> bool:
    """Return whether a table lists whole clips, although some of its titles are those of times.

    So it is with Kinetics and Diving48, and with classes that are called "start" or "stop".
    """
    if not path.is_file() or columns.start or columns.end:
        return False
    # The reader of its real format reports any fault.
    with contextlib.suppress(DatasetError), open_table(path, known_names(columns)) as table:
        if name_cut_files(table, folder, columns):
            return True
        sides = by_side(table.columns, columns).values()
        times = {column for side in sides for column in side} | set(filter(clock_unit, table.columns))
        if not times:  # the reader of times would ask which of two columns of videos is meant
            return _name_fullest_paths(table, [folder])
        if is_video(table.columns[0]):  # there is no header
            return True
        if name_by_titles(table, columns):
            return times.isdisjoint(table.columns)
        video = named(table.columns, [columns.video]).get(columns.video) or usual_column(table, "video")
        if not video or usual_column(table, "label", but=class_columns(table, is_strict=False)):
            return False
        videos = [row[video] for row in table.peek().values()]
        return len(set(videos)) == len(videos) and times.issubset(class_columns(table))
    return False
