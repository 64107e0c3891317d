"""Small examples of what the extractors compute on a GPU; :mod:`cocon.machine.gpu.check` compares them."""

import numpy as np
import torch
from torch import Tensor, nn

from cocon.errors import AssetError
from cocon.files import assets
from cocon.machine.gpu.check import Trial, serve
from view_extractors.flow.tvl1.on_gpu import Tvl1OnGpu
from view_extractors.flow.tvl1.scheme import Scheme
from view_extractors.networks.devices import half_precision, placed, stacked_on, upload


def _pictures(side: int) -> list[np.ndarray]:
    """Return three ``uint8`` frames (side, side, 3) of a moving pattern."""
    y_H11 = np.arange(side)[:, None, None]
    x_W1 = np.arange(side)[:, None]
    colour_3 = np.arange(3)
    waves = (np.sin((x_W1 + shift) / 4 + colour_3) * np.cos((y_H11 - shift) / 5) for shift in (0, 0.7, 1.9))
    return [(120 + 90 * wave_HW3).astype(np.uint8) for wave_HW3 in waves]


def flow(device: torch.device) -> list[np.ndarray]:
    """Compute TV-L1 flow, both as floats and as the bytes that are copied back asynchronously."""
    tvl1 = Tvl1OnGpu(Scheme(0.15, 0.3, 2, 0.8, warps=2, iterations=7, epsilon=0.0, median_filter=3), device)
    grey = [picture[..., 0] for picture in _pictures(48)]
    return [tvl1.flows(grey), tvl1.stored(grey, (32, 32), 2.0) - 127.5]


def persons(device: torch.device) -> list[Tensor]:
    """Run MoveNet and, if its weights are in the cache too, the selfie segmentation."""
    from view_extractors.networks.movenet_torch import MAPS
    from view_extractors.networks.tflite import TfliteNetwork

    if not assets.is_cached("movenet"):
        raise AssetError("the weights are not downloaded yet")
    results = TfliteNetwork(assets.fetch("movenet"), device, MAPS)(stacked_on(_pictures(96), device))
    if assets.is_cached("selfie"):
        (mask,) = TfliteNetwork(assets.fetch("selfie"), device)(stacked_on(_pictures(256)[:1], device) / 255)
        results.append(mask + 1)  # it is near 0, where a relative difference means nothing
    return [result.cpu() for result in results]


@torch.no_grad()
def convolutions(device: torch.device) -> list[Tensor]:
    """Run random layers of the kinds that the detectors and RAFT use, in the same precision."""
    torch.manual_seed(0)
    layers = nn.Conv2d(3, 32, 7, 2), nn.BatchNorm2d(32), nn.ReLU(), nn.MaxPool2d(2), nn.Conv2d(32, 32, 3)
    network = placed(nn.Sequential(*layers, nn.Conv2d(32, 32, 5, groups=32), nn.Linear(8, 16)), device)
    with half_precision(device):
        return [network(upload(_pictures(64), device) / 255).cpu()]


@torch.no_grad()
def published(device: torch.device) -> list[Tensor]:
    """Run two layers of DINOv2 S/14 with random weights, so that nothing is downloaded."""
    import transformers

    torch.manual_seed(0)
    sizes = {"hidden_size": 384, "num_hidden_layers": 2, "num_attention_heads": 6, "image_size": 112}
    model = transformers.AutoModel.from_config(transformers.AutoConfig.for_model("dinov2", **sizes))
    with half_precision(device):
        return [model.eval().to(device)(upload(_pictures(112), device) / 255).last_hidden_state.cpu()]


TRIALS: dict[str, Trial] = {
    "flow": flow,
    "persons": persons,
    "convolutions": convolutions,
    "published": published,
}

if __name__ == "__main__":
    serve(TRIALS)
