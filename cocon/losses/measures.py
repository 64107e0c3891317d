"""L_measures: how well the features of a view predict the measures of tracks or of a sensor.

Contrast keeps only what posture and movement share over seconds. This term also keeps what happens at the
moment itself. The prediction is a ridge regression within the batch, so there is no head to train or store.
"""

import torch
from torch import Tensor

#: penalty of the ridge regression, for features of length 1
PENALTY = 1.0
#: added to the targets' sum of squares, which is 0 for a sensor that lies still
_LEAST_SQUARES = 1e-3


def measures_loss(h_MD: Tensor, measures_MC: Tensor, candidates_MM: Tensor | None = None) -> Tensor:
    """Return the share of the measures' variance that a linear prediction from the features misses.

    Each instance is predicted by the regression on all others. That leave-one-out error is the ordinary
    residual divided by 1 - leverage, so a single regression suffices. The loss is near 0 if the measures
    are a linear function of the features, and about 1 or more if they are unrelated.

    Args:
        h_MD: instances of one view, L2-normalised.
        measures_MC: the standardised measures at the times of these instances.
        candidates_MM: which instances are of one recording; None: all. Their mean is not to be predicted,
            since it mostly tells who is recorded.
    """
    measures_MC = measures_MC.to(h_MD.dtype)
    targets_MC = measures_MC - measures_MC.mean(0)
    if candidates_MM is not None:
        sums_MC = candidates_MM.to(targets_MC.dtype) @ targets_MC
        targets_MC = targets_MC - sums_MC / candidates_MM.sum(1, keepdim=True)
    identity_DD = torch.eye(h_MD.shape[1], dtype=h_MD.dtype, device=h_MD.device)
    # The penalty makes the matrix regular, and solve_ex does not wait for a GPU to confirm that.
    solution_DM, _ = torch.linalg.solve_ex(h_MD.T @ h_MD + PENALTY * identity_DD, h_MD.T)
    residuals_MC = targets_MC - h_MD @ (solution_DM @ targets_MC)
    leverage_M1 = (h_MD * solution_DM.T).sum(1, keepdim=True)
    errors_MC: Tensor = residuals_MC / (1 - leverage_M1)
    return errors_MC.square().sum() / (targets_MC.square().sum() + _LEAST_SQUARES)
