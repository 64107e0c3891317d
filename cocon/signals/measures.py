"""From the samples of a recording to its measures at every time step.

They are taken at the rate of the samples and then averaged, so a tremor between two steps is not lost.

The static measures of keypoints are the distances within the body, to the nearest animal and to objects,
whether the animal faces them, and heights. The dynamic ones are the speeds along and across the body,
turning, approach and tremor. The static measures of a channel are its level and its mean over a second; the
dynamic ones are its change and its power in octaves down to 1 Hz.
"""

import math
import statistics
from collections.abc import Iterator, Sequence
from typing import Annotated, Self

import numpy as np
from pydantic import BaseModel, BeforeValidator

from cocon.migrations.signals import upgraded_options
from cocon.signals.body import confidence_threshold, training_threshold
from cocon.signals.channels import Channels, without_glitches
from cocon.signals.keypoints import Keypoints
from cocon.signals.layout import Layout
from cocon.signals.missing import missing_shares, usual_shares
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.sampling import Parts, on_grid, rate_of
from cocon.signals.signal import Signal

#: A gap of more seconds without any sample is not interpolated: the view is absent there.
_BRIDGED = 6.0
#: The number of values that are measured at once.
_SECTION = 1 << 17
#: A measure depends on at most so many seconds to either side.
_REACH = 2.0
#: A measure beyond so many standard deviations is a fault of the tracker or the sensor, and is clipped.
_LARGEST = 5.0
#: Added to the standard deviation of a measure, which may be constant.
_LEAST_DEVIATION = 0.01


class Measures(BaseModel, frozen=True):
    """How an observed view is measured. Shards and models store it, and it depends on no label.

    Attributes:
        layout: the points or channels of the samples.
        rate: the rate in Hz at which the measures are taken: that of the files, but at least one per step.
        step: the seconds between two time steps.
        subject: what is known of the points or channels.
        means: the mean of each measure in the training, for each of the three :class:`Parts`.
        deviations: their standard deviations.
        options: how the training's files were read.
        usually_missing: for each point or channel, the share of the time that a training file may lack it.
        in_pixels: whether the points may be drawn on a video.
        file_rate: the rate of the training's files, in Hz.
    """

    layout: Layout
    rate: float
    step: float
    subject: Keypoints | Channels
    means: tuple[tuple[float, ...], ...] = ()
    deviations: tuple[tuple[float, ...], ...] = ()
    options: Annotated[ReadOptions, BeforeValidator(upgraded_options)] = DEFAULT_OPTIONS
    usually_missing: tuple[float, ...] = ()
    in_pixels: bool = True
    file_rate: float | None = None

    @classmethod
    def fit(cls, signals: Sequence[Signal], step: float, options: ReadOptions = DEFAULT_OPTIONS) -> Self:
        """Learn the measures from training recordings.

        Args:
            signals: the recordings, with times and arranged in one layout.
            step: the seconds between two time steps.
            options: how their files were read.
        """
        rate = statistics.median_high(rate_of(np.asarray(signal.times_N)) for signal in signals)
        subject: Keypoints | Channels
        if signals[0].is_keypoints:
            subject = Keypoints.fit(signals, training_threshold(signals))
        else:
            signals = without_glitches(signals)
            subject = Channels.fit(signals)
        unscaled = cls(
            layout=Layout.of(signals[0]),
            rate=max(round(rate, 6), 1 / step),
            step=step,
            subject=subject,
            options=options,
            file_rate=rate,
            in_pixels=signals[0].details.in_pixels,
        )
        sections = [section for signal in signals for section in unscaled._sections(signal)]
        parts = [np.ma.masked_invalid(np.concatenate(pieces)) for pieces in zip(*sections, strict=True)]
        learned = {
            "means": tuple(tuple(x_TC.mean(0, float).filled(0).round(5).tolist()) for x_TC in parts),
            "deviations": tuple(tuple(x_TC.std(0, float).filled(1).round(5).tolist()) for x_TC in parts),
            "usually_missing": usual_shares(list(map(unscaled.missing_shares, signals)), unscaled.layout),
        }
        return unscaled.model_copy(update=learned)

    @property
    def least_confidence(self) -> float:
        """The confidence below which a point is unsure in any file."""
        return self.subject.least_confidence if isinstance(self.subject, Keypoints) else 0.0

    def at_step(self, step: float) -> Self:
        """Return the same measures, on the same scales, for time steps of so many seconds."""
        return self.model_copy(update={"step": step})

    def missing_shares(self, signal: Signal) -> np.ndarray:
        """Return the share of the time in which each point or channel of a recording is missing, (P,)."""
        return missing_shares(signal, confidence_threshold(signal, self.least_confidence))

    def __call__(self, signal: Signal) -> Parts:
        """Return the standardised measures of the time steps from second 0 on, as float16.

        They are NaN where the view is absent. A single measure that cannot be taken, as of a point that is
        never seen, has its usual value, 0.
        """
        steps = len(self._step_times(signal))
        parts = Parts(*(np.empty((steps, len(means)), np.float16) for means in self.means))
        first = 0
        for section in self._sections(signal):
            absent_S1 = np.isnan(section.dynamic).all(1, keepdims=True)
            for z_TC, x_SC, means, deviations in zip(
                parts, section, self.means, self.deviations, strict=True
            ):
                scales_C = np.array(deviations, np.float32) + _LEAST_DEVIATION
                z_SC = (x_SC - np.array(means, np.float32)) / scales_C
                z_SC = np.nan_to_num(z_SC).clip(-_LARGEST, _LARGEST)
                z_TC[first : first + len(z_SC)] = np.where(absent_S1, np.nan, z_SC)
            first += len(section.dynamic)
        return parts

    def unscaled_static(self, z_TC: np.ndarray) -> np.ndarray:
        """Undo the standardisation of the first C static measures."""
        count = z_TC.shape[1]
        return np.asarray(z_TC * np.add(self.deviations[0][:count], _LEAST_DEVIATION) + self.means[0][:count])

    def _step_times(self, signal: Signal) -> np.ndarray:
        last_time = np.asarray(signal.times_N)[-1]
        return self.step * np.arange(max(1, math.ceil(last_time / self.step) + 1))

    def _sections(self, signal: Signal) -> Iterator[Parts]:
        """Yield the measures in their own units, for some consecutive time steps at a time."""
        times_N = np.asarray(signal.times_N)
        x_NC, shown_N = self.subject.normalised(signal)
        for x_N in x_NC.T:
            x_N[:] = on_grid(times_N, x_N[:, None], times_N)[:, 0]  # interpolates the missing values
        steps_T = self._step_times(signal)
        absent_T = _absent(times_N[shown_N], steps_T, max(_BRIDGED, 3 / rate_of(times_N)))
        section_seconds = max(8 * _REACH, _SECTION / x_NC.shape[1] / self.rate)
        section_steps = math.ceil(section_seconds / self.step)
        for first in range(0, len(steps_T), section_steps):
            section = slice(first, first + section_steps)
            parts = self._at_steps(times_N, x_NC, steps_T[section])
            for x_SC in parts:
                x_SC[absent_T[section]] = np.nan
            yield parts

    def _at_steps(self, times_N: np.ndarray, x_NC: np.ndarray, steps_S: np.ndarray) -> Parts:
        """Measure the samples on a regular grid, and return the mean around each of S consecutive steps."""
        # A step reaches half-way to its neighbours. Its edges are counted in ticks of the grid.
        edge_times_E = np.append(steps_S, steps_S[-1] + self.step) - self.step / 2
        edges_E = np.ceil(edge_times_E * self.rate - 1e-3).astype(int)
        margin = math.ceil(_REACH * self.rate)
        ticks_G = np.arange(edges_E[0] - margin, edges_E[-1] + margin)
        grid_G = ticks_G / self.rate

        begin, end = np.searchsorted(times_N, grid_G[[0, -1]])
        near = slice(max(0, begin - 1), end + 1)
        samples_GC = on_grid(times_N[near], x_NC[near], grid_G)
        parts = self.subject.measures(samples_GC, self.rate)
        return Parts(*(_means_between(x_GC, edges_E - ticks_G[0]) for x_GC in parts))


def _means_between(x_GC: np.ndarray, edges_E: np.ndarray) -> np.ndarray:
    """Return the mean of the rows from each edge to the next, (E - 1, C). Equal edges give their own row."""
    sums_SC = np.add.reduceat(x_GC, edges_E)[:-1]
    counts_S = np.diff(edges_E).clip(1).astype(np.float32)
    return np.asarray(sums_SC / counts_S[:, None])


def _absent(shown_N: np.ndarray, steps_T: np.ndarray, bridged: float) -> np.ndarray:
    """Return which steps lie in a gap of more than ``bridged`` s between the times that show something."""
    if not len(shown_N):
        return np.ones(len(steps_T), bool)
    borders_M = np.r_[min(0, shown_N[0]), shown_N, max(steps_T[-1], shown_N[-1])]
    return np.asarray(np.diff(borders_M)[np.searchsorted(shown_N, steps_T, "right")] > bridged)
