"""The InfoNCE loss between two views: the positive of an instance is itself in the other view.

Source: contrastive multiview coding (Tian et al. 2020, arXiv 1906.05849); in place of the hinge of L_sim in
the authors' follow-up of CoCon, HOMAGE (Rai et al. 2021, arXiv 2105.05226).
"""

import math

from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.cpc import matching_cross_entropy


def infonce_loss(ha_MD: Tensor, hb_MD: Tensor, temperature: float) -> Tensor:
    """Mean of the cross-entropies from view a to view b and back.

    0.5 * mean over i of (-log softmax_j(cos(a_i, b_j) / tau) at j = i) + the same with a and b exchanged.
    When all cosines are equal it is ln M.

    Args:
        ha_MD: instances of one view, L2-normalised.
        hb_MD: the same instances in another view, L2-normalised.
        temperature: tau, > 0.
    """
    there, _ = matching_cross_entropy(ha_MD, hb_MD, temperature)
    back, _ = matching_cross_entropy(hb_MD, ha_MD, temperature)
    return 0.5 * (there + back)


def cmc_term(ha_MD: Tensor, hb_MD: Tensor, loss: Loss, candidates_MM: Tensor | None = None) -> Tensor:
    """Return L_cmc, a term of kind ``PAIRS``.

    Args:
        ha_MD: instances of one view, L2-normalised.
        hb_MD: the same instances in another view, L2-normalised.
        loss: its ``contrast_temperature`` is tau.
        candidates_MM: which instances are contrasted, symmetric and true on the diagonal; None: all.
    """
    if candidates_MM is None:
        return infonce_loss(ha_MD, hb_MD, loss.contrast_temperature)
    scores_MM = ha_MD @ hb_MD.T / loss.contrast_temperature
    scores_MM = scores_MM.masked_fill(~candidates_MM, -math.inf)
    there = -scores_MM.log_softmax(1).diagonal().mean()
    back = -scores_MM.log_softmax(0).diagonal().mean()
    return 0.5 * (there + back)
