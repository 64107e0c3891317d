"""Moves the boundaries of decoded events to where an onset or offset is most likely.

A class's score fades over several time steps, and where it crosses another's depends on how sure both are.
So onsets and offsets have scores of their own, as in boundary regression (ASRF, WACV 2021).
"""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines.curve import Curve

#: of the scores: their peak counts, and hardly their flanks
_POWER = 3
#: a boundary stays where it is if the scores around it are much lower than this
_FAINT = 0.1


def refined(
    borders_R: np.ndarray, classes: Sequence[int | None], track: Curve, reach: float, shortest: float
) -> np.ndarray:
    """The borders of consecutive segments, (R,), s. The first and the last stay, and so does their order.

    Args:
        borders_R: as decoded.
        classes: of the R - 1 segments; None is the background.
        track: with the scores of onsets and offsets.
        reach: standard deviation of how far a border may be off, s.
        shortest: no segment is cut to fewer seconds.
    """
    borders_R = borders_R.copy()
    for place in range(1, len(classes)):
        before, border, after = borders_R[place - 1 : place + 2]
        rows = track.between(max(before, border - 2.5 * reach), min(after, border + 2.5 * reach))
        sides = enumerate((classes[place], classes[place - 1]))
        p_N = np.mean([track.boundaries_N2C[rows, side, c] for side, c in sides if c is not None], 0, float)
        away_N = track.times_N[rows] - border
        weights_N = p_N**_POWER * np.exp(-0.5 * (away_N / reach) ** 2)
        shift = weights_N @ away_N / (weights_N.sum() + _FAINT**_POWER)
        borders_R[place] += np.clip(
            shift, min(0, before + shortest - border), max(0, after - shortest - border)
        )
    return borders_R
