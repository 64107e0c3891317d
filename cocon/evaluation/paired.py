"""Paired comparison of two encoders by their hits on the same test videos.

Intervals and p-values are about the test videos, for the encoders as they were trained: they measure the
effect of the choice of test videos, or groups of videos. They do not include the effect of the training seed;
the standard deviation over seeds measures that.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.errors import DatasetError
from cocon.evaluation.metrics import LEVEL, deviation, percentiles, wilson_interval

RESAMPLES = 10_000

#: For each split and test video, whether it was classified correctly with each seed, bool (seeds,).
Hits = Mapping[str, Mapping[str, np.ndarray]]


@dataclass(frozen=True)
class PairedDifference:
    """The accuracy of one encoder minus that of another one. Differences are fractions in [-1, 1].

    Attributes:
        reference: pretraining of the other encoder.
        difference: mean over the seeds of the mean over the splits.
        sd: the sample standard deviation of the seeds' differences; None for a single seed.
        low, high: ends of the 95 % interval, by bootstrap over groups of test videos.
        p: the two-sided p-value of a permutation test.
        n: the number of compared test videos; one that several splits test counts in each.
        groups: the number of their groups, each of which is resampled and permuted as a whole.
    """

    reference: str
    difference: float
    sd: float | None
    low: float
    high: float
    p: float
    n: int
    groups: int

    @property
    def clear(self) -> bool:
        """Whether the interval excludes zero and p is below 0.05."""
        return (self.low > 0 or self.high < 0) and self.p < 1 - LEVEL


def compare(
    reference: str, hits: Hits, others: Hits, groups: Mapping[str, str], seed: int
) -> PairedDifference:
    """Compare two encoders on the test videos that both have scores for.

    The hits of a video are averaged over the seeds first. Videos of a group (a person, a film) are not
    independent, nor is a video in two splits: a group is drawn as a whole (cluster bootstrap), and its
    differences change sign together. With one seed and videos without groups the p-value is that of McNemar's
    exact test, up to the number of resamples.

    Args:
        reference: name of the other encoder.
        hits: hits of this encoder; both have the same splits and seeds.
        others: hits of the other encoder.
        groups: group of each video; a video that has none is one of its own.
        seed: the seed of the resampling.

    Raises:
        DatasetError: no video of a split has scores of both.
    """
    differences = {}
    for split, split_hits in hits.items():
        other_hits = others[split]
        shared = [video for video in split_hits if video in other_hits]
        differences[split] = {video: split_hits[video].astype(float) - other_hits[video] for video in shared}
    contributions_GS, shares_G = _by_group(differences, groups)
    by_seed = contributions_GS.sum(0)
    contributions_G = contributions_GS.mean(1)
    low, high = _bootstrap(contributions_G, shares_G, seed)
    p = _permutation_test(contributions_G, seed)
    difference = float(by_seed.mean())
    sd = deviation(by_seed.tolist())
    n = sum(map(len, differences.values()))
    return PairedDifference(reference, difference, sd, low, high, p, n, groups=len(shares_G))


def accuracy_interval(hits: Hits, groups: Mapping[str, str], seed: int) -> tuple[float, float]:
    """Return the 95 % interval of the mean accuracy over seeds and splits, by bootstrap over groups.

    If all groups have the same accuracy, the bootstrap interval is a point: Wilson's interval is used
    instead, with one trial per group. The arguments are those of :func:`compare`.
    """
    contributions_GS, shares_G = _by_group(hits, groups)
    contributions_G = contributions_GS.mean(1)
    accuracy = float(contributions_G.sum())
    if np.allclose(contributions_G / shares_G, accuracy):
        return wilson_interval(round(accuracy * len(contributions_G)), len(contributions_G))
    return _bootstrap(contributions_G, shares_G, seed)


def _by_group(values: Hits, groups: Mapping[str, str]) -> tuple[np.ndarray, np.ndarray]:
    """Return each group's contribution to the mean over splits, (G, seeds), and its weight in it, (G,).

    Every split weighs the same, whatever the number of its videos.
    """
    contributions: dict[str, np.ndarray | float] = defaultdict(float)
    shares: dict[str, float] = defaultdict(float)
    for split, split_values in values.items():
        if not split_values:
            raise DatasetError(
                f"no test video of split {split} has scores in all files that are compared",
                "give scores of the same data set, all made with its present manifest",
            )
        share = 1 / (len(values) * len(split_values))
        for video, values_S in split_values.items():
            group = groups.get(video) or video
            contributions[group] = contributions[group] + share * values_S
            shares[group] += share
    return np.array(list(contributions.values())), np.array(list(shares.values()))


def _bootstrap(contributions_G: np.ndarray, shares_G: np.ndarray, seed: int) -> tuple[float, float]:
    """Return the percentile interval (Efron 1979) of total contribution over total weight.

    Groups are resampled. Equal ones are drawn together from a multinomial, which is equivalent and faster.
    """
    kinds_K2, counts_K = _unique_rows(np.stack([contributions_G, shares_G], 1))
    count = len(contributions_G)
    drawn_RK = np.random.default_rng(seed).multinomial(count, counts_K / count, RESAMPLES)
    sums_R2 = drawn_RK @ kinds_K2
    return percentiles((sums_R2[:, 0] / sums_R2[:, 1]).round(12))  # so that exact cancellation gives zero


def _permutation_test(contributions_G: np.ndarray, seed: int) -> float:
    """Return the two-sided p-value from swapping the encoders' hits in each group with probability 1/2."""
    sizes_K1, counts_K = _unique_rows(np.abs(contributions_G)[:, None])
    kept_RK = np.random.default_rng(seed).binomial(counts_K, 0.5, (RESAMPLES, len(counts_K)))
    sums_R = (2 * kept_RK - counts_K) @ sizes_K1[:, 0]
    as_large = np.abs(sums_R) >= abs(contributions_G.sum()) - 1e-9
    return float((1 + as_large.sum()) / (1 + RESAMPLES))


def _unique_rows(rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the rows that differ by more than rounding, and how often each occurs."""
    _, first, counts = np.unique(rows.round(12), axis=0, return_index=True, return_counts=True)
    return rows[first], counts


def hits_of(repetitions: Mapping[tuple[int, str], tuple[Sequence[str], np.ndarray]]) -> Hits:
    """Arrange one encoder's hits by split and video, keeping the videos that every seed evaluated.

    Args:
        repetitions: by seed and split, ids of test videos and whether each was classified correctly.
    """
    seeds = sorted({seed for seed, _ in repetitions})
    hits: dict[str, dict[str, np.ndarray]] = {}
    for split in dict.fromkeys(split for _, split in repetitions):
        tables = [dict(zip(*repetitions[seed, split], strict=True)) for seed in seeds]
        shared = [video for video in tables[0] if all(video in table for table in tables)]
        hits[split] = {video: np.array([table[video] for table in tables], bool) for video in shared}
    return hits
