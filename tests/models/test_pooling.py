from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from cocon.config.schema import Network
from cocon.config.schema.clip import Pooling
from cocon.features.clips.table import Features
from cocon.models.classifier import Classifier
from cocon.models.network import ViewNetwork, build_network
from cocon.models.pooling import clip_features

RESNET = Network(layers=(1, 1, 1, 1), width=4, features=8)


def pooled(network: ViewNetwork, x_BNCKHW: torch.Tensor, pooling: Pooling) -> np.ndarray:
    with torch.no_grad():
        return clip_features(network.encoder, network.aggregator, x_BNCKHW, pooling).numpy()


def statistics(z_NCL: np.ndarray) -> np.ndarray:
    """Pool four blocks with L locations."""
    trend_C = (z_NCL[2] + z_NCL[3] - z_NCL[0] - z_NCL[1]).mean(1) / 2
    return np.hstack([z_NCL.mean((0, 2)), z_NCL.max((0, 2)), z_NCL.std(0, ddof=1).mean(1), trend_C])


@pytest.mark.parametrize("side", [8, 32, 40])
def test_the_third_stage_and_the_quarters_of_the_second_follow_the_last(side: int) -> None:
    network = build_network("rgb", RESNET).eval()
    x_BNCKHW = torch.randn(1, 4, 3, 5, side, side)
    temporal = pooled(network, x_BNCKHW, "temporal")
    outputs = []
    for stage in (network.encoder.stage2, network.encoder.stage3):
        stage.register_forward_hook(lambda _module, _input, output: outputs.append(output))
    features = pooled(network, x_BNCKHW, "inner")
    second_NCSS = outputs[0].unflatten(0, (4, 5)).mean(1)
    quarters_NC1 = F.adaptive_avg_pool2d(second_NCSS, 2).permute(0, 2, 3, 1).flatten(1)[..., None]
    third_NCL = outputs[1].mean(2).flatten(2)
    expected = np.hstack([temporal[0], statistics(third_NCL.numpy()), statistics(quarters_NC1.numpy())])
    np.testing.assert_allclose(features[0], expected, atol=1e-5)


@pytest.mark.parametrize("pooling", ["plain", "temporal", "inner"])
@pytest.mark.parametrize("settings", [RESNET, Network(encoder="convnet", width=4, features=8)])
def test_the_settings_know_the_number_of_features(settings: Network, pooling: Pooling) -> None:
    features = pooled(build_network("flow", settings).eval(), torch.randn(3, 2, 2, 2, 16, 16), pooling)
    assert features.shape == (3, settings.pooled_features(pooling))


def test_a_table_gives_the_last_stage_alone_also_without_the_mirror_image() -> None:
    network = build_network("mask", RESNET).eval()
    x_BNCKHW = torch.randn(2, 2, 1, 2, 16, 16)
    x_BE = pooled(network, x_BNCKHW, "inner")
    table = Features.of_vectors("ab", x_BE, "mask", "cmc", "inner", RESNET.inner_features("inner"))
    np.testing.assert_array_equal(table.vectors("ab"), x_BE)
    np.testing.assert_allclose(table.of_last_stage().vectors("ab"), pooled(network, x_BNCKHW, "temporal"))
    assert replace(table, unmirrored=x_BE).without_mirror().encoder.shape == (2, 8)


def test_a_fine_tuning_starts_from_the_features_of_the_probe() -> None:
    network = build_network("rgb", RESNET)
    classifier = Classifier(network, 3, 0.0, head="probe", inner_stages=True).eval()
    x_BNCKHW = torch.randn(2, 2, 3, 2, 16, 16)
    np.testing.assert_allclose(
        classifier.features(x_BNCKHW).detach(), pooled(network, x_BNCKHW, "inner"), atol=1e-6
    )
    assert classifier(x_BNCKHW).shape == (2, 3)
