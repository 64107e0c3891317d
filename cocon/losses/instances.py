"""Pools feature maps to instances: the vectors h by which two views are compared.

Source: Rai et al. 2021, arXiv 2104.14764; the pooling follows the authors' public code.
"""

import torch.nn.functional as F
from torch import Tensor

#: maps with up to this many locations along a side are averaged, not halved
AVERAGED = 3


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
