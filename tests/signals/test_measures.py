from dataclasses import replace

import numpy as np
import pytest

from cocon.signals import measures as module
from cocon.signals.body import Body
from cocon.signals.measures import Measures
from cocon.signals.sampling import Parts, rate_of
from cocon.signals.signal import Signal
from tests.signals.animals import sensor, wandering


def general(parts: Parts) -> np.ndarray:
    return np.hstack(parts[:2], dtype=float)


def test_objects_axis_and_size_are_found_without_any_name() -> None:
    body = Body.fit([wandering(animals=2, bowl=True)])
    assert (body.animals, body.objects, body.axis, body.upright) == (((0, 1, 2), (3, 4, 5)), (6,), (1, 2), ())
    assert body.size == pytest.approx(40, abs=0.01)


def test_the_height_is_found_in_any_coordinate() -> None:
    flat = wandering()
    heights_NP = np.broadcast_to(np.float32([9, 7, 2]), flat.values_NPD.shape[:2])
    assert Body.fit([replace(flat, values_NPD=np.insert(flat.values_NPD, 1, heights_NP, 2))]).upright == (1,)


def test_a_turned_mirrored_and_more_distant_camera_changes_little() -> None:
    signal = wandering(600, 10, animals=2, bowl=True)
    measures = Measures.fit([signal], 0.2)
    other = replace(signal, values_NPD=signal.values_NPD @ np.float32([[0.3, 0.4], [0.4, -0.3]]) + 77)
    assert np.median(np.abs(general(measures(other)) - general(measures(signal)))) < 0.03
    assert np.abs(measures(other).particular - measures(signal).particular).mean(dtype=float) > 0.3


def test_only_the_particular_measures_know_which_animal_is_which() -> None:
    signal = wandering(animals=2)
    measures = Measures.fit([signal], 0.2)
    one, other = measures(signal), measures(replace(signal, values_NPD=np.roll(signal.values_NPD, 3, 1)))
    np.testing.assert_array_equal(general(one), general(other))
    assert np.abs(one.particular - other.particular).max() > 2


def test_an_unsure_point_is_missing_wherever_the_tracker_puts_it() -> None:
    signal, lost = wandering(), wandering()
    measures = Measures.fit([signal], 0.2)
    signal.values_NPD[100:104, 1], lost.values_NPD[100:104, 1] = np.nan, 5000
    lost.confidence_NP[100:104, 1] = 0.1
    np.testing.assert_array_equal(general(measures(signal)), general(measures(lost)))
    assert np.isfinite(general(measures(lost))).all()


def test_a_long_gap_is_absent_and_a_short_one_bridged() -> None:
    signal = wandering()
    measures = Measures.fit([signal], 0.2)
    signal.values_NPD[40:80] = signal.values_NPD[402:599] = np.nan
    absent_TC = np.isnan(np.hstack(measures(signal)))
    assert (
        np.flatnonzero(absent_TC.any(1)).tolist()
        == np.flatnonzero(absent_TC.all(1)).tolist()
        == [*range(101, 150)]
    )


@pytest.mark.parametrize("never", [slice(0, 1), slice(3, 6)], ids=["a point", "an animal"])
def test_what_is_never_seen_leaves_the_rest(never: slice) -> None:
    signal = wandering(animals=2)
    signal.values_NPD[:, never] = np.nan
    x_TC = np.hstack(Measures.fit([signal], 0.2)(signal), dtype=float)
    assert np.isfinite(x_TC).all()
    assert x_TC.std(0).max() > 0.9


@pytest.mark.parametrize("animals", [1, 3])
def test_one_point_per_animal_is_enough(animals: int) -> None:
    whole = wandering(animals=animals)
    signal = Signal(
        whole.values_NPD[:, ::3],
        whole.names[::3],
        whole.individuals[::3],
        whole.times_N,
        whole.confidence_NP[:, ::3],
    )
    speeds_T = np.linalg.norm(np.gradient(signal.values_NPD, axis=0), axis=2).min(1)[::4]
    assert np.corrcoef(Measures.fit([signal], 0.2)(signal).dynamic[1:199, 0], speeds_T[1:199])[0, 1] > 0.9


@pytest.mark.parametrize("rate", [50, 1000])
def test_a_tremor_between_the_steps_is_kept(rate: int) -> None:
    times_N = np.arange(20 * rate) / rate
    signal = sensor(np.sin(times_N) + 0.2 * np.sin(2 * np.pi * 10 * times_N) * (times_N > 10), rate)
    dynamic_TC = Measures.fit([signal], 0.2)(signal).dynamic
    assert (dynamic_TC[55:95].min(0) - dynamic_TC[5:45].max(0)).max() > 1.5


def test_a_sensor_may_be_slower_than_the_steps() -> None:
    signal = sensor(np.arange(10.0), 0.1)
    level_T = Measures.fit([signal], 0.2)(signal).static[:, 0]
    np.testing.assert_allclose(level_T, np.linspace(-1.71, 1.71, 451), atol=0.02)


def test_a_step_is_centred_on_its_time() -> None:
    signal = sensor(np.abs(np.arange(500) - 250) < 10, 50)
    level_T = Measures.fit([signal], 0.1)(signal).static[:, 0].astype(float)
    assert np.average(np.arange(len(level_T)), weights=level_T - level_T.min()) == pytest.approx(50, abs=0.01)


def test_another_frame_rate_gives_the_same_measures() -> None:
    measures = Measures.fit([wandering(bowl=True)], 0.2)
    slow, quick = (general(measures(wandering(rate=rate, bowl=True)))[:190] for rate in (20, 60))
    np.testing.assert_allclose(quick, slow, atol=0.02)


def test_sections_join_without_a_seam(monkeypatch: pytest.MonkeyPatch) -> None:
    signal = wandering(animals=2)
    measures = Measures.fit([signal], 0.2)
    whole = np.hstack(measures(signal))
    monkeypatch.setattr(module, "_SECTION", 1)
    np.testing.assert_allclose(np.hstack(measures(signal)), whole, atol=0.01)


def test_the_rate_of_rounded_and_interrupted_times() -> None:
    times_N = (np.arange(9000) / 30).round(1)
    assert rate_of(times_N + 100 * (times_N > 200)) == pytest.approx(30, rel=0.01)


def test_a_larger_animal_is_in_the_same_place() -> None:
    small, large = wandering(200, 5, bowl=True), wandering(200, 5, bowl=True)
    large.values_NPD[:, 2] += 0.4 * (large.values_NPD[:, 2] - large.values_NPD[:, 1])
    measures = Measures.fit([small], 0.2)
    nose = measures.subject.anchors.index(1)
    x_y_and_distance = [2 * nose, 2 * nose + 1, 6 + nose]
    np.testing.assert_allclose(
        *(measures(each).particular[:, x_y_and_distance] for each in (small, large)), atol=0.01
    )
