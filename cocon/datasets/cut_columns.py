"""The columns of a table of videos that cut something out of them: a range, or a region."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass

from cocon.annotations.columns import to_type
from cocon.annotations.time_columns import RangeColumns, by_side, range_columns
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.tables import Table
from cocon.text.words import listed
from cocon.video import Region

#: "trial start" and "End of test (s)" are a start and an end
_OF_TRIAL = re.compile(r"(of[\W_]*(the)?[\W_]*)?(trial|test|session|observation|analysis|scoring)", re.I)
_AREA = "roi|crop|region|arena|bbox|box|rect|rectangle"
#: by letters and digits; BX and BY are ImageJ's
_EDGE = re.compile(
    f"(?P<area>{_AREA})?(?:(?P<x>b?x|x0|xmin|minx|left|topleftx|xoffset|offsetx)|"
    "(?P<y>b?y|y0|ymin|miny|top|toplefty|yoffset|offsety)|(?P<x1>x1)|(?P<y1>y1)|(?P<width>w|width)|"
    "(?P<height>h|height)|(?P<right>x2|xmax|maxx|right)|(?P<bottom>y2|ymax|maxy|bottom)|"
    "(?P<circle>radius|diameter)|(?P<centre>c[xy]|[xy]cent(?:er|re)|cent(?:er|re)[xy]))(?:(?:in)?(?:px|pixels?))?"
)
_FOUR_NUMBERS = re.compile(r"\D*(\d+(\.\d+)?[^\d.]+){3}\d+(\.\d+)?\D*")
_HINT = "a region has the columns x,y,width,height: pixels from the top left corner of the picture"
#: px of a side; less are shares of the picture, or a slip
_SMALLEST = 8


def open_range_columns(table: Table, columns: Columns) -> RangeColumns | None:
    """As :func:`~cocon.annotations.time_columns.range_columns`; a side without a column has an empty name.

    Raises:
        DatasetError: several columns may be meant.
    """
    if pair := range_columns(table, columns):
        return pair
    usual = by_side(table.columns, columns)
    of_trial = {_OF_TRIAL.sub("", name): name for name in table.columns if _OF_TRIAL.search(name)}
    more = {
        side: of_trial[next(iter(found))]
        for side, found in by_side(list(of_trial), Columns()).items()
        if found and not usual[side]
    }
    columns = columns.model_copy(update=more)
    if pair := range_columns(table, columns):
        return pair
    sides = by_side(table.columns, columns)
    # Without a start, a length may be that of the animal.
    sides["duration"] = {c: u for c, u in sides["duration"].items() if columns.duration or "dur" in c.lower()}
    for side, found in sides.items():
        for name, unit in found.items():
            if len(found) > 1 or ("offset" in name.lower() and not getattr(columns, side)):
                raise DatasetError(
                    f"{table.place}: it is not clear what {listed(found)} says about the range of a video",
                    f"add {to_type('start', name)} or {to_type('end', name)}, or rename it",
                )
            start, end = (name, "") if side == "start" else ("", name)
            return RangeColumns(start, end, side == "duration", (unit, unit))
    return None


@dataclass(frozen=True)
class RegionColumns:
    """The names of the left and top edge, and of width and height or, with ``corners``, the other edges."""

    names: tuple[str, ...]
    corners: bool

    def region(self, row: Mapping[str, str], where: str) -> Region | None:
        """That of a row; None if its cells are empty. Raises DatasetError if they are no region."""
        if not any(row[name] for name in self.names):
            return None
        x, y, width, height = (_pixels(row[name], name, where) for name in self.names)
        region = Region(x, y, width - x * self.corners, height - y * self.corners)
        if min(region.width, region.height) < _SMALLEST:
            raise DatasetError(f"{where}: the region of {region} is too small", _HINT)
        return region


def region_columns(table: Table) -> RegionColumns | None:
    """The columns that give a region. A size alone is the video's, and a place alone the camera's.

    Raises:
        DatasetError: columns describe a region, but no rectangle or more than one.
    """
    matches = {name: match for name in table.columns if (match := _EDGE.fullmatch(_plain(name)))}
    explicit = {name: match for name, match in matches.items() if match["area"]}
    sides = {name: match.lastgroup for name, match in (explicit or matches).items()}
    for wanted, corners in (
        (("x", "y", "width", "height"), False),
        (("x1", "y1", "width", "height"), False),
        (("x", "y", "right", "bottom"), True),
        (("x", "y", "x1", "y1"), True),
        (("x1", "y1", "right", "bottom"), True),
    ):
        if sorted(map(str, sides.values())) == sorted(wanted):
            return RegionColumns(tuple(sorted(sides, key=lambda name: wanted.index(sides[name]))), corners)
    is_placed = not {"x", "y", "x1", "y1", "centre"}.isdisjoint(sides.values())
    if is_placed and (explicit or len(sides) > 2):
        raise DatasetError(
            f"{table.place} has the columns {listed(sides)}, which are not one rectangle",
            f"{_HINT}; rename columns that mean something else",
        )
    return None


def refuse_packed_region(cells: Mapping[str, str], where: str) -> None:
    """Raise DatasetError for a region in one cell: programs differ in the order of its numbers."""
    for name, cell in cells.items():
        if re.fullmatch(f"{_AREA}|xywh", _plain(name)) and _FOUR_NUMBERS.fullmatch(cell):
            raise DatasetError(f"{where}: the order of the numbers in '{name}' ({cell}) is not clear", _HINT)


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def _pixels(cell: str, column: str, where: str) -> int:
    try:
        value = float(cell.removesuffix("px").replace(",", "."))
    except ValueError:
        value = math.nan
    if not 0 <= value < math.inf or re.fullmatch(r"[1-9],\d{3}", cell):
        raise DatasetError(f"{where}: '{cell}' in the column '{column}' is not a number of pixels", _HINT)
    return round(value)
