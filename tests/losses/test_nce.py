import math
from statistics import fmean

import pytest
import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.clip_vectors import ClipVectors, clip_features
from cocon.losses.cocon import CoConLoss
from cocon.losses.nce import nce_term
from tests.losses.vectors import dot, instances, normalised, outputs

SETTINGS = Loss(contrast_temperature=0.3)
VIDEOS = ["a", "b", "a", "b", "c", "c"]


def clip_vectors(z_BNDSS: Tensor) -> list[list[float]]:
    """Blocks are averaged over 2 x 2 locations and get unit length; then clips over blocks, likewise."""
    return [normalised([fmean(values) for values in zip(*instances(z), strict=True)]) for z in z_BNDSS]


def reference(h: list[list[float]], videos: list[str], temperature: float) -> float:
    """Chen et al. 2020, equation 1, one number at a time."""
    total = 0.0
    for i in range(len(h)):
        exps = {j: math.exp(dot(h[i], h[j]) / temperature) for j in range(len(h)) if j != i}
        (partner,) = [j for j in exps if videos[j] == videos[i]]
        total -= math.log(exps[partner] / math.fsum(exps.values()))
    return total / len(h)


def test_equals_the_slow_reference() -> None:
    torch.manual_seed(0)
    batch = outputs("rgb", "flow", "mask", batch=6)
    result = CoConLoss(SETTINGS, "nce")(batch, VIDEOS)
    for view, (z, _) in batch.items():
        expected = reference(clip_vectors(z), VIDEOS, 0.3)
        assert result.terms[f"nce/{view}"].item() == pytest.approx(expected, rel=1e-12)
    assert result.total.item() == pytest.approx(
        sum(result.terms[f"nce/{view}"].item() for view in batch), rel=1e-12
    )


def test_a_single_view_will_do() -> None:
    assert CoConLoss(SETTINGS, "nce")(outputs("rgb", batch=6), VIDEOS).total > 0


def nce_loss(h_BD: Tensor, videos_B: Tensor, temperature: float) -> tuple[Tensor, Tensor]:
    clips = ClipVectors({"rgb": h_BD}, videos_B, {"rgb": h_BD}, videos_B)
    return nce_term(clips, Loss(contrast_temperature=temperature))["rgb"]


def test_closed_forms() -> None:
    """Five other clips, one of them of the video: chance when all are alike, nearly 0 when videos differ."""
    videos_B = torch.tensor([0, 0, 1, 1, 2, 2])
    alike = torch.ones(6, 1, dtype=torch.float64)
    loss, _ = nce_loss(alike, videos_B, 0.07)
    assert loss.item() == pytest.approx(math.log(5))
    apart = torch.eye(3, dtype=torch.float64).repeat_interleave(2, 0)
    loss, accuracy = nce_loss(apart, videos_B, 0.5)
    assert loss.item() == pytest.approx(math.log(1 + 4 * math.exp(-2)))
    assert accuracy.item() == 1
    wrong, accuracy = nce_loss(apart, torch.tensor([0, 1, 0, 2, 1, 2]), 0.5)
    assert wrong.item() > loss.item()
    assert accuracy.item() == 0


def test_a_clip_is_the_mean_of_its_blocks() -> None:
    z = torch.zeros(1, 2, 2, 1, 1)
    z[0, 0, 0], z[0, 1, 1] = 3, 1  # blocks count alike, however long their vectors are
    torch.testing.assert_close(clip_features(z), torch.full((1, 2), 0.5**0.5))


@pytest.mark.parametrize("videos", [[], VIDEOS[:4], ["a", "a", "b", "b", "c", "d"]])
def test_every_clip_needs_another_of_its_video(videos: list[str]) -> None:
    with pytest.raises(ValueError, match="two clips or more of each"):
        CoConLoss(SETTINGS, "nce")(outputs("rgb", batch=6), videos)
