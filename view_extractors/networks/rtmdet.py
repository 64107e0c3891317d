"""RTMDet: boxes of the persons in a frame.

Lyu et al., "RTMDet: An empirical study of designing real-time object detectors" (2022), in MMDetection's
implementation, with its published weights for the 80 classes of COCO.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import cv2
import numpy as np

from view_extractors.networks.devices import half_precision, in_parts, upload
from view_extractors.networks.openmmlab import OpenMMLabNetwork
from view_extractors.networks.persons import Persons
from view_extractors.networks.resizing import Frames, resized, rounded

if TYPE_CHECKING:
    import torch

PERSON = 0
#: the frame's longer side is scaled to so many px, and the rest of the input is filled with grey
INPUT_PX = 640
GREY = 114
STRIDES = (8, 16, 32)
#: of two boxes that overlap by more than this (intersection over union), the better one is kept
OVERLAP = 0.65
#: layers that give logits and distances; a distance is a layer's output times the stride
_FLOAT32 = ("rtm_cls", "rtm_reg")
#: memory for a picture: tensors take 43 MB in half precision (counted on a CPU), and convolutions need room
_BYTES = 120 << 20


class Rtmdet:
    """A person detector.

    Args:
        size: ``tiny`` or ``m``.
        score: boxes below this score are left out.
        persons: largest number of boxes per frame.
        device: where it runs.
        padding: ``square`` or ``rectangle``, see :func:`letterbox`.
    """

    def __init__(
        self, size: str, score: float, persons: int, device: torch.device, padding: str = "square"
    ) -> None:
        config = f"rtmdet/rtmdet_{size}_8xb32-300e_coco.py"
        self._network = OpenMMLabNetwork("mmdet", config, f"rtmdet-{size}", device, _FLOAT32)
        self._score = score
        self._persons = persons
        self._device = device
        self._padding = padding

    def __call__(self, frames: Frames) -> list[Persons]:
        """Return the persons in RGB frames of one size: without keypoints, best first."""
        parts = in_parts(frames, self._device, _BYTES)
        return [persons for part in parts for persons in self._detect(part)]

    def _detect(self, frames: Frames) -> list[Persons]:
        import torch

        height, width = frames[0].shape[:2]
        padded_BCHW, scale_2 = letterbox(frames, self._padding)
        with torch.inference_mode():
            module = self._network.module
            x_BCHW = self._network.normalise(padded_BCHW)
            with half_precision(self._device):
                scores_levels, distances_levels = module.bbox_head(module.extract_feat(x_BCHW))
            boxes_BA4, scores_BA = decode(scores_levels, distances_levels)
            boxes_BA4 = boxes_BA4 / torch.tensor(np.tile(scale_2, 2), device=boxes_BA4.device)
            limit_4 = torch.tensor([width, height] * 2, device=boxes_BA4.device)
            boxes_BA4 = boxes_BA4.clamp(min=0).minimum(limit_4)
            frame_S, place_S = (scores_BA >= self._score).nonzero(as_tuple=True)
            # The confident boxes of all frames leave the device in one copy; the CPU suppresses duplicates.
            confident_S6 = torch.cat(
                [boxes_BA4[frame_S, place_S], scores_BA[frame_S, place_S, None], frame_S[:, None]], dim=1
            ).cpu()
            return [self._best(confident_S6[confident_S6[:, 5] == frame, :5]) for frame in range(len(frames))]

    def _best(self, confident_A5: torch.Tensor) -> Persons:
        """Apply non-maximum suppression to rows of x1, y1, x2, y2 and score."""
        from torchvision.ops import nms

        boxes_A4 = confident_A5[:, :4].contiguous()
        scores_A = confident_A5[:, 4].contiguous()
        kept_P = nms(boxes_A4, scores_A, OVERLAP)[: self._persons]
        return Persons(boxes_A4[kept_P].numpy(), scores_A[kept_P].numpy())


def letterbox(frames: Frames, padding: str = "square") -> tuple[torch.Tensor, np.ndarray]:
    """Scale frames of one size into the upper left corner of the network's input, on their device.

    Args:
        frames: RGB frames.
        padding: the input is a ``square``, or the smallest ``rectangle`` that the strides divide.

    Returns:
        ``float32`` (B, 3, H, W), and the scale in x and y, float32 (2,): px of the input per px of the frame.
    """
    import torch

    height, width = frames[0].shape[:2]
    scale = INPUT_PX / max(height, width)
    rows = max(1, int(height * scale + 0.5))
    columns = max(1, int(width * scale + 0.5))
    if isinstance(frames, torch.Tensor):
        x_BCHW = rounded(resized(frames.permute(0, 3, 1, 2).float(), (rows, columns), by_area=False))
    else:
        x_BCHW = upload([cv2.resize(frame, (columns, rows)) for frame in frames], torch.device("cpu"))
    multiple = INPUT_PX if padding == "square" else STRIDES[-1]
    padded_BCHW = torch.nn.functional.pad(x_BCHW, (0, -columns % multiple, 0, -rows % multiple), value=GREY)
    return padded_BCHW.float(), np.array([columns / width, rows / height], np.float32)


def decode(
    scores_levels: Sequence[torch.Tensor], distances_levels: Sequence[torch.Tensor]
) -> tuple[torch.Tensor, torch.Tensor]:
    """Return the persons' boxes and scores at all A locations of the three levels.

    Args:
        scores_levels: per level logits (B, 80, h, w).
        distances_levels: per level (B, 4, h, w): how far the box reaches from (column, row) times the stride
            to the left, up, right and down, px.

    Returns:
        x1, y1, x2, y2 (B, A, 4) in px of the network's input, and probabilities (B, A).
    """
    import torch

    boxes = []
    scores = []
    for stride, logits_BCHW, distances_B4HW in zip(STRIDES, scores_levels, distances_levels, strict=True):
        rows, columns = (torch.arange(n, device=logits_BCHW.device) for n in logits_BCHW.shape[2:])
        y_HW, x_HW = torch.meshgrid(rows * stride, columns * stride, indexing="ij")
        left, up, right, down = distances_B4HW.unbind(1)
        box_BHW4 = torch.stack([x_HW - left, y_HW - up, x_HW + right, y_HW + down], dim=-1)
        boxes.append(box_BHW4.flatten(1, 2))
        scores.append(logits_BCHW[:, PERSON].sigmoid().flatten(1))
    return torch.cat(boxes, 1), torch.cat(scores, 1)
