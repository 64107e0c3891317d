"""Reads several labels of a clip from a cell, as people write them, or from repeated rows."""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from cocon.config.schema import Columns
from cocon.datasets.label_sets import NONE, SEPARATOR, cell_of, labels_in
from cocon.datasets.manifest import Video
from cocon.datasets.own.labels import CLEAR_LIST, combined_labels
from cocon.errors import DatasetError

_CLEAR_SEPARATORS = ";|\n"
#: These may also be part of a name.
_POSSIBLE_SEPARATORS = ",+&/"
_WORDS_FOR_NONE = (NONE, "none", "-", "set()")
_IN_BRACKETS = re.compile(r"\[([^\[\]]*)\]|\{([^{}]*)\}|\(([^()]*)\)")
_QUOTED = re.compile(r"""(?<!\w)(["'])(.*?)\1""")


def manifest_cells(cells: Iterable[str], columns: Columns, classes: Collection[str] = ()) -> dict[str, str]:
    """Return each cell of a table as a manifest holds it, see :mod:`cocon.datasets.label_sets`.

    Args:
        cells: all cells of the column, which together show what separates labels.
        columns: what the user says about the separator and about empty cells.
        classes: labels that are known to be single ones, although they may hold a separator.
    """
    filled = set(cells) - {""}
    separators = _separators(filled.union(classes), columns)
    parts_by_cell = {}
    for cell in filled:
        is_of_classes = cell == NONE or all(part in classes for part in cell.split(SEPARATOR))
        parts_by_cell[cell] = labels_in(cell) if is_of_classes else _parts(cell, separators)
    if _are_indicator_vectors(parts_by_cell.values()):
        for cell, flags in parts_by_cell.items():
            parts_by_cell[cell] = [str(position) for position, flag in enumerate(flags) if flag == "1"]
    converted = {cell: cell_of(parts) for cell, parts in parts_by_cell.items()}
    return converted | {"": NONE if columns.empty == "none" else ""}


def _separators(cells: Collection[str], columns: Columns) -> str:
    """Return the characters that separate labels in this table."""
    if columns.separator:
        return SEPARATOR + (" " if columns.separator == "space" else columns.separator)
    single = {part for cell in cells if CLEAR_LIST.search(cell) for part in _parts(cell, _CLEAR_SEPARATORS)}
    combined = "".join(cell for cell in combined_labels(single.union(cells)) if not CLEAR_LIST.search(cell))
    return _CLEAR_SEPARATORS + "".join(sign for sign in _POSSIBLE_SEPARATORS if sign in combined)


def _parts(cell: str, separators: str) -> list[str]:
    """Return the labels of one cell, in their order."""
    if not _IN_BRACKETS.fullmatch(cell):
        parts = re.split(f"[{re.escape(separators)}]", cell)
    elif quoted := _QUOTED.findall(cell):
        parts = [text for _, text in quoted]
    else:  # NumPy prints its numbers without commas
        parts = re.split(r"[,;]|(?<=\d)\s+(?=\d)", cell[1:-1])
    return [part for part in map(str.strip, parts) if part and part.lower() not in _WORDS_FOR_NONE]


def _are_indicator_vectors(rows: Collection[list[str]]) -> bool:
    """Return whether all cells are like ``[1, 0, 1]``, whose labels are the positions of the ones."""
    lengths = set(map(len, rows))
    return len(lengths) == 1 and min(lengths) > 1 and all(set(row) <= {"0", "1"} for row in rows)


def merge_repeated(videos: Sequence[Video]) -> list[Video]:
    """Return one video for all rows of a clip, with all their labels.

    Raises:
        DatasetError: the rows of a clip have different splits or groups, or one denies its labels.
    """
    merged: dict[tuple[str, str], Video] = {}
    for video in videos:
        key = video.id, str(video.location)
        first = merged.setdefault(key, video)
        has_other_split = any(video.splits.values()) and video.splits != first.splits
        first_line = first.origin.rpartition(", ")[2]
        if has_other_split or video.group not in (first.group, video.id):
            raise DatasetError(
                f"{video.origin}: {video.id} has another {'split' if has_other_split else 'group'} than in "
                f"{first_line}",
                "write the same in all rows of a clip",
            )
        if NONE in (first.label, video.label) and labels_in(first.label, video.label):
            raise DatasetError(
                f"{video.origin}: {video.id} has a label in one row, and none in another ({first_line})",
                "delete the wrong row",
            )
        if video.label:
            merged[key] = replace(first, label=cell_of(labels_in(first.label, video.label)))
    return list(merged.values())
