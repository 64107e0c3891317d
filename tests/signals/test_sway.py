"""The sway shows a lift's start, but neither walking nor a change of posture."""

from collections.abc import Sequence

import numpy as np
import pytest

from cocon.config.schema import FolderDataset
from cocon.errors import ConfigError
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.signals.sway import sway
from cocon.timelines.features.observed import features_of_view
from tests.signals.animals import wandering

TIMES_N = np.arange(80 * 50) / 50


def worn(names: Sequence[str] = ("acc_x", "acc_y", "acc_z")) -> Signal:
    """Walks until 20 s, leans over around 30 s, rides up from 40 to 50 s, and has no samples around 65 s."""
    gravity_N = 1 + 0.05 * (np.abs(TIMES_N - 40) < 1) - 0.05 * (np.abs(TIMES_N - 50) < 1)
    tilt_N = 0.3 * np.exp(-np.square((TIMES_N - 30) / 2))
    x_N3 = gravity_N[:, None] * np.column_stack([np.sin(tilt_N), 0 * tilt_N, np.cos(tilt_N)])
    x_N3 += (np.sin(9 * TIMES_N) * (TIMES_N < 20))[:, None]
    x_N3[np.abs(TIMES_N - 65) < 4] = np.nan
    return Signal(x_N3.astype(np.float32)[..., None], tuple(names), ("",) * 3, TIMES_N)


def sway_at(signal: Signal, seconds: Sequence[float], step: float = 0.2) -> np.ndarray:
    measures = Measures.fit([signal], step)
    return sway(measures, measures(signal).static, np.rint(np.divide(seconds, step)).astype(int))


@pytest.mark.parametrize("step", [0.2, 0.04])
def test_only_the_lift_shows(step: float) -> None:
    seconds = [0, 10, 30, 40, 45, 50, 60, 65, 99]
    expected = [0, 0, 0, 0.88, 0, -0.88, 0, np.nan, 0]
    assert sway_at(worn(), seconds, step)[:, 0] == pytest.approx(expected, abs=0.05, nan_ok=True)


def test_a_step_does_not_depend_on_the_others_that_are_asked_for() -> None:
    assert sway_at(worn(), [41]) == sway_at(worn(), range(80))[41]


@pytest.mark.parametrize(
    ("names", "quantities"),
    [("ax,ay,az", 1), ("gyroX,gyroY,gyroZ", 1), ("X (g),Y (g),Z (g)", 1), ("ax,ay,lux", 3), ("1,2,3", 3)],
)
def test_three_axes_are_one_quantity(names: str, quantities: int) -> None:
    assert sway_at(worn(names.split(",")), [40]).shape == (1, quantities)


def test_keypoints_have_none() -> None:
    measures = Measures.fit([wandering()], 0.2)
    with pytest.raises(ConfigError, match="needs a sensor"):
        features_of_view("tracks.sway", measures, measures(wandering()), np.arange(5), ())


def test_the_sway_of_an_unknown_sensor_is_refused() -> None:
    keys = {"kind": "folder", "recipe": "signals", "shards": 1, "videos": "imu", "untrimmed": True}
    with pytest.raises(ValueError, match=r"has 'acc\.sway', but may only have .*imu\.sway"):
        FolderDataset(**keys, observed={"imu": {}}, extra_views=["acc.sway"])
