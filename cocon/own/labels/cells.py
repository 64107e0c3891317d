"""Splits the text of a cell into its labels, however people and programs have joined them."""

import ast
import re
from collections import Counter
from collections.abc import Collection, Iterable
from contextlib import suppress

from cocon.config.schema import Columns
from cocon.datasets.label_sets import NONE, SEPARATOR, cell_of, class_named, labels_in

#: The value of ``separator`` that leaves it to the cells.
AUTO = "auto"
_CLEAR_SIGNS = ";|\n"
#: These may also be part of a name. Chinese, Japanese and Arabic keyboards have signs of their own.
_POSSIBLE_SIGNS = ",+&/" + "\u3001\uff64\u30fb\uff0c\uff1b\uff5c\uff0b\uff06\uff0f" + "\u060c\u061b"
#: Matches every sign that may stand between labels.
SIGN = re.compile(f"[{re.escape(_CLEAR_SIGNS + _POSSIBLE_SIGNS)}]")
_PATTERN_OF_WORD = {"space": " ", "and": r",?\s+and\s+|,"}
_CLEAR_LIST = re.compile(r"[;|\n]|^\[.*\]$")
_BRACKETS_AND_SPACES = " \t\r[](){}'\""
_WORDS_FOR_NONE = (NONE, "none", "-", "set()", "frozenset()")
_QUOTED = re.compile(r"""(?<!\w)(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')""")
_IN_BRACKETS = re.compile(r"\[([^\[\]]*)\]|\{([^{}]*)\}|\(([^()]*)\)")
#: Matches what Python prints around a value, as in ``np.int64(3)``.
_TYPE_NAME = re.compile(r"\b(?:np\.\w+|frozenset)\(([^()]+)\)")


def combined_labels(cells: Iterable[str]) -> dict[str, list[str]]:
    """Return the cells that combine several classes, each with its parts.

    A semicolon, ``|``, a line break or Python's list syntax always separates classes. A comma, a slash or the
    like may be part of a name. It separates only if the parts are classes too, or also occur in another
    order.
    """
    known = set(cells)
    parts_by_cell = {}
    for cell in sorted(known):
        pieces = (piece.strip(_BRACKETS_AND_SPACES) for piece in SIGN.split(cell))
        parts_by_cell[cell] = [piece for piece in pieces if piece]
    sequences = {tuple(parts) for parts in parts_by_cell.values()}
    order_counts = Counter(frozenset(parts) for parts in sequences)
    combined = {}
    for cell, parts in parts_by_cell.items():
        if len(set(parts)) < 2:
            continue
        if _CLEAR_LIST.search(cell) or known >= set(parts) or order_counts[frozenset(parts)] > 1:
            combined[cell] = parts
    return combined


def items_of(cell: str) -> list[str] | None:
    """Return the items of a printed list, set, tuple or array, or None if the cell is other text."""
    text = _TYPE_NAME.sub(r"\1", cell)
    if not _IN_BRACKETS.fullmatch(_QUOTED.sub("", text)):
        return None
    if quoted := _QUOTED.findall(text):
        return list(map(_unquoted, quoted))
    items = re.split(r"[,;]|(?<=[\d.])\s+(?=\d)", text[1:-1])  # NumPy prints its numbers without commas
    return [item.strip() for item in items if item.strip()]


def _unquoted(text: str) -> str:
    if re.search(r"""\\['"\\ux]""", text):
        with suppress(SyntaxError, ValueError):
            return str(ast.literal_eval(text))
    return text[1:-1]


def manifest_cells(cells: Iterable[str], columns: Columns, classes: Collection[str] = ()) -> dict[str, str]:
    """Return each cell of a table as a manifest holds it, see :mod:`cocon.datasets.label_sets`.

    Args:
        cells: all cells of the column, which together show what separates labels.
        columns: what the user says about the separator and about empty cells.
        classes: labels that are known to be single ones, although they may hold a separator.
    """
    filled = set(cells) - {""}
    separator = _separator(filled.union(classes), columns.separator)
    parts_by_cell = {}
    for cell in filled:
        is_of_classes = cell == NONE or all(part in classes for part in cell.split(SEPARATOR))
        parts_by_cell[cell] = labels_in(cell) if is_of_classes else _parts(cell, separator)
    if _are_indicator_vectors(parts_by_cell.values()):
        for cell, flags in parts_by_cell.items():
            parts_by_cell[cell] = [str(position) for position, flag in enumerate(flags) if flag == "1"]
    converted = {cell: cell_of(parts) for cell, parts in parts_by_cell.items()}
    return converted | {"": NONE if columns.empty == "none" else ""}


def class_in_cell(cell: str, classes: Collection[str]) -> str | None:
    """Return the class that a cell names, also as the only item of a list."""
    items = items_of(cell) or ()
    return class_named(cell, classes) or (class_named(items[0], classes) if len(items) == 1 else None)


def classes_in(label: str, classes: Collection[str]) -> list[str]:
    """Return the classes of a model that a text names, however they are joined; unknown ones as written."""
    if known := class_named(label, classes):
        return [known]
    signs = map(re.escape, _CLEAR_SIGNS + _POSSIBLE_SIGNS)
    for joint in (*signs, SIGN.pattern, _PATTERN_OF_WORD["and"], _PATTERN_OF_WORD["space"]):
        named = [class_named(part, classes) for part in _parts(label, joint)]
        if named and all(named):
            return [name for name in named if name]
    parts = _parts(label, SIGN.pattern)
    if any(class_named(part, classes) for part in parts):
        return [class_named(part, classes) or part for part in parts]
    return [label]


def _separator(cells: Collection[str], given: str) -> str:
    """Return a pattern for what separates labels in a table, given the value of ``--column separator``."""
    if given and given != AUTO:
        return f"{SEPARATOR}|{_PATTERN_OF_WORD.get(given, re.escape(given))}"
    clear = f"[{_CLEAR_SIGNS}]"
    single = {part for cell in cells if _CLEAR_LIST.search(cell) for part in _parts(cell, clear)}
    combined = "".join(cell for cell in combined_labels(single.union(cells)) if not _CLEAR_LIST.search(cell))
    signs = _CLEAR_SIGNS + "".join(sign for sign in _POSSIBLE_SIGNS if sign in combined)
    return f"[{re.escape(signs)}]"


def _parts(cell: str, separator: str) -> list[str]:
    """Return the labels of one cell, in their order."""
    parts = items_of(cell)
    if parts is None:
        parts = re.split(separator, cell)
    return [part for part in map(str.strip, parts) if part and part.lower() not in _WORDS_FOR_NONE]


def _are_indicator_vectors(rows: Collection[list[str]]) -> bool:
    """Return whether all cells are like ``[1, 0, 1]``, whose labels are the positions of the ones."""
    lengths = set(map(len, rows))
    has_flags = all(set(row) <= {"0", "1"} for row in rows)
    return len(lengths) == 1 and min(lengths) > 1 and has_flags
