"""Lost points, hidden animals and swapped identities are noticed."""

from dataclasses import replace

import numpy as np
import pytest
from numpy.testing import assert_array_equal

from cocon.signals.measures import Measures
from cocon.signals.missing import describe_missing
from cocon.signals.signal import Signal
from cocon.signals.swaps import repair_swaps, swap_share
from tests.signals.animals import wandering


def warning(training: list[Signal], signal: Signal) -> str:
    measures = Measures.fit(training, 0.2)
    return describe_missing(measures.layout, measures.missing_shares(signal), measures.usually_missing)


def unsure(points: list[int], share: float) -> Signal:
    signal = wandering(10, animals=2, bowl=True)
    signal.confidence_NP[: round(200 * share), points] = 0.3
    return signal


@pytest.mark.parametrize(
    ("points", "name"),
    [([1], "'nose' of 'rat0'"), ([6], "'bowl' of 'rat0'"), ([3, 4, 5], "the animal 'rat1'")],
)
def test_what_is_missing_much_more_often_than_in_training_is_named(points: list[int], name: str) -> None:
    expected = f"{name} is missing or unsure 60 % of the time, against up to 10 % in training"
    assert warning([unsure(points, 0.1)], unsure(points, 0.6)) == expected
    assert warning([unsure(points, 0.5)], unsure(points, 0.6)) == ""


@pytest.mark.parametrize("files", [3, 12])
def test_one_broken_training_file_does_not_silence_the_warning(files: int) -> None:
    training = [unsure([1], 1), *[unsure([1], 0)] * (files - 1)]
    assert "'nose' of 'rat0' is missing" in warning(training, unsure([1], 1))


@pytest.mark.parametrize("value", [np.nan, 0])
def test_an_empty_or_dead_channel_is_named(value: float) -> None:
    values_NP1 = np.random.default_rng(0).normal(size=(500, 2, 1)).astype(np.float32)
    whole = Signal(values_NP1, ("x", "y"), ("", ""), np.arange(500) / 25)
    broken = replace(whole, values_NPD=values_NP1.copy())
    broken.values_NPD[:, 1] = value
    assert warning([whole], broken).startswith("'y' is empty or stuck 100 %")


@pytest.mark.parametrize(("shown", "hidden"), [(1, 0), (2, 1), (0, 2)])
def test_an_animal_that_hides_for_most_of_a_file_is_absent(shown: int, hidden: int) -> None:
    hiding = wandering(100)
    hiding.confidence_NP[200:] = 0.02
    measures = Measures.fit([wandering()] * shown + [hiding] * hidden, 0.2)
    assert np.isfinite(measures(hiding).static[:, 0]).sum() == 50


@pytest.mark.parametrize("animals", [2, 4])
def test_swaps_are_counted_and_undone(animals: int) -> None:
    generator = np.random.default_rng(0)
    signal = wandering(animals=animals)
    signal.values_NPD[generator.random(800) < 0.3, 0] = np.nan
    values_NAKD = signal.values_NPD.reshape(800, animals, 3, 2).copy()
    for start in range(0, 800, 20):
        values_NAKD[start : start + 7] = np.roll(values_NAKD[start : start + 7], 1, axis=1)
    swapped = replace(signal, values_NPD=values_NAKD.reshape(800, -1, 2))
    assert swap_share(signal) == 0
    assert swap_share(swapped) == pytest.approx(0.1, abs=0.01)
    assert_array_equal(repair_swaps(swapped).values_NPD, signal.values_NPD)
