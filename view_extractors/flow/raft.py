"""RAFT: flow by a recurrent network over all pairs of positions.

Teed and Deng, "RAFT: Recurrent all-pairs field transforms for optical flow" (ECCV 2020), in torchvision's
implementation and with its weights.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from cocon.files.weights import WEIGHTS, load_weights
from view_extractors.base import Resources
from view_extractors.flow.base import FlowExtractor, stored_bytes
from view_extractors.networks.devices import (
    at_once,
    call_in_float32,
    half_precision,
    import_for,
    torch_device,
    upload,
)

if TYPE_CHECKING:
    import torch

#: the network's features are at an eighth of the size, and its pyramid needs 16 of them per side
_STRIDE = 8
_SMALLEST = 16 * _STRIDE


class Raft(FlowExtractor):
    """RAFT on a GPU (half precision where it can) or, slowly, on a CPU.

    Raises:
        CoConError: torchvision is not installed, or a GPU is requested and there is none.
        AssetError: the weights are not available.
    """

    backend = "raft"
    colour = True

    @property
    def parameters(self) -> dict[str, Any]:
        """Everything that the stored bytes depend on."""
        return {**super().parameters, "weights": WEIGHTS[f"raft_{self.options.model}"].filename}

    def prepare(self, resources: Resources) -> None:
        """Load the network."""
        from view_extractors.networks.folding import fold_batch_norms

        super().prepare(resources)
        name = f"raft_{self.options.model}"
        network = getattr(import_for(self.backend, "torchvision.models.optical_flow"), name)(weights=None)
        load_weights(network, name)
        self._device = torch_device(resources)
        self._on_gpu = self._device.type == "cuda"
        self._network = network.eval()
        fold_batch_norms(network)
        network.to(self._device)
        for module in network.modules():
            if hasattr(module, "build_pyramid"):  # the correlations, which the authors keep in float32 too
                module.build_pyramid = partial(call_in_float32, module.build_pyramid, self._device)

    def between(self, pictures: list[np.ndarray], scale: float = 1.0) -> list[Any]:
        """Return float flow on a CPU, and quantised flow on a GPU, from which that is less to copy."""
        if not self._on_gpu:
            return super().between(pictures, scale)
        parts = self._parts(pictures)
        size = self.stored_size
        bound = self.settings.bound / scale
        return [stored for part in parts for stored in stored_bytes(part, size, bound).cpu().numpy()]

    def flows(self, pictures: np.ndarray) -> np.ndarray:
        """Return the flow between consecutive pictures, see :meth:`FlowExtractor.flows`."""
        return np.concatenate([x.permute(0, 2, 3, 1).cpu().numpy() for x in self._parts(list(pictures))])

    def _parts(self, pictures: list[np.ndarray]) -> Iterator[torch.Tensor]:
        """Yield the flow (n, 2, h, w) of as many pairs at once as fit, on the device."""
        import torch

        height, width = pictures[0].shape[:2]
        top, bottom = padding(height)
        left, right = padding(width)
        step = at_once(self._device, bytes_per_pair(height, width))
        for first in range(0, len(pictures) - 1, step):
            with torch.inference_mode(), half_precision(self._device):
                x_TCHW = upload(pictures[first : first + step + 1], self._device).float() / 127.5 - 1
                x_TCHW = torch.nn.functional.pad(x_TCHW, (left, right, top, bottom), mode="replicate")
                flow = self._network(x_TCHW[:-1], x_TCHW[1:], self.options.updates)[-1]
            yield flow[:, :, top : top + height, left : left + width].float()


def padding(size: int) -> tuple[int, int]:
    """Return the padding (px) before and after a side that gives a size which the network accepts."""
    missing = max(_SMALLEST, -size % _STRIDE + size) - size
    return missing // 2, missing - missing // 2


def bytes_per_pair(height: int, width: int) -> int:
    """Estimate the memory for one pair of frames: four bytes per pair of positions, plus the features.

    The pyramid of correlations is the volume, (h w)² at an eighth of the size, and a third of it more.
    """
    pixels = (height + sum(padding(height))) * (width + sum(padding(width)))
    volume = 4 * (pixels // _STRIDE**2) ** 2
    return 2 * volume + 1500 * pixels
