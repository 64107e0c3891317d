"""How much each of several regressions counts for a class: stacking (Wolpert 1992; Breiman 1996).

Where things are tells gestures apart under a camera that never moves, and misleads where the room changes. A
long context suits slow classes, and blurs quick ones. So the errors on held-out groups decide.
"""

import numpy as np

from cocon.classifiers.timelines import constants


def stacked(errors_HNC: np.ndarray, weights_N: np.ndarray, events: int) -> np.ndarray:
    """The shares of H regressions that give the least squared error, (H, C); those of a class add up to 1.

    Args:
        errors_HNC: their held-out scores of N time steps, less the targets.
        weights_N: of the time steps.
        events: of the table. The fewer there are, the more alike are the shares.
    """
    from scipy import linalg, optimize  # not at the top: a model that predicts needs no scipy

    count, shares = len(errors_HNC), []
    for errors_HN in np.moveaxis(errors_HNC, 2, 0):
        products_HH = (errors_HN * weights_N) @ errors_HN.T
        products_HH /= max(products_HH.diagonal().mean(), 1e-9)
        root_HH = linalg.cholesky(products_HH + constants.EQUAL_SHARES / max(events, 1) * np.eye(count))
        shares_H, _ = optimize.nnls(root_HH, linalg.solve_triangular(root_HH, np.ones(count), "T"))
        shares.append(shares_H / shares_H.sum())
    return np.array(shares, np.float32).T
