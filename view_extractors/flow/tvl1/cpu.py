"""TV-L1 on a CPU core, pair by pair."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from view_extractors.flow.tvl1.loops import iterate, linearise, mean_square_change, with_gradient
from view_extractors.flow.tvl1.scheme import Scheme


class Level(NamedTuple):
    """One level of a pyramid: the ``float32`` picture, and in ``pixels`` its :func:`with_gradient`."""

    picture_HW: np.ndarray
    pixels: np.ndarray


class Planes:
    """Flow, dual and data term at one level, in the layout of :mod:`~view_extractors.flow.tvl1.loops`.

    Attributes:
        flow: u and v.
        before: the flow before the last median filter.
        dual: the dual variables: x and y for u, then x and y for v.
        data: the linearised data term.
    """

    def __init__(self, height: int, width: int) -> None:
        self.height = height
        self.width = width
        self.flow = np.zeros((2, height + 1, width + 1), np.float32)
        self.before = np.zeros_like(self.flow)
        self.dual = np.zeros((4, height + 1, width + 1), np.float32)
        self.data = np.zeros((4, height, width + 1), np.float32)

    @property
    def flow_pixels(self) -> np.ndarray:
        """A view of u and v without the padding, (2, H, W)."""
        return self.flow[:, :-1, :-1]

    def start_from(self, coarser: Planes) -> None:
        """Scale up flow and dual of the coarser level."""
        factors = (self.width / coarser.width, self.height / coarser.height)
        for fine, coarse, factor in zip(self.flow_pixels, coarser.flow_pixels, factors, strict=True):
            fine[:] = self._scaled_up(coarse) * np.float32(factor)
        for fine, coarse in zip(self.dual[:, 1:, :-1], coarser.dual[:, 1:, :-1], strict=True):
            fine[:] = self._scaled_up(coarse)
        # No difference leads across the border.
        self.dual[0::2, :, -2:] = 0
        self.dual[1::2, -1] = 0

    def refine(self, first: Level, second: Level, scheme: Scheme, number: int) -> None:
        """Filter, warp and iterate until the flow converges, at this level of the pyramid (0: the finest)."""
        size = (self.height, self.width)
        theta = np.float32(scheme.theta)
        rate = np.float32(scheme.rate)
        for _ in range(scheme.warps_at(number)):
            self.flow, self.before = self.before, self.flow
            for old, new in zip(self.before, self.flow, strict=True):
                new[:-1, :-1] = cv2.medianBlur(old[:-1, :-1], scheme.median_filter)
            weight = np.float32(scheme.lambda_ * scheme.theta)
            linearise(first.picture_HW, second.pixels, *self.flow, self.width, weight, *self.data)
            flat = (array.reshape(len(array), -1) for array in (self.flow, self.dual, self.data))
            iterate(*flat, *size, theta, rate, scheme.iterations_at(number))
            if mean_square_change(self.flow, self.before, *size) < scheme.epsilon**2:
                break

    def _scaled_up(self, plane: np.ndarray) -> np.ndarray:
        return cv2.resize(plane, (self.width, self.height), interpolation=cv2.INTER_LINEAR)


def pyramid(picture_HW: np.ndarray, scheme: Scheme) -> list[Level]:
    """Return all pyramid levels of a ``uint8`` picture, the finest first."""
    pictures: list[np.ndarray] = [picture_HW.astype(np.float32)]
    for height, width in scheme.sizes(*picture_HW.shape)[1:]:
        pictures.append(cv2.resize(pictures[-1], (width, height), interpolation=cv2.INTER_LINEAR))
    return [Level(picture, with_gradient(picture)) for picture in pictures]


def flows(pictures_THW: np.ndarray, scheme: Scheme) -> Iterator[np.ndarray]:
    """Yield the flow between consecutive pictures, as ``float32`` (H, W, 2) in px."""
    for first, second in pairwise(pyramid(picture_HW, scheme) for picture_HW in pictures_THW):
        coarser: Planes | None = None
        for number in reversed(range(len(first))):
            planes = Planes(*first[number].picture_HW.shape)
            if coarser:
                planes.start_from(coarser)
            planes.refine(first[number], second[number], scheme, number)
            coarser = planes
        yield np.stack(list(planes.flow_pixels), axis=-1)
