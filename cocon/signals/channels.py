"""The measures of a sensor's channels: their level, their change, and their power in octaves."""

from collections.abc import Sequence
from typing import Self

import numpy as np
from pydantic import BaseModel

from cocon.signals.sampling import Parts, change, columns, octaves, smoothed
from cocon.signals.signal import Signal

#: s; the longest period that counts as a vibration, and the time across which a change is taken
_SLOWEST, _CHANGE = 1.0, 0.2
#: power below this share of a channel's variance is silence
_SILENCE = 1e-4


class Channels(BaseModel, frozen=True):
    """The mean and the standard deviation of each channel in the training, in the units of the files."""

    means: tuple[float, ...]
    deviations: tuple[float, ...]

    @classmethod
    def fit(cls, signals: Sequence[Signal]) -> Self:
        """From recordings of one layout."""
        x_NP = np.ma.masked_invalid(
            np.concatenate([signal.values_NPD[..., 0] for signal in signals], dtype=float)
        )
        means_P, deviations_P = x_NP.mean(0).filled(0), x_NP.std(0).filled(0)
        return cls(means=means_P.tolist(), deviations=np.where(deviations_P > 0, deviations_P, 1).tolist())

    def normalised(self, signal: Signal) -> tuple[np.ndarray, np.ndarray]:
        """The standardised channels (N, P), and which samples have any, (N,)."""
        x_NP = signal.values_NPD[..., 0] - np.array(self.means, np.float32)
        return x_NP / np.array(self.deviations, np.float32), np.asarray(np.isfinite(x_NP).any(1))

    def measures(self, x_GP: np.ndarray, rate: float) -> Parts:
        """Of :meth:`normalised` channels without gaps, at ``rate`` Hz."""
        changes_GP = np.arcsinh(3 * change(smoothed(x_GP, rate * _CHANGE / 2), rate, _CHANGE))
        powers = [
            np.log(smoothed(band_GP**2, max(rate * _CHANGE, 2 << octave)).clip(0) + _SILENCE)
            for octave, band_GP in enumerate(octaves(x_GP, rate, _SLOWEST))
        ]
        static_GC = columns([x_GP, smoothed(x_GP, rate * _SLOWEST)])
        return Parts(static_GC, columns([changes_GP, *powers]), x_GP[:, :0])
