"""The operations of a frame's mask and pose by Detectron2 and MMPose, beside Detectron2's own inference.

    .venv-conda/backends/bin/python -m benchmarks.operations        # after `make conda-environments`

The networks have random weights. Their detections are replaced by one person and three other objects.
"""

import json
from collections.abc import Callable
from typing import Any
from unittest import mock

import numpy as np
import torch
from torch.utils.flop_counter import FlopCounterMode

from view_extractors.base import Resources
from view_extractors.networks import detectron2, openmmlab
from view_extractors.registry import extractor_of

FRAME = np.zeros((240, 320, 3), np.uint8)
OBJECTS = 4


def network_of(view: str, settings: dict[str, Any]) -> Any:
    extractor = extractor_of(view, json.dumps(settings))
    with mock.patch.object(detectron2, "load_published"), mock.patch.object(openmmlab, "load_published"):
        return extractor.network(extractor.options, Resources(device="cpu"))


def gigaflops(function: Callable[..., object], *arguments: object) -> float:
    with torch.no_grad(), FlopCounterMode(display=False) as counter:
        function(*arguments)
    return round(counter.get_total_flops() / 1e9, 1)


def count_masks(short_side: int) -> dict[str, float]:
    from detectron2.structures import Boxes, Instances

    ours = network_of("mask", {"backend": "detectron2", "detectron2": {"frame_short_side": short_side}})
    theirs = ours._network.requires_grad_(False)
    for weight in theirs.parameters():
        weight.mul_(0.1)  # random activations would overflow, and leave no proposals
    size = detectron2.network_size(*FRAME.shape[:2], ours.options.frame_short_side)
    boxes = Boxes(torch.tensor([[10.0, 10, 100, 200]] * OBJECTS))
    detected = Instances(
        size, pred_boxes=boxes, scores=torch.ones(OBJECTS), pred_classes=torch.arange(OBJECTS)
    )
    theirs.roi_heads.box_predictor.inference = lambda *_: ([detected], None)
    counts = {
        "detectron2_itself": gigaflops(theirs.inference, [{"image": torch.zeros(3, *size)}], False),
        "mask": gigaflops(ours.infer, [FRAME]),
    }
    ours.options = ours.options.model_copy(update={"confidence": "things"})
    return counts | {"mask_of_things": gigaflops(ours.infer, [FRAME])}


def main() -> None:
    counts = count_masks(480)
    counts["mask_at_192_px"] = count_masks(192)["mask"]
    for padding in ("square", "rectangle"):
        options = {"detection_score": 0, "persons": 1, "padding": padding}
        pose = network_of("pose", {"backend": "mmpose", "mmpose": options})
        for network in (pose._network, pose._detector._network):
            network.module.requires_grad_(False)
        counts[f"pose_in_{padding}"] = gigaflops(pose.infer, [FRAME])
    print(json.dumps({"gflop_per_frame": counts, "ratio": counts["detectron2_itself"] / counts["mask"]}))


if __name__ == "__main__":
    main()
