"""Lays out line charts as one figure: an SVG file that needs no other file, for a paper or a slide."""

import re
import textwrap
from collections.abc import Sequence
from typing import NamedTuple

from markupsafe import Markup

from cocon.report.charts import HEIGHT, WIDTH, Axes, Series, element, marker, plot
from cocon.report.style import asset, light_colours
from cocon.text.terminal import printable

#: With more, the letters would be too small at the width of a page.
_COLUMNS = 2
_MARGIN = 16.0
_TITLE_HEIGHT = 44.0
_PANEL_TITLE_HEIGHT = 22.0
_GAP = 14.0
_LINE_HEIGHT = 17.0
_LETTER_WIDTH = 6.8  # width of a letter, where letters are wide
_KEY_WIDTH = 34.0  # of the sample of a line in the legend


class Panel(NamedTuple):
    """One chart of a figure. The first CSS class of each line is ``of-<variable of its colour>``.

    Attributes:
        title: stands above it.
        series: its lines.
        axes: show all their points.
        chance: the height of a dotted line, if there is one.
    """

    title: str
    series: Sequence[Series]
    axes: Axes
    chance: float | None = None


def figure(
    title: str,
    about: str,
    panels: Sequence[Panel],
    *,
    x_title: str = "",
    legend: Sequence[Series] = (),
    notes: Sequence[str] = (),
) -> Markup:
    """Return the SVG document of a figure.

    Args:
        title: its heading.
        about: explains the lines, below the heading.
        panels: the charts, row by row.
        x_title: stands below each chart.
        legend: the lines that are named above the charts.
        notes: sentences below the charts.
    """
    columns = max(1, min(_COLUMNS, len(panels)))
    letters = int(WIDTH * columns / _LETTER_WIDTH)
    about_lines = textwrap.wrap(about, letters)
    parts = [_text("title", _MARGIN, 28, title), *_lines(about_lines, _TITLE_HEIGHT + 3)]
    keys, top = _legend(legend, _TITLE_HEIGHT + _LINE_HEIGHT * len(about_lines), WIDTH * columns)
    parts += keys
    for first in range(0, len(panels), columns):
        row = panels[first : first + columns]
        titles = [textwrap.wrap(panel.title, letters // columns - 8) for panel in row]
        chart_top = top + _PANEL_TITLE_HEIGHT + _LINE_HEIGHT * (max(map(len, titles)) - 1)
        for column, (panel, lines) in enumerate(zip(row, titles, strict=True)):
            left = _MARGIN + WIDTH * column
            chart = plot(panel.series, panel.axes, panel.chance)
            if x_title:
                middle = panel.axes.x_at(sum(panel.axes.x) / 2)
                chart += element(
                    "text", "tick", printable(x_title), x=middle, y=HEIGHT + 6, text_anchor="middle"
                )
            parts += _lines(lines, top + 14, left, "view")
            parts.append(element("g", "", chart, transform=f"translate({left:g} {chart_top:g})"))
        top = chart_top + HEIGHT + _GAP + (_GAP if x_title else 0)
    note_lines = [line for note in notes for line in textwrap.wrap(note, letters)]
    parts += _lines(note_lines, top + 4)
    return Markup(
        '<svg xmlns="http://www.w3.org/2000/svg" width="{0:g}" height="{1:g}" viewBox="0 0 {0:g} {1:g}" '
        'role="img" aria-label="{2}"><style>{3}</style>'
        '<rect class="paper" width="{0:g}" height="{1:g}"/>{4}</svg>'
    ).format(
        2 * _MARGIN + WIDTH * columns,
        top + _LINE_HEIGHT * len(note_lines),
        printable(title),
        Markup(_style(panels)),
        Markup("\n").join(parts),
    )


def _legend(series: Sequence[Series], top: float, width: float) -> tuple[list[Markup], float]:
    """Return a sample and the name of each line, in rows that begin at ``top``, and where these rows end."""
    parts = []
    left = _MARGIN
    y = top + 8
    for line in series:
        length = _KEY_WIDTH + _LETTER_WIDTH * len(line.name) + _GAP
        if left > _MARGIN and left + length > width:
            left = _MARGIN
            y += _LINE_HEIGHT
        parts.append(element("line", f"line {line.style}", x1=left, x2=left + 28, y1=y, y2=y))
        parts.append(marker(line.marker, left + 14, y, f"mark {line.style}"))
        parts.append(_text(f"name {line.style}", left + _KEY_WIDTH, y + 4, line.name))
        left += length
    return parts, y + _LINE_HEIGHT if series else top


def _style(panels: Sequence[Panel]) -> str:
    """Return the style sheet with the report's light colours written out, since viewers lack variables."""
    colours = light_colours() | {"paper": "#fff"}
    used = dict.fromkeys(line.style.split()[0] for panel in panels for line in panel.series)
    sheet = asset("figure.css")
    sheet += "".join(f".{name} {{ color: var(--{name.removeprefix('of-')}); }}\n" for name in used)
    return re.sub(r"var\(--([\w-]+)\)", lambda match: colours[match[1]], sheet)


def _lines(lines: Sequence[str], top: float, left: float = _MARGIN, kind: str = "note") -> list[Markup]:
    return [_text(kind, left, top + _LINE_HEIGHT * row, line) for row, line in enumerate(lines)]


def _text(kind: str, x: float, y: float, text: str) -> Markup:
    return element("text", kind, printable(text), x=f"{x:g}", y=f"{y:g}")
