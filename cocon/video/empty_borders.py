"""Makes sure that nobody is in a video's borders, by looking at all of their pixels in every frame.

A plain wall looks like a border until somebody walks in front of it. A person who keeps still cannot be told
from a logo, so borders must be empty, and not only unchanged.

The check decodes a file with bars once more, and as a whole even if only a range of it is needed. The result
for a file of over two minutes is kept in ``borders/`` of the cache.

Axes: H and W count cells, which are squares of a few pixels whose mean has little noise.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise

import cv2
import numpy as np

from cocon.video.footage import Region

#: Compression carries traces of the picture so many px into a bar.
RINGING = 16
#: A cell may differ from the borders' shade by so many levels of a colour.
_NOISE = 6
#: The same within so many px of an edge. H.264 at a CRF of 38 leaves up to 17 and 44 levels there.
_TRACES = {RINGING: 20, 4: 48}
#: The frame's shorter side has at most about so many cells, of at least so many px.
_CELLS = 180
_MIN_CELL = 2


class _Borders:
    """The part of a frame that lies within one region and around another."""

    def __init__(self, frame: Region, outer: Region, inner: Region) -> None:
        is_border_HW = _cells_between(frame, outer, inner, edge_blur(max(frame.width, frame.height)))
        tolerance_HW = np.full(is_border_HW.shape, _NOISE, np.uint8)
        for distance, levels in _TRACES.items():
            tolerance_HW[~_cells_between(frame, outer, inner, distance)] = levels
        tolerance_HW[~is_border_HW] = 255
        self._mask_HW = is_border_HW.astype(np.uint8)
        self._tolerance_HW3 = np.dstack([tolerance_HW] * 3)

    def are_empty(self, cells_HW3: np.ndarray) -> bool:
        """Return whether they have one shade. It may be another in each frame, as in a fade."""
        shade = cv2.mean(cells_HW3, self._mask_HW)
        return not (cv2.absdiff(cells_HW3, np.array(shade)) > self._tolerance_HW3).any()


def within_empty_borders(frames: Iterable[np.ndarray], pictures: Sequence[Region]) -> Sequence[Region]:
    """Return those of some nested pictures around which all borders are empty in every frame.

    Args:
        frames: ``uint8`` RGB (height, width, 3). They are read only as long as a picture is left.
        pictures: the region within each set of borders, from the outside.
    """
    empty: list[_Borders] = []
    for pixels in frames:
        if not pictures:
            break
        frame = Region(0, 0, pixels.shape[1], pixels.shape[0])
        empty = empty or [_Borders(frame, outer, inner) for outer, inner in pairwise([frame, *pictures])]
        scale = 1 / _cell_side(frame)
        cells_HW3 = cv2.resize(pixels, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
        are_empty = [borders.are_empty(cells_HW3) for borders in empty]
        if not all(are_empty):
            del empty[are_empty.index(False) :]
            pictures = pictures[: len(empty)]
    return pictures


def edge_blur(side: int) -> int:
    """Return over how many px scaling spreads an edge, across a frame's side of so many px."""
    return max(2, side // 300)


def _cell_side(frame: Region) -> int:
    return max(_MIN_CELL, min(frame.width, frame.height) // _CELLS)


def _cells_between(frame: Region, outer: Region, inner: Region, margin: int) -> np.ndarray:
    """Return which cells lie between two regions, ``margin`` px from their edges in the frame, (H, W)."""
    is_between_HW = ~_cells_touching(frame, inner, margin)
    if outer.x:
        columns = frame._replace(x=outer.x, width=outer.width)
        is_between_HW &= _cells_touching(frame, columns, -margin - _cell_side(frame)).any(0)
    if outer.y:
        rows = frame._replace(y=outer.y, height=outer.height)
        is_between_HW &= _cells_touching(frame, rows, -margin - _cell_side(frame)).any(1, keepdims=True)
    return is_between_HW


def _cells_touching(frame: Region, region: Region, margin: int) -> np.ndarray:
    """Return which cells reach into a region that is enlarged by ``margin`` px on each side, (H, W)."""
    side = _cell_side(frame)
    tops_H = side * np.arange(round(frame.height * (1 / side)))
    lefts_W = side * np.arange(round(frame.width * (1 / side)))
    rows_H = (tops_H + side > region.y - margin) & (tops_H < region.y + region.height + margin)
    columns_W = (lefts_W + side > region.x - margin) & (lefts_W < region.x + region.width + margin)
    return np.outer(rows_H, columns_W)
