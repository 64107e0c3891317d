"""The part of a frame in which known persons are looked for: a network's time grows with its pixels."""

from typing import NamedTuple, Self

import numpy as np

#: sides of the network's input are multiples of it, px
CELL = 32
#: room to move in around a person, as a share of the longer side of their box
_MARGIN = 0.2
#: px of the network's input that the smallest person keeps, if the whole frame gives them as many
_PERSON = 112
#: cells along a side of the input, at least; and the share of a cell that the margin may give up
_FEWEST_CELLS, _SPARED = 3, 0.2
#: share of the whole frame's pixels above which a part saves too little
_MOST = 0.75
#: px of the network's input from an edge within which a box counts as cut off
_EDGE = 1.6


class Region(NamedTuple):
    """A rectangle of a frame (px), and the height and width (px) to which it is scaled for the network."""

    left: int
    top: int
    right: int
    bottom: int
    size: tuple[int, int]

    @classmethod
    def whole(cls, frame: np.ndarray, long_side: int) -> Self:
        """All of a frame, with this longer side."""
        sides = frame.shape[:2]
        height, width = (max(1, round(side * long_side / max(sides))) for side in sides)
        return cls(0, 0, sides[1], sides[0], (height, width))

    def around(self, boxes_P4: np.ndarray) -> "Region":
        """The part of a whole frame around boxes x1, y1, x2, y2; the frame itself if that saves little."""
        sizes_P1 = (boxes_P4[:, 2:] - boxes_P4[:, :2]).max(1, keepdims=True)
        if not len(boxes_P4) or sizes_P1.min() <= 0:
            return self
        frame_2 = np.array([self.right, self.bottom])
        low_2 = np.maximum((boxes_P4[:, :2] - _MARGIN * sizes_P1).min(0), 0)
        high_2 = np.minimum((boxes_P4[:, 2:] + _MARGIN * sizes_P1).max(0), frame_2)
        scale = min(max(self.size) / frame_2.max(), _PERSON / sizes_P1.min())
        input_2 = CELL * np.maximum(np.ceil((high_2 - low_2) * scale / CELL - _SPARED), _FEWEST_CELLS)
        if input_2.prod() > _MOST * np.prod(self.size):
            return self
        sides_2 = np.clip(np.rint(input_2 / scale), 1, frame_2)
        corner_2 = np.rint(np.clip((low_2 + high_2 - sides_2) / 2, 0, frame_2 - sides_2))
        left, top, right, bottom = map(int, [*corner_2, *(corner_2 + sides_2)])
        width, height = map(int, np.clip(np.rint(sides_2 * scale), 1, input_2))
        return Region(left, top, right, bottom, (height, width))

    def has_lost(self, boxes_P4: np.ndarray, whole: "Region") -> bool:
        """Whether the boxes that were found in it show nobody, or somebody who is leaving it."""
        edges_4, near = np.array(self[:4]), _EDGE * (self.right - self.left) / self.size[1]
        reaches_P4 = (boxes_P4 - edges_4) * [1, 1, -1, -1] < near
        return self != whole and (not len(boxes_P4) or bool((reaches_P4 & (edges_4 != whole[:4])).any()))

    def of(self, frame: np.ndarray) -> np.ndarray:
        """Its pixels, not scaled."""
        return frame[self.top : self.bottom, self.left : self.right]
