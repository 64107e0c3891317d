"""Folded batch norms give the same numbers, in the networks of every backend."""

import copy
from collections.abc import Callable

import pytest
import torch
from torch import nn

from tests.view_extractors.networks.helpers import CPU
from view_extractors.networks import detectron2, openmmlab
from view_extractors.networks.folding import fold_batch_norms
from view_extractors.registry import extractor_of


def batch_norms(network: nn.Module) -> list[nn.Module]:
    return [module for module in network.modules() if hasattr(module, "running_var")]


def assert_folds(network: nn.Module, compute: Callable[[nn.Module, torch.Tensor], object]) -> None:
    """The batch norms get statistics first, since new ones do nothing."""
    torch.manual_seed(0)
    network.eval()
    network.double().requires_grad_(False)
    assert batch_norms(network)
    for norm in batch_norms(network):
        for values in (norm.running_mean, norm.running_var, norm.weight, norm.bias):
            values.uniform_(0.5, 1)
    folded = copy.deepcopy(network)
    fold_batch_norms(folded)
    assert batch_norms(folded) == []
    x_BCHW = torch.randn(1, 3, 64, 64).double()
    torch.testing.assert_close(compute(folded, x_BCHW), compute(network, x_BCHW))


@pytest.fixture
def unfolded(monkeypatch: pytest.MonkeyPatch) -> Callable[[str, str], object]:
    """Build the shared network of a backend, with random weights."""
    for module in (detectron2, openmmlab):
        monkeypatch.setattr(module, "placed", lambda network, *_: network)
        monkeypatch.setattr(module, "load_published", lambda *_: None)

    def build(view: str, backend: str) -> object:
        extractor = extractor_of(view, f'{{"backend": "{backend}"}}')
        return extractor.network(extractor.options, CPU)

    return build


def test_a_convolution_that_several_batch_norms_follow() -> None:
    shared = nn.Conv2d(3, 3, 3, bias=False)
    levels = [nn.Sequential(shared, nn.BatchNorm2d(3), nn.ReLU()) for _ in range(2)]
    assert_folds(nn.Sequential(*levels), nn.Module.__call__)


@pytest.mark.backends
def test_torchvision() -> None:
    models = pytest.importorskip("torchvision.models", reason="needs torchvision: make test-backends")
    assert_folds(models.optical_flow.raft_large().context_encoder, nn.Module.__call__)
    masks = models.detection.maskrcnn_resnet50_fpn_v2(weights_backbone=None)
    assert_folds(masks.backbone, nn.Module.__call__)
    for head in (masks.roi_heads.box_head, masks.roi_heads.mask_head):
        assert_folds(head, lambda network, x_BCHW: network(x_BCHW[:, :1, :7, :7].expand(1, 256, 7, 7)))


@pytest.mark.backends
def test_mmpose(unfolded: Callable[[str, str], object]) -> None:
    pytest.importorskip("mmpose", reason="needs mmpose: make test-backends")
    pose = unfolded("pose", "mmpose")
    assert_folds(pose._network.module.backbone, nn.Module.__call__)
    assert_folds(
        pose._detector._network.module, lambda network, x: network.bbox_head(network.extract_feat(x))
    )


@pytest.mark.conda
def test_detectron2(unfolded: Callable[[str, str], object]) -> None:
    assert_folds(unfolded("mask", "detectron2")._network.backbone, nn.Module.__call__)
