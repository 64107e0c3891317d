"""Gives the lists that data sets and other tools publish the columns ``video`` and ``label``."""

import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.label_sets import SEPARATOR, cell_of
from cocon.datasets.manifest import role_of
from cocon.errors import DatasetError
from cocon.files.videos import VIDEO_SUFFIXES
from cocon.own.labels.files import completed_names, is_video
from cocon.own.tables.columns import named, to_type, usual_column
from cocon.text.decoding import read_lines
from cocon.text.tables import Table
from cocon.video import numbered_pictures

_OF_CHARADES = {"id", "subject", "scene", "actions"}
_REMARKS_OF_CHARADES = ("quality", "relevance", "verified", "script", "objects", "descriptions", "length")
_OF_DIVING48 = {"vid_name", "label", "start_frame", "end_frame"}
_NUMBERS_WITH_COMMAS = re.compile(r"\d+( ?, ?\d+)+")
_ID_AND_CLASSES = re.compile(r"(?P<id>[^\s,;|]+)( +\d+)? +(?P<classes>\d+(, ?\d+)*)")
_NAME_AND_NUMBERS = re.compile(r"\S+( +\d+)+")


def name_by_titles(table: Table, columns: Columns) -> bool:
    """Name the columns of a table that has the titles of a public data set, and return whether it has.

    What the user has named in ``columns`` wins. The columns that such a list has besides are removed.
    """
    titles = set(table.columns)
    asked = set(named(table.columns, columns.names).values())
    needs_video = not columns.video and not usual_column(table, "video")
    if titles >= _OF_CHARADES and (needs_video or not (columns.label or usual_column(table, "label"))):
        _name_as_charades(table, columns)
        surplus = [*_OF_CHARADES, *_REMARKS_OF_CHARADES]
    elif needs_video and titles >= {"id", "template"}:
        _name_as_something_something(table, columns)
        surplus = ["id", "template", "placeholders", "Label"]
    elif needs_video and titles >= _OF_DIVING48 and not (columns.start or columns.end):
        table.rename("vid_name", "video")
        table.notes.append("as in Diving48, each row is a whole clip")
        surplus = ["start_frame", "end_frame"]
    elif needs_video and titles == {"id"}:  # the test list of Something-Something
        table.rename("id", "video")
        surplus = []
    else:
        return False
    table.drop(set(surplus) - asked)
    table.sources = [column for column in table.sources if column not in asked]
    return True


def _name_as_charades(table: Table, columns: Columns) -> None:
    """Sigurdsson et al. 2016. An action such as ``c092 11.90 21.20`` loses its times."""

    def actions(row: Mapping[str, str]) -> str:
        return cell_of(action.split()[0] for action in row["actions"].split(";") if action.strip())

    if not columns.video:
        table.derive("video", lambda row: row["id"], ["id"])
    if not columns.label:
        table.derive("label", actions, ["actions"])
        table.notes.append("as in Charades, 'actions' labels whole videos")
    if "group" not in table.columns:
        table.derive("group", lambda row: row["subject"], ["subject"])
        table.notes.append("'subject' is read as group")


def _name_as_something_something(table: Table, columns: Columns) -> None:
    """Goyal et al. 2017. Its list of classes and its test answers have no brackets around "something"."""
    table.rename("id", "video")
    if not columns.label:
        table.derive("label", lambda row: re.sub(r"[\[\]]", "", row["template"]), ["template"])
        table.notes.append("as in Something-Something, 'template' is the class")


def list_of_ids(table: Table, folders: Sequence[Path]) -> Table | None:
    """Return a list such as ``clip 3,7``, which looks like CSV, unless a video is called ``clip 3``."""
    first_cell = next(iter(table.columns), "")
    if not (table.dialect and _ID_AND_CLASSES.fullmatch(first_cell)):
        return None
    lines = {number: line.strip() for number, line in enumerate(read_lines(table.path), 1) if line.strip()}
    rows = []
    for number, line in lines.items():
        entry = _ID_AND_CLASSES.fullmatch(line)
        if not entry:
            return None
        rows.append((number, [entry["id"], _with_semicolons(entry["classes"])]))
    names_in_csv = [line.partition(",")[0] for line in lines.values()]
    if any(completed_names(names_in_csv, folder) for folder in folders):
        return None
    return Table(table.path, table.names, 0, ["video", "label"], iter(rows), "each a video and its labels")


def name_without_titles(table: Table, folders: Sequence[Path]) -> None:
    """Name the columns of a table whose first line is a row of data, such as ``a.mp4,walk``.

    Raises:
        DatasetError: the cells do not tell what the columns are.
    """
    cells = table.columns
    if not cells or "video" in cells:
        return
    # Jester has 34870;Drumming Fingers, and AUTSL signer0_sample1,41.
    has_id = cells[0].isdecimal() or (cells[-1].isdecimal() and bool(re.search(r"\D\d", cells[0])))
    if not any(map(is_video, cells)):
        if (
            len(cells) <= 2
            and (has_id or _names_file(cells[0], folders))
            and not usual_column(table, "video")
        ):
            table.name_columns(["video", "label"][: len(cells)])
        return
    names = list(map(_column_of, cells))
    rows = [[cell for cell in row if cell] for row in (cells, *table.peek_cells())]
    begin_with_videos = all(row and is_video(row[0]) for row in rows)
    if begin_with_videos and _have_votes(rows):
        table.name_columns(["video", "label", "yes", "no"])
        table.drop(["yes", "no"])
        table.notes.append("as in Moments in Time, the last two count votes")
    elif begin_with_videos and _have_varying_labels(rows):
        table.name_columns(["video", "label"])
        table.reshape(table.columns, lambda row: [row[0], SEPARATOR.join(filter(None, row[1:]))])
    elif sorted(filter(None, names)) in (["video"], ["label", "video"], ["label", "split", "video"]):
        table.name_columns(names)
    else:
        raise DatasetError(
            f"the first line of {table.path} is a data row: {','.join(cells)}", _hint_on_titles(names)
        )


def _column_of(cell: str) -> str:
    if is_video(cell):
        return "video"
    if role_of(cell):
        return "split"
    return "label" if cell else ""


def _have_votes(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether each label is followed by the votes for and against it, and not by start and end."""
    for row in rows:
        if len(row) != 4 or row[1].isdecimal() or not (row[2].isdecimal() and row[3].isdecimal()):
            return False
    return 2 * sum(int(row[2]) > int(row[3]) for row in rows) > len(rows)


def _have_varying_labels(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether the rows list more or fewer labels, as in Multi-Moments in Time: ``a.mp4,3,7``."""
    counts = {len(row) - 1 for row in rows} - {0}
    return len(counts) > 1 and all(_column_of(cell) == "label" for row in rows for cell in row[1:])


def _hint_on_titles(names: Sequence[str]) -> str:
    """Return the advice to write a header, given what each cell of the first row seems to be."""
    titles = []
    for number, name in enumerate(names, start=1):
        titles.append(name if name and name not in names[: number - 1] else f"column{number}")
    further = [title for title, name in zip(titles, names, strict=True) if name == "label"][1:]
    hint = f"write the names of the columns above it, such as {','.join(titles)}"
    if further:
        hint += f"; if each holds a label, add {to_type('label', 'label', *further)}"
    return hint


def name_numbers_of_list(table: Table, folders: Sequence[Path], columns: Columns) -> None:
    """Tell the labels in the lists of MMAction2 from the numbers of frames that may stand before them.

    Args:
        table: a list without a header, whose lines are read as a name, perhaps a count, and a label.
        folders: where its videos may lie.
        columns: what the user says about the separator.
    """
    if table.columns != ["video", "label"]:
        return
    lines = [line.split() for line in read_lines(table.path) if line.strip()]
    has_ids = all(_NAME_AND_NUMBERS.fullmatch(" ".join(line)) and not is_video(line[0]) for line in lines)
    lengths = set(map(len, lines))
    lines_in_order = iter(lines)
    if has_ids and (min(lengths) == 2 or (columns.separator and _names_file(lines[0][0], folders))):
        table.reshape(table.columns, lambda row: [row[0], " ".join(next(lines_in_order)[1:])])
    elif has_ids and lengths == {4} and not columns.separator and not _counts_frames(lines[0], folders):
        table.reshape(["video", "start_frame", "end_frame", "label"], lambda _: _range(*next(lines_in_order)))
        table.notes.append("as in MMAction2, an offset and a number of frames stand before the label")
    else:
        table.reshape(table.columns, lambda row: [row[0], _with_semicolons(row[1])])


def _names_file(name: str, folders: Sequence[Path]) -> bool:
    """Return whether a name is that of a video file without its suffix, and not of a folder of frames."""
    return any(os.path.isfile(f"{folder / name}{suffix}") for folder in folders for suffix in VIDEO_SUFFIXES)


def _counts_frames(words: Sequence[str], folders: Sequence[Path]) -> bool:
    """Return whether the first number of a line is that of the pictures in the folder that it names."""
    name, number, *_ = words
    places = [folder / name for folder in folders if os.path.isdir(folder / name)]
    return any(len(numbered_pictures(place)) == int(number) for place in places)


def _range(name: str, offset: str, frames: str, label: str) -> list[str]:
    return [name, offset, str(int(offset) + int(frames)), label]


def _with_semicolons(label: str) -> str:
    """After a file and a space, a comma between numbers can only separate classes."""
    return label.replace(",", SEPARATOR) if _NUMBERS_WITH_COMMAS.fullmatch(label) else label
