"""Frames one person as a clip of that person alone would."""

from collections.abc import Iterable

import numpy as np

from cocon.inference.persons.person import Person, region_of
from cocon.video import Region, Span

#: The size of a crop, as a multiple of the area in which the person moves. Chosen on folds of JHMDB.
_MARGIN = 1.8
#: The shortest side of a crop, px.
_MIN_SIDE = 32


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
    boxes_N4 = person.boxes_between(*span)
    left, top = boxes_N4[:, :2].min(0)
    right, bottom = boxes_N4[:, 2:].max(0)
    height = max(_MARGIN * (bottom - top), _MARGIN * (right - left) / aspect, _MIN_SIDE)
    height = min(height, scene.height)
    width = max(height * aspect, right - left)

    # The crop ends halfway to a neighbour, but never cuts into the person.
    free_left = scene.x
    free_right = scene.x + scene.width
    free_top = scene.y
    free_bottom = scene.y + scene.height
    for other in persons:
        if other is person or other.span.end <= span.start or other.span.start >= span.end:
            continue
        box = other.box(*span)
        if box.y + box.height <= top:
            free_top = max(free_top, (box.y + box.height + top) / 2)
        elif box.y >= bottom:
            free_bottom = min(free_bottom, (box.y + bottom) / 2)
        elif box.x + box.width / 2 < left:
            free_left = max(free_left, min((box.x + box.width + left) / 2, left))
        elif box.x + box.width / 2 > right:
            free_right = min(free_right, max((box.x + right) / 2, right))

    crop_left, crop_right = _placed((left + right) / 2, width, free_left, free_right)
    crop_top, crop_bottom = _placed((top + bottom) / 2, height, free_top, free_bottom)
    return region_of(np.array([crop_left, crop_top, crop_right, crop_bottom]))


def _placed(middle: float, length: float, low: float, high: float) -> tuple[float, float]:
    """Return the ends of an interval around ``middle``, moved and then shortened to lie within limits."""
    start = max(low, min(middle - length / 2, high - length))
    return start, min(start + length, high)
