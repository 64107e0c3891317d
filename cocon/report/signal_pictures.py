"""Small pictures of keypoints and of the channels of a sensor, as data URIs of SVG."""

import base64
from collections.abc import Iterable, Sequence
from html import escape

import numpy as np

from cocon.report.pictures import spaced
from cocon.signals.sketch import BACKGROUND, Sketch
from cocon.text.terminal import printable

_WIDTH = 400
#: places along an animal's way that are drawn
_WAY = 600


def stretch(sketch: Sketch, start: float, end: float, count: int = 4) -> list[str]:
    """What happens between two times, s: evenly spaced skeletons, or one picture of the curves."""
    if len(rows := sketch.rows(start, end)) < 2:
        return []
    if not sketch.is_keypoints:
        return [curves(sketch, rows)]
    shown, side = spaced(rows, count), _WIDTH / count
    corner_2, size_2 = sketch.box(1, shown)
    points_TP2 = (sketch.values_NPD[shown] - corner_2) / size_2 * side
    return [_picture(side, side, _skeleton(sketch, points_P2)) for points_P2 in points_TP2]


def stacked_skeletons(sketch: Sketch, rows: Sequence[int], aspect: float) -> str:
    """Return one picture with a frame for each sample, one below the other. All show the same place.

    Args:
        sketch: the keypoints of a recording.
        rows: the numbers of the samples.
        aspect: the ratio of a frame's width to its height.
    """
    width = _WIDTH / 2
    height = width / aspect
    corner_2, size_2 = sketch.box(aspect, rows)
    frames = []
    for number, row in enumerate(rows):
        drawing = "".join(_skeleton(sketch, (sketch.values_NPD[row] - corner_2) / size_2[0] * width))
        # An inner svg clips its content, so that no point reaches into the next frame.
        frames.append(f'<svg y="{number * height:.1f}" height="{height:.1f}">{drawing}</svg>')
    return _picture(width, len(rows) * height, frames)


def curves(sketch: Sketch, rows: range) -> str:
    """The channels in these samples, one below the other. No peak is lost, however many samples there are."""
    times_N, values_NP = (
        sketch.times_N[rows.start : rows.stop],
        sketch.values_NPD[rows.start : rows.stop, :, 0],
    )
    x_N = np.round((times_N - times_N[0]) / (np.ptp(times_N) or 1) * _WIDTH)
    x_M, firsts_M = np.unique(x_N, return_index=True)
    ends_MP2 = np.dstack([extreme.reduceat(values_NP, firsts_M) for extreme in (np.fmin, np.fmax)])
    lane, parts = max(20, 120 / len(sketch.names)), []
    for number, (name, colour) in enumerate(zip(sketch.names, sketch.colours, strict=True)):
        line = _line(np.column_stack([x_M.repeat(2), lane * (number + 1 - ends_MP2[:, number].ravel())]))
        parts += [
            f'<path d="{line}" stroke="{colour}"/>',
            f'<text x="3" y="{lane * number + 11:.0f}" font-size="11" font-family="sans-serif" fill="#fff" '
            f'stroke="{BACKGROUND}" stroke-width="3" paint-order="stroke">{escape(printable(name))}</text>',
        ]
    return _picture(_WIDTH, lane * len(sketch.names), parts)


def on_its_way(sketch: Sketch, row: int) -> str:
    """The keypoints of one sample, over the places where the animals are during the recording."""
    corner_2, size_2 = sketch.box(4 / 3)
    rows = [row, *spaced(range(len(sketch.times_N)), _WAY // len(sketch.animals) + 1)]
    points_NP2, parts = (sketch.values_NPD[rows] - corner_2) / size_2[0] * _WIDTH, []
    for own in sketch.animals:
        point = max(own, key=lambda point: np.isfinite(points_NP2[:, point]).sum())
        dots = _dots(points_NP2[:, point])
        parts.append(f'<path d="{dots}" stroke="{sketch.colours[point]}" stroke-width="2.5" opacity=".3"/>')
    return _picture(_WIDTH, _WIDTH * 3 / 4, [*parts, *_skeleton(sketch, points_NP2[0])])


def on_frame(sketch: Sketch, points_P2: np.ndarray, frame: str, width: int, height: int) -> str:
    """The keypoints of one sample on a ``frame``, a data URI of any size, of a video of so many pixels."""
    scale = _WIDTH / width
    image = f'<image href="{frame}" width="100%" height="100%" preserveAspectRatio="none"/>'
    return _picture(_WIDTH, height * scale, [image, *_skeleton(sketch, points_P2 * scale)])


def _skeleton(sketch: Sketch, points_P2: np.ndarray) -> Iterable[str]:
    yield f'<path d="{_dots(points_P2)}" stroke="#000" stroke-width="5.5"/>'
    for colour in dict.fromkeys(sketch.colours):
        own_P = np.array(sketch.colours) == colour
        bones = "".join(_line(points_P2[[a, b]]) for a, b in sketch.bones if own_P[a])
        yield f'<path d="{bones}" stroke="{colour}" stroke-width="1.5"/>'
        yield f'<path d="{_dots(points_P2[own_P])}" stroke="{colour}" stroke-width="4"/>'


def _dots(points_M2: np.ndarray) -> str:
    return "".join(f"M{x:.0f} {y:.0f}h0" for x, y in points_M2[np.isfinite(points_M2).all(1)].tolist())


def _line(points_M2: np.ndarray) -> str:
    """It is interrupted where a point is missing."""
    known = np.flatnonzero(np.isfinite(points_M2).all(1))
    moves = np.where(np.diff(known, prepend=-2) > 1, "M", " ")
    return "".join(
        f"{move}{x:.0f} {y:.1f}" for move, (x, y) in zip(moves, points_M2[known].tolist(), strict=True)
    )


def _picture(width: float, height: float, parts: Iterable[str]) -> str:
    svg = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:.0f} {height:.0f}" '
        f'width="{2 * width:.0f}" height="{2 * height:.0f}" fill="none" stroke-linecap="round" '
        f'stroke-linejoin="round"><rect width="100%" height="100%" fill="{BACKGROUND}"/>'
        f"{''.join(parts)}</svg>"
    )
    return f"data:image/svg+xml;base64,{base64.b64encode(svg.encode(errors='replace')).decode()}"
