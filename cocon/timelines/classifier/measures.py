"""Reduces the hundreds of measures of tracks or sensors to two small views for the classifier.

Principal components keep what many measures share. They dilute a single one that decides a class, such as the
distance from the nose to an object. So the labels also select a few, by componentwise boosting of step
functions. Each is then rescaled, so that it changes where the classes do.
"""

from collections.abc import Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.timelines.features.tracks import Track

#: Suffix of the name of the view that holds the selected measures.
SELECTED = ":selected"
#: Rounds of boosting. Each selects one measure.
_ROUNDS = 16
_LEARNING_RATE = 0.5
#: A step function has one value for each of this many quantile bins.
_BINS = 16
#: Shrinks the value of a bin towards 0, as this many further time steps with a residual of 0 would.
_PRIOR = 20


class Reduction(NamedTuple):
    """Maps D measures to K principal components, and to S selected measures on a piecewise linear scale.

    Attributes:
        principal_DK: the scaled principal axes.
        columns_S: the indices of the selected measures.
        knots_SB: for each of them, the inputs at which its scale bends.
        values_SB: the outputs at these knots.
    """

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
        """Fit a reduction whose two outputs each have a total variance of about 1.

        Args:
            x_ND: the measures at N annotated time steps.
            targets_NC: the targets of the classes.
            weights_N: the sample weights.
            components: the number of principal components, K.
            priors_D: multiplies the gain of each measure. One with a low prior, such as a position or an
                animal's identity, is selected only if nothing more general does nearly as well.
        """
        centred_ND = x_ND - x_ND.mean(0)
        variances_D, axes_DD = np.linalg.eigh(centred_ND.T @ centred_ND / len(x_ND))
        principal_DK = axes_DD[:, ::-1][:, :components] / max(variances_D[-components:].sum(), 0.01) ** 0.5

        # Even rows are the middles of the bins, and odd rows the edges between them.
        quantiles_QD = np.sort(x_ND, axis=0)[np.arange(1, 2 * _BINS) * len(x_ND) // (2 * _BINS)]
        bins_ND = np.zeros(x_ND.shape, np.uint8)
        for edge_D in quantiles_QD[1::2]:
            bins_ND += x_ND > edge_D
        effects_by_column = _boosted(bins_ND, targets_NC, weights_N, priors_D)
        columns_S = np.array(list(effects_by_column))
        # A measure of few values leaves bins empty: a knot has the effect of the bin that it lies in.
        knots_SB = quantiles_QD[::2, columns_S].T
        edges_SE = quantiles_QD[1::2, columns_S].T
        knot_effects = []
        for effects_BC, edges_E, knots_B in zip(effects_by_column.values(), edges_SE, knots_SB, strict=True):
            knot_effects.append(effects_BC[np.searchsorted(edges_E, knots_B)])
        effects_SBC = np.array(knot_effects)

        # From one knot to the next, the scale rises by as much as the class scores change.
        values_SB = np.linalg.norm(np.diff(effects_SBC, axis=1, prepend=effects_SBC[:, :1]), axis=2).cumsum(1)
        values_SB -= values_SB.mean(1, keepdims=True)
        return cls(principal_DK, columns_S, knots_SB, values_SB / max(values_SB.var(1).sum(), 1e-6) ** 0.5)

    def __call__(self, x_TD: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the components (T, K) and the selected measures (T, S) as float16. NaN stays NaN."""
        selected = list(map(np.interp, x_TD[:, self.columns_S].T, self.knots_SB, self.values_SB))
        return (x_TD @ self.principal_DK).astype(np.float16), np.stack(selected, 1, dtype=np.float16)


def reduced(track: Track, reductions: Mapping[str, Reduction]) -> Track:
    """Return the track with each view of measures replaced by the two outputs of its reduction."""
    components = dict(track.components)
    for view, reduction in reductions.items():
        components[view], components[view + SELECTED] = reduction(components[view])
    return track._replace(components=components)


def _boosted(
    bins_ND: np.ndarray, targets_NC: np.ndarray, weights_N: np.ndarray, priors_D: np.ndarray
) -> dict[int, np.ndarray]:
    """Select columns by boosting, and return what each bin of each adds to the class scores, (B, C)."""
    from scipy import sparse  # not at the top: a model that predicts needs no scipy

    step_count, column_count = bins_ND.shape
    rows_ND = bins_ND + _BINS * np.arange(column_count)
    weights_N = (weights_N / weights_N.mean()).astype(np.float32)
    # Multiplying by this matrix gives the weighted sum over the time steps in each bin of each column.
    members_MN = sparse.csc_matrix(
        (np.repeat(weights_N, column_count), rows_ND.ravel(), column_count * np.arange(step_count + 1)),
        (column_count * _BINS, step_count),
    )
    totals_DB1 = (members_MN @ np.ones_like(weights_N)).reshape(column_count, _BINS, 1) + _PRIOR
    residuals_NC = targets_NC - np.average(targets_NC, 0, weights_N)
    effects_by_column: dict[int, np.ndarray] = {}
    for _ in range(_ROUNDS):
        means_DBC = (members_MN @ residuals_NC).reshape(column_count, _BINS, -1) / totals_DB1
        best = int(np.argmax(priors_D * (means_DBC**2 * totals_DB1).sum((1, 2))))
        residuals_NC -= _LEARNING_RATE * means_DBC[best, bins_ND[:, best]]
        effects_by_column[best] = effects_by_column.get(best, 0) + _LEARNING_RATE * means_DBC[best]
    return effects_by_column
