"""Trains two views with the CoCon loss in a plain PyTorch loop, without shards or Snakemake.

python examples/own_training_loop.py

The clips show a moving blob. Replace `random_clips` by your own data loader.
"""

import torch
from torch import Tensor, nn

from cocon.config.schema import Loss, Network
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork

CHANNELS = {"rgb": 3, "mask": 1}
BLOCKS = 4  # N, of which the last is predicted from the others
FRAMES_PER_BLOCK = 2  # K
SIZE = 32  # H and W, px


def random_clips(count: int) -> dict[str, Tensor]:
    """Return the same clips in each view, as floats (B, N, C, K, H, W)."""
    times_NK = torch.linspace(0, 1, BLOCKS * FRAMES_PER_BLOCK).view(BLOCKS, FRAMES_PER_BLOCK)
    start_2B11, end_2B11 = torch.rand(2, 2, count, 1, 1)
    centre_2BNK = torch.lerp(start_2B11, end_2B11, times_NK)
    rows_BNKH, columns_BNKW = torch.exp(-30 * (torch.linspace(0, 1, SIZE) - centre_2BNK[..., None]) ** 2)
    mask_BN1KHW = torch.einsum("bnkh,bnkw->bnkhw", rows_BNKH, columns_BNKW).unsqueeze(2)
    colour = torch.rand(count, 1, 3, 1, 1, 1)
    return {"rgb": colour * mask_BN1KHW, "mask": mask_BN1KHW}


torch.manual_seed(0)
# Small enough for a CPU. `Network()` and `Loss()` have the paper's settings.
architecture = Network(layers=(1, 1, 1, 1), width=8, features=32)
criterion = CoConLoss(Loss(temperature=0.1, cooperation=1), "cocon")
networks = nn.ModuleDict({view: ViewNetwork(channels, architecture) for view, channels in CHANNELS.items()})
optimiser = torch.optim.Adam(networks.parameters(), lr=3e-3)

for step in range(31):
    clips = random_clips(8)
    # Each network returns the features of all blocks, and its prediction of the last one.
    outputs = {view: networks[view](x_BNCKHW, predicted=1) for view, x_BNCKHW in clips.items()}
    loss = criterion(outputs)
    optimiser.zero_grad()
    loss.total.backward()
    optimiser.step()
    if step % 10 == 0:
        terms = ", ".join(f"{name} {value:.2f}" for name, value in loss.terms.items())
        print(f"step {step}: loss {loss.total.item():.2f} ({terms})")

# Afterwards, one view is enough to embed clips.
network = networks["rgb"].eval()
with torch.no_grad():
    embeddings = network.encode(random_clips(5)["rgb"]).mean(dim=(1, 3, 4))
print("embeddings:", tuple(embeddings.shape))
