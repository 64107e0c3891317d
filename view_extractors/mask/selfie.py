"""The mask view by MediaPipe's selfie segmentation, in squares around the persons that MoveNet finds.

The network (MediaPipe 0.10.21, model card "Selfie Segmentation" of 2021, Apache-2.0) is a small MobileNetV3
that separates all persons of a 256-pixel picture from what is behind them. It expects persons who fill the
picture; hence the squares.
"""

import math
from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np

from cocon.config.schema import MovenetParameters
from cocon.files import assets
from view_extractors.base import EARLY_SIDE, Once, Resources, resize
from view_extractors.mask.persons import PersonMask
from view_extractors.networks.litert import LiteRt, on_cpu
from view_extractors.networks.movenet import MoveNet, reads_detail
from view_extractors.networks.persons import Persons

_PX = 256
#: memory that a GPU needs for a picture, per pixel; some four times what torch holds on a CPU
_BYTES_PER_PIXEL = 200
_WEIGHTS = "mediapipe 0.10.21: selfie_segmentation.tflite"


class SelfieMask(PersonMask):
    """Union of the masks around all persons; zero everywhere in frames without one."""

    backend = "selfie"
    network = MoveNet

    @property
    def options(self) -> MovenetParameters:
        """The options of MoveNet, which finds the persons."""
        options: MovenetParameters = self.settings.selfie.movenet
        return options

    @property
    def reads_detail(self) -> bool:
        """Whether persons are found in large frames, or the masks are stored finely."""
        return reads_detail(self.options) or 2 * self.settings.short_side > EARLY_SIDE

    @property
    def parameters(self) -> dict[str, Any]:
        """Everything that the stored bytes depend on; the weights of both networks."""
        return {**super().parameters, "weights": f"{_WEIGHTS}; {MoveNet.weights}"}

    def prepare(self, resources: Resources) -> None:
        """Load the network."""
        super().prepare(resources)
        file = assets.fetch("selfie")
        # Maps pictures to the probability of a person at each pixel, float32 (256, 256).
        if resources.device == "cuda":
            from view_extractors.networks.tflite import on_gpu

            self._masks = on_gpu(file, resources, lambda net, x: net(x / 255)[0][..., 0], _BYTES_PER_PIXEL)
        else:
            self._masks = on_cpu(file, resources.threads, _mask)

    def start(self, height: int, width: int) -> None:
        """Start a new video."""
        super().start(height, width)
        self._once = Once()

    def process(self, batch: Sequence[Persons]) -> list[Persons]:
        """Return the squares around the persons of each frame, with masks."""
        return self._once(self._segmented, batch)

    def _segmented(self, batch: Sequence[Persons]) -> list[Persons]:
        squares = [squares_around(persons.boxes_P4, self.settings.selfie.margin) for persons in batch]
        parts = [
            cut_out(persons.frame, square_4)
            for persons, squares_P4 in zip(batch, squares, strict=True)
            for square_4 in squares_P4
        ]
        masks = iter(self._masks(parts))
        return [
            Persons(
                squares_P4.astype(np.float32),
                np.ones(len(squares_P4), np.float32),
                masks_P=[self._as_fine_as_stored(next(masks), square_4) for square_4 in squares_P4],
            )
            for squares_P4 in squares
        ]

    def _as_fine_as_stored(self, mask_HW: np.ndarray, square_4: np.ndarray) -> np.ndarray:
        """Shrink a mask to at most two cells per stored pixel; more are invisible, and slow to draw."""
        side = (square_4[2] - square_4[0]) * self.stored_size[0] / self.frame_size[0]
        cells = min(_PX, 2 * math.ceil(side))
        return resize(mask_HW, (cells, cells))


def squares_around(boxes_P4: np.ndarray, margin: float) -> np.ndarray:
    """Return integer squares (P, 4) around boxes, with ``margin`` times the boxes' longer sides."""
    sides_P = np.maximum(np.rint(margin * (boxes_P4[:, 2:] - boxes_P4[:, :2]).max(axis=1)), 1)
    corners_P2 = np.rint((boxes_P4[:, :2] + boxes_P4[:, 2:] - sides_P[:, None]) / 2)
    return np.concatenate([corners_P2, corners_P2 + sides_P[:, None]], axis=1).astype(int)


def cut_out(frame: np.ndarray | None, square_4: np.ndarray) -> np.ndarray:
    """Cut a square out of an RGB frame, as ``uint8`` (256, 256, 3); it is black outside the frame."""
    assert frame is not None
    height, width = frame.shape[:2]
    x1, y1, x2, y2 = map(int, square_4)
    inside = frame[max(y1, 0) : max(y2, 0), max(x1, 0) : max(x2, 0)]
    if not inside.size:
        return np.zeros((_PX, _PX, 3), np.uint8)
    above, below, left, right = (max(outside, 0) for outside in (-y1, y2 - height, -x1, x2 - width))
    return resize(cv2.copyMakeBorder(inside, above, below, left, right, cv2.BORDER_CONSTANT), (_PX, _PX))


def _mask(network: LiteRt, picture: np.ndarray) -> np.ndarray:
    return network(picture / np.float32(255))[1, _PX, _PX, 1][0, :, :, 0]
