"""The hundreds of measures of tracks or sensors become two small views that the heads can read.

Principal components keep what many measures share. They dilute a single one that decides a class, such as the
distance from the nose to an object. So the labels also select a few, by componentwise boosting of step
functions. Each is then rescaled, so that it changes where the classes do.
"""

from collections.abc import Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.features.steps.tracks import Track

#: ends the name of the view of the selected measures
SELECTED = ":selected"
#: rounds of boosting, each of which selects a measure, and their learning rate
_ROUNDS, _RATE = 16, 0.5
#: quantiles of a step function, and the time steps' worth of weight that draws each towards 0
_BINS, _PRIOR = 16, 20


class Reduction(NamedTuple):
    """From D measures to K principal components, and to S selected ones on a piecewise linear scale."""

    principal_DK: np.ndarray
    columns_S: np.ndarray
    knots_SB: np.ndarray
    values_SB: np.ndarray

    @classmethod
    def fit(
        cls,
        x_ND: np.ndarray,
        targets_NC: np.ndarray,
        weights_N: np.ndarray,
        components: int,
        priors_D: np.ndarray,
    ) -> Self:
        """From annotated time steps; both views get a variance of about 1.

        What a measure explains counts by its prior. So a place, or which animal is which, is selected only
        where nothing more general does nearly as well.
        """
        centred_ND = x_ND - x_ND.mean(0)
        variances_D, axes_DD = np.linalg.eigh(centred_ND.T @ centred_ND / len(x_ND))
        principal_DK = axes_DD[:, ::-1][:, :components] / max(variances_D[-components:].sum(), 0.01) ** 0.5
        # Edges and middles of the bins, in turn.
        quantiles_QD = np.sort(x_ND, axis=0)[np.arange(1, 2 * _BINS) * len(x_ND) // (2 * _BINS)]
        bins_ND = np.zeros(x_ND.shape, np.uint8)
        for edge_D in quantiles_QD[1::2]:
            bins_ND += x_ND > edge_D
        steps = _boosted(bins_ND, targets_NC, weights_N, priors_D)
        columns_S = np.array(list(steps))
        # A measure of few values leaves bins empty: a knot has the effect of the bin that it lies in.
        knots_SB, edges_SE = quantiles_QD[::2, columns_S].T, quantiles_QD[1::2, columns_S].T
        effects_SBC = np.array(
            [
                own_BC[np.searchsorted(*both)]
                for own_BC, *both in zip(steps.values(), edges_SE, knots_SB, strict=True)
            ]
        )
        values_SB = np.linalg.norm(np.diff(effects_SBC, axis=1, prepend=effects_SBC[:, :1]), axis=2).cumsum(1)
        values_SB -= values_SB.mean(1, keepdims=True)
        return cls(principal_DK, columns_S, knots_SB, values_SB / max(values_SB.var(1).sum(), 1e-6) ** 0.5)

    def __call__(self, x_TD: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The components, float16 (T, K), and the selected measures, float16 (T, S); NaN stays NaN."""
        selected = list(map(np.interp, x_TD[:, self.columns_S].T, self.knots_SB, self.values_SB))
        return (x_TD @ self.principal_DK).astype(np.float16), np.stack(selected, 1, dtype=np.float16)


def reduced(track: Track, reductions: Mapping[str, Reduction]) -> Track:
    """The track with the two views of each reduction in the place of its measures."""
    components = dict(track.components)
    for view, reduction in reductions.items():
        components[view], components[view + SELECTED] = reduction(components[view])
    return track._replace(components=components)


def _boosted(
    bins_ND: np.ndarray, targets_NC: np.ndarray, weights_N: np.ndarray, priors_D: np.ndarray
) -> dict[int, np.ndarray]:
    """By selected column, what each of its bins adds to the scores, (B, C)."""
    from scipy import sparse  # not at the top: a model that predicts needs no scipy

    count, width = bins_ND.shape
    rows_ND, weights_N = bins_ND + _BINS * np.arange(width), (weights_N / weights_N.mean()).astype(np.float32)
    members_MN = sparse.csc_matrix(
        (np.repeat(weights_N, width), rows_ND.ravel(), width * np.arange(count + 1)), (width * _BINS, count)
    )
    totals_DB1 = (members_MN @ np.ones_like(weights_N)).reshape(width, _BINS, 1) + _PRIOR
    residuals_NC = targets_NC - np.average(targets_NC, 0, weights_N)
    steps: dict[int, np.ndarray] = {}
    for _ in range(_ROUNDS):
        means_DBC = (members_MN @ residuals_NC).reshape(width, _BINS, -1) / totals_DB1
        best = int(np.argmax(priors_D * (means_DBC**2 * totals_DB1).sum((1, 2))))
        residuals_NC -= _RATE * means_DBC[best, bins_ND[:, best]]
        steps[best] = steps.get(best, 0) + _RATE * means_DBC[best]
    return steps
