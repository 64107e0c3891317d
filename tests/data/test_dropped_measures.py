import pytest
import torch

from cocon.config.schema import Augmentation, Clip
from cocon.data.augmentation import Augmenter


@pytest.mark.parametrize("share", [0, 0.5])
def test_that_share_is_dropped_and_the_mean_stays(share: float) -> None:
    clip = Clip(blocks=4, frames_per_block=1, predicted_blocks=2)
    augmenter = Augmenter(Augmentation(dropped_measures=share), clip)
    views = {"imu.static": torch.ones(16, 4, 15, 128)}
    (x,) = augmenter.batch(views, torch.device("cpu"), torch.Generator().manual_seed(0)).values()
    assert (x == 0).float().mean().item() == pytest.approx(share, abs=0.03)
    assert x.mean().item() == pytest.approx(1, abs=0.05)
