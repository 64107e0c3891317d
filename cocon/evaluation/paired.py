"""Paired comparison of two encoders by their hits on the same test videos.

Intervals and p-values are about the test videos, for the encoders as they were trained: they measure the
effect of the choice of test videos, or groups of videos. They do not include the effect of the training seed;
the standard deviation over seeds measures that.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.evaluation.intervals import LEVEL, Hits, Sample, difference_interval
from cocon.evaluation.metrics import deviation

RESAMPLES = 10_000


@dataclass(frozen=True)
class PairedDifference:
    """The accuracy of one encoder minus that of another one. Differences are fractions in [-1, 1].

    Attributes:
        reference: pretraining of the other encoder.
        difference: mean over the seeds of the mean over the splits.
        sd: the sample standard deviation of the seeds' differences; None for a single seed.
        low, high: ends of the 95 % interval, see :func:`cocon.evaluation.intervals.difference_interval`.
        p: the two-sided p-value of a permutation test.
        n: the number of compared test videos; one that several splits test counts in each.
        groups: the number of their groups.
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
        """Whether the interval excludes zero and p is below 0.05, with more than one group."""
        return (self.low > 0 or self.high < 0) and self.p < 1 - LEVEL and self.groups > 1


def compare(
    reference: str, hits: Hits, others: Hits, groups: Mapping[str, str], seed: int
) -> PairedDifference:
    """Compare two encoders on the test videos that both have scores for.

    The hits of a video are averaged over the seeds first. Videos of a group (a person, a film) are not
    independent, nor is a video in two splits: in the permutation test, the differences of a group change
    sign together. With one seed and videos without groups the p-value is that of McNemar's exact test, up to
    the number of resamples.

    Args:
        reference: name of the other encoder.
        hits: hits of this encoder; both have the same splits and seeds.
        others: hits of the other encoder.
        groups: group of each video; a video that has none is one of its own.
        seed: the seed of the permutations.

    Raises:
        DatasetError: no video of a split has scores of both.
    """
    differences = {}
    for split, split_hits in hits.items():
        other_hits = others[split]
        shared = [video for video in split_hits if video in other_hits]
        differences[split] = {video: split_hits[video].astype(float) - other_hits[video] for video in shared}
    sample = Sample.of(differences, groups)
    interval = difference_interval(sample)
    p = _permutation_test(sample.contributions(), seed)
    by_seed_S = np.mean([np.mean(list(split.values()), axis=0) for split in differences.values()], axis=0)
    sd = deviation(by_seed_S.tolist())
    n = sum(map(len, differences.values()))
    return PairedDifference(reference, sample.mean, sd, interval.low, interval.high, p, n, interval.groups)


def _permutation_test(contributions_G: np.ndarray, seed: int) -> float:
    """Return the two-sided p-value from swapping the encoders' hits in each group with probability 1/2."""
    # Groups that contribute equally are swapped by one binomial draw, which is equivalent and faster.
    _, first_K, counts_K = np.unique(np.abs(contributions_G).round(12), return_index=True, return_counts=True)
    kept_RK = np.random.default_rng(seed).binomial(counts_K, 0.5, (RESAMPLES, len(counts_K)))
    sums_R = (2 * kept_RK - counts_K) @ np.abs(contributions_G[first_K])
    as_large = np.abs(sums_R) >= abs(contributions_G.sum()) - 1e-9
    return float((1 + as_large.sum()) / (1 + RESAMPLES))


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
