"""The sway of a resting sensor: faint, slow deviations from its usual level.

A lift that starts changes a worn accelerometer by a twentieth of gravity. Among measures that are scaled to
walking and running, that is lost. So this view magnifies such deviations, and is 0 while the sensor moves.

Axes: T time steps of a recording, L those near the wanted ones, N the wanted ones, P channels, Q quantities.
"""

import math
import re
from collections.abc import Sequence

import numpy as np

from cocon.grouping import lists_by_key
from cocon.signals.channels import Channels
from cocon.signals.measures import Measures

# Stored models depend on all these numbers. Levels count in standard deviations of their channel.
#: The usual level is the median at these seconds around a step. A mean would follow a change of posture.
_USUAL_SECONDS = np.linspace(-6, 6, 31)
#: The present level, and the movement, are those at these seconds around a step.
_PRESENT_SECONDS = np.linspace(-0.4, 0.4, 5)
#: Larger deviations from the usual level hardly count more.
_FAINT = 0.1
#: With this change of the levels within 0.2 s, the sensor counts as half at rest.
_RESTLESS = 0.1
#: The letter of an axis in a channel's name, as in ``acc_x``, ``accX``, ``ax`` or ``X (m/s2)``.
_AXIS = re.compile(r"[xyzXYZ](?![a-zA-Z])")


def sway(measures: Measures, static_TC: np.ndarray, steps_N: np.ndarray) -> np.ndarray:
    """Return the sway of each quantity, float32 (N, Q) from -1 to 1, and NaN where the sensor is absent.

    A quantity is the length of a vector of three axes, which no tilt changes, or else a single channel.

    Args:
        measures: how the sensor is measured; its subject must be channels.
        static_TC: the static measures of the whole recording, which begin with the levels of the channels.
        steps_N: the rising numbers of the wanted time steps. Those past the end count as the last.
    """
    steps_N = steps_N.clip(0, len(static_TC) - 1)
    reach = math.ceil(_USUAL_SECONDS[-1] / measures.step)
    near_L = np.arange(steps_N[0] - reach, steps_N[-1] + reach + 1)
    levels_LP = static_TC.take(near_L, axis=0, mode="clip")[:, : len(measures.layout.columns)].astype(float)
    levels_LP[(near_L < 0) | (near_L >= len(static_TC))] = np.nan
    quantities_LQ = _quantities(measures, levels_LP)

    rows_N = steps_N - near_L[0]
    usual_NW = rows_N[:, None] + np.rint(_USUAL_SECONDS / measures.step).astype(int)
    present_NW = rows_N[:, None] + np.rint(_PRESENT_SECONDS / measures.step).astype(int)
    usual_NQ = _median_of_known(quantities_LQ[usual_NW])
    deviations_NQ = np.nan_to_num(quantities_LQ[present_NW] - usual_NQ[:, None]).mean(1)
    changes_NWP = np.nan_to_num(np.diff(levels_LP[present_NW], axis=1))
    movement_N1 = np.sqrt(np.square(changes_NWP).mean(1)).mean(1, keepdims=True)
    sway_NQ = np.tanh(deviations_NQ / _FAINT) / (1 + np.square(movement_N1 / _RESTLESS))
    return np.where(np.isnan(quantities_LQ[rows_N]), np.nan, sway_NQ).astype(np.float32)


def _quantities(measures: Measures, levels_LP: np.ndarray) -> np.ndarray:
    """Return the lengths of the vectors and the other channels, (L, Q), from standardised levels."""
    channels = measures.subject
    assert isinstance(channels, Channels)
    deviations_P = np.array(channels.deviations)
    values_LP = measures.unscaled_static(levels_LP) * deviations_P + channels.means
    quantities = []
    for columns in _axes_of_vectors([name for _, name in measures.layout.columns]):
        if len(columns) == 3:
            quantities.append(np.linalg.norm(values_LP[:, columns], axis=1) / deviations_P[columns].mean())
        else:
            quantities += [levels_LP[:, column] for column in columns]
    return np.stack(quantities, axis=1)


def _axes_of_vectors(names: Sequence[str]) -> list[list[int]]:
    """Group the indices of the channels whose names differ only in the letter of an axis."""
    columns_by_stem = lists_by_key((_AXIS.sub("*", name), column) for column, name in enumerate(names))
    return list(columns_by_stem.values())


def _median_of_known(x_NWQ: np.ndarray) -> np.ndarray:
    """Return the upper median along the second axis without NaN; ``np.nanmedian`` is many times slower."""
    middles_N1Q = np.isfinite(x_NWQ).sum(1, keepdims=True) // 2
    return np.take_along_axis(np.sort(x_NWQ, axis=1), middles_N1Q, axis=1)[:, 0]
