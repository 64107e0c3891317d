"""Segmental k-means: clusters time steps, and pays for each change of the cluster from one to the next."""

import warnings
from collections.abc import Sequence

import numpy as np

from cocon import system

#: The cost of a change of the cluster, in halved squared distances to a centre.
_CHANGE_COST = 0.5
#: How often the paths and the centres are estimated in turn.
_ROUNDS = 4
#: The first centres are estimated from about this many time steps.
_STEPS_FOR_START = 6000


def cluster_steps(x_ND: np.ndarray, lengths: Sequence[int], count: int, seed: int) -> np.ndarray:
    """Return the cluster of each time step, (N,). Cluster 0 is the largest, and none is empty.

    Args:
        x_ND: the vectors of the time steps, one sequence after another.
        lengths: the number of time steps in each sequence.
        count: the number of clusters. There are fewer if some are nowhere worth a change.
        seed: the seed of the first centres.
    """
    centres_KD, _ = k_means(x_ND, count, seed)
    for _ in range(_ROUNDS):
        scores_NK = x_ND @ centres_KD.T - np.square(centres_KD).sum(1) / 2
        clusters_N = smoothest_paths(scores_NK, lengths, _CHANGE_COST)
        centres_KD = centres_of_clusters(x_ND, clusters_N)
    by_size_K = np.argsort(-np.bincount(clusters_N), kind="stable")
    return np.asarray(np.argsort(by_size_K)[clusters_N])


def k_means(x_ND: np.ndarray, count: int, seed: int) -> tuple[np.ndarray, float]:
    """Cluster a sample of the rows; return the centres (K, D) and the mean squared distance to them.

    Args:
        x_ND: the vectors of the time steps.
        count: the number of clusters, K, unless there are fewer rows.
        seed: the seed of the first centres.
    """
    from sklearn.cluster import KMeans
    from sklearn.exceptions import ConvergenceWarning

    sample_MD = x_ND[:: 1 + len(x_ND) // _STEPS_FOR_START]
    with (
        warnings.catch_warnings(action="ignore", category=ConvergenceWarning),  # of identical steps
        system.without_second_openmp(),
    ):
        fitted = KMeans(min(count, len(sample_MD)), n_init=3, random_state=seed).fit(sample_MD)
    return fitted.cluster_centers_, fitted.inertia_ / len(sample_MD)


def centres_of_clusters(x_ND: np.ndarray, clusters_N: np.ndarray) -> np.ndarray:
    """Return the mean vector of each cluster that is not empty, (K, D)."""
    return np.array([x_ND[clusters_N == cluster].mean(0) for cluster in np.unique(clusters_N)])


def smoothest_paths(scores_NK: np.ndarray, lengths: Sequence[int], change_cost: float) -> np.ndarray:
    """Return the states, (N,), whose scores less the costs of their changes have the largest sum (Viterbi).

    All changes cost the same, so this is far quicker than the decoder of timelines, which knows durations.

    Args:
        scores_NK: the score of each state at each time step, one sequence after another.
        lengths: the number of time steps in each of the S sequences, which are decoded side by side.
        change_cost: what is subtracted for each change of the state within a sequence.
    """
    is_real_ST = np.arange(max(lengths)) < np.array(lengths)[:, None]
    totals_STK = np.zeros((*is_real_ST.shape, scores_NK.shape[1]), np.float32)
    totals_STK[is_real_ST] = scores_NK
    # Totals count from the best state of their step, so a state below -change_cost is better left.
    for step in range(max(lengths)):
        if step:
            totals_STK[:, step] += np.maximum(totals_STK[:, step - 1], -change_cost)
        totals_STK[:, step] -= totals_STK[:, step].max(1, keepdims=True)

    states_ST = totals_STK.argmax(2)
    sequences_S = np.arange(len(lengths))
    for step in reversed(range(max(lengths) - 1)):
        next_S = states_ST[:, step + 1]
        stays_S = totals_STK[sequences_S, step, next_S] >= -change_cost
        states_ST[stays_S, step] = next_S[stays_S]
    return np.asarray(states_ST[is_real_ST])
