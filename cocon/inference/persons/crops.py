"""Frames one person as a clip of that person alone would."""

from collections.abc import Iterable, Iterator

import numpy as np

from cocon.inference.persons.person import Person, region_of
from cocon.video import Region, Span

#: The size of a crop, as a multiple of the area in which the person moves. Chosen on folds of JHMDB.
_MARGIN = 1.8
#: The shortest side of a crop, px.
_MIN_SIDE = 32
#: A neighbour overlaps a person with this share of their own width, over this share of that person's height.
_OVERLAP = 0.5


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

    # The crop ends halfway to a neighbour, but never cuts into the person.
    free_left = scene.x
    free_right = scene.x + scene.width
    free_top = scene.y
    free_bottom = scene.y + scene.height
    for box in _neighbours(person, persons, span):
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


def is_overlapped(person: Person, persons: Iterable[Person], span: Span) -> bool:
    """Return whether somebody else is in the area in which a person moves, and thus in any crop of them."""
    left, top, right, bottom = _extent(person, span)
    for box in _neighbours(person, persons, span):
        shared_width = min(right, box.x + box.width) - max(left, box.x)
        shared_height = min(bottom, box.y + box.height) - max(top, box.y)
        if shared_width > _OVERLAP * box.width and shared_height > _OVERLAP * (bottom - top):
            return True
    return False


def _extent(person: Person, span: Span) -> np.ndarray:
    """Return x1, y1, x2, y2 of the area in which a person moves during a span."""
    boxes_N4 = person.boxes_between(*span)
    return np.concatenate([boxes_N4[:, :2].min(0), boxes_N4[:, 2:].max(0)])


def _neighbours(person: Person, persons: Iterable[Person], span: Span) -> Iterator[Region]:
    """Yield the median boxes of the other persons who are in view during a span."""
    for other in persons:
        if other is not person and other.span.start < span.end and other.span.end > span.start:
            yield other.box(*span)


def _placed(middle: float, length: float, low: float, high: float) -> tuple[float, float]:
    """Return the ends of an interval around ``middle``, moved and then shortened to lie within limits."""
    start = max(low, min(middle - length / 2, high - length))
    return start, min(start + length, high)
