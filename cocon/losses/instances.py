"""Pools feature maps to instances: the vectors h by which two views are compared.

Source: Rai et al. 2021, arXiv 2104.14764; the pooling follows the authors' public code.

If the instances lie within ε of a common mean, both L_sync and the gain of L_sim shrink with ε², so while two
views disagree, the loss rewards a smaller ε. Centring removes that reward.

Centring subtracts the mean of all clips of the batch that have the view, also on several GPUs and with
gradient caching.
"""

import torch.nn.functional as F
from torch import Tensor

#: maps with up to this many locations along a side are averaged, not halved
AVERAGED = 3
#: A smaller distance from the mean is not scaled up to 1. In a blank view it would be rounding alone.
_SMALLEST_DISTANCE = 1e-3


def instance_features(z_BNDSS: Tensor) -> Tensor:
    """Return one vector per block: features pooled over space, L2-normalised; (M, D) with M = B * N.

    While a map has more than :data:`AVERAGED` locations on a side, the maxima of 2x2 windows take its place,
    which halves it; an odd side is padded by 1 first, and so rounded up. The rest is averaged. For S = 2, 4
    and 7 these are the authors' rules: a mean; maxima and a mean; padded maxima, maxima and a mean.
    """
    h = z_BNDSS.flatten(0, 1)
    while max(h.shape[2:]) > AVERAGED:
        h = F.max_pool2d(h, 2, padding=(h.shape[2] % 2, h.shape[3] % 2))
    return F.normalize(h.mean((2, 3)), dim=1)


def centred(h_MD: Tensor, present_M: Tensor | None = None) -> Tensor:
    """Subtract the mean instance and L2-normalise again, so that a common direction raises no cosine.

    The paper does not do this. Gradient flows through the mean too.

    Args:
        h_MD: the instances of one view in the whole batch.
        present_M: 1 for those whose clip has the view, and 0 for those that the mean leaves out; None: all.
    """
    if present_M is None:
        mean_D = h_MD.mean(0)
    else:
        mean_D = (h_MD * present_M[:, None]).sum(0) / present_M.sum().clamp_min(1)
    return F.normalize(h_MD - mean_D, dim=1, eps=_SMALLEST_DISTANCE)
