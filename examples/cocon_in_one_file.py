"""CoCon (Rai et al. 2021, arXiv 2104.14764) in plain PyTorch, from shards to a linear probe.

    cocon run extract_demo results/demo/manifest.csv
    python examples/cocon_in_one_file.py results/demo

A view is one picture of a clip, such as its colours or its flow, and a block is a few consecutive frames.
Each view has its own network: a ResNet encodes the N blocks to unit vectors z, and a GRU makes predictions p
of the last P blocks from the others. Stage 1 trains each view alone with L_cpc, and stage 2 all together with

    L = Σ_views L_cpc + λ · Σ_pairs (L_sync + α · L_sim)

A tensor's name ends in its axes: B clips, N or P blocks, D features, S × S locations, M = B · N instances.

It takes about two CPU minutes, and raises flow from about 30 to 60 %. So small a run shows how the method
works, but not what cooperation gains: λ = 0 scores much the same. docs/results.md has that comparison.
"""

import sys
from itertools import combinations

import torch
import torch.nn.functional as F
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from torch import Tensor, nn
from torch.utils.data import DataLoader

from cocon.config.schema import Augmentation, Clip, Network
from cocon.data.dataset import ShardDataset
from cocon.models.network import ViewNetwork

# These values suit the demo on a CPU, and give S = 1. `Clip()` and `Network()` have the paper's sizes.
CHANNELS = {"rgb": 3, "flow": 2, "mask": 1}  # the paper also has "pose": 17
CLIP = Clip(
    blocks=4,
    frames_per_block=2,
    stride=1,
    predicted_blocks=1,
    crop=dict.fromkeys(CHANNELS, 32),
    framing="persons",
)
NETWORK = Network(layers=(1, 1, 1, 1), width=8, features=64)
TAU = 0.07  # τ, the temperature; the paper has 0.005
LAMBDA = 1.0  # λ, the weight of the cooperation; the paper has 10
ALPHA = 1.0  # α, the weight of L_sim within it
MU = 1.0  # μ, the distance that different blocks should keep


def l_cpc(z_BNDSS: Tensor, p_BPDSS: Tensor) -> Tensor:
    """Each prediction must pick its own feature among those of all clips, predicted blocks and locations."""
    z_BPDSS = z_BNDSS[:, -p_BPDSS.shape[1] :]
    z_RD = z_BPDSS.movedim(2, -1).flatten(0, 3)  # R = B · P · S · S unit vectors
    p_RD = p_BPDSS.movedim(2, -1).flatten(0, 3)
    return F.cross_entropy(p_RD @ z_RD.T / TAU, torch.arange(len(p_RD), device=p_RD.device))


def instances(z_BNDSS: Tensor) -> Tensor:
    """Pool each block to a unit vector h, (M, D). As in the authors' code, maxima first halve a large map."""
    z_MDSS = z_BNDSS.flatten(0, 1)
    while z_MDSS.shape[-1] > 3:
        z_MDSS = F.max_pool2d(z_MDSS, 2, padding=z_MDSS.shape[-1] % 2)
    return F.normalize(z_MDSS.mean((2, 3)), dim=1)


def l_sync(ha_MD: Tensor, hb_MD: Tensor) -> Tensor:
    """Two blocks must be as similar in view a as they are in view b."""
    Wa_MM = ha_MD @ ha_MD.T
    Wb_MM = hb_MD @ hb_MD.T
    return (Wa_MM - Wb_MM).abs().mean()


def l_sim(ha_MD: Tensor, hb_MD: Tensor) -> Tensor:
    """A block in view a must be near itself in view b, and at least μ away from all others there."""
    distance_MM = 1 - ha_MD @ hb_MD.T
    same_MM = torch.eye(len(ha_MD), dtype=torch.bool, device=ha_MD.device)
    return 0.5 * distance_MM[same_MM].mean() + 0.5 * F.relu(MU - distance_MM[~same_MM]).mean()


def cocon_loss(outputs: dict[str, tuple[Tensor, Tensor]]) -> Tensor:
    """Return L for the z and p of each view. A single view has no pairs, which leaves L_cpc."""
    h = [instances(z) for z, _ in outputs.values()]
    prediction = sum(l_cpc(z, p) for z, p in outputs.values())
    cooperation = sum(l_sync(ha, hb) + ALPHA * l_sim(ha, hb) for ha, hb in combinations(h, 2))
    return prediction + LAMBDA * cooperation


def train(networks: dict[str, ViewNetwork], results: str, epochs: int) -> None:
    """Train the networks of some views together, without labels."""
    clips = ShardDataset(results, list(networks), clip=CLIP, augmentation=Augmentation())
    modules = nn.ModuleDict(networks).train()
    optimiser = torch.optim.Adam(modules.parameters(), lr=1e-3, weight_decay=1e-5)
    for _ in range(epochs):
        for batch in DataLoader(clips, batch_size=8, shuffle=True, drop_last=True):
            outputs = {view: networks[view](x, CLIP.predicted_blocks) for view, x in batch["inputs"].items()}
            loss = cocon_loss(outputs)
            optimiser.zero_grad()
            loss.backward()
            optimiser.step()


@torch.no_grad()
def embed(network: ViewNetwork, view: str, results: str, role: str) -> tuple[Tensor, Tensor]:
    """Return the mean of z, (videos, D), and the labels of the training or the test videos."""
    network.eval()
    features = []
    labels = []
    for batch in DataLoader(ShardDataset(results, [view], role=role, clip=CLIP), batch_size=32):
        features.append(network.encode(batch["inputs"][view]).mean((1, 3, 4)))
        labels.append(batch["label"])
    return torch.cat(features), torch.cat(labels)


def probe(title: str, networks: dict[str, ViewNetwork], results: str) -> None:
    """Print the test accuracy of a linear classifier on each frozen encoder."""
    for view, network in networks.items():
        classifier = make_pipeline(StandardScaler(), LogisticRegression(max_iter=1000))
        classifier.fit(*embed(network, view, results, "train"))
        print(f"{title}, {view}: {classifier.score(*embed(network, view, results, 'test')):.1%}")


def main(results: str, epochs_alone: int = 5, epochs_together: int = 20) -> None:
    """Run both stages on the shards in a folder `results/<name>`."""
    torch.manual_seed(0)
    networks = {view: ViewNetwork(channels, NETWORK) for view, channels in CHANNELS.items()}
    probe("untrained", networks, results)
    for view, network in networks.items():
        train({view: network}, results, epochs_alone)
    probe("stage 1", networks, results)
    train(networks, results, epochs_together)
    probe("stage 2", networks, results)


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "results/demo")
