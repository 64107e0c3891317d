"""Draws line charts as one figure that fits the column of a paper, with matplotlib."""

import math
import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import cycle
from pathlib import Path
from typing import Any

import matplotlib.style
import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from cocon.errors import ConfigError
from cocon.evaluation.paper_table.choice import chosen
from cocon.files import atomic_path
from cocon.text.terminal import printable

#: By suffix, the metadata that keeps the date out of the file.
FORMATS: dict[str, dict[str, Any]] = {".pdf": {"CreationDate": None}, ".png": {}, ".svg": {"Date": None}}
_STYLE = Path(__file__).with_name("assets") / "column.mplstyle"
_MARKERS = "osD^vP<>X*h"
#: Inches. A narrower panel has no room for its ticks.
_PANEL_WIDTH = 1.6
#: Inches of a panel that its ticks take.
_TICKS_WIDTH = 0.2
#: Inches of height for the label of the x axis, and for a line of the legend.
_LINE_HEIGHT = 0.17
#: The width of a letter in points, as a share of the font's size.
_LETTER = 0.56


@dataclass(frozen=True)
class Line:
    """A line of a chart.

    Attributes:
        name: its entry in the legend; lines with one name look alike in all panels. Without one it is black.
        x, y: its points.
        around: half of the width of a band around it, at each point; empty: there is none.
        is_dashed: whether it is drawn only for comparison.
    """

    name: str
    x: Sequence[float]
    y: Sequence[float]
    around: Sequence[float] = ()
    is_dashed: bool = False


@dataclass(frozen=True)
class Panel:
    """A chart of a figure.

    Attributes:
        title: stands above it.
        lines: its lines.
        words: those by which a user chooses it.
        is_percent: whether its values are shares, which are drawn in per cent.
        chance: the height of a dotted line, if there is one.
        is_usual: whether it is drawn if the user chooses no panels.
    """

    title: str
    lines: Sequence[Line]
    words: frozenset[str]
    is_percent: bool = True
    chance: float | None = None
    is_usual: bool = True


@dataclass(frozen=True)
class Charts:
    """All that a figure can show.

    Attributes:
        panels: the charts, row by row.
        caption: explains the lines. It is no part of the drawing, since a paper sets its own.
        x_title: what x counts.
        y_title: what y is, if all panels have one scale.
        ticks: if x takes only a few values, their names; x is then 0, 1, 2 and so on.
    """

    panels: Sequence[Panel]
    caption: str
    x_title: str
    y_title: str = ""
    ticks: Sequence[str] = field(default=())

    def choose(self, choices: Sequence[str]) -> "Charts":
        """Keep the panels that some words stand for, or the usual ones; see ``paper_table.choice``."""
        if not choices:
            return replace(self, panels=[panel for panel in self.panels if panel.is_usual])
        titles = chosen(choices, {number: panel.words for number, panel in enumerate(self.panels)}, "panel")
        panels = [self.panels[number] for number in titles]
        titled = zip(panels, titles.values(), strict=True)
        return replace(self, panels=[replace(panel, title=title or panel.title) for panel, title in titled])


def check_format(path: Path) -> None:
    """Raise a ConfigError unless the suffix of a file names a format of figures."""
    if path.suffix.lower() not in FORMATS:
        raise ConfigError(
            f"a figure cannot be written as {path.name}", "end its name with .pdf, .png or .svg"
        )


def write_figure(path: Path, charts: Charts, styles: Sequence[str] = ()) -> None:
    """Draw a figure in the format of its suffix.

    Args:
        path: the file to write.
        charts: what it shows.
        styles: files or names of matplotlib's styles, which go on top of ours.

    Raises:
        ConfigError: there is no such style.
    """
    for style in styles:
        if not Path(style).is_file() and style not in matplotlib.style.available:
            raise ConfigError(
                f"there is no style {style}", "give a .mplstyle file, or a name of matplotlib's"
            )
    suffix = path.suffix.lower()
    with matplotlib.style.context([_STYLE, *styles]), atomic_path(path) as temporary:
        drawn(charts).savefig(temporary, format=suffix[1:], metadata=FORMATS[suffix])


def drawn(charts: Charts) -> Figure:
    """Return a figure in the current style, whose ``figure.figsize`` is that of one row of panels."""
    width, row_height = matplotlib.rcParams["figure.figsize"]
    columns = max(1, min(len(charts.panels), int(width / _PANEL_WIDTH)))
    rows = max(1, math.ceil(len(charts.panels) / columns))
    names = list(dict.fromkeys(line.name for panel in charts.panels for line in panel.lines if line.name))
    looks = _looks(names)
    letters = int(72 * width / (_LETTER * matplotlib.rcParams["font.size"]))
    legend_columns = max(1, min(len(names), letters // (max(map(len, names), default=0) + 4)))
    text_lines = 1 + math.ceil(len(names) / legend_columns)
    figure = Figure(figsize=(width, rows * row_height + _LINE_HEIGHT * text_lines))
    first = None
    for number, panel in enumerate(charts.panels, start=1):
        axes = figure.add_subplot(rows, columns, number, sharey=first if charts.y_title else None)
        first = first or axes
        letter_points = _LETTER * float(axes.title.get_fontsize())
        title_letters = int(72 * (width / columns - _TICKS_WIDTH) / letter_points)
        axes.set_title(textwrap.fill(printable(panel.title), max(1, title_letters)))
        _draw_panel(axes, panel, looks, charts.ticks)
    figure.supxlabel(printable(charts.x_title) if charts.panels else charts.caption, wrap=True)
    if charts.y_title and charts.panels:
        figure.supylabel(charts.y_title)
    if names:
        samples = [Line2D([], [], **looks[name]) for name in names]
        figure.legend(samples, map(printable, names), loc="outside upper center", ncols=legend_columns)
    return figure


def _looks(names: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Give each line a colour of the style and a marker, which tells it from the others in grey too."""
    pairs = zip(names, cycle(matplotlib.rcParams["axes.prop_cycle"]), cycle(_MARKERS), strict=False)
    looks = {name: {"marker": marker, **look} for name, look, marker in pairs}
    return looks | {"": {"color": matplotlib.rcParams["text.color"]}}


def _draw_panel(axes: Axes, panel: Panel, looks: Mapping[str, dict[str, Any]], ticks: Sequence[str]) -> None:
    scale = 100 if panel.is_percent else 1
    for line in panel.lines:
        y_N = scale * np.array(line.y)
        look = looks[line.name] | ({"linestyle": "dashed", "marker": ""} if line.is_dashed else {})
        if len(y_N) == 1:
            look["marker"] = look.get("marker") or "o"
        (drawn_line,) = axes.plot(line.x, y_N, markevery=1 if ticks else math.ceil(len(y_N) / 5), **look)
        if line.around:
            around_N = scale * np.array(line.around)
            colour = drawn_line.get_color()
            axes.fill_between(line.x, y_N - around_N, y_N + around_N, color=colour, alpha=0.2, linewidth=0)
    if panel.chance is not None:
        axes.axhline(scale * panel.chance, color="grey", linestyle="dotted")
    if ticks:
        # Long names would run into each other.
        slant: dict[str, Any] = {"rotation": 35, "ha": "right"} if sum(map(len, ticks)) > 16 else {}
        axes.set_xticks(range(len(ticks)), [printable(tick) for tick in ticks], **slant)
    else:
        axes.locator_params(axis="x", nbins=4, integer=True)
