"""Frames one person as a clip of that person alone would."""

from collections.abc import Iterable

import numpy as np

from cocon.inference.persons.person import Person, region_of
from cocon.video import Region, Span

#: The size of a crop, as a multiple of the area in which the person moves.
_MARGIN = 1.4
#: The shortest side of a crop, px.
_MIN_SIDE = 32
_MODE = 1


def crop_around(
    person: Person, persons: Iterable[Person], span: Span, scene: Region, aspect: float
) -> Region:
    """Return the region that shows a person during a span, and as little of their neighbours as it can.

    Args:
        person: who is to be seen.
        persons: all persons of the video.
        span: the seconds during which the region stands still.
        scene: the part of the frame that the region must not leave.
        aspect: its width over its height, as far as the scene and the neighbours allow.
    """
    left, top, right, bottom = _extent(person, span)
    height = max(_MARGIN * (bottom - top), _MARGIN * (right - left) / aspect, _MIN_SIDE)
    height = min(height, scene.height)
    width = max(height * aspect, right - left)
    crop_top, crop_bottom = _placed((top + bottom) / 2, height, scene.y, scene.y + scene.height)

    free_left = float(scene.x)
    free_right = float(scene.x + scene.width)
    for other in persons if _MODE else ():
        if other is person or other.span.end <= span.start or other.span.start >= span.end:
            continue
        x, y, other_width, other_height = other.box(*span)
        if y >= crop_bottom or y + other_height <= crop_top:
            continue
        middle = x + other_width / 2
        if middle < left:
            free_left = max(
                free_left, min(x + other_width if _MODE == 1 else (x + other_width + left) / 2, left)
            )
        elif middle > right:
            free_right = min(free_right, max(x if _MODE == 1 else (x + right) / 2, right))
    crop_left, crop_right = _placed((left + right) / 2, width, free_left, free_right)
    return region_of(np.array([crop_left, crop_top, crop_right, crop_bottom]))


def _extent(person: Person, span: Span) -> list[float]:
    """Return x1, y1, x2, y2 of the box around all boxes of a person during a span."""
    boxes_N4 = person.boxes_between(*span)
    return [*boxes_N4[:, :2].min(0), *boxes_N4[:, 2:].max(0)]


def _placed(middle: float, length: float, low: float, high: float) -> tuple[float, float]:
    """Return the ends of an interval around ``middle``, moved and then shortened to lie within limits."""
    start = max(low, min(middle - length / 2, high - length))
    return start, min(start + length, high)
