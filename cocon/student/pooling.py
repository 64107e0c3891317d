"""Pools the student's maps and the optical flow of single frames: on a grid, and under its heatmaps.

Axes: N frames, C channels, K heatmaps, H x W cells. Places run from -1 to 1 across the frame.
"""

from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from cocon.student.maps import HEATMAP_SIDE, Maps

#: The middle map is pooled on a grid of so many cells along each side.
_SCENE_GRID = 3
#: The flow is pooled on a grid of so many cells along each side, which lies around the subject.
SUBJECT_GRID = 4
#: The centres of its outer cells lie this many standard deviations of the subject's heatmap from its centre.
_REACH = 1.3
#: No subject counts as smaller than this.
_LEAST_SIZE = 0.04
#: The flow is computed at this side, px.
_FLOW_SIDE = 96
_PLACES = np.linspace(-1, 1, HEATMAP_SIDE, dtype=np.float32)


class Parts(NamedTuple):
    """Where the K heatmaps of N frames lie.

    Attributes:
        weights_NKHW: each heatmap, sharpened and scaled to a sum of 1.
        presence_NK: its highest probability.
        centres_NK2: the x and y of its centre.
        sizes_N2: the standard deviations of x and y in the last heatmap, which shows the whole subject.
    """

    weights_NKHW: np.ndarray
    presence_NK: np.ndarray
    centres_NK2: np.ndarray
    sizes_N2: np.ndarray


def parts_in(heatmaps_NKHW: np.ndarray) -> Parts:
    """Locate heatmaps. One that shows nothing is spread over the whole frame."""
    weights_NKHW = heatmaps_NKHW**2 + 1e-5
    weights_NKHW /= weights_NKHW.sum((2, 3), keepdims=True)
    profiles_NK2W = np.stack([weights_NKHW.sum(2), weights_NKHW.sum(3)], 2)
    centres_NK2 = profiles_NK2W @ _PLACES
    variances_N2 = profiles_NK2W[:, -1] @ _PLACES**2 - centres_NK2[:, -1] ** 2
    sizes_N2 = np.sqrt(variances_N2.clip(0)) + _LEAST_SIZE
    return Parts(weights_NKHW, heatmaps_NKHW.max((2, 3)), centres_NK2, sizes_N2)


def scene_of(maps: Maps) -> np.ndarray:
    """Return the mean of the last map, and the middle one on a grid, (N, 960 + 9 * 112)."""
    grid_NCHW = _averaged(maps.middle, _SCENE_GRID)
    return np.hstack([maps.last.mean((2, 3)), grid_NCHW.reshape(len(grid_NCHW), -1)])


def appearance_of(maps: Maps, parts: Parts) -> np.ndarray:
    """Return the last map under the subject, and the middle one under each heatmap, (N, 960 + K * 112)."""
    subject_N1C = _under(parts.weights_NKHW[:, -1:], maps.last)
    parts_NKC = _under(parts.weights_NKHW, maps.middle) * np.sqrt(parts.presence_NK)[..., None]
    return np.hstack([subject_N1C[:, 0], parts_NKC.reshape(len(parts_NKC), -1)])


def regions_of(parts: Parts) -> np.ndarray:
    """Return the weights that the flow is pooled under: the heatmaps, then a grid, (N, K + 16, H, W)."""
    cells_G1 = np.linspace(-_REACH, _REACH, SUBJECT_GRID, dtype=np.float32)[:, None]
    cell_width = _REACH / (SUBJECT_GRID - 1)
    offsets_N2W = (_PLACES - parts.centres_NK2[:, -1, :, None]) / parts.sizes_N2[..., None]
    profiles_N2GW = np.exp(-((offsets_N2W[:, :, None] - cells_G1) ** 2) / (2 * cell_width**2)) + 1e-6
    profiles_N2GW /= profiles_N2GW.sum(3, keepdims=True)
    grid_NGGHW = np.einsum("nih,njw->nijhw", profiles_N2GW[:, 1], profiles_N2GW[:, 0])
    grid_NRHW = grid_NGGHW.reshape(len(grid_NGGHW), -1, HEATMAP_SIDE, HEATMAP_SIDE)
    return np.concatenate([parts.weights_NKHW, grid_NRHW], 1)


def speeds_in(frames_NHWC: np.ndarray, regions_MRHW: np.ndarray) -> np.ndarray:
    """Return how fast M = N - 1 frames move towards the next ones, in each of their R regions, (M, R, 4).

    The four directions are right, down, left and up. Speeds are the square roots of frame sides per pair,
    so that a slow movement counts beside a fast one. The median flow is taken for the camera's, and removed.

    The flow is DIS (Kroeger et al. 2016, arXiv 1603.03590), which takes a millisecond. On folds of four
    sets it served as well as TV-L1, and better than a head that had learned from TV-L1.
    """
    size = (_FLOW_SIDE, _FLOW_SIDE)
    greys = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames_NHWC]
    greys = [cv2.resize(grey, size, interpolation=cv2.INTER_AREA) for grey in greys]
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST)
    dis.setFinestScale(1)
    cells = (HEATMAP_SIDE, HEATMAP_SIDE)
    flows = []
    for grey, next_grey in pairwise(greys):
        flow_HW2 = dis.calc(grey, next_grey, None)  # type: ignore[call-overload]
        flows.append(cv2.resize(flow_HW2, cells, interpolation=cv2.INTER_AREA) / _FLOW_SIDE)
    flows_M2HW = np.array(flows).transpose(0, 3, 1, 2)
    flows_M2HW = flows_M2HW - np.median(flows_M2HW, (2, 3), keepdims=True)
    speeds_M4HW = np.sqrt(np.concatenate([flows_M2HW, -flows_M2HW], 1).clip(0))
    return _under(regions_MRHW, speeds_M4HW)


def mirrored_speeds(speeds_MR4: np.ndarray) -> np.ndarray:
    """Return what :func:`speeds_in` gives for the mirror image."""
    first_cell = speeds_MR4.shape[1] - SUBJECT_GRID**2
    cells_GG = first_cell + np.arange(SUBJECT_GRID**2).reshape(SUBJECT_GRID, SUBJECT_GRID)
    regions_R = np.r_[np.arange(first_cell), cells_GG[:, ::-1].ravel()]
    return speeds_MR4[:, regions_R][..., [2, 1, 0, 3]]


def _under(weights_NKHW: np.ndarray, x_NCHW: np.ndarray) -> np.ndarray:
    """Return the weighted means of a map, (N, K, C). The weights may be finer, and have sums of 1."""
    side = x_NCHW.shape[-1]
    coarse_NKHW = _averaged(weights_NKHW, side) * (HEATMAP_SIDE / side) ** 2
    weights_NKP = coarse_NKHW.reshape(len(x_NCHW), -1, side**2)
    x_NCP = x_NCHW.reshape(len(x_NCHW), -1, side**2)
    return np.asarray(weights_NKP @ x_NCP.transpose(0, 2, 1))


def _averaged(x_NCHW: np.ndarray, side: int) -> np.ndarray:
    """Shrink square maps to a side that divides theirs."""
    factor = x_NCHW.shape[-1] // side
    shrink_SW = np.repeat(np.eye(side, dtype=np.float32), factor, axis=1) / factor
    return np.asarray(shrink_SW @ x_NCHW @ shrink_SW.T)
