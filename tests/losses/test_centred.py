"""Centred instances: what they take from the loss, and whose mean is subtracted."""

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.cocon import CoConLoss
from cocon.losses.sim import sim_loss
from cocon.losses.sync import sync_loss

CLIPS = 6
BLOCKS = 4


def outputs_of(h_MD: Tensor) -> tuple[Tensor, Tensor]:
    """Return features and predictions of one location, whose instances are ``h_MD``."""
    z_BNDSS = F.normalize(h_MD, dim=1).view(CLIPS, BLOCKS, -1, 1, 1)
    return z_BNDSS, z_BNDSS[:, -1:]


def unrelated(*views: str) -> dict[str, Tensor]:
    torch.manual_seed(0)
    return {view: F.normalize(torch.randn(CLIPS * BLOCKS, 16, dtype=torch.float64), dim=1) for view in views}


def cooperation(preset: str, common_length: float) -> float:
    """Return L_sync + L_sim of two unrelated views, whose instances share a direction."""
    common_D = F.normalize(torch.ones(16, dtype=torch.float64), dim=0) * common_length
    batch = {view: outputs_of(h_MD + common_D) for view, h_MD in unrelated("rgb", "flow").items()}
    terms = CoConLoss(Loss(), preset)(batch).terms
    return (terms["sync/rgb-flow"] + terms["sim/rgb-flow"]).item()


def test_only_the_papers_loss_gains_by_making_all_instances_alike() -> None:
    assert cooperation("cocon", 10) < cooperation("cocon", 0) - 0.25
    assert cooperation("cocon_centred", 10) == pytest.approx(cooperation("cocon_centred", 0), abs=0.03)


def test_the_mean_of_a_view_is_that_of_all_clips_that_have_it() -> None:
    h = unrelated("rgb", "flow")
    has_flow = [True, False, True, True, False, True]
    shared_M = torch.tensor(has_flow).repeat_interleave(BLOCKS)
    rgb_MD = F.normalize(h["rgb"] - h["rgb"].mean(0), dim=1)[shared_M]
    flow_MD = F.normalize(h["flow"][shared_M] - h["flow"][shared_M].mean(0), dim=1)
    batch = {view: outputs_of(h_MD) for view, h_MD in h.items()}
    terms = CoConLoss(Loss(), "cocon_centred")(batch, present={"flow": has_flow}).terms
    torch.testing.assert_close(terms["sync/rgb-flow"], sync_loss(rgb_MD, flow_MD))
    torch.testing.assert_close(terms["sim/rgb-flow"], sim_loss(rgb_MD, flow_MD))


@pytest.mark.parametrize("has_mask", [True, False])
def test_a_blank_or_missing_view_gets_no_huge_gradient(has_mask: bool) -> None:
    rgb_MD = unrelated("rgb")["rgb"].float()
    blank_MD = torch.randn(16).repeat(CLIPS * BLOCKS, 1).requires_grad_()
    batch = {"rgb": outputs_of(rgb_MD), "mask": outputs_of(blank_MD)}
    loss = CoConLoss(Loss(temperature=1), "cocon_centred")
    loss(batch, present={"mask": [has_mask] * CLIPS}).total.backward()
    assert blank_MD.grad.abs().max() < 1e3
