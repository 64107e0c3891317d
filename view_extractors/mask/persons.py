"""Masks of persons, and their union at the stored size.

A backend is a network whose results are :class:`~view_extractors.networks.persons.Persons` with masks, and a
subclass of :class:`PersonMask` that names it.
"""

from typing import Any

import numpy as np

from cocon.config.schema import MaskExtraction
from view_extractors.base import Extractor
from view_extractors.networks.persons import Persons


class PersonMask(Extractor):
    """Union of the persons' masks; zero everywhere in frames without one."""

    view = "mask"
    section = MaskExtraction

    def store(self, result: Any) -> bytes:
        """Encode the :meth:`confidence`; 255 is a probability of 1."""
        return self.encode(np.rint(255 * self.confidence(result)).astype(np.uint8)[:, :, None])

    def confidence(self, result: Any) -> np.ndarray:
        """Return the confidence (h, w) that each stored pixel shows a person.

        It is the maximum, over the persons, of the person's score times the mask's probability.

        A stored pixel holds the mean over its area of the bilinearly interpolated masks, which fade to zero
        within half a cell outside of their boxes.

        Args:
            result: persons with masks; a backend with other results overrides this method.
        """
        persons: Persons = result
        assert persons.masks_P is not None
        height, width = self.stored_size
        boxes_P4 = persons.boxes_P4 * np.array([width / self.frame_size[1], height / self.frame_size[0]] * 2)
        union_HW = np.zeros(self.stored_size)
        for (x1, y1, x2, y2), score, mask_MN in zip(boxes_P4, persons.scores_P, persons.masks_P, strict=True):
            rows_HM = _coverage(y1, y2, mask_MN.shape[0], height)
            columns_WN = _coverage(x1, x2, mask_MN.shape[1], width)
            np.maximum(union_HW, score * (rows_HM @ mask_MN @ columns_WN.T), out=union_HW)
        return union_HW


def _coverage(start: float, stop: float, cells: int, pixels: int) -> np.ndarray:
    """Return how much of each pixel [i, i + 1] comes from each cell of [start, stop], (pixels, cells).

    A cell's weight is a tent: 1 at its centre, 0 at the centres of its neighbours.
    """
    cell = max((stop - start) / cells, 1e-9)
    edges_E1 = (np.arange(pixels + 1)[:, None] - start) / cell - 0.5
    # t is the distance from the cell's centre; the weight left of it is the integral of the tent.
    t_EM = np.clip(edges_E1 - np.arange(cells), -1, 1)
    left_of_EM = 0.5 + t_EM - 0.5 * t_EM * np.abs(t_EM)
    result: np.ndarray = cell * np.diff(left_of_EM, axis=0)
    return result
