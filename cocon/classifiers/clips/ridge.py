"""Ridge regression on class indicators, with its exact leave-one-group-out predictions.

The predictions need no further fit (Rifkin and Lippert 2007, "Notes on regularized least squares"), so every
view and every ensemble can be cross-validated on all training videos in a moment.

Axes: N videos, L fitted videos among them, G videos of one group, B of a batch, D features, C classes.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.constants import PENALTY
from cocon.features.clips.rows import Rows, blocks_of

#: Each batch of so many rows reads a whole D x D matrix, so smaller ones are slower.
_BATCH = 2048


class Ridge(NamedTuple):
    """A fitted regression: the scores of the C classes are ``x @ weight_DC + bias_C``.

    ``held_out_NC`` has the scores of each training video by a fit without its group.
    """

    weight_DC: np.ndarray
    bias_C: np.ndarray
    held_out_NC: np.ndarray


def fit_ridge(x_ND: Rows, labels_N: np.ndarray, classes: int, groups_N: np.ndarray) -> Ridge:
    """Fit a ridge regression with a bias, and compute its leave-one-group-out scores.

    With more videos than features, it holds about two D x D matrices and one batch of rows.

    Args:
        x_ND: the features, as rows of length 1 or less.
        labels_N: the class indices (N,), or soft labels (N, C).
        classes: the number of classes.
        groups_N: the group index of each row.
    """
    y_NC = _targets(labels_N, classes)
    solve = _fit_dual if len(x_ND) <= x_ND.shape[1] else _fit_primal
    weight_DC, held_out_NC = solve(x_ND, y_NC, _rows_by_group(groups_N))
    return Ridge(weight_DC[:-1], weight_DC[-1], held_out_NC)


def held_out_scores(
    kernel_NN: np.ndarray, labels_N: np.ndarray, classes: int, groups_N: np.ndarray
) -> np.ndarray:
    """Return the leave-one-group-out scores, (N, C), given the dot products of the rows.

    The other arguments are those of :func:`fit_ridge`.
    """
    return _solve_dual(kernel_NN + 1.0, _targets(labels_N, classes), _rows_by_group(groups_N))[1]


def kernel_scores(
    kernel_NN: np.ndarray, rows_L: np.ndarray, labels_L: np.ndarray, classes: int
) -> np.ndarray:
    """Fit on some videos and return the scores of all, (N, C). Fitted videos get leave-one-out scores.

    Args:
        kernel_NN: the dot products of all videos' features.
        rows_L: the indices of the videos to fit on.
        labels_L: their class indices (L,), or soft labels (L, C).
        classes: the number of classes.
    """
    kernel_NL = kernel_NN[:, rows_L] + 1.0
    y_LC = _targets(labels_L, classes)
    inverse_LL = np.linalg.inv(kernel_NL[rows_L] + PENALTY * np.eye(len(rows_L)))
    dual_LC = inverse_LL @ y_LC
    scores_NC = np.asarray(kernel_NL @ dual_LC)
    scores_NC[rows_L] = y_LC - dual_LC / inverse_LL.diagonal()[:, None]
    return scores_NC


def _targets(labels_N: np.ndarray, classes: int) -> np.ndarray:
    """Convert class indices (N,) or soft labels (N, C) into targets (N, C) whose rows add up to 0."""
    p_NC = np.eye(classes)[labels_N] if labels_N.ndim == 1 else labels_N
    return np.asarray(p_NC - p_NC.mean(1, keepdims=True))


def _rows_by_group(groups_N: np.ndarray) -> list[np.ndarray]:
    members = np.split(np.argsort(groups_N, kind="stable"), np.cumsum(np.bincount(groups_N))[:-1])
    return [rows for rows in members if len(rows)]


def _with_bias(x_ND: Rows, rows_B: np.ndarray) -> np.ndarray:
    """Return some rows in double precision, with a last feature that is always 1."""
    x_BD = np.empty((len(rows_B), x_ND.shape[1] + 1))
    for block in blocks_of(len(rows_B)):
        x_BD[block, :-1] = x_ND[rows_B[block]]
    x_BD[:, -1] = 1
    return x_BD


def _fit_dual(x_ND: Rows, y_NC: np.ndarray, groups: list[np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Return the weights and the held-out scores by the dual form, for fewer videos than features."""
    x_ND = _with_bias(x_ND, np.arange(len(x_ND)))
    dual_NC, held_out_NC = _solve_dual(x_ND @ x_ND.T, y_NC, groups)
    return x_ND.T @ dual_NC, held_out_NC


def _solve_dual(
    gram_NN: np.ndarray, y_NC: np.ndarray, groups: list[np.ndarray]
) -> tuple[np.ndarray, np.ndarray]:
    """Return the dual coefficients and the held-out scores, both (N, C). ``gram_NN`` is overwritten."""
    from scipy.linalg import cholesky, lapack  # a model that predicts needs no scipy

    gram_NN = np.asarray(gram_NN, float)
    gram_NN[np.diag_indices_from(gram_NN)] += PENALTY
    # The inverse is root.T @ root. Only its blocks of groups are needed, for a quarter of its operations.
    factor_NN = cholesky(gram_NN.T, lower=True, overwrite_a=True, check_finite=False)
    root_NN, _ = lapack.dtrtri(factor_NN, lower=True, overwrite_c=True)
    dual_NC = root_NN.T @ (root_NN @ y_NC)
    held_out_NC = y_NC.copy()
    for rows in groups:
        root_NG = root_NN[:, rows]
        held_out_NC[rows] -= np.linalg.solve(root_NG.T @ root_NG, dual_NC[rows])
    return dual_NC, held_out_NC


class _NormalEquations:
    """The equations of the primal form for some videos. They are updated and solved in place.

    Attributes:
        gram_DD: the penalised products of the features. Only the lower triangle is filled.
        moments_DC: the products of the features and the targets.
    """

    def __init__(self, gram_DD: np.ndarray, moments_DC: np.ndarray) -> None:
        # LAPACK would copy a matrix in the other order.
        self.gram_DD = np.asfortranarray(gram_DD)
        self.moments_DC = moments_DC

    def add(self, x_ND: Rows, y_NC: np.ndarray, rows: np.ndarray, sign: float = 1.0) -> None:
        """Add these rows, or with the ``sign`` -1 take them out."""
        from scipy.linalg.blas import dsyrk  # a model that predicts needs no scipy

        for batch in blocks_of(len(rows), _BATCH):
            x_BD = _with_bias(x_ND, rows[batch])
            self.gram_DD = dsyrk(sign, x_BD.T, 1.0, self.gram_DD, lower=True, overwrite_c=True)
            self.moments_DC += sign * (x_BD.T @ y_NC[rows[batch]])

    def solve(self) -> tuple[np.ndarray, np.ndarray]:
        """Return the weights (D, C) and the lower Cholesky factor (D, D), which overwrites ``gram_DD``."""
        from scipy.linalg import cho_solve, cholesky

        # A Cholesky factor takes an eighth of an inverse's operations, and halves those of the leverages.
        factor_DD = cholesky(self.gram_DD, lower=True, overwrite_a=True, check_finite=False)
        return cho_solve((factor_DD, True), self.moments_DC, check_finite=False), factor_DD


def _fit_primal(x_ND: Rows, y_NC: np.ndarray, groups: list[np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Return the weights and the held-out scores by the primal form, which needs no N x N matrix."""
    from scipy.linalg import solve_triangular  # a model that predicts needs no scipy

    feature_count = x_ND.shape[1] + 1
    gram_DD = np.zeros((feature_count, feature_count), order="F")
    np.fill_diagonal(gram_DD, PENALTY)
    equations = _NormalEquations(gram_DD, np.zeros((feature_count, y_NC.shape[1])))
    equations.add(x_ND, y_NC, np.arange(len(x_ND)))
    held_out_NC = np.empty_like(y_NC)
    small_groups = []
    for rows in groups:
        if 2 * len(rows) > feature_count:  # from here on, another fit takes less time and memory
            held_out_NC[rows] = _scores_without(equations, x_ND, y_NC, rows)
        else:
            small_groups.append(rows)
    weight_DC, factor_DD = equations.solve()
    for batch in _batches_of(small_groups):
        rows_B = np.concatenate(batch)
        x_BD = _with_bias(x_ND, rows_B)
        residuals_BC = y_NC[rows_B] - x_BD @ weight_DC
        whitened_BD = solve_triangular(factor_DD, x_BD.T, lower=True, overwrite_b=True, check_finite=False).T
        sizes = [len(rows) for rows in batch]
        held_out_NC[rows_B] = y_NC[rows_B] - _held_out_residuals(whitened_BD, residuals_BC, sizes)
    return weight_DC, held_out_NC


def _scores_without(
    equations: _NormalEquations, x_ND: Rows, y_NC: np.ndarray, rows_G: np.ndarray
) -> np.ndarray:
    """Return the scores of one group, (G, C), by a fit on the other videos of the ``equations``."""
    others = _NormalEquations(equations.gram_DD.copy(order="F"), equations.moments_DC.copy())
    others.add(x_ND, y_NC, rows_G, sign=-1.0)
    weight_DC, _ = others.solve()
    return np.concatenate([_with_bias(x_ND, rows_G[block]) @ weight_DC for block in blocks_of(len(rows_G))])


def _batches_of(groups: list[np.ndarray]) -> Iterator[list[np.ndarray]]:
    """Yield whole groups with about a batch of rows together."""
    batch = []
    row_count = 0
    for rows in groups:
        batch.append(rows)
        row_count += len(rows)
        if row_count >= _BATCH:
            yield batch
            batch = []
            row_count = 0
    if batch:
        yield batch


def _held_out_residuals(whitened_BD: np.ndarray, residuals_BC: np.ndarray, sizes: list[int]) -> np.ndarray:
    """Turn the residuals of the fit on all rows into those of fits without each group, (B, C).

    The groups are consecutive and have these ``sizes``. Dot products of whitened rows are their leverages.
    """
    held_out_BC = np.empty_like(residuals_BC)
    first = 0
    for size in sizes:
        rows = slice(first, first + size)
        rest_GG = np.eye(size) - whitened_BD[rows] @ whitened_BD[rows].T
        held_out_BC[rows] = np.linalg.solve(rest_GG, residuals_BC[rows])
        first += size
    return held_out_BC
