"""95 % intervals of accuracies and of their differences, for test videos that come in groups.

The videos of a group (a person, a film) resemble each other, so they tell less about new groups than as many
independent videos would. Every interval is therefore that of independent videos, at an *effective number* of
them, after Korn and Graubard 1998 (Survey Methodology 24). That number is at least the number of equal
groups. It approaches the number of videos if there are many groups, and their accuracies are alike.

The upper end can be slightly too low for a nearly perfect model on few clips. The interval tends to be too
wide if the groups are few and very unequal.

Axes: N videos, G groups, S seeds.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from statistics import NormalDist
from typing import Self

import numpy as np

from cocon.errors import DatasetError

LEVEL = 0.95
"""The share of test sets whose interval holds the truth."""
PART = "part of the only group: "
"""The prefix of names that divide a single group into parts, which then stand in for groups."""

_Z = NormalDist().inv_cdf((1 + LEVEL) / 2)
#: Few errors cannot show whether errors come by whole groups. The assumption that they do weighs as much as
#: this many errors. Without it, 4 groups that differ widely around 90 % would be covered too rarely.
_PRIOR_ERRORS = 0.25
#: Up to three errors are very few. Effective numbers need not be whole.
_VERY_FEW = 3.5
#: Among more videos than this, very few errors are a Poisson count.
_MANY = 50.5
#: A jackknife that computes its figure anew joins the groups into at most so many blocks.
_MAX_BLOCKS = 50

#: For each split and test video, whether it was classified correctly with each seed, (seeds,).
Hits = Mapping[str, Mapping[str, np.ndarray]]


@dataclass(frozen=True)
class Interval:
    """The ends of a 95 % interval, and the number of groups that it rests on."""

    low: float
    high: float
    groups: int


@dataclass(frozen=True)
class Sample:
    """A value for each test video, such as its hit, with the video's weight and group.

    Attributes:
        values_N: the values, averaged over the seeds and splits in which a video occurs.
        weights_N: the videos' shares of the mean; they sum to 1.
        units_N: the number of each video's independent unit, from 0. The units are the groups or, if there is
            only one, its parts or else its videos.
        groups: the number of groups.
    """

    values_N: np.ndarray
    weights_N: np.ndarray
    units_N: np.ndarray
    groups: int

    @classmethod
    def of(cls, values: Hits, groups: Mapping[str, str]) -> Self:
        """Collect the values of all splits. Every split weighs the same, whatever the number of its videos.

        Args:
            values: by split and video, the value with each seed.
            groups: the group of each video; a video that has none is one of its own.

        Raises:
            DatasetError: a split has no video.
        """
        sums: dict[str, float] = defaultdict(float)
        weights: dict[str, float] = defaultdict(float)
        for split, split_values in values.items():
            if not split_values:
                raise DatasetError(
                    f"no test video of split {split} has scores in all files that are compared",
                    "give scores of the same dataset, all made with its present manifest",
                )
            weight = 1 / (len(values) * len(split_values))
            means_N = np.mean(list(split_values.values()), axis=1)
            for video, value in zip(split_values, means_N.tolist(), strict=True):
                sums[video] += weight * value
                weights[video] += weight
        weights_N = np.array(list(weights.values()))
        values_N = np.array(list(sums.values())) / weights_N
        names_G, units_N = np.unique([groups.get(video) or video for video in sums], return_inverse=True)
        if names_G[0].startswith(PART):
            return cls(values_N, weights_N, units_N, groups=1)
        if len(names_G) == 1:
            units_N = np.arange(len(values_N))
        return cls(values_N, weights_N, units_N, len(names_G))

    @cached_property
    def mean(self) -> float:
        """The weighted mean of the values."""
        return round(float(self.weights_N @ self.values_N), 12)  # so that 0 and 1 are exact

    def contributions(self) -> np.ndarray:
        """Return what each unit adds to the mean, (G,)."""
        return np.bincount(self.units_N, self.weights_N * self.values_N)

    def effective_size(self, variance: float) -> float:
        """Return how many independent videos would tell as much about the mean as these do.

        The variance of the mean is the jackknife's, which leaves out one group at a time. It is widened by
        Student's t, because it is itself estimated from few groups. Groups of unequal size count as fewer
        equal ones (Kish 1965, Survey Sampling).

        Args:
            variance: the variance of a single video's value.
        """
        from scipy.special import stdtrit

        shares_G = np.bincount(self.units_N, self.weights_N)
        units = len(shares_G)
        if units == 1:
            return 1.0
        equal_units = 1 / float(shares_G @ shares_G)
        shifts_G = (self.contributions() - shares_G * self.mean) / (1 - shares_G)
        jackknife = (units - 1) / units * float(shifts_G @ shifts_G)
        t = float(stdtrit(max(equal_units - 1, 1), (1 + LEVEL) / 2))
        # Groups that happen to agree are no more certain than independent videos.
        if_independent = float(np.sum((self.weights_N * (self.values_N - self.mean)) ** 2))
        variance_of_mean = max(jackknife * (t / _Z) ** 2, if_independent)
        prior = _PRIOR_ERRORS / len(self.values_N)
        size = (variance + prior) / (variance_of_mean + prior / equal_units)
        return max(size, equal_units)


def accuracy_interval(hits: Sample) -> Interval:
    """Return the interval of an accuracy: Wilson's, at the effective size.

    For one split and seed of videos without groups, that size is their number. Wilson's interval holds
    in only 84 % of the cases if a single error is unlikely. So an end that rests on very few errors, or hits,
    among many videos is the one-sided bound of a Poisson count.
    """
    from scipy.special import gammaincinv

    accuracy = hits.mean
    size = hits.effective_size(accuracy * (1 - accuracy))
    right = accuracy * size
    wrong = size - right
    low, high = wilson_interval(right, size)
    if size > _MANY and 0 < right < _VERY_FEW:
        low = min(low, float(gammaincinv(right, 1 - LEVEL)) / size)
    if size > _MANY and 0 < wrong < _VERY_FEW:
        high = max(high, 1 - float(gammaincinv(wrong, 1 - LEVEL)) / size)
    return Interval(low, high, hits.groups)


def class_mean_interval(hits: Hits, groups: Mapping[str, str]) -> Interval:
    """Return the interval of the mean accuracy per class, given hits that have classes in place of splits.

    A rare class whose few videos are all right shows no variance, so each class gets an interval of its own,
    and their margins add up in squares. That overlooks groups which move several classes at once. The
    interval of all videos together covers these, and the wider end of the two counts.
    """
    together = Sample.of(hits, groups)
    margins_below = []
    margins_above = []
    for name, of_class in hits.items():
        sample = Sample.of({name: of_class}, groups)
        if sample.groups == 1 < together.groups:  # the takes of one person are a single trial
            sample = replace(sample, units_N=np.zeros_like(sample.units_N))
        interval = accuracy_interval(sample)
        margins_below.append(sample.mean - interval.low)
        margins_above.append(interval.high - sample.mean)
    low = together.mean - math.hypot(*margins_below) / len(hits)
    high = together.mean + math.hypot(*margins_above) / len(hits)
    pooled = accuracy_interval(together)
    return Interval(max(min(low, pooled.low), 0.0), min(max(high, pooled.high), 1.0), together.groups)


def interval_of(hits_N: np.ndarray, ids: Sequence[str], groups: Mapping[str, str]) -> Interval:
    """Return the interval of the accuracy on one list of videos, given their hits, ids and groups."""
    hits = dict(zip(ids, hits_N[:, None], strict=True))
    return accuracy_interval(Sample.of({"": hits}, groups))


def jackknife_interval(figure: Callable[[np.ndarray], float], groups_N: np.ndarray) -> Interval:
    """Return the interval of a figure from 0 to 1 that is no mean over videos, such as an F1.

    It is Wilson's, at the size at which a proportion would vary as much as the figure does.

    Args:
        figure: computes it for the videos of a mask, (N,).
        groups_N: the number of each video's group, from 0. In a single group, the videos are the units.
    """
    from scipy.special import stdtrit

    groups = int(groups_N.max()) + 1
    units_N = groups_N if groups > 1 else np.arange(len(groups_N))
    equal_units = len(units_N) ** 2 / float(np.sum(np.bincount(units_N) ** 2))
    blocks_N = units_N % _MAX_BLOCKS
    without_G = np.array([figure(blocks_N != block) for block in np.unique(blocks_N)])
    t = float(stdtrit(max(min(equal_units, _MAX_BLOCKS) - 1, 1), (1 + LEVEL) / 2))
    variance = (len(without_G) - 1) * float(without_G.var()) * (t / _Z) ** 2
    value = round(figure(np.ones(len(groups_N), bool)), 12)
    prior = _PRIOR_ERRORS / len(groups_N)
    size = max((value * (1 - value) + prior) / (variance + prior / equal_units), 1.0)
    return Interval(*wilson_interval(value * size, size), groups)


def difference_interval(differences: Sample) -> Interval:
    """Return the interval of a mean of paired differences of hits, which lie in [-1, 1].

    It is that of Agresti and Min 2005 (Statistics in Medicine 24), at the effective size. They add half a
    video to each of the four outcomes of a pair, so equal predictions do not give a point.
    """
    difference = differences.mean
    mean_square = float(differences.weights_N @ differences.values_N**2)
    size = differences.effective_size(mean_square - difference**2)
    middle = size * difference / (size + 2)
    variance = (size * mean_square + 1) / (size + 2) - middle**2
    half = _Z * math.sqrt(variance / (size + 2))
    return Interval(max(-1.0, middle - half), min(1.0, middle + half), differences.groups)


def wilson_interval(hits: float, n: float) -> tuple[float, float]:
    """Return the 95 % score interval of a proportion (Wilson 1927, JASA 22).

    The proportions p whose distance to hits / n is at most z standard deviations sqrt(p (1 - p) / n), z the
    two-sided quantile of the normal law. It is never a point, and includes 0 or 1 if that was observed.
    """
    z2 = _Z**2
    middle = (hits + z2 / 2) / (n + z2)
    half = math.sqrt(z2 * (hits * (n - hits) / n + z2 / 4)) / (n + z2)
    low = 0.0 if hits == 0 else middle - half
    high = 1.0 if hits == n else middle + half
    return low, high


def too_few_groups(groups: int | None, tested: str) -> str:
    """Return a warning if a result rests on one or two groups, and otherwise ""."""
    if groups not in (1, 2):
        return ""
    count = "one group" if groups == 1 else "two groups"
    return (
        f"The {tested} are of only {count}, so the result says little about new groups, such as other "
        "persons or places. That takes three test groups or more."
    )
