"""A plugin's method that is made of our terms."""

import pytest
import torch
import torch.nn.functional as F

from cocon import plugins
from cocon.config.schema import Loss
from cocon.losses.cocon import CoConLoss
from cocon.registry.pretrainings import PRESETS

LOSS = Loss(earned=20, measures=3)
VIEWS = ["rgb", "flow"]


# Those two are cocon with another setting of the loss.
@pytest.mark.parametrize("name", sorted(PRESETS.keys() - {"cocon_nce", "cocon_centred"}))
def test_the_same_terms_are_the_same_loss(name: str) -> None:
    plugins.pretraining("mine", terms=PRESETS[name].terms)
    torch.manual_seed(0)
    outputs = {view: F.normalize(torch.randn(4, 5, 8, 1, 1), dim=2).split([4, 1], dim=1) for view in VIEWS}
    measures = {"rgb": torch.randn(4, 4, 3)}
    mine = CoConLoss(LOSS, "mine")(outputs, list("aabb"), measures=measures)
    ours = CoConLoss(LOSS, name)(outputs, list("aabb"), measures=measures)
    torch.testing.assert_close(vars(mine), vars(ours))
    assert (PRESETS["mine"].start, PRESETS["mine"].clips) == (PRESETS[name].start, PRESETS[name].clips)
