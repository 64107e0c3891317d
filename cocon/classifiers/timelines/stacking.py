"""How much each of several regressions counts for a class: stacking (Wolpert 1992; Breiman 1996).

Where things are tells gestures apart under a camera that never moves, and misleads where the room changes. A
long context suits slow classes, and blurs quick ones. So the errors on held-out groups decide.
"""

import numpy as np

from cocon.classifiers.timelines import constants


def stacked(errors_HNC: np.ndarray, weights_N: np.ndarray, priors_H: np.ndarray, events: int) -> np.ndarray:
    """The shares of H regressions that give the least squared error, (H, C); those of a class add up to 1.

    Args:
        errors_HNC: their held-out scores of N time steps, less the targets.
        weights_N: of the time steps.
        priors_H: in proportion to the shares that they would have if their errors were unknown.
        events: of the table. The fewer there are, the nearer to these are the shares.
    """
    from scipy import linalg, optimize  # not at the top: a model that predicts needs no scipy

    products_CHH = np.array([(e_HN * weights_N) @ e_HN.T for e_HN in np.moveaxis(errors_HNC, 2, 0)])
    products_CHH /= products_CHH.diagonal(0, 1, 2).mean(1).clip(1e-9)[:, None, None]
    penalty_HH, shares = np.diag(constants.PRIOR_EVENTS / max(events, 1) / priors_H), []
    # One class has few events, so the errors in the average class count as much as its own.
    for products_HH in (products_CHH + products_CHH.mean(0)) / 2:
        root_HH = linalg.cholesky(products_HH + penalty_HH)
        shares_H, _ = optimize.nnls(root_HH, linalg.solve_triangular(root_HH, np.ones(len(priors_H)), "T"))
        shares.append(shares_H / shares_H.sum())
    return np.array(shares, np.float32).T
