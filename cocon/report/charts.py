"""Line charts and shaded matrices as SVG; colours come from the style sheet of the page."""

import json
import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Literal

import numpy as np
from markupsafe import Markup, escape

Scale = Literal["number", "percent", "log"]

WIDTH = 370.0
HEIGHT = 210.0
"""Size of a chart of lines."""
_LEFT = 42.0
_TOP = 8.0
_BOTTOM = HEIGHT - 26
_LABEL_HEIGHT = 13.0
_FARTHEST = 1e12  # the largest epoch that is drawn
_SAME = 1e-9  # values that differ by less, relatively, are drawn as one
HUGE = 1e100
"""Numbers from this size on are left out of a chart, like those that are not finite."""


def element(tag: str, classes: str, *content: str, **attributes: float | str) -> Markup:
    """Return an SVG element with all text escaped. Floats get one decimal; ``_`` in a name means ``-``."""
    start = f'{tag} class="{escape(classes)}"' if classes else tag
    for name, value in attributes.items():
        text = f"{value:.1f}" if isinstance(value, float) else escape(value)
        start += f' {name.replace("_", "-")}="{text}"'
    return Markup(f"<{start}>{Markup().join(content)}</{tag}>" if content else f"<{start}/>")


def svg(classes: str, box: str, name: str, parts: Iterable[Markup], **attributes: str) -> Markup:
    """Return a whole SVG drawing.

    Args:
        classes: its CSS classes.
        box: its view box.
        name: its alternative text.
        parts: its elements.
        **attributes: further attributes, as for :func:`element`.
    """
    return element("svg", classes, *parts, viewBox=box, role="img", aria_label=name, **attributes)


@dataclass(frozen=True)
class Series:
    """One line, with its name at its right end where it is not dashed.

    Attributes:
        name: of the line; empty: it has none.
        x, y: its points.
        style: the class that sets its colour.
        dashed: whether it is drawn only for comparison.
        compares: what a dashed line shows, for its tooltip.
    """

    name: str
    x: Sequence[float]
    y: Sequence[float]
    style: str
    dashed: bool = False
    compares: str = "validation"


class Axes:
    """The axes of a chart, which show all points of its lines.

    Args:
        series: at least one line.
        scale: of y.
        x_label: what x counts.

    Attributes:
        x: the smallest and the largest x.
        y: the ticks, from the lower to the upper end.
        right: where x ends, in the units of the drawing.
    """

    def __init__(self, series: Sequence[Series], scale: Scale, x_label: str) -> None:
        self.scale = scale
        self.x_label = x_label
        xs = [x for line in series for x in line.x]
        ys = [y for line in series for y in line.y]
        self.x = (min(xs), max(max(xs), min(xs) + 1))
        self.y = _log_ticks(min(ys), max(ys)) if scale == "log" else ticks(min(ys), max(ys))
        at_right = [x_label, *(line.name for line in series if not line.dashed)]
        self.right = WIDTH - 16 - 6.4 * max(map(len, at_right))

    def x_at(self, value: float) -> float:
        """Return the horizontal position of a value in the drawing."""
        low, high = self.x
        return _LEFT + (value - low) / (high - low) * (self.right - _LEFT)

    def y_at(self, value: float) -> float:
        """Return the vertical position of a value in the drawing."""
        low, high, at = (math.log10(y) if self.scale == "log" else y for y in (self.y[0], self.y[-1], value))
        return _BOTTOM - (at - low) / (high - low) * (_BOTTOM - _TOP)


def ticks(low: float, high: float, count: int = 4) -> list[float]:
    """Return about ``count`` round numbers, from at or below ``low`` to at or above ``high``."""
    if high - low <= max(_SAME * max(abs(low), abs(high)), 1 / HUGE):
        high = low + (abs(low) if abs(low) > 1 / HUGE else 1.0)
    rough = (high - low) / count
    power = 10.0 ** math.floor(math.log10(rough))
    step = next(power * factor for factor in (1, 2, 2.5, 5, 10) if power * factor >= rough * 0.999)
    first = math.floor(low / step + 1e-9)
    last = math.ceil(high / step - 1e-9)
    return [float(f"{index * step:.12g}") for index in range(first, last + 1)]


def _log_ticks(low: float, high: float) -> list[float]:
    first = math.floor(math.log10(low) + 1e-9)
    last = math.ceil(math.log10(high) - 1e-9)
    return [10.0**power for power in range(first, max(last, first + 1) + 1)]


def show(value: float, scale: Scale) -> str:
    """Format a value for an axis or a tooltip."""
    if scale == "percent":
        return f"{100 * value:.3g} %"
    if scale == "log":
        return f"{value:.2g}".replace("e-0", "e-")
    return f"{value:.4g}"


def line_chart(series: Sequence[Series], scale: Scale = "number") -> Markup:
    """Draw lines over epochs, each with its name at its right end; nothing if no line has a point.

    Args:
        series: the lines; points that are not finite, or absurdly far away, are left out.
        scale: numbers, fractions shown as per cent, or a logarithmic axis.
    """
    series = [_finite(line, scale) for line in series]
    series = [line for line in series if line.x]
    if not series:
        return Markup()
    axes = Axes(series, scale, "epoch")
    hover = {"x": [*axes.x, _LEFT, axes.right], "series": [_tip(line, scale) for line in series]}
    names = ", ".join(line.name for line in series if not line.dashed)
    cursor = element("line", "cursor", y1=_TOP, y2=_BOTTOM, visibility="hidden")
    labels = _end_labels([line for line in series if line.name and not line.dashed], axes)
    parts = [*_grid(axes), *(_line(line, axes) for line in series), *labels, cursor]
    return svg("chart", f"0 0 {WIDTH} {HEIGHT}", names, parts, data_chart=json.dumps(hover))


def _finite(line: Series, scale: Scale) -> Series:
    """Return a line without the points that cannot be drawn on this scale."""
    lowest = 1 / HUGE if scale == "log" else -math.inf
    points = zip(line.x, line.y, strict=True)
    kept = [(x, y) for x, y in points if abs(x) < _FARTHEST and abs(y) < HUGE and y > lowest]
    return replace(line, x=[x for x, _ in kept], y=[y for _, y in kept])


def _tip(line: Series, scale: Scale) -> dict[str, object]:
    """Return what ``report.js`` shows of a line under the pointer."""
    name = f"{line.name}, {line.compares}" if line.dashed else line.name
    return {"name": name, "style": line.style, "x": line.x, "text": [show(y, scale) for y in line.y]}


def _grid(axes: Axes) -> list[Markup]:
    parts = []
    for value in axes.y:
        y = axes.y_at(value)
        parts.append(element("line", "grid", x1=_LEFT, x2=axes.right, y1=y, y2=y))
        parts.append(
            element("text", "tick", show(value, axes.scale), x=_LEFT - 6, y=y + 4, text_anchor="end")
        )
    low, high = axes.x
    below = _BOTTOM + 16
    inside = [value for value in ticks(low, high, 5) if low <= value <= high and value == int(value)]
    for value in inside:
        parts.append(element("text", "tick", f"{value:g}", x=axes.x_at(value), y=below, text_anchor="middle"))
    after = axes.right + max(12.0, 4 + 4 * len(f"{max(inside, default=0):g}"))
    return [*parts, element("text", "tick", axes.x_label, x=after, y=below, text_anchor="start")]


def _points(xs: Sequence[float], ys: Sequence[float], axes: Axes) -> str:
    return " ".join(f"{axes.x_at(x):.1f},{axes.y_at(y):.1f}" for x, y in zip(xs, ys, strict=True))


def _line(line: Series, axes: Axes) -> Markup:
    if len(line.x) == 1:
        return element("circle", f"point {line.style}", cx=axes.x_at(line.x[0]), cy=axes.y_at(line.y[0]), r=3)
    points = _points(line.x, line.y, axes)
    return element("polyline", f"{'validation' if line.dashed else 'line'} {line.style}", points=points)


def _end_labels(series: Sequence[Series], axes: Axes) -> list[Markup]:
    series = sorted(series, key=lambda line: axes.y_at(line.y[-1]))
    placed = spread([axes.y_at(line.y[-1]) for line in series], _LABEL_HEIGHT, _TOP, _BOTTOM)
    return [
        element("text", f"name {line.style}", line.name, x=axes.right + 7, y=y + 4)
        for line, y in zip(series, placed, strict=True)
    ]


def spread(positions: Sequence[float], gap: float, low: float, high: float) -> list[float]:
    """Move sorted positions apart until neighbours are ``gap`` away, within [low, high] where possible."""
    placed = list(accumulate(positions, lambda before, position: max(position, before + gap)))
    for index in reversed(range(len(placed))):
        placed[index] = min(placed[index], high)
        high = placed[index] - gap
    return [position + max(0.0, low - placed[0]) for position in placed]


def shades(share_NM: np.ndarray, cell: float, margin: float = 0.0, levels: int = 10) -> Markup:
    """Draw a matrix as shaded squares; zeros are left out.

    Args:
        share_NM: the values, from 0 to 1.
        cell: the side of a square, px.
        margin: the space above and to the left, px.
        levels: the number of different shades.
    """
    level_NM = np.ceil(share_NM * levels - 1e-9).astype(int)
    parts = []
    for level in range(1, levels + 1):
        cells = "".join(
            f"M{margin + column * cell:.5g} {margin + row * cell:.5g}h{cell:.4g}v{cell:.4g}h-{cell:.4g}z"
            for row, column in zip(*np.nonzero(level_NM == level), strict=True)
        )
        if cells:
            parts.append(element("path", "heat", style=f"--level:{level / levels}", d=cells))
    return Markup().join(parts)
