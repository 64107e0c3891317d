"""Intervals against closed forms, and how often they hold the truth in simulated test sets.

``python -m tests.evaluation.test_intervals`` prints the table of coverage.
"""

from collections.abc import Iterator

import numpy as np
import pytest
from scipy.special import expit, logit

from cocon.evaluation.intervals import (
    PART,
    Interval,
    Sample,
    accuracy_interval,
    difference_interval,
    interval_of,
    wilson_interval,
)

Z = 1.959964
SIZES = {
    "3 groups of 20": [20] * 3,
    "3 groups of 5 to 60": [5, 15, 60],
    "4 groups of 100": [100] * 4,
    "4 groups of 10 to 200": [10, 30, 60, 200],
    "10 groups of 20": [20] * 10,
    "10 groups, one with half of all": [10] * 9 + [90],
    "30 groups of 1 to 30": list(range(1, 31)),
    "100 groups of 3": [3] * 100,
    "100 groups of 1 to 12": [1] * 50 + [2] * 25 + [4] * 15 + [12] * 10,
}
#: The accuracies of groups are logistic-normal around 80 %. With 0.7, two thirds lie between 67 and 89 %.
SPREADS = (0, 0.7, 1.5)


def of_groups(*groups: tuple[int, int]) -> Interval:
    """The interval of groups that are given by their numbers of right videos and of all videos."""
    hits_N = np.concatenate([np.arange(size) < right for right, size in groups])
    names = [f"g{number}" for number, (_, size) in enumerate(groups) for _ in range(size)]
    ids = [f"v{n}" for n in range(len(names))]
    return interval_of(hits_N, ids, dict(zip(ids, names, strict=True)))


def simulated(sizes: list[int], spread: float, sets: int) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield the hits of two classifiers that are equally good, but not on the same groups."""
    rng = np.random.default_rng(0)
    for _ in range(sets):
        chances_2G = expit(logit(0.8) + spread * rng.standard_normal((2, len(sizes))))
        first_N, second_N = rng.random((2, sum(sizes))) < chances_2G.repeat(sizes, axis=1)
        yield first_N.astype(float), second_N.astype(float)


def true_accuracy(spread: float) -> float:
    points, weights = np.polynomial.hermite_e.hermegauss(40)
    return float(np.average(expit(logit(0.8) + spread * points), weights=weights))


def coverage(sizes: list[int], spread: float, sets: int = 600) -> dict[str, tuple[float, float]]:
    """Return the share of intervals that hold the truth, and their mean width, of both kinds."""
    units_N = np.arange(len(sizes)).repeat(sizes)
    weights_N = np.full(len(units_N), 1 / len(units_N))
    accuracies = []
    differences = []
    for first_N, second_N in simulated(sizes, spread, sets):
        accuracies.append(accuracy_interval(Sample(first_N, weights_N, units_N, len(sizes))))
        differences.append(difference_interval(Sample(first_N - second_N, weights_N, units_N, len(sizes))))

    def figures(intervals: list[Interval], truth: float) -> tuple[float, float]:
        held = np.mean([one.low <= truth <= one.high for one in intervals])
        return float(held), float(np.mean([one.high - one.low for one in intervals]))

    return {"accuracy": figures(accuracies, true_accuracy(spread)), "difference": figures(differences, 0)}


@pytest.mark.parametrize("name", SIZES)
def test_intervals_hold_the_truth(name: str) -> None:
    for spread in SPREADS:
        for kind, (held, _) in coverage(SIZES[name], spread).items():
            assert held >= 0.92, f"{kind}, spread {spread}"


def test_many_small_groups_are_almost_as_good_as_independent_videos() -> None:
    _, width = coverage(SIZES["100 groups of 3"], spread=0, sets=100)["accuracy"]
    assert width == pytest.approx(2 * Z * np.sqrt(0.8 * 0.2 / 300), rel=0.06)


@pytest.mark.parametrize(("hits", "n"), [(1, 9), (50, 80), (77, 80)])
def test_wilson_ends_are_where_the_observation_is_just_plausible(hits: int, n: int) -> None:
    for end in wilson_interval(hits, n):
        assert abs(hits / n - end) == pytest.approx(Z * np.sqrt(end * (1 - end) / n), rel=1e-5)


@pytest.mark.parametrize(("right", "n"), [(1, 1), (0, 2), (8, 10), (80, 80), (1200, 2000)])
def test_videos_without_groups_get_wilsons_interval(right: int, n: int) -> None:
    found = interval_of(np.arange(n) < right, [f"v{k}" for k in range(n)], {})
    assert (found.low, found.high, found.groups) == pytest.approx((*wilson_interval(right, n), n))


def test_one_error_among_many_videos_does_not_rule_out_an_accuracy_at_which_it_is_common() -> None:
    interval = interval_of(np.arange(100) > 0, list(map(str, range(100))), {})
    assert 1 - interval.high**100 == pytest.approx(0.05, abs=0.001)


def test_persons_who_are_all_right_or_all_wrong_count_once() -> None:
    found = of_groups((30, 30), (30, 30), (0, 30))
    assert (found.low, found.high, found.groups) == pytest.approx((*wilson_interval(2, 3), 3))
    perfect = of_groups(*[(30, 30)] * 7)
    assert (perfect.low, perfect.high) == (pytest.approx(7 / (7 + Z**2)), 1.0)


def test_groups_that_agree_exactly_are_no_better_than_independent_videos() -> None:
    found = of_groups(*[(15, 20)] * 4)
    low, high = wilson_interval(60, 80)
    assert found.low < low
    assert found.high > high


def test_a_single_group_is_measured_by_its_parts() -> None:
    found = of_groups((15, 20))
    assert (found.low, found.high, found.groups) == pytest.approx((*wilson_interval(15, 20), 1))
    ids = [f"v{n}" for n in range(20)]
    parts = {video: f"{PART}{n // 5}" for n, video in enumerate(ids)}
    found = interval_of(np.arange(20) < 15, ids, parts)
    assert (found.low, found.high, found.groups) == pytest.approx((*wilson_interval(3, 4), 1))


def test_a_repeated_split_adds_nothing() -> None:
    split = {f"v{n}": np.array([n < 30]) for n in range(40)}
    once = accuracy_interval(Sample.of({"1": split}, {}))
    twice = accuracy_interval(Sample.of({"1": split, "2": split}, {}))
    assert (twice.low, twice.high, twice.groups) == pytest.approx((once.low, once.high, 40))


if __name__ == "__main__":
    print("share of intervals that hold the truth, % (mean width, points): accuracy | difference")
    for spread in SPREADS:
        for name, sizes in SIZES.items():
            both = coverage(sizes, spread, sets=2000).values()
            print(f"spread {spread}, {name}:", " | ".join(f"{100 * x:.0f} ({100 * y:.0f})" for x, y in both))
