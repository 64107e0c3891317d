"""The coordinates or channels of a clip over time, in the form that their encoder reads.

Unlike the measures of recordings, they keep directions: a swipe to the left is not one to the right. Stored
encoders depend on every number here but those of the augmentation.

The axes are T samples, P points or channels, D coordinates, and V vectors of three channels.
"""

import re
from functools import cache

import cv2
import numpy as np

from cocon.grouping import grouped
from cocon.signals.body import sure_points
from cocon.signals.channels import Channels
from cocon.signals.keypoints import Keypoints
from cocon.signals.layout import Layout
from cocon.signals.measures import Measures
from cocon.signals.sampling import on_grid, smoothed
from cocon.signals.signal import Signal

#: A body's length, in the units that the encoder reads.
_BODY_LENGTH = 10.0
#: The factors that make the change from one sample to the next about as large as the values.
_GAIN_OF_POINTS = 8.0
_GAIN_OF_CHANNELS = 3.0
#: The augmentation turns a camera or a sensor about each axis, by angles of this deviation, in radians.
_TURN = 0.2
#: It also scales each coordinate by a factor of this deviation.
_STRETCH = 0.1
#: It moves each point by this deviation, in the encoder's units, since bodies are built differently.
_DISPLACEMENT = 0.24
#: A glitch is clipped at so many standard deviations, since half precision could not hold it.
_LARGEST = 100.0
_AXIS = re.compile(r"[xyz](?![a-z])", re.I)


class Trajectory:
    """The samples of one clip on an even grid, with their gaps interpolated.

    Args:
        signal: the samples, with times and in the layout of the measures.
        measures: what is known of the points or channels in the training.
    """

    def __init__(self, signal: Signal, measures: Measures) -> None:
        self._measures = measures
        times_T = np.asarray(signal.times_N)
        x_TPD = sure_points(signal, measures.least_confidence)
        if isinstance(measures.subject, Keypoints):
            x_TPD = x_TPD * (_BODY_LENGTH / measures.subject.size_in(x_TPD, float(np.ptp(times_T))))
        grid_T = np.linspace(times_T[0], times_T[-1], len(times_T))
        self._x_TPD = on_grid(times_T, x_TPD.reshape(len(x_TPD), -1), grid_T).reshape(x_TPD.shape)

    def sample(self, places_S: np.ndarray, generator: np.random.Generator | None = None) -> np.ndarray:
        """Return the values and their changes at S places, float32 (S, 2, P D); 0 for what is never seen.

        Args:
            places_S: evenly spaced shares of the clip. Beyond 0 and 1, it stands still.
            generator: draws the augmentation; None: there is none.
        """
        x_SPD = self._resampled(places_S)
        subject = self._measures.subject
        if isinstance(subject, Keypoints):
            x_SC = _body_coordinates(x_SPD, subject, generator).reshape(len(x_SPD), -1)
            gain = _GAIN_OF_POINTS
        else:
            x_SC = _standard_channels(x_SPD[..., 0], subject, self._measures.layout, generator)
            gain = _GAIN_OF_CHANNELS
        return np.stack([x_SC, gain * np.gradient(x_SC, axis=0)], 1, dtype=np.float32)

    def _resampled(self, places_S: np.ndarray) -> np.ndarray:
        last = len(self._x_TPD) - 1
        x_TPD = smoothed(self._x_TPD, last * (places_S[1] - places_S[0]))  # against aliasing
        rows_S = last * places_S.clip(0, 1)
        before_S = rows_S.astype(int)
        after_S = np.minimum(before_S + 1, last)
        share_S11 = (rows_S - before_S)[:, None, None]
        return np.asarray((1 - share_S11) * x_TPD[before_S] + share_S11 * x_TPD[after_S])


def _body_coordinates(
    p_SPD: np.ndarray, body: Keypoints, generator: np.random.Generator | None
) -> np.ndarray:
    """Centre the points of a clip. A body that may face any way, as one seen from above, is also turned."""
    is_seen_P = np.isfinite(p_SPD[0]).all(1)
    if not is_seen_P.any():
        return np.zeros_like(p_SPD)
    p_SPD = np.where(is_seen_P[:, None], p_SPD - p_SPD[:, is_seen_P].mean((0, 1)), 0)
    dimensions = p_SPD.shape[2]
    plane = [axis for axis in range(dimensions) if axis not in body.upright]
    if len(plane) == 2:
        front, back = (body.animals[0][part] for part in body.axis)
        axis_D = (p_SPD[:, front] - p_SPD[:, back]).mean(0)
        x, y = axis_D[plane]
        if np.hypot(x, y) > np.linalg.norm(axis_D) / 2:  # the axis of a standing person has no heading
            p_SPD[..., plane] = p_SPD[..., plane] @ np.array([[x, -y], [y, x]]) / np.hypot(x, y)
    if generator:
        p_SPD = p_SPD @ _random_turn(generator)[:dimensions, :dimensions]
        p_SPD += is_seen_P[:, None] * generator.normal(0, _DISPLACEMENT, p_SPD.shape[1:])
    return p_SPD


def _standard_channels(
    x_SP: np.ndarray, channels: Channels, layout: Layout, generator: np.random.Generator | None
) -> np.ndarray:
    """Standardise channels. The augmentation turns those that are vectors, and scales the others."""
    means_P = np.array(channels.means)
    x_SP = np.where(np.isfinite(x_SP), x_SP, means_P)
    if generator:
        vectors_V3 = vectors_of(layout)
        turned_SV3 = x_SP[:, vectors_V3] @ _random_turn(generator)
        x_SP = means_P + (x_SP - means_P) * generator.normal(1, _STRETCH, len(means_P))
        x_SP[:, vectors_V3] = turned_SV3
    return np.asarray((x_SP - means_P) / channels.deviations).clip(-_LARGEST, _LARGEST)


@cache
def vectors_of(layout: Layout) -> np.ndarray:
    """Return the channels whose names differ only by x, y and z, (V, 3). A layout has them in this order."""
    quantities = [(sensor, _AXIS.sub("*", name)) for sensor, name in layout.columns]
    by_quantity = grouped(range(len(quantities)), lambda channel: quantities[channel])
    return np.array([channels for channels in by_quantity.values() if len(channels) == 3], int).reshape(-1, 3)


def _random_turn(generator: np.random.Generator) -> np.ndarray:
    """Return a matrix (3, 3) that turns and stretches row vectors a little."""
    rotation_33, _ = cv2.Rodrigues(generator.normal(0, _TURN, 3))
    return np.asarray(rotation_33 * generator.normal(1, _STRETCH, 3))
