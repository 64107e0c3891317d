"""Applies a trained encoder to a block of stored frames, which gives the features of one time step."""

import numpy as np
import torch
from torch import Tensor, nn

from cocon.config.schema import Clip
from cocon.data import augmentation
from cocon.models.convnet import ConvNet
from cocon.models.network import ViewNetwork, encode_blocks


class StepNetwork(nn.Module):
    """Pools an encoder's feature map by its mean and its maximum.

    A ``convnet`` returns its spatial grid instead, and is never mirrored.

    Args:
        network: the trained network, on any device. Its encoder is shared, and put into evaluation mode.
        view: the view that it was trained on.
        clip: the settings of a block of frames.
        mirror: whether to average the features of a block and of its mirror image.
    """

    def __init__(self, network: ViewNetwork, view: str, clip: Clip, mirror: bool) -> None:
        super().__init__()
        self.encoder = network.encoder
        self.view = view
        self.mirror = mirror
        self.block = clip.model_copy(update={"blocks": 1})
        self.eval()

    def forward(self, x_u8_BKHWC: Tensor) -> Tensor:
        """Return the features (B, D) of blocks of K cropped frames."""
        versions = [augmentation.unit_range(x_u8_BKHWC.permute(0, 1, 4, 2, 3))]
        if isinstance(self.encoder, ConvNet):
            return self.encoder.grid(self._normalised(versions[0])[:, 0])
        if self.mirror:
            versions.append(augmentation.mirror(versions[0], self.view))
        maps = [encode_blocks(self.encoder, self._normalised(x_BKCHW))[:, 0] for x_BKCHW in versions]
        y_VBD = torch.stack([torch.cat([z_BDSS.mean((2, 3)), z_BDSS.amax((2, 3))], 1) for z_BDSS in maps])
        return y_VBD.mean(0)

    def encode(self, x_BKHWC: np.ndarray) -> np.ndarray:
        """Run :meth:`forward` on numpy arrays, as a :data:`~cocon.timelines.features.blocks.BlockEncoder`."""
        x_u8_BKHWC = torch.from_numpy(x_BKHWC).to(next(self.parameters()).device)
        with torch.inference_mode():
            return self.forward(x_u8_BKHWC).float().cpu().numpy()

    def _normalised(self, x_BKCHW: Tensor) -> Tensor:
        return augmentation.normalise(x_BKCHW, self.view, self.block)
