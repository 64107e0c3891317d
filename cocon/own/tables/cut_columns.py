"""Finds the columns of a table that select a part of each video: a time range or a region of the picture."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import to_type
from cocon.own.tables.time_columns import RangeColumns, by_side, range_columns
from cocon.text.tables import Table
from cocon.text.words import listed
from cocon.video import Region

#: These words are ignored, so that "trial start" and "End of test (s)" count as start and end.
_TRIAL_WORDS = re.compile(r"(of[\W_]*(the)?[\W_]*)?(trial|test|session|observation|analysis|scoring)", re.I)
_AREA = "roi|crop|region|arena|bbox|box|rect|rectangle"
#: Matches the name of a region's column, reduced to letters and digits. BX and BY come from ImageJ.
_EDGE = re.compile(
    f"(?P<area>{_AREA})?(?:(?P<x>b?x|x0|xmin|minx|left|topleftx|xoffset|offsetx)|"
    "(?P<y>b?y|y0|ymin|miny|top|toplefty|yoffset|offsety)|(?P<x1>x1)|(?P<y1>y1)|(?P<width>w|width)|"
    "(?P<height>h|height)|(?P<right>x2|xmax|maxx|right)|(?P<bottom>y2|ymax|maxy|bottom)|"
    "(?P<circle>radius|diameter)|(?P<centre>c[xy]|[xy]cent(?:er|re)|cent(?:er|re)[xy]))(?:(?:in)?(?:px|pixels?))?"
)
_FOUR_NUMBERS = re.compile(r"\D*(\d+(\.\d+)?[^\d.]+){3}\d+(\.\d+)?\D*")
_HINT = "a region has the columns x,y,width,height: pixels from the top left corner of the frame"
#: In pixels. A smaller side is probably a fraction of the picture, or a typing error.
_MIN_SIDE = 8


def open_range_columns(table: Table, columns: Columns) -> RangeColumns | None:
    """Return the columns of a time range that may be open on one side, or None if there are none.

    This extends :func:`~cocon.own.tables.time_columns.range_columns`. A side without a column gets an empty
    name.

    Raises:
        DatasetError: several columns may be meant.
    """
    if pair := range_columns(table, columns):
        return pair
    usual = by_side(table.free_columns, columns)
    trial_columns = {
        _TRIAL_WORDS.sub("", name): name for name in table.free_columns if _TRIAL_WORDS.search(name)
    }
    inferred = {
        side: trial_columns[next(iter(candidates))]
        for side, candidates in by_side(list(trial_columns), Columns()).items()
        if candidates and not usual[side]
    }
    columns = columns.model_copy(update=inferred)
    if pair := range_columns(table, columns):
        return pair
    sides = by_side(table.free_columns, columns)
    if not columns.duration:
        # Without a start, a column "length" may be the length of the animal.
        sides["duration"] = {name: unit for name, unit in sides["duration"].items() if "dur" in name.lower()}
    for side, candidates in sides.items():
        for name, unit in candidates.items():
            if len(candidates) > 1 or ("offset" in name.lower() and not getattr(columns, side)):
                raise DatasetError(
                    f"{table.place}: it is not clear what {listed(candidates)} says about "
                    "the range of a video",
                    f"add {to_type('start', name)} or {to_type('end', name)}, or rename it",
                )
            start, end = (name, "") if side == "start" else ("", name)
            return RangeColumns(start, end, side == "duration", (unit, unit))
    return None


@dataclass(frozen=True)
class RegionColumns:
    """The four columns that give a region.

    Attributes:
        names: the columns of x, y, width and height.
        corners: whether the last two hold the right and bottom edge instead of a size.
    """

    names: tuple[str, ...]
    corners: bool

    def region(self, row: Mapping[str, str], where: str) -> Region | None:
        """Return a row's region, or None if its cells are empty. Raise DatasetError if they are invalid."""
        if not any(row[name] for name in self.names):
            return None
        x, y, width, height = (_parse_pixels(row[name], name, where) for name in self.names)
        if self.corners:
            width -= x
            height -= y
        region = Region(x, y, width, height)
        if min(region.width, region.height) < _MIN_SIDE:
            raise DatasetError(f"{where}: the region of {region} is too small", _HINT)
        return region


def region_columns(table: Table) -> RegionColumns | None:
    """Return the columns that give a region, or None if there are none.

    A size alone is taken to describe the video, and a position alone the camera.

    Raises:
        DatasetError: columns describe a region, but no rectangle or more than one.
    """
    matches = {
        name: match for name in table.free_columns if (match := _EDGE.fullmatch(_letters_and_digits(name)))
    }
    # Names with a prefix, such as "roi_x", take precedence over plain ones.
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
            names = sorted(sides, key=lambda name: wanted.index(sides[name]))
            return RegionColumns(tuple(names), corners)
    has_position = not {"x", "y", "x1", "y1", "centre"}.isdisjoint(sides.values())
    if has_position and (explicit or len(sides) > 2):
        raise DatasetError(
            f"{table.place} has the columns {listed(sides)}, which are not one rectangle",
            f"{_HINT}; rename columns that mean something else",
        )
    return None


def refuse_packed_region(cells: Mapping[str, str], where: str) -> None:
    """Raise DatasetError for a region in one cell: programs differ in the order of its numbers."""
    for name, cell in cells.items():
        if re.fullmatch(f"{_AREA}|xywh", _letters_and_digits(name)) and _FOUR_NUMBERS.fullmatch(cell):
            raise DatasetError(f"{where}: the order of the numbers in '{name}' ({cell}) is not clear", _HINT)


def _letters_and_digits(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def _parse_pixels(cell: str, column: str, where: str) -> int:
    try:
        value = float(cell.removesuffix("px").replace(",", "."))
    except ValueError:
        value = math.nan
    if not 0 <= value < math.inf or re.fullmatch(r"[1-9],\d{3}", cell):
        raise DatasetError(f"{where}: '{cell}' in the column '{column}' is not a number of pixels", _HINT)
    return round(value)
