"""A plugin with three parts: a video transformer, a VICReg term between views, and a view of edges.

Copy this file and own_parts.yaml into a folder, and compare the new loss with CoCon's on the demo's videos:

    cocon run ablation_own eval_own model_own --configfile own_parts.yaml
    cocon predict new.mp4 --model results/own/model --plugin own_parts.py

The parameters after a `*` are the settings of a part, which own_parts.yaml can set and sweep.

Axes: F blocks, C channels, K frames of a block, H x W pixels, L tokens, E channels of a token,
M blocks of a batch, D features, S x S locations.
"""

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from pydantic import NonNegativeFloat, PositiveInt
from torch import Tensor, nn

from cocon import plugins


@plugins.encoder("transformer", title="Video transformer")
class VideoTransformer(nn.Module):
    """Joint attention over space and time, on tubelets of two frames (ViViT, Arnab et al. 2021).

    Args:
        channels: C, the channels of the view.
        features: D, the key ``network.features``.
        grid: S, the tubelets along a side of the picture.
        patch: the side of a tubelet, px.
        steps: the tubelets along the time of a block.
        width: E, a multiple of ``heads``.
        depth: the number of layers.
        heads: the attention heads of a layer.
        dropout: the probability of dropout within the layers.
    """

    def __init__(
        self,
        channels: int,
        features: int,
        *,
        grid: PositiveInt = 4,
        patch: PositiveInt = 8,
        steps: PositiveInt = 2,
        width: PositiveInt = 64,
        depth: PositiveInt = 2,
        heads: PositiveInt = 4,
        dropout: float = 0.1,
    ) -> None:
        super().__init__()
        self.input_size = (2 * steps, grid * patch, grid * patch)
        self.token_grid = (steps, grid, grid)
        tubelet = (2, patch, patch)
        self.embed = nn.Conv3d(channels, width, kernel_size=tubelet, stride=tubelet)
        self.position_LE = nn.Parameter(0.02 * torch.randn(steps * grid * grid, width))
        self.layers = nn.Sequential()
        for _ in range(depth):
            self.layers.append(
                nn.TransformerEncoderLayer(
                    width, heads, 4 * width, dropout, batch_first=True, norm_first=True
                )
            )
        self.head = nn.Sequential(nn.LayerNorm(width), nn.Linear(width, features))

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        """Return a map (F, D, S, S) for each block. A vector (F, D) would do as well."""
        # The position embedding fixes the size of the input, while each view may have another crop.
        x_FCKHW = F.interpolate(x_FCKHW, self.input_size, mode="trilinear")
        tokens_FLE = self.embed(x_FCKHW).flatten(2).transpose(1, 2)
        tokens_FLE = self.layers(tokens_FLE + self.position_LE)
        tokens_FDL: Tensor = self.head(tokens_FLE).transpose(1, 2)
        return tokens_FDL.reshape(*tokens_FDL.shape[:2], *self.token_grid).mean(2)


@plugins.term("vicreg", between="views")
def vicreg(
    a_MD: Tensor,
    b_MD: Tensor,
    *,
    invariance: NonNegativeFloat = 25.0,
    variance: NonNegativeFloat = 25.0,
    covariance: NonNegativeFloat = 1.0,
) -> Tensor:
    """Return VICReg (Bardes et al. 2022, arXiv 2105.04906), without its expander network.

    Args:
        a_MD: the blocks of a batch in one view, as unit vectors.
        b_MD: the same blocks in another view.
        invariance: the weight of the distance between both views of a block.
        variance: the weight of the hinge that keeps each feature varying.
        covariance: the weight of the covariances between different features.
    """
    # The features of unit vectors can only reach a standard deviation of 1 at this scale.
    scale = a_MD.shape[1] ** 0.5
    a_MD = scale * a_MD
    b_MD = scale * b_MD
    return (
        invariance * F.mse_loss(a_MD, b_MD)
        + variance * (lack_of_variance(a_MD) + lack_of_variance(b_MD)) / 2
        + covariance * (redundancy(a_MD) + redundancy(b_MD))
    )


def lack_of_variance(x_MD: Tensor) -> Tensor:
    """Return by how much the standard deviation of a feature falls short of 1, on average."""
    deviation_D = (x_MD.var(0) + 1e-4).sqrt()
    return F.relu(1 - deviation_D).mean()


def redundancy(x_MD: Tensor) -> Tensor:
    """Return the sum of the squared covariances between different features, divided by D."""
    centred_MD = x_MD - x_MD.mean(0)
    squares_DD = (centred_MD.T @ centred_MD / (len(x_MD) - 1)).square()
    return (squares_DD.sum() - squares_DD.diagonal().sum()) / len(squares_DD)


# CoCon is cpc + sync + sim, so this pretraining replaces its two cooperative terms.
plugins.pretraining("cpc_vicreg", terms=["cpc", "vicreg"], title="CPC + VICReg")


@plugins.view("edges", backend="canny", channels=1)
def canny(frame_HWC: np.ndarray, *, low: PositiveInt = 50, high: PositiveInt = 150) -> np.ndarray:
    """Return the edges of a frame (Canny 1986) as ``uint8`` (H, W). CoCon scales and stores them.

    Args:
        frame_HWC: an RGB frame, ``uint8``.
        low: the gradient down to which an edge is followed.
        high: the gradient at which an edge begins.
    """
    grey_HW = cv2.cvtColor(frame_HWC, cv2.COLOR_RGB2GRAY)
    return cv2.Canny(cv2.GaussianBlur(grey_HW, (3, 3), 0), low, high)
