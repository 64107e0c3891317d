"""The part of some frames that an encoder sees, before any pixel of it is copied, drawn or scaled.

Needs no torch.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Self, TypeAlias

import numpy as np

from cocon.data.cropping import Crop, scaled
from cocon.registry.views import view_named
from cocon.shards.codecs import compiled, render_heatmaps, summed_heatmaps
from cocon.shards.format import KEYPOINT_SHAPE


@dataclass(frozen=True)
class Keypoints:
    """Frames of pose whose heatmaps are not drawn yet; see :func:`~cocon.shards.codecs.render_heatmaps`.

    Attributes:
        points_FPJ3: x and y as fractions of the picture, and the score. A frame with fewer than P persons is
            filled up with scores of 0.
        height: of the heatmaps, px.
        width: of the heatmaps, px.
        sigma: the standard deviation of their Gaussians, px.
    """

    points_FPJ3: np.ndarray
    height: int
    width: int
    sigma: float

    @classmethod
    def of_frames(cls, frames: Sequence[np.ndarray], height: int, width: int, sigma: float) -> Self:
        """Gather the persons (P, 17, 3) of each frame."""
        points_FPJ3 = np.zeros((len(frames), max(map(len, frames)), *KEYPOINT_SHAPE))
        for points_PJ3, persons_PJ3 in zip(points_FPJ3, frames, strict=True):
            points_PJ3[: len(persons_PJ3)] = persons_PJ3
        return cls(points_FPJ3, height, width, sigma)

    @property
    def shape(self) -> tuple[int, int, int, int]:
        """That of the heatmaps, (F, H, W, J)."""
        return len(self.points_FPJ3), self.height, self.width, KEYPOINT_SHAPE[0]

    @property
    def nbytes(self) -> int:
        """The memory that the keypoints take."""
        return self.points_FPJ3.nbytes

    def __getitem__(self, rows: np.ndarray) -> Self:
        return replace(self, points_FPJ3=self.points_FPJ3[rows])

    def cropped(self, crop: Crop) -> Self:
        """Return the keypoints whose heatmaps are this part of the present ones."""
        in_px_FPJ3 = self.points_FPJ3 * [self.width, self.height, 1] - [crop.left, crop.top, 0]
        points_FPJ3 = in_px_FPJ3 / [crop.width, crop.height, 1]
        return replace(self, points_FPJ3=points_FPJ3, height=crop.height, width=crop.width)

    def drawn(self) -> np.ndarray:
        """Return the heatmaps, ``uint8`` (F, H, W, J)."""
        return render_heatmaps(*self._persons(), self.height, self.width, self.sigma)

    def summed(self) -> np.ndarray:
        """Return the sum of the heatmaps over frames and joints, (H, W)."""
        return summed_heatmaps(*self._persons(), self.height, self.width, self.sigma)

    def _persons(self) -> tuple[np.ndarray, list[int]]:
        frames, persons = self.points_FPJ3.shape[:2]
        return self.points_FPJ3.reshape(-1, *KEYPOINT_SHAPE), [persons] * frames


#: Decoded ``uint8`` pictures (F, H, W, C), or keypoints in their place.
Frames: TypeAlias = np.ndarray | Keypoints


@dataclass(frozen=True)
class Cutout:
    """One view of a clip.

    Attributes:
        frames: include those of the clip; they are not written to.
        rows_T: the place of each of the clip's frames among these.
        crop: the part of them that the encoder sees.
        size: the side of the square that this part is scaled to, px.
    """

    frames: Frames
    rows_T: np.ndarray
    crop: Crop
    size: int

    @classmethod
    def whole(cls, squares_THWC: np.ndarray) -> Self:
        """Return pictures that need no further crop."""
        count, size = squares_THWC.shape[:2]
        return cls(squares_THWC, np.arange(count), Crop(0, 0, size, size), size)

    @property
    def is_scaled(self) -> bool:
        """Whether the crop has another size than the result."""
        return (self.crop.height, self.crop.width) != (self.size, self.size)

    def pixels(self) -> np.ndarray:
        """Return the clip, ``uint8`` (T, size, size, C)."""
        if isinstance(self.frames, Keypoints):
            return scaled(self.frames[self.rows_T].cropped(self.crop).drawn(), self.size)
        return scaled(self.crop.of(self.frames)[self.rows_T], self.size)


def best_crop(frames: Frames, rows_T: np.ndarray, view: str, crops: Sequence[Crop]) -> Crop:
    """Return the crop with the most content per pixel (the first among equals), for mostly empty views.

    Content is |flow| or intensity, averaged over the frames in ``rows_T``.
    """
    _, height, width, channels = frames.shape
    if isinstance(frames, Keypoints):
        total_HW = frames[rows_T].summed()
    else:
        total_HWC = np.zeros((height, width, channels), np.min_scalar_type(255 * len(rows_T)))
        frames_FX = frames.reshape(len(frames), -1)
        compiled(_add_distances)(frames_FX, rows_T, np.uint8(view_named(view).zero), total_HWC.reshape(-1))
        total_HW = np.einsum("hwc->hw", total_HWC, dtype=np.uint32)  # `sum` is slow along a short axis
    content_1HW = total_HW[None] / np.float64(len(rows_T) * channels)
    return crops[int(np.argmax([crop.of(content_1HW).mean() for crop in crops]))]


def _add_distances(frames_FX: np.ndarray, rows_T: np.ndarray, zero: np.uint8, total_X: np.ndarray) -> None:
    """Add how far the values of some ``uint8`` frames are from ``zero``."""
    for row in rows_T:
        frame_X = frames_FX[row]
        for x in range(len(total_X)):
            total_X[x] += np.uint8(max(frame_X[x], zero) - min(frame_X[x], zero))
