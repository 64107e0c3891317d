"""Applies a trained network to windows of stored frames, in one module that can be written as ONNX."""

import numpy as np
import torch
from torch import Tensor, nn

from cocon.config.schema import Clip
from cocon.data import augmentation
from cocon.models.network import ViewNetwork, clip_statistics
from cocon.registry.views import view_named


class WindowNetwork(nn.Module):
    """Computes the same features as :func:`~cocon.features.clips.encode.window_features`.

    Args:
        network: the trained network, on the CPU. It is shared, and put into evaluation mode.
        view: the view that it was trained on.
        clip: the settings of a window.
        mirror: whether ``temporal`` pooling averages a window with its mirror image.
    """

    def __init__(self, network: ViewNetwork, view: str, clip: Clip, mirror: bool) -> None:
        super().__init__()
        self.network = network
        self.view = view
        self.clip = clip
        self.is_mirrored = mirror and clip.pooling == "temporal" and view_named(view).is_picture
        self.eval()

    def forward(self, windows: Tensor) -> Tensor:
        """Return the features (B, D) of windows from :func:`~cocon.data.reader.read_windows`."""
        if not self.is_mirrored:
            return self._features(augmentation.to_network_input(windows, self.view, self.clip))
        x_BTCHW = augmentation.unit_range(windows)
        # As one batch, the network is in the ONNX file only once.
        both = torch.cat([x_BTCHW, augmentation.mirror(x_BTCHW, self.view)])
        plain_BD, mirrored_BD = self._features(augmentation.normalise(both, self.view, self.clip)).chunk(2)
        return (plain_BD + mirrored_BD) / 2

    def encode(self, windows: np.ndarray) -> np.ndarray:
        """Run :meth:`forward` on numpy arrays."""
        with torch.inference_mode():
            return self.forward(torch.from_numpy(windows)).numpy()

    def _features(self, x_BNCKHW: Tensor) -> Tensor:
        z_BNDSS = self.network.encode(x_BNCKHW)
        return clip_statistics(
            z_BNDSS, self.network.context(z_BNDSS), temporal=self.clip.pooling == "temporal"
        )
