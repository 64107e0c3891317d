"""Weights the regressions of an ensemble for each class, by stacking (Wolpert 1992; Breiman 1996).

No regression is best everywhere. Positions tell gestures apart under a fixed camera, but mislead if the room
changes. A long context suits slow classes, but blurs quick ones. So the errors on held-out groups decide.
"""

import numpy as np

from cocon.timelines.classifier import constants


def stacked(errors_HNC: np.ndarray, weights_N: np.ndarray, priors_H: np.ndarray, events: int) -> np.ndarray:
    """Return the weights of H regressions that minimise the squared error of each class, (H, C).

    The weights of a class are non-negative and add up to 1.

    Args:
        errors_HNC: the held-out scores of N time steps, minus the targets.
        weights_N: the sample weights of the time steps.
        priors_H: the relative weights that the regressions would have if their errors were unknown.
        events: the number of annotated events. With fewer, the result is closer to the priors.
    """
    from scipy import linalg, optimize  # not at the top: a model that predicts needs no scipy

    products_CHH = np.array([(e_HN * weights_N) @ e_HN.T for e_HN in np.moveaxis(errors_HNC, 2, 0)])
    products_CHH /= products_CHH.diagonal(0, 1, 2).mean(1).clip(1e-9)[:, None, None]
    penalty_HH = np.diag(constants.PRIOR_EVENTS / max(events, 1) / priors_H)
    shares = []
    # One class has few events, so the errors in the average class count as much as its own.
    for products_HH in (products_CHH + products_CHH.mean(0)) / 2:
        root_HH = linalg.cholesky(products_HH + penalty_HH)
        shares_H, _ = optimize.nnls(root_HH, linalg.solve_triangular(root_HH, np.ones(len(priors_H)), "T"))
        shares.append(shares_H / shares_H.sum())
    return np.array(shares, np.float32).T
