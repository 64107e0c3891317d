"""A camera films ten frames a second. Whatever its clock and its network do, they get their true times."""

import math
from collections.abc import Callable, Iterable

import numpy as np
import pytest

from cocon.inference.streams.clock import FrameClock, Timed
from cocon.inference.streams.connection import Received

#: Each gives a frame's timestamp or arrival, from its number.
OfNumber = Callable[[int], float | None]
STAMPS: dict[str, OfNumber] = {
    "right": lambda n: 7 + n / 10,
    "none": lambda n: None,
    "slow": lambda n: n / 25,
    "a little slow": lambda n: n / 12,
    "fast": lambda n: n / 4,
    "in a wrong unit": lambda n: 100 * n,
    "standing": lambda n: 7,
    "in whole seconds": lambda n: n // 10,
    "backwards": lambda n: -n / 10,
    "jumping ahead": lambda n: n / 10 + 900 * (n // 33),
    "jumping back": lambda n: n % 33 / 10,
    "slow at night": lambda n: min(n, 100) / 10 + max(0, n - 100) / 25,
}
ARRIVALS: dict[str, OfNumber] = {
    "even": lambda n: n / 10,
    "bursts of 0.5 s": lambda n: 0.5 * math.ceil(n / 5),
    "bursts of 2 s": lambda n: 2 * math.ceil(n / 20) + (n - 1) % 20 / 100,
    "bursts that falter": lambda n: 2 * math.ceil(n / 20) + 0.2 * ((n - 1) % 20 > 0),
    "bursts of 4 s": lambda n: 4 * math.ceil(n / 40),
    "one stall": lambda n: 28 if 250 < n < 280 else n / 10,
}


def timed(stamp: OfNumber, arrival: OfNumber, numbers: Iterable[int] = range(401)) -> dict[int, Timed]:
    clock = FrameClock()
    frames = (Received(np.array(number), stamp(number), 50 + arrival(number)) for number in numbers)
    return {int(known.received.frame): known for frame in frames for known in clock.advance(frame)}


def after_gaps(frames: dict[int, Timed]) -> list[int]:
    return [number for number, frame in frames.items() if frame.gap is not None]


@pytest.mark.parametrize("arrivals", ARRIVALS)
@pytest.mark.parametrize("stamps", STAMPS)
def test_late_frames_are_no_gap_and_get_even_times(stamps: str, arrivals: str) -> None:
    frames = timed(STAMPS[stamps], ARRIVALS[arrivals])
    assert [number for number in after_gaps(frames) if number > 200] == []
    times_N = np.array([frames[number].time for number in range(200, 361)])
    assert times_N[40:] - times_N[:-40] == pytest.approx(4, abs=0.3)
    assert np.median(np.diff(times_N)) == pytest.approx(0.1, abs=0.01)


@pytest.mark.parametrize("arrivals", ARRIVALS)
def test_right_stamps_are_kept_exactly(arrivals: str) -> None:
    jitter_N = np.random.default_rng(0).uniform(0, 0.009, 401)
    frames = timed(STAMPS["right"], lambda n: ARRIVALS[arrivals](n) + jitter_N[n])
    assert [frame.time for frame in frames.values()] == pytest.approx(np.arange(401) / 10)


def test_a_slow_clock_that_is_set_every_two_seconds_makes_no_gap() -> None:
    frames = timed(lambda n: 2 * (n // 20) + n % 20 / 25, ARRIVALS["even"])
    assert after_gaps(frames) == []
    assert frames[400].time - frames[20].time == pytest.approx(38)


def test_frames_that_catch_up_slowly_are_only_late() -> None:
    frames = timed(STAMPS["right"], lambda n: max(n / 10, 14 + (n - 100) / 15) if n > 100 else n / 10)
    assert [frame.time for frame in frames.values()] == pytest.approx(np.arange(401) / 10)


@pytest.mark.parametrize("stamps", STAMPS)
def test_lost_frames_are_a_gap(stamps: str) -> None:
    frames = timed(STAMPS[stamps], ARRIVALS["even"], [*range(200), *range(230, 300)])
    assert after_gaps(frames) == [230]
    assert frames[230].gap == pytest.approx(3.1, abs=0.2)
    assert len(frames) == 270


def test_stamps_that_only_count_frames_hide_no_gap() -> None:
    frames = timed(STAMPS["right"], lambda n: n / 10 + 3 * (n >= 200))
    assert after_gaps(frames) == [200]
    assert frames[400].time == pytest.approx(43)


def test_frames_that_are_lost_within_a_burst_are_a_gap() -> None:
    frames = timed(STAMPS["right"], ARRIVALS["bursts of 4 s"], [*range(210), *range(230, 400)])
    assert after_gaps(frames) == [230]


@pytest.mark.parametrize("stamps", ["right", "none"])
def test_a_camera_that_keeps_pausing_is_not_taken_for_one_of_bursts(stamps: str) -> None:
    frames = timed(STAMPS[stamps], ARRIVALS["even"], [n for n in range(400) if n % 40 < 20])
    assert after_gaps(frames) == list(range(40, 400, 40))
