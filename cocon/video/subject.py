"""The size and shape of a video's subject: in one frame, and as statistics that a model stores."""

from dataclasses import dataclass
from typing import NamedTuple, Self

import cv2
import numpy as np


@dataclass(frozen=True)
class Subject:
    """Statistics of the animal, person or object in the training frames.

    Attributes:
        sizes: a small, the median and a large :attr:`Outline.size`.
        elongations: a small, the median and a large :attr:`Outline.elongation`.
        stretch: how much more elongated it is when horizontal, or None if it hardly turns.
        contrast: its colour minus that of the surrounding floor, in RGB levels of 255. It is None unless
            crops follow its mask.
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
        across: its orientation, from 1 for horizontal to -1 for vertical.
    """

    size: float = 0.0
    elongation: float = 0.0
    across: float = 0.0

    @classmethod
    def of_mask(cls, mask_HW: np.ndarray) -> Self:
        """Measure the largest connected region of a ``uint8`` mask."""
        foreground_HW = (mask_HW > 127).view(np.uint8)
        left, top, width, height = cv2.boundingRect(foreground_HW)
        if not width:
            return cls()
        regions_HW = cv2.connectedComponents(foreground_HW[top : top + height, left : left + width])[1]
        largest_region = np.bincount(regions_HW[regions_HW > 0]).argmax()
        points_N2 = np.argwhere(regions_HW == largest_region)[:, ::-1]
        return cls.of_points(points_N2, 1)._replace(size=len(points_N2) ** 0.5 / min(mask_HW.shape))

    @classmethod
    def of_points(cls, points_N2: np.ndarray, side: float) -> Self:
        """Measure points (x, y) in a picture whose shorter side is ``side`` pixels."""
        # As complex numbers, their mean square has twice the angle of the principal axis.
        offsets_N = (points_N2 - points_N2.mean(0)) @ [1, 1j]
        # A pixel has a variance of its own, so that a line has a width.
        variance = np.mean(np.abs(offsets_N) ** 2) + 1 / 6
        axis = np.mean(offsets_N**2)
        return cls(variance**0.5 / side, np.arctanh(abs(axis) / variance), np.cos(np.angle(axis)))
