"""Chooses the part of a frame in which known persons are searched, since fewer pixels take less time."""

from typing import NamedTuple, Self

import numpy as np

#: The sides of the network's input are multiples of this many px.
CELL = 32
#: room to move in around a person, as a share of the longer side of their box
_MARGIN = 0.2
#: The smallest person keeps this size (px) in the network's input, if the whole frame gives that much.
_PERSON_PX = 112
#: The smallest number of cells along a side of the input.
_MIN_CELLS = 3
#: The margin may shrink by this share of a cell, if that saves a whole cell.
_CELL_SLACK = 0.2
#: A region with more than this share of the whole frame's pixels saves too little.
_MAX_SHARE = 0.75
#: A box within this distance of an edge, in px of the network's input, counts as cut off.
_EDGE_PX = 1.6


class Region(NamedTuple):
    """A rectangle of a frame (px), and the height and width (px) to which it is scaled for the network."""

    left: int
    top: int
    right: int
    bottom: int
    size: tuple[int, int]

    @classmethod
    def whole(cls, frame: np.ndarray, long_side: int) -> Self:
        """Return the region of a whole frame, scaled to this longer side."""
        sides = frame.shape[:2]
        height, width = (max(1, round(side * long_side / max(sides))) for side in sides)
        return cls(0, 0, sides[1], sides[0], (height, width))

    def around(self, boxes_P4: np.ndarray) -> "Region":
        """Return the part of this whole frame around boxes (x1, y1, x2, y2), unless that saves little."""
        sizes_P1 = (boxes_P4[:, 2:] - boxes_P4[:, :2]).max(1, keepdims=True)
        if not len(boxes_P4) or sizes_P1.min() <= 0:
            return self
        frame_2 = np.array([self.right, self.bottom])
        low_2 = np.maximum((boxes_P4[:, :2] - _MARGIN * sizes_P1).min(0), 0)
        high_2 = np.minimum((boxes_P4[:, 2:] + _MARGIN * sizes_P1).max(0), frame_2)
        scale = min(max(self.size) / frame_2.max(), _PERSON_PX / sizes_P1.min())
        input_2 = CELL * np.maximum(np.ceil((high_2 - low_2) * scale / CELL - _CELL_SLACK), _MIN_CELLS)
        if input_2.prod() > _MAX_SHARE * np.prod(self.size):
            return self
        sides_2 = np.clip(np.rint(input_2 / scale), 1, frame_2)
        corner_2 = np.rint(np.clip((low_2 + high_2 - sides_2) / 2, 0, frame_2 - sides_2))
        left, top, right, bottom = map(int, [*corner_2, *(corner_2 + sides_2)])
        width, height = map(int, np.clip(np.rint(sides_2 * scale), 1, input_2))
        return Region(left, top, right, bottom, (height, width))

    def has_lost(self, boxes_P4: np.ndarray, whole: "Region") -> bool:
        """Return whether the boxes found in this region show nobody, or somebody who is leaving it."""
        if self == whole:
            return False
        if not len(boxes_P4):
            return True
        edges_4 = np.array(self[:4])
        tolerance = _EDGE_PX * (self.right - self.left) / self.size[1]
        touches_edge_P4 = (boxes_P4 - edges_4) * [1, 1, -1, -1] < tolerance
        is_inner_edge_4 = edges_4 != whole[:4]
        return bool((touches_edge_P4 & is_inner_edge_4).any())

    def of(self, frame: np.ndarray) -> np.ndarray:
        """Cut this region out of a frame, without scaling it."""
        return frame[self.top : self.bottom, self.left : self.right]
