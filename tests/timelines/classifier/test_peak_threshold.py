"""The threshold of point events lies between the heights of false peaks and of true ones."""

import numpy as np
import pytest

from cocon.timelines.classifier.peak_threshold import with_best_threshold
from cocon.timelines.classifier.peaks import Peaks


def threshold(
    true: float | list[float], false: float, events: int = 100, every: int = 1, inclusion: float = 1
) -> float:
    """Return the choice for an event every 4 s, and a false peak after every so many of them."""
    times = np.arange(40 * events) / 10
    scores = np.zeros(len(times))
    scores[10::40] = np.resize(true, events)
    scores[30 :: 40 * every] = false
    sampled = np.full(len(times), float(inclusion))
    sampled[10::40] = 1
    return with_best_threshold(
        Peaks(threshold=0.3, apart=0.5), times[10::40], times, scores, sampled
    ).threshold


@pytest.mark.parametrize(("true", "false"), [(0.25, 0.1), (0.8, 0.4)])
def test_it_separates_true_peaks_from_false_ones(true: float, false: float) -> None:
    assert false < threshold(true, false) < true


@pytest.mark.parametrize(("true", "false"), [(0.9, 0.0), (0.0, 0.0), (0.0, 0.5)])
def test_it_stays_where_no_other_is_better(true: float, false: float) -> None:
    assert threshold(true, false) == 0.3


def test_few_events_move_it_little() -> None:
    assert 0.28 < threshold(0.25, 0.1, events=2) < 0.3


def test_false_peaks_of_a_thin_sample_count_many_times() -> None:
    half_are_weak = [0.8, 0.25]
    assert threshold(half_are_weak, 0.25, every=10) < 0.25
    assert threshold(half_are_weak, 0.25, every=10, inclusion=0.01) > 0.25
