"""L_sync: the difference between the similarity matrices of two views.

Source: Rai et al. 2021, arXiv 2104.14764; the equation is printed in US 2022/0180101.
"""

import math
from typing import Literal

from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.infonce import cmc_term


def sync_loss(ha_MD: Tensor, hb_MD: Tensor, kind: Literal["l1", "squared"] = "l1") -> Tensor:
    """Mean distance between the cosine matrices W_a and W_b (M, M) of two views.

    Gradient flows to both views. Used alone this loss collapses: it is 0 when all instances are equal.

    Args:
        ha_MD: instances of one view, L2-normalised.
        hb_MD: the same instances in another view, L2-normalised.
        kind: "l1" for |W_a - W_b|, "squared" for (W_a - W_b)^2.
    """
    difference = ha_MD @ ha_MD.t() - hb_MD @ hb_MD.t()
    return (difference.abs() if kind == "l1" else difference.square()).mean()


def sync_term(ha_MD: Tensor, hb_MD: Tensor, loss: Loss) -> Tensor:
    """Return L_sync, a term of kind ``PAIRS``.

    Args:
        ha_MD: instances of one view, L2-normalised.
        hb_MD: the same instances in another view, L2-normalised.
        loss: ``sync`` is the kind of distance. ``earned`` switches on an adaptive weight, which grows from 0,
            while the contrast of the two views is at chance, to that value, when it makes no error. So views
            that make all instances equal, or show nothing, get no weight.
    """
    value = sync_loss(ha_MD, hb_MD, loss.sync)
    if not loss.earned:
        return value
    learned = 1 - cmc_term(ha_MD.detach(), hb_MD.detach(), loss) / math.log(len(ha_MD))
    return loss.earned * (learned.clamp_min(0) * value)
