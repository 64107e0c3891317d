"""What a model remembers of its subject, and the outline by which a subject is measured."""

from dataclasses import dataclass
from typing import NamedTuple, Self

import cv2
import numpy as np


@dataclass(frozen=True)
class Subject:
    """The animal, person or object in the frames of a training.

    Attributes:
        sizes: a small, the median and a large :attr:`Outline.size`.
        elongations: the same of :attr:`Outline.elongation`.
        stretch: how much more elongated it is while it lies across the picture; None: it hardly turns.
        contrast: its colour less that of the floor around it, RGB levels of 255; None: crops do not follow
            its mask.
    """

    sizes: tuple[float, float, float]
    elongations: tuple[float, float, float]
    stretch: float | None = None
    contrast: tuple[float, float, float] | None = None


class Outline(NamedTuple):
    """The subject in one frame; all zero if there is none.

    Attributes:
        size: the root of its area, or the spread of its keypoints, in shorter sides of the picture.
        elongation: the logarithm of its length over its width.
        across: from 1 where it lies across the picture to -1 where it is upright.
    """

    size: float = 0.0
    elongation: float = 0.0
    across: float = 0.0

    @classmethod
    def of_mask(cls, mask_HW: np.ndarray) -> Self:
        """That of the largest region of a ``uint8`` mask."""
        shown_HW = (mask_HW > 127).view(np.uint8)
        left, top, width, height = cv2.boundingRect(shown_HW)
        if not width:
            return cls()
        regions_HW = cv2.connectedComponents(shown_HW[top : top + height, left : left + width])[1]
        points_N2 = np.argwhere(regions_HW == np.bincount(regions_HW[regions_HW > 0]).argmax())[:, ::-1]
        return cls.of_points(points_N2, 1)._replace(size=len(points_N2) ** 0.5 / min(mask_HW.shape))

    @classmethod
    def of_points(cls, points_N2: np.ndarray, side: float) -> Self:
        """That of points (x, y) in a picture of this shorter side, px."""
        offsets_N = (points_N2 - points_N2.mean(0)) @ [1, 1j]
        # A pixel has a variance of its own, so that a line has a width.
        variance, axis = np.mean(np.abs(offsets_N) ** 2) + 1 / 6, np.mean(offsets_N**2)
        return cls(variance**0.5 / side, np.arctanh(abs(axis) / variance), np.cos(np.angle(axis)))
