"""Random weights in the published files' formats, read by the project's own loader.

As a program, it puts those of the journeys into ``$COCON_CACHE``.
"""

import pickle
from pathlib import Path

import pytest
import torch

from cocon.files.assets import cache_folder, cache_lock
from cocon.files.weights import WEIGHTS, Weights
from view_extractors.base import Resources
from view_extractors.networks import checkpoints, detectron2, openmmlab
from view_extractors.registry import extractor_of


def write(network: torch.nn.Module, path: Path) -> None:
    """The network's initial weights, as Detectron2's model zoo (.pkl) or OpenMMLab stores them."""
    state = {name: value.clone() for name, value in network.state_dict().items()}
    path.parent.mkdir(parents=True, exist_ok=True)
    if path.suffix != ".pkl":
        torch.save({"state_dict": state, "meta": {}}, path)
        return
    # Frozen batch norm does not normalise, so activations would overflow.
    scales = {"stem.conv1.norm.weight": 0.02, "conv3.norm.weight": 0.1}
    for name, value in state.items():
        value *= next((scale for end, scale in scales.items() if name.endswith(end)), 1)
    state["roi_heads.box_predictor.cls_score.bias"][detectron2.PERSON] = 8  # every box is a person
    arrays = {name: value.numpy() for name, value in state.items()}
    path.write_bytes(pickle.dumps({"model": arrays, "__author__": "random"}, protocol=4))


def use(patch: pytest.MonkeyPatch) -> None:
    """Networks find random weights in the cache, in place of the published ones."""

    def load(network: torch.nn.Module, name: str) -> None:
        path = cache_folder() / "weights" / WEIGHTS[name].filename
        with cache_lock(path.name):  # jobs run side by side
            if not path.exists() or not path.stat().st_size:
                write(network, path)
        patch.setitem(WEIGHTS, name, Weights(path.as_uri(), sha256=""))
        checkpoints.load_published(network, name)

    torch.manual_seed(0)
    for module in (detectron2, openmmlab):
        patch.setattr(module, "load_published", load)


if __name__ == "__main__":
    use(pytest.MonkeyPatch())
    small_mmpose = "{backend: mmpose, mmpose: {detector: frame}}"
    for extractor in (extractor_of("mask", "{backend: detectron2}"), extractor_of("pose", small_mmpose)):
        extractor.network(extractor.options, Resources(device="cpu"))
