"""An encoder of keypoint sequences: it reads coordinates out of heatmaps, and has no convolutions.

With few videos, coordinates generalise better than pixels. They are the heatmaps' centres of mass (Sun et al.
2018, arXiv 1711.08229); distances between all joints are those of DD-Net (Yang et al. 2019, arXiv
1907.09658). Stored encoders depend on every number here.
"""

import torch
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork

#: units of a hidden layer for each of ``network.width``
_UNITS = 16
#: a heatmap with a smaller sum of squares is empty
_EMPTY = 1e-6


def moments(x_FKHWJ: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Return strength (F, K, J, 1), centre and spread (F, K, J, 2) of squared heatmaps, in crop sides.

    Squaring favours the most certain person. With several, the spread says how far apart they are.
    """
    height, width = x_FKHWJ.shape[2:4]
    sides = ((torch.arange(size, device=x_FKHWJ.device) + 0.5) / size - 0.5 for size in (height, width))
    y_P, x_P = (grid.flatten() for grid in torch.meshgrid(*sides, indexing="ij"))
    basis_5P = torch.stack([torch.ones_like(x_P), x_P, y_P, x_P**2, y_P**2]).to(x_FKHWJ.dtype)
    sums_FKJ5 = (basis_5P @ x_FKHWJ.square().flatten(2, 3)).transpose(2, 3)
    mass_FKJ1 = sums_FKJ5[..., :1]
    means_FKJ4 = sums_FKJ5[..., 1:] / sums_FKJ5[..., :1].clamp_min(_EMPTY)
    centre_FKJ2, square_FKJ2 = means_FKJ4.chunk(2, dim=3)
    return mass_FKJ1.sqrt(), centre_FKJ2, (square_FKJ2 - centre_FKJ2**2).clamp_min(0).sqrt()


def geometry(x_FKHWJ: Tensor) -> Tensor:
    """Return posture and motion in each frame (F, K, G), relative to the person's size in the block."""
    strength_FKJ1, xy_FKJ2, spread_FKJ2 = moments(x_FKHWJ)
    seen_FKJ1 = (strength_FKJ1**2 > _EMPTY).to(xy_FKJ2.dtype)
    middle_FK12 = (xy_FKJ2 * seen_FKJ1).sum(2, keepdim=True) / seen_FKJ1.sum(2, keepdim=True).clamp_min(1)
    joints_FKJ2 = (xy_FKJ2 - middle_FK12) * seen_FKJ1
    size_F111 = joints_FKJ2.square().sum(3, keepdim=True).mean((1, 2), keepdim=True).sqrt() + 0.03
    joints_FKJ2 = joints_FKJ2 / size_F111
    first_P, second_P = torch.triu_indices(xy_FKJ2.shape[2], xy_FKJ2.shape[2], 1, device=xy_FKJ2.device)
    pairs_FKP2 = joints_FKJ2[:, :, first_P] - joints_FKJ2[:, :, second_P]
    distances_FKP1 = pairs_FKP2.square().sum(3, keepdim=True).sqrt()
    steps_FKJ2 = _steps(xy_FKJ2) if xy_FKJ2.shape[1] > 1 else torch.zeros_like(xy_FKJ2)
    # tanh bounds the jumps of wrong detections
    velocities_FKJ2 = torch.tanh(3 * steps_FKJ2 / size_F111) * seen_FKJ1.amin(1, keepdim=True)
    speeds_FKJ1 = velocities_FKJ2.square().sum(3, keepdim=True).sqrt()
    parts = [strength_FKJ1, spread_FKJ2, middle_FK12, joints_FKJ2, velocities_FKJ2, speeds_FKJ1]
    parts += [distances_FKP1, pairs_FKP2 / (distances_FKP1 + 0.1)]
    return torch.cat([part.flatten(2) for part in parts], dim=2)


def _steps(xy_FKJ2: Tensor) -> Tensor:
    """Return central differences over time, and one-sided ones at the ends.

    These are the values of ``torch.gradient``, which cannot be exported for batches of any size.
    """
    first = xy_FKJ2[:, 1:2] - xy_FKJ2[:, :1]
    middle = (xy_FKJ2[:, 2:] - xy_FKJ2[:, :-2]) / 2
    last = xy_FKJ2[:, -1:] - xy_FKJ2[:, -2:-1]
    return torch.cat([first, middle, last], dim=1)


class KeypointMlp(EncoderNetwork):
    """A layer on the :func:`geometry` of each frame, the mean over a block, and two more layers.

    Args:
        channels: heatmaps of the view, one per joint.
        width: a hidden layer has 16 times as many units.
        features: D.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        pairs = channels * (channels - 1) // 2
        inputs = 8 * channels + 2 + 3 * pairs  # of each joint, of the centre, and of each pair of joints
        units = _UNITS * width
        self.of_frame = nn.Sequential(nn.BatchNorm1d(inputs), *_layer(inputs, units), nn.ReLU())
        self.of_block = nn.Sequential(*_layer(units, units), nn.ReLU(), *_layer(units, features))

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, 1, 1)."""
        # Half precision would round the coordinates to a third of a pixel.
        with torch.no_grad(), torch.autocast(x_FCKHW.device.type, enabled=False):
            g_FKG = geometry(x_FCKHW.movedim(1, -1))
        y_FU = self.of_frame(g_FKG.flatten(0, 1)).unflatten(0, g_FKG.shape[:2]).mean(1)
        result: Tensor = self.of_block(y_FU)[:, :, None, None]
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the last two layers."""
        return _UNITS * network.width * (_UNITS * network.width + network.features)


def _layer(inputs: int, outputs: int) -> tuple[nn.Module, nn.Module]:
    return nn.Linear(inputs, outputs, bias=False), nn.BatchNorm1d(outputs)
