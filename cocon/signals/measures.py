"""From the samples of a recording to its measures at every time step.

They are taken at the rate of the samples and then averaged, so a tremor between two steps is not lost.
"""

import math
import statistics
from collections.abc import Iterator, Sequence
from typing import Self

import numpy as np
from pydantic import BaseModel

from cocon.signals.channels import Channels
from cocon.signals.keypoints import Keypoints
from cocon.signals.layout import Layout
from cocon.signals.sampling import Parts, on_grid, rate_of
from cocon.signals.signal import Signal

#: s; a longer time without any sample is not bridged: the view is absent there
_BRIDGED = 6.0
#: values that are measured at once; and s to either side that a measure depends on, at most
_SECTION, _REACH = 1 << 17, 2.0
#: standard deviations; a measure beyond them is a fault of the tracker or the sensor
_LARGEST = 5.0


class Measures(BaseModel, frozen=True):
    """How an observed view is measured; shards and models store it. No label has a part in it.

    Attributes:
        layout: of the samples.
        rate: at which the measures are taken, Hz: that of the training's files.
        step: s between the time steps.
        subject: what is known of the points or channels.
        means: of each part's measures in the training.
        deviations: their standard deviations.
    """

    layout: Layout
    rate: float
    step: float
    subject: Keypoints | Channels
    means: tuple[tuple[float, ...], ...] = ()
    deviations: tuple[tuple[float, ...], ...] = ()

    @classmethod
    def fit(cls, signals: Sequence[Signal], step: float) -> Self:
        """From recordings with times, which are arranged in one layout."""
        rate = statistics.median_high(rate_of(np.asarray(signal.times_N)) for signal in signals)
        subject = Keypoints.fit(signals) if signals[0].is_keypoints else Channels.fit(signals)
        plain = cls(
            layout=Layout.of(signals[0]), rate=max(round(rate, 6), 1 / step), step=step, subject=subject
        )
        sections = [section for signal in signals for section in plain._sections(signal)]
        parts = [np.ma.masked_invalid(np.concatenate(own)) for own in zip(*sections, strict=True)]
        means = tuple(tuple(x_TC.mean(0, float).filled(0).round(5).tolist()) for x_TC in parts)
        deviations = tuple(tuple(x_TC.std(0, float).filled(1).round(5).tolist()) for x_TC in parts)
        return plain.model_copy(update={"means": means, "deviations": deviations})

    def __call__(self, signal: Signal) -> Parts:
        """The standardised measures, float16, of the steps from time 0 on; NaN where the view is absent.

        A single measure that cannot be taken, as of a point that is never seen, has its usual value, 0.
        """
        sections = []
        for section in self._sections(signal):
            absent_T1 = np.isnan(section.dynamic).all(1, keepdims=True)
            standardised = (
                (x_TC - np.array(means, np.float32)) / (np.array(deviations, np.float32) + 0.01)
                for x_TC, means, deviations in zip(section, self.means, self.deviations, strict=True)
            )
            bounded = (np.nan_to_num(z_TC).clip(-_LARGEST, _LARGEST) for z_TC in standardised)
            sections.append([np.where(absent_T1, np.nan, z_TC).astype(np.float16) for z_TC in bounded])
        return Parts(*map(np.concatenate, zip(*sections, strict=True)))

    def _sections(self, signal: Signal) -> Iterator[Parts]:
        """The measures in their own units, of some consecutive time steps each."""
        times_N = np.asarray(signal.times_N)
        x_NC, shown_N = self.subject.normalised(signal)
        x_NC = on_grid(times_N, x_NC, times_N)
        steps_T = self.step * np.arange(max(1, math.ceil(times_N[-1] / self.step) + 1))
        at_once = math.ceil(max(8 * _REACH, _SECTION / x_NC.shape[1] / self.rate) / self.step)
        absent_T = _absent(times_N[shown_N], steps_T, max(_BRIDGED, 3 / rate_of(times_N)))
        for first in range(0, len(steps_T), at_once):
            own_S = steps_T[first : first + at_once]
            edges_E = np.append(own_S, own_S[-1] + self.step) - self.step / 2
            edges_E, margin = np.ceil(edges_E * self.rate - 1e-3).astype(int), math.ceil(_REACH * self.rate)
            grid_G = np.arange(edges_E[0] - margin, edges_E[-1] + margin) / self.rate
            begin, end = np.searchsorted(times_N, grid_G[[0, -1]])
            near = slice(max(0, begin - 1), end + 1)
            parts = self.subject.measures(on_grid(times_N[near], x_NC[near], grid_G), self.rate)
            counts_S1 = np.where(absent_T[first : first + at_once], np.nan, np.diff(edges_E).clip(1))[:, None]
            sums = (np.add.reduceat(x_GC, edges_E - edges_E[0] + margin)[:-1] for x_GC in parts)
            yield Parts(*(x_SC / counts_S1.astype(np.float32) for x_SC in sums))


def _absent(shown_N: np.ndarray, steps_T: np.ndarray, bridged: float) -> np.ndarray:
    """Which steps lie in a gap of more than ``bridged`` s between the times that show something."""
    if not len(shown_N):
        return np.ones(len(steps_T), bool)
    borders_M = np.r_[min(0, shown_N[0]), shown_N, max(steps_T[-1], shown_N[-1])]
    return np.asarray(np.diff(borders_M)[np.searchsorted(shown_N, steps_T, "right")] > bridged)
