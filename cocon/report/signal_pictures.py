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
    """Draw a stretch of time as evenly spaced skeletons, or as one picture of the curves.

    Args:
        sketch: the keypoints or channels of a recording.
        start: the beginning of the stretch, s.
        end: its end, s.
        count: the number of skeletons.
    """
    if len(rows := sketch.rows(start, end)) < 2:
        return []
    if not sketch.is_keypoints:
        return [curves(sketch, rows)]
    shown = spaced(rows, count)
    side = _WIDTH / count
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
    """Draw the channels one below the other. No peak is lost, however many samples there are."""
    times_N = sketch.times_N[rows.start : rows.stop]
    values_NP = sketch.values_NPD[rows.start : rows.stop, :, 0]
    x_N = np.round((times_N - times_N[0]) / (np.ptp(times_N) or 1) * _WIDTH)
    x_M, firsts_M = np.unique(x_N, return_index=True)
    ends_MP2 = np.dstack([extreme.reduceat(values_NP, firsts_M) for extreme in (np.fmin, np.fmax)])
    lane = _lane(sketch)
    parts = []
    for number, (name, colour) in enumerate(zip(sketch.names, sketch.colours, strict=True)):
        line = _line(np.column_stack([x_M.repeat(2), lane * (number + 1 - ends_MP2[:, number].ravel())]))
        parts += [
            f'<path d="{line}" stroke="{colour}"/>',
            f'<text x="3" y="{lane * number + 11:.0f}" font-size="11" font-family="sans-serif" fill="#fff" '
            f'stroke="{BACKGROUND}" stroke-width="3" paint-order="stroke">{escape(printable(name))}</text>',
        ]
    return _picture(_WIDTH, lane * len(sketch.names), parts)


def aspect_of_curves(sketch: Sketch) -> float:
    """Return the ratio of width to height of the picture of :func:`curves`."""
    return _WIDTH / (_lane(sketch) * len(sketch.names))


def _lane(sketch: Sketch) -> float:
    return max(20, 120 / len(sketch.names))


def on_its_way(sketch: Sketch, row: int) -> str:
    """Draw the keypoints of one sample over the places that the animals visit in the recording."""
    corner_2, size_2 = sketch.box(4 / 3)
    rows = [row, *spaced(range(len(sketch.times_N)), _WAY // len(sketch.animals) + 1)]
    points_NP2 = (sketch.values_NPD[rows] - corner_2) / size_2[0] * _WIDTH
    parts = []
    for animal_points in sketch.animals:
        point = max(animal_points, key=lambda point: np.isfinite(points_NP2[:, point]).sum())
        dots = _dots(points_NP2[:, point])
        parts.append(f'<path d="{dots}" stroke="{sketch.colours[point]}" stroke-width="2.5" opacity=".3"/>')
    return _picture(_WIDTH, _WIDTH * 3 / 4, [*parts, *_skeleton(sketch, points_NP2[0])])


def on_frame(sketch: Sketch, points_P2: np.ndarray, frame: str, width: int, height: int) -> str:
    """Draw keypoints on a frame of their video.

    Args:
        sketch: gives the bones and the colours.
        points_P2: the keypoints, in pixels of the video.
        frame: the picture as a data URI, in any size.
        width: the width of the video, px.
        height: its height, px.
    """
    scale = _WIDTH / width
    image = f'<image href="{frame}" width="100%" height="100%" preserveAspectRatio="none"/>'
    return _picture(_WIDTH, height * scale, [image, *_skeleton(sketch, points_P2 * scale)])


def _skeleton(sketch: Sketch, points_P2: np.ndarray) -> Iterable[str]:
    """Yield the SVG paths of the points and bones, with a black outline around the points."""
    yield f'<path d="{_dots(points_P2)}" stroke="#000" stroke-width="5.5"/>'
    for colour in dict.fromkeys(sketch.colours):
        has_colour_P = np.array(sketch.colours) == colour
        bones = "".join(_line(points_P2[[a, b]]) for a, b in sketch.bones if has_colour_P[a])
        yield f'<path d="{bones}" stroke="{colour}" stroke-width="1.5"/>'
        yield f'<path d="{_dots(points_P2[has_colour_P])}" stroke="{colour}" stroke-width="4"/>'


def _dots(points_M2: np.ndarray) -> str:
    return "".join(f"M{x:.0f} {y:.0f}h0" for x, y in points_M2[np.isfinite(points_M2).all(1)].tolist())


def _line(points_M2: np.ndarray) -> str:
    """Return an SVG path through the points, which is interrupted where one is missing."""
    known = np.flatnonzero(np.isfinite(points_M2).all(1))
    moves = np.where(np.diff(known, prepend=-2) > 1, "M", " ")
    return "".join(
        f"{move}{x:.0f} {y:.1f}" for move, (x, y) in zip(moves, points_M2[known].tolist(), strict=True)
    )


def _picture(width: float, height: float, parts: Iterable[str]) -> str:
    """Return SVG elements on the background as a data URI."""
    svg = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:.0f} {height:.0f}" '
        f'width="{2 * width:.0f}" height="{2 * height:.0f}" fill="none" stroke-linecap="round" '
        f'stroke-linejoin="round"><rect width="100%" height="100%" fill="{BACKGROUND}"/>'
        f"{''.join(parts)}</svg>"
    )
    return f"data:image/svg+xml;base64,{base64.b64encode(svg.encode(errors='replace')).decode()}"
