"""Moves the boundaries of decoded events to where an onset or offset is most likely.

A class's score fades over several time steps, and where it crosses another's depends on how sure both are.
So onsets and offsets have scores of their own, as in boundary regression (ASRF, WACV 2021).
"""

from collections.abc import Sequence

import numpy as np

from cocon.timelines.classifier.curve import Curve

#: Scores are raised to this power, so that their peak counts and their flanks hardly do.
_POWER = 3
#: A boundary stays where it is if the scores around it are much lower than this.
_FAINT = 0.1


def refined(
    borders_R: np.ndarray, classes: Sequence[int | None], track: Curve, reach: float, shortest: float
) -> np.ndarray:
    """Return the borders of consecutive segments, moved towards the peaks of onset and offset scores.

    The first and the last border stay, and so does the order.

    Args:
        borders_R: the decoded borders, in seconds.
        classes: the class of each of the R - 1 segments; None is the background.
        track: holds the scores of onsets and offsets.
        reach: standard deviation of a decoded border's error, in seconds.
        shortest: no segment is cut to fewer seconds.
    """
    borders_R = borders_R.copy()
    for index in range(1, len(classes)):
        before, border, after = borders_R[index - 1 : index + 2]
        rows = track.between(max(before, border - 2.5 * reach), min(after, border + 2.5 * reach))
        # Side 0 is the onset of the next segment, and side 1 the offset of the previous one.
        sides = enumerate((classes[index], classes[index - 1]))
        scores = [track.boundaries_N2C[rows, side, label] for side, label in sides if label is not None]
        p_N = np.mean(scores, axis=0, dtype=float)
        offsets_N = track.times_N[rows] - border
        weights_N = p_N**_POWER * np.exp(-0.5 * (offsets_N / reach) ** 2)
        shift = weights_N @ offsets_N / (weights_N.sum() + _FAINT**_POWER)
        min_shift = min(0, before + shortest - border)
        max_shift = max(0, after - shortest - border)
        borders_R[index] += np.clip(shift, min_shift, max_shift)
    return borders_R
