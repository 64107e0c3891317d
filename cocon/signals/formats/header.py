"""Finds the names of the columns in the rows above the numbers."""

import re
from collections.abc import Collection, Sequence

_UNIT = re.compile(
    r"[(\[].*[)\]]|([mµunck]?[smgvtn]|sec|seconds|deg|rad|°c?|dps|px|hz|%|-|k?pa|bpm|no_units)(/.*)?|", re.I
)
_AXES = {"x", "y"}


def column_names(
    rows: Sequence[Sequence[str]], width: int, filled: Collection[int]
) -> tuple[list[str], list[str]]:
    """Return the name of each column and, under a header like DeepLabCut's, its individual.

    Args:
        rows: titles, names and units, in one row each or in several.
        width: the number of columns.
        filled: the columns that have values; a row that leaves them without names is a title.
    """
    rows = [row for row in rows if any(cell.strip("-=:") for cell in row)]
    padded = [[*row, *[""] * width][:width] for row in rows]
    levels = {row[0].lower(): row for row in padded}
    if "bodyparts" in levels and "coords" in levels:
        individuals = _spread(levels.get("individuals", [""] * width))
        return ["frame", *_joined(levels["bodyparts"], levels["coords"])[1:]], individuals
    if len(padded) == 4 and padded[3][:3] == ["x", "y", "likelihood"]:  # saved without its index
        return _joined(padded[2], padded[3]), padded[1]
    # R gives no name, and no cell, to the column that numbers the rows.
    if rows and len(rows[-1]) == width - 1 > 1 and width - 1 in filled:
        padded[-1] = ["", *rows[-1]]
    candidates = [
        number
        for number, row in enumerate(padded)
        if not any(rows[number][width:]) and _names_most(row, filled)
    ]
    if not candidates:
        return [""] * width, []
    name_row = (
        candidates[-2] if len(candidates) > 1 and _are_units(padded[candidates[-1]]) else candidates[-1]
    )
    names = padded[name_row]
    lower_names = [name.lower() for name in names]
    if name_row and all(
        lower_names.count(axis) > 1 for axis in _AXES
    ):  # The body parts stand one row higher.
        names = _joined(padded[name_row - 1], names)
    if name_row + 1 < len(padded) and _are_units(units := padded[name_row + 1]):
        names = [
            f"{name} ({unit.strip('()[]')})" if unit.strip("-") else name
            for name, unit in zip(names, units, strict=True)
        ]
    return ["" if name.startswith("Unnamed: ") else name for name in names], []


def _names_most(row: Sequence[str], filled: Collection[int]) -> bool:
    """Return whether a row has a name for most of the filled columns."""
    named = [bool(row[column]) for column in filled if column or len(filled) == 1]  # an index needs no name
    return sum(named) >= 0.75 * len(named)


def _are_units(row: Sequence[str]) -> bool:
    return sum(bool(_UNIT.fullmatch(cell)) for cell in row) > 0.7 * len(row)


def _spread(row: Sequence[str]) -> list[str]:
    """Repeat a name that stands once above several columns in each of them."""
    spread = [""]
    for cell in row:
        spread.append(cell or spread[-1])
    return spread[1:]


def _joined(parts: Sequence[str], axes: Sequence[str]) -> list[str]:
    """Join a row of body parts and a row of axes into names such as ``nose_x``."""
    return [
        f"{part}_{axis}" if part and axis else axis for part, axis in zip(_spread(parts), axes, strict=True)
    ]
