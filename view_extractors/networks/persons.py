"""The persons that a network finds in a frame, and the conversion of R-CNN detections to them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import numpy as np

from view_extractors.networks.devices import is_gpu

if TYPE_CHECKING:
    import torch

#: how far annotators differ in a keypoint, as a fraction of the root of the person's area: sigma of COCO
_SIGMAS_J = (
    np.array([26, 25, 25, 35, 35, 79, 79, 72, 72, 62, 62, 107, 107, 87, 87, 89, 89], np.float32) / 1000
)
#: area of a person relative to that of the box, as is usual where there is no mask
_AREA = 0.53


@dataclass(frozen=True)
class Persons:
    """The P persons in one frame, best first, or in the order of their first frames; P may be 0.

    Coordinates are px of the decoded frame, with the corner of the first pixel at (0, 0).

    Attributes:
        boxes_P4: float32 (P, 4), x1, y1, x2, y2.
        scores_P: float32 (P,), certainty in [0, 1] that there is a person.
        keypoints_PJ3: float32 (P, 17, 3), COCO keypoints as x, y and the certainty in [0, 1] of the keypoint,
            given that there is a person. None: the network finds none.
        masks_P: P arrays float32 (m, n), probabilities in m x n equal cells of each box. None: no masks.
        frame: the RGB frame, where a second network looks at the persons. None: nothing needs it.
    """

    boxes_P4: np.ndarray
    scores_P: np.ndarray
    keypoints_PJ3: np.ndarray | None = None
    masks_P: Sequence[np.ndarray] | None = None
    frame: np.ndarray | None = None


def by_frame(
    found: Persons, counts: Sequence[int], frame: Sequence[int], size: Sequence[int]
) -> list[Persons]:
    """Split the concatenated persons of several frames by frame, and scale them to px of the frames.

    Args:
        found: all persons, with coordinates in px of the network's input.
        counts: how many of them each frame has.
        frame: shape of the frames.
        size: height and width of the network's input.
    """
    scale_2 = np.array([frame[1] / size[1], frame[0] / size[0]], np.float32)
    scale_3 = np.append(scale_2, np.float32(1))
    scale_4 = np.tile(scale_2, 2)
    return [
        Persons(
            found.boxes_P4[begin:end] * scale_4,
            found.scores_P[begin:end],
            None if found.keypoints_PJ3 is None else found.keypoints_PJ3[begin:end] * scale_3,
            None if found.masks_P is None else found.masks_P[begin:end],
        )
        for begin, end in pairwise(np.cumsum([0, *counts]))
    ]


def best_persons(
    labels: Sequence[torch.Tensor], fields: Sequence[Sequence[torch.Tensor]], person: int, limit: int
) -> tuple[list[int], list[torch.Tensor]]:
    """Select the best persons among the detections of each of several frames.

    Args:
        labels: the classes of each frame's detections, best first.
        fields: what else is known of them, such as boxes and scores; each with a tensor per frame.
        person: the label of persons.
        limit: the largest number of persons per frame.

    Returns:
        How many there are in each frame; and each field for the persons of all frames, on the device.
    """
    import torch

    # Chosen on the CPU, after one copy: on the device, each frame would wait for the number of its persons.
    is_person_A = torch.cat(list(labels)).cpu().numpy() == person
    ends = np.cumsum([0, *map(len, labels)])
    places = [begin + np.flatnonzero(is_person_A[begin:end])[:limit] for begin, end in pairwise(ends)]
    places_P = torch.from_numpy(np.concatenate(places)).to(labels[0].device)
    counts = [len(frame_places) for frame_places in places]
    return counts, [torch.cat(list(field))[places_P] for field in fields]


def keypoint_certainty(logits_PJMN: np.ndarray, boxes_P4: np.ndarray, points_PJ2: np.ndarray) -> np.ndarray:
    """Return the confidence of keypoints, from heatmaps that were trained with a softmax over their cells.

    The logits themselves have no meaning (a constant added to them does not change the softmax), and the
    probability of the best cell is small where annotators cannot place a keypoint to the cell. This is the
    expectation, over the softmax, of COCO's object keypoint similarity: exp(-d² / (2 area (2 sigma)²)) for a
    keypoint at distance d from its predicted position.

    Args:
        logits_PJMN: heatmaps of m x n equal cells of each box.
        boxes_P4: x1, y1, x2, y2, px.
        points_PJ2: predicted positions of the keypoints, px.

    Returns:
        float32 (P, J) in [0, 1].
    """
    row_M, column_N = map(np.arange, logits_PJMN.shape[2:])
    likeness_PJM, likeness_PJN = map(np.exp, _exponents(boxes_P4, points_PJ2, row_M, column_N, _SIGMAS_J))
    weight_PJMN = np.exp(logits_PJMN - logits_PJMN.max(axis=(2, 3), keepdims=True))
    expected_PJ = np.einsum("pjmn,pjm,pjn->pj", weight_PJMN, likeness_PJM, likeness_PJN, optimize=True)
    result: np.ndarray = (expected_PJ / weight_PJMN.sum(axis=(2, 3))).astype(np.float32)
    return result


def with_certainty(logits_PJMN: torch.Tensor, boxes_P4: torch.Tensor, points_PJ2: torch.Tensor) -> np.ndarray:
    """Append :func:`keypoint_certainty` to keypoints; the heatmaps, 200 kB a person, stay on a GPU.

    Args:
        logits_PJMN: heatmaps, on the device.
        boxes_P4: x1, y1, x2, y2, px, on any device.
        points_PJ2: predicted positions of the keypoints, px, on the device.

    Returns:
        float32 (P, J, 3): x, y, certainty.
    """
    import torch

    if is_gpu(logits_PJMN.device):
        scores_PJ = _certainty_in_torch(logits_PJMN, boxes_P4.to(logits_PJMN.device), points_PJ2)
    else:
        scores = keypoint_certainty(logits_PJMN.numpy(), boxes_P4.numpy(), points_PJ2.numpy())
        scores_PJ = torch.from_numpy(scores)
    return torch.cat([points_PJ2, scores_PJ[:, :, None]], dim=2).cpu().numpy()


def _certainty_in_torch(
    logits_PJMN: torch.Tensor, boxes_P4: torch.Tensor, points_PJ2: torch.Tensor
) -> torch.Tensor:
    """Compute :func:`keypoint_certainty` on the device of the heatmaps."""
    import torch

    row_M, column_N = (torch.arange(n, device=logits_PJMN.device) for n in logits_PJMN.shape[2:])
    sigmas_J = torch.from_numpy(_SIGMAS_J).to(logits_PJMN.device)
    likeness_PJM, likeness_PJN = map(torch.exp, _exponents(boxes_P4, points_PJ2, row_M, column_N, sigmas_J))
    probability_PJMN = logits_PJMN.flatten(2).softmax(dim=2).view_as(logits_PJMN)
    expected_PJM = (probability_PJMN * likeness_PJN[:, :, None]).sum(dim=3)
    return (expected_PJM * likeness_PJM).sum(dim=2)


def _exponents(boxes_P4: Any, points_PJ2: Any, row_M: Any, column_N: Any, sigmas_J: Any) -> tuple[Any, Any]:
    """Return the exponent of the similarity in two terms, (P, J, M) of rows and (P, J, N) of columns.

    The arguments are either all NumPy arrays or all tensors.
    """
    x1_P, y1_P, x2_P, y2_P = boxes_P4.T
    x_PN = x1_P[:, None] + (x2_P - x1_P)[:, None] * (column_N + 0.5) / len(column_N)
    y_PM = y1_P[:, None] + (y2_P - y1_P)[:, None] * (row_M + 0.5) / len(row_M)
    area_P = (_AREA * (x2_P - x1_P) * (y2_P - y1_P)).clip(min=1e-9)
    tolerance_PJ1 = (2 * area_P[:, None] * (2 * sigmas_J) ** 2)[:, :, None]
    dy_PJM = y_PM[:, None] - points_PJ2[:, :, 1:]
    dx_PJN = x_PN[:, None] - points_PJ2[:, :, :1]
    return -(dy_PJM**2) / tolerance_PJ1, -(dx_PJN**2) / tolerance_PJ1
