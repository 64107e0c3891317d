"""Ten steps of training on a fixed seed: a change of the method that nobody meant shows here.

Everything from stored bytes to the loss takes part: augmentation, networks, loss, gradients. Training is
chaotic: what float32 rounds in another order (threads, instruction set) changes the later losses. So all is
computed in float64, the first weights and the augmentation too, and the figures hold for every processor.
``ATEN_CPU_CAPABILITY=default`` and ``MKL_CBWR=COMPATIBLE`` make this one round like another.
If a change is meant, run this file as a script and paste what it prints.
"""

import contextlib
from collections.abc import Iterator
from unittest import mock

import pytest
import torch
from torch import Tensor

from cocon.config.schema import Augmentation, Clip, Loss, Network
from cocon.data.augmentation import Augmenter
from cocon.losses.cocon import CoConLoss
from cocon.models.network import build_network
from cocon.registry.views import VIEWS

VIEWS_TRAINED = ("rgb", "flow", "mask")
CLIP = Clip(blocks=4, frames_per_block=5, predicted_blocks=2)
NETWORK = Network(layers=(1, 1, 1, 1), width=4, features=16, dropout=0.1)
STEPS, BATCH, PIXELS = 10, 4, 40
LEARNING_RATE = 0.003
TOLERANCE = 1e-6

CASES = {"cocon": Loss(temperature=0.1), "cmc": Loss()}
# fmt: off
GOLDEN = {
    "cocon": [
        41.996023, 40.695839, 39.666351, 37.116484, 37.037799,
        34.961772, 32.845714, 29.74948, 30.645801, 33.016045,
    ],
    "cmc": [
        17.058994, 13.711908, 16.505952, 14.767987, 11.317659,
        10.667914, 9.350712, 5.779496, 8.661698, 7.763505,
    ],
}
# fmt: on


def dropout(x: Tensor, probability: float, training: bool) -> Tensor:
    """That of torch draws from another generator where torch has no MKL."""
    return x * (torch.rand(x.shape) >= probability) / (1 - probability) if training else x


@contextlib.contextmanager
def alike_on_all_processors() -> Iterator[None]:
    before = torch.get_default_dtype()
    torch.set_default_dtype(torch.float64)
    try:
        with (
            mock.patch("cocon.data.augmentation.unit_range", lambda x_u8: x_u8.double() / 255),
            mock.patch("torch.nn.functional.dropout", dropout),
        ):
            yield
    finally:
        torch.set_default_dtype(before)


def batch_of(step: int) -> dict[str, Tensor]:
    """A pattern per clip that moves on from frame to frame, in bytes; the same motion in every view."""
    generator = torch.Generator().manual_seed(step % 5)
    start, speed = torch.rand(2, BATCH, 2, generator=generator)
    times = torch.arange(CLIP.frames)
    position = (start[:, None] + 0.04 * (speed[:, None] - 0.5) * times[:, None]) % 1 * PIXELS
    grid = torch.arange(PIXELS)
    distance = (grid[:, None] - position[..., 0, None, None]) ** 2 + (
        grid - position[..., 1, None, None]
    ) ** 2
    blob = 255 * torch.exp(-distance / 40)  # (B, T, H, W)
    scale = {view: torch.rand(VIEWS[view].channels, 1, 1, generator=generator) for view in VIEWS_TRAINED}
    return {view: (blob[:, :, None] * scale[view]).to(torch.uint8) for view in VIEWS_TRAINED}


@alike_on_all_processors()
def curve(preset: str, loss: Loss) -> list[float]:
    torch.manual_seed(0)
    networks = torch.nn.ModuleDict({view: build_network(view, NETWORK) for view in VIEWS_TRAINED})
    criterion, augment = CoConLoss(loss, preset), Augmenter(Augmentation(), CLIP)
    optimiser = torch.optim.SGD(networks.parameters(), lr=LEARNING_RATE, momentum=0.5)
    values = []
    for step in range(STEPS):
        torch.manual_seed(step)
        generator = torch.Generator().manual_seed(step)
        inputs = augment.batch(batch_of(step), torch.device("cpu"), generator)
        outputs = {view: networks[view](x, CLIP.predicted_blocks) for view, x in inputs.items()}
        total = criterion(outputs).total
        optimiser.zero_grad(set_to_none=True)
        total.backward()
        optimiser.step()
        values.append(total.item())
    return values


@pytest.mark.parametrize("preset", CASES)
def test_ten_steps_give_the_losses_that_they_always_gave(preset: str) -> None:
    assert curve(preset, CASES[preset]) == pytest.approx(GOLDEN[preset], rel=TOLERANCE)


if __name__ == "__main__":
    for name, settings in CASES.items():
        print(f"    {name!r}: {[round(value, 6) for value in curve(name, settings)]},")
