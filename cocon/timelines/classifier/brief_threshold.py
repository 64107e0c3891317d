"""Chooses the score that a brief class needs to beat the background, from cross-validated scores.

The regressions weigh rare classes more, which widens their events, while a class with few examples gets faint
scores. One time step more or less hardly matters to a long event, but it doubles or erases a brief one.
"""

import numpy as np

from cocon.timelines.classifier import constants

#: The range of a threshold. Held-out scores that ask for more say little about the class.
_LOWEST = 0.25
_HIGHEST = 0.75


def threshold_of_equal_time(
    scores_N: np.ndarray, targets_N: np.ndarray, inclusion_N: np.ndarray, events: int
) -> float:
    """Return the threshold at which a class is found for as much time as it is annotated.

    Args:
        scores_N: the class's held-out scores of a sample of the annotated time steps.
        targets_N: the fraction of each step that the class covers.
        inclusion_N: the probability with which each step was sampled.
        events: the number of the class's events. With few, the result stays near the usual threshold.
    """
    order_N = np.argsort(-scores_N)
    found_steps_N = np.cumsum(1 / inclusion_N[order_N])
    true_steps = np.sum(targets_N / inclusion_N)
    # Where the scores jump from the last step that is wanted to the next, the threshold lies halfway.
    matching = np.interp(true_steps + 0.5, found_steps_N, scores_N[order_N])
    limited = np.clip(matching, _LOWEST, _HIGHEST)
    threshold = np.average([limited, constants.THRESHOLD], weights=[events, constants.PRIOR_EVENTS])
    return round(float(threshold), 3)
