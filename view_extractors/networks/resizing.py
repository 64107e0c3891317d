"""Scales and crops frames for the networks.

On a CPU this is OpenCV's and Pillow's work. On a GPU the frames go there once, as bytes, and torch scales
them with the same filters; the results differ by rounding.
"""

from __future__ import annotations

import functools
import importlib
import itertools
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeAlias

import cv2
import numpy as np

from view_extractors.base import resize
from view_extractors.networks.devices import is_gpu, upload

if TYPE_CHECKING:
    import torch

#: OpenCV ignores a source pixel that overlaps a target pixel by less than this fraction.
_LEAST_PART = 1e-3
#: Frames of ``uint8`` (H, W, 3): arrays for a CPU, or one tensor on a GPU.
Frames: TypeAlias = "Sequence[np.ndarray] | torch.Tensor"


def scaled(frames: Sequence[np.ndarray], size: tuple[int, int], device: torch.device) -> torch.Tensor:
    """Scale RGB frames of one size to ``size`` (h, w), as :func:`view_extractors.base.resize` does.

    Returns:
        ``float32`` (B, 3, h, w) on the device: whole numbers, 0 .. 255.
    """
    if not is_gpu(device):
        return upload([resize(frame, size) for frame in frames], device).float()
    return rounded(resized(upload(frames, device).float(), size, by_area=size[0] < frames[0].shape[0]))


def scaled_by_pillow(
    frames: Sequence[np.ndarray], size: tuple[int, int], device: torch.device
) -> torch.Tensor:
    """Scale frames like :func:`scaled`, but with Pillow's BILINEAR filter, which antialiases."""
    from torch.nn.functional import interpolate

    if not is_gpu(device):
        pillow = importlib.import_module("PIL.Image")  # comes with Detectron2
        pictures = (pillow.fromarray(np.ascontiguousarray(frame)) for frame in frames)
        return upload(
            [np.asarray(picture.resize(size[::-1], pillow.BILINEAR)) for picture in pictures], device
        ).float()
    x_BCHW = upload(frames, device).float()
    # As Pillow does it: first the rows, rounded to grey levels, and then the columns.
    for step_size in ((x_BCHW.shape[2], size[1]), size):
        x_BCHW = rounded(interpolate(x_BCHW, step_size, mode="bilinear", antialias=True))
    return x_BCHW


def resized(x_BCHW: torch.Tensor, size: tuple[int, int], by_area: bool) -> torch.Tensor:
    """Scale planes on their device, with the filter of OpenCV's INTER_AREA or INTER_LINEAR.

    Args:
        x_BCHW: ``float32``.
        size: (h, w) of the result.
        by_area: INTER_AREA, which is for pictures that shrink.
    """
    if x_BCHW.shape[2:] == size:
        return x_BCHW
    rows, columns = (
        resize_weights(source, target, by_area, x_BCHW.device)
        for source, target in zip(x_BCHW.shape[2:], size, strict=True)
    )
    return rows @ x_BCHW @ columns.T


def cut_out(
    frames: Frames, frame_N: np.ndarray, to_frame_N23: np.ndarray, size: tuple[int, int]
) -> torch.Tensor:
    """Crop frames by affine maps on their device, bilinearly; crops are black outside the frame.

    Args:
        frames: the frames, all of one size.
        frame_N: the index of each crop's frame.
        to_frame_N23: from pixel indices (x, y) of the crop to those of the frame.
        size: (h, w) of the crops.

    Returns:
        ``float32`` (N, C, h, w): whole numbers, 0 .. 255.
    """
    import torch

    if not isinstance(frames, torch.Tensor):
        maps = zip(frame_N, to_frame_N23, strict=True)
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        crops = [cv2.warpAffine(frames[i], to_frame, size[::-1], flags=flags) for i, to_frame in maps]
        return upload(crops, torch.device("cpu")).float()
    device = frames.device
    height, width = frames.shape[1:3]
    maps_N23 = torch.from_numpy(np.asarray(to_frame_N23, np.float32)).to(device)
    first_N11 = torch.from_numpy(np.asarray(frame_N, np.int64)).to(device)[:, None, None] * (height * width)
    row_H1 = torch.arange(size[0], device=device)[:, None]
    column_W = torch.arange(size[1], device=device)
    x_NHW, y_NHW = (
        m_N3[:, 0, None, None] * column_W + m_N3[:, 1, None, None] * row_H1 + m_N3[:, 2, None, None]
        for m_N3 in maps_N23.unbind(1)
    )
    # One pixel per row, as they are in memory.
    pixels_PC = frames.flatten(0, 2)
    result_NHWC = pixels_PC.new_zeros((*x_NHW.shape, pixels_PC.shape[1]), dtype=torch.float32)
    left_NHW = x_NHW.floor()
    top_NHW = y_NHW.floor()
    for row_NHW, column_NHW in itertools.product((top_NHW, top_NHW + 1), (left_NHW, left_NHW + 1)):
        inside_NHW = (column_NHW >= 0) & (column_NHW < width) & (row_NHW >= 0) & (row_NHW < height)
        weight_NHW = (1 - (x_NHW - column_NHW).abs()) * (1 - (y_NHW - row_NHW).abs()) * inside_NHW
        place_NHW = row_NHW.clamp(0, height - 1).long() * width + column_NHW.clamp(0, width - 1).long()
        result_NHWC += weight_NHW[..., None] * pixels_PC[first_N11 + place_NHW]
    return rounded(result_NHWC).permute(0, 3, 1, 2)


def rounded(x: torch.Tensor) -> torch.Tensor:
    """Round to whole grey levels; halves go up, as in OpenCV and Pillow."""
    return (x + 0.5).floor()


@functools.lru_cache(maxsize=16)
def resize_weights(source: int, target: int, by_area: bool, device: torch.device) -> torch.Tensor:
    """Return the matrix that resizes one axis from ``source`` to ``target`` pixels as OpenCV does.

    Args:
        source: pixels along one side.
        target: pixels along that side of the result.
        by_area: use INTER_AREA in place of INTER_LINEAR.
        device: the device of the matrix.

    Returns:
        ``float32`` (target, source).
    """
    import torch

    scale = source / target
    pixel = np.arange(source)
    if by_area:
        begin = np.arange(target)[:, None] * scale
        end = np.minimum(begin + scale, source)
        part = np.clip(np.minimum(end, pixel + 1) - np.maximum(begin, pixel), 0, 1)
        weights = np.where(part > _LEAST_PART, part, 0) / (end - begin)
    else:
        centre = np.clip((np.arange(target) + 0.5) * scale - 0.5, 0, source - 1)[:, None]
        weights = np.clip(1 - np.abs(centre - pixel), 0, None)
    return torch.from_numpy(weights.astype(np.float32)).to(device)
