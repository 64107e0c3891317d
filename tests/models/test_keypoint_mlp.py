"""What the keypoint encoder reads out of heatmaps."""

import numpy as np
import pytest
import torch

from cocon.config.schema import Network
from cocon.models.keypoint_mlp import geometry, moments
from cocon.models.network import build_network
from cocon.shards.codecs import render_heatmaps

SMALL = Network(layers=(1, 1, 1, 1), width=2, features=8, keypoint_encoder=True)
POINTS_J2 = np.random.default_rng(0).uniform(0.2, 0.5, (17, 2))


def heatmaps(*frames: list[np.ndarray]) -> torch.Tensor:
    """One block (1, K, 24, 32, 17) from the persons of each frame."""
    points_NJ3 = np.array([np.c_[points_J2, np.ones(17)] for frame in frames for points_J2 in frame], "f4")
    return torch.from_numpy(render_heatmaps(points_NJ3, list(map(len, frames)), 24, 32, 1.0))[None] / 255


def test_joints_are_found_within_a_tenth_of_a_pixel() -> None:
    _, centres_FKJ2, _ = moments(heatmaps([POINTS_J2]))
    np.testing.assert_allclose(centres_FKJ2[0, 0] + 0.5, POINTS_J2, atol=0.1 / 32)


def test_the_spread_of_two_persons_is_half_their_distance() -> None:
    _, _, spreads_FKJ2 = moments(heatmaps([POINTS_J2, POINTS_J2 + np.array([0.4, 0])]))
    np.testing.assert_allclose(spreads_FKJ2[0, 0, :, 0], 0.2, atol=0.005)


def test_only_the_middle_changes_when_the_person_stands_elsewhere() -> None:
    here, there = (
        geometry(heatmaps([points_J2], [points_J2])) for points_J2 in (POINTS_J2, POINTS_J2 + 0.25)
    )
    changes_G = (there - here)[0, 0]
    assert changes_G[changes_G.abs() > 0.01].tolist() == pytest.approx([0.25, 0.25], abs=1e-4)


def test_a_batch_without_anybody_has_finite_gradients() -> None:
    network = build_network("pose", SMALL)
    z = network.encode(torch.zeros(2, 2, 17, 3, 8, 8))
    (z * torch.randn_like(z)).sum().backward()
    assert torch.nn.utils.get_total_norm([p.grad for p in network.encoder.parameters()]).isfinite()


@pytest.mark.parametrize(
    ("own", "encoder"),
    [({}, "keypoint_mlp"), ({"width": 3}, "keypoint_mlp"), ({"layers": (1, 1, 1, 2)}, "resnet2d3d")],
)
def test_it_encodes_pose_unless_the_settings_describe_another_network(own: dict, encoder: str) -> None:
    settings = Network.model_validate(SMALL.model_dump() | {"views": {"pose": own}})
    assert [settings.of(view).encoder for view in ("pose", "mask")] == [encoder, "resnet2d3d"]
    assert "keypoint_encoder" not in settings.of("mask").model_dump(), (
        "files of other views stay as they were"
    )
