"""Finds the phase of a routine: a sequence of behaviours that is repeated in the same order.

The steps of a routine, such as the gestures of a stitch, may look alike and differ mainly in what follows
them. A fixed order shows in the antisymmetric part of the covariance between each moment and a later one,
which is 0 for behaviour that would look the same backwards. Its singular vectors span the planes in which the
features rotate, as in jPCA (Churchland et al. 2012, doi 10.1038/nature11129).

Axes: N time steps, T those of a piece, C features.
"""

from collections.abc import Sequence

import numpy as np

#: Time steps between the two moments: the fewest at which their contexts do not overlap.
_LAG = 31
#: Whether there is a routine is judged at this longer lag, beyond the order within a single behaviour.
_LAG_OF_TEST = 40
#: The least strength of a routine on held-out time. That of a pure rotation is up to 2. Suturing has 0.48,
#: and freely moving mice 0.29; their motifs would lose half of their NMI to the phase.
_MIN_STRENGTH = 0.38
#: With fewer pairs of moments in either half of the time, a strength may be chance.
_MIN_PAIRS = 1000
#: The number of coordinates: two for each plane.
_DIMENSIONS = 10
#: Added to the variances before whitening, so that faint noise stays faint.
_RIDGE = 0.2


def routine_phase(z_NC: np.ndarray, lengths: Sequence[int]) -> np.ndarray:
    """Return where in a routine each time step is, as coordinates (N, D). D is 0 if there is no routine.

    Args:
        z_NC: centred features with variances of about 1, one piece of a recording after another.
        lengths: the number of time steps in each piece.
    """
    variances_C, axes_CC = np.linalg.eigh(z_NC.T @ z_NC / len(z_NC))
    white_NC = z_NC @ (axes_CC / np.sqrt(variances_C + _RIDGE))
    pieces = [x_TC - x_TC.mean(0) for x_TC in np.split(white_NC, np.cumsum(lengths)[:-1])]
    if _held_out_strength(pieces) < _MIN_STRENGTH:
        return z_NC[:, :0]
    directions_CC, strengths_C, _ = np.linalg.svd(_rotation(pieces, _LAG))
    weights_C = np.square(strengths_C / strengths_C[0])
    return np.asarray(white_NC @ (directions_CC * weights_C)[:, :_DIMENSIONS])


def _held_out_strength(pieces: Sequence[np.ndarray]) -> float:
    """Return the mean strength that the main rotation of one half of the pieces has in the other half."""
    halves = pieces[: len(pieces) // 2], pieces[len(pieces) // 2 :]
    if any(_count_pairs(half, _LAG_OF_TEST) < _MIN_PAIRS for half in halves):
        return 0.0
    rotations = [_rotation(half, _LAG_OF_TEST) for half in halves]
    strengths = []
    for training_CC, held_out_CC in (rotations, rotations[::-1]):
        earlier_CC, _, later_CC = np.linalg.svd(training_CC)
        strengths.append(earlier_CC[:, 0] @ held_out_CC @ later_CC[0])
    return float(np.mean(strengths))


def _rotation(pieces: Sequence[np.ndarray], lag: int) -> np.ndarray:
    """Return the covariance between each step and the one ``lag`` steps later, minus its transpose."""
    products_CC = np.asarray(sum(x_TC[:-lag].T @ x_TC[lag:] for x_TC in pieces))
    return np.asarray((products_CC - products_CC.T) / _count_pairs(pieces, lag))


def _count_pairs(pieces: Sequence[np.ndarray], lag: int) -> int:
    return sum(max(0, len(x_TC) - lag) for x_TC in pieces)
