"""What the encoder of tracks or of a sensor reads: the measures of the time steps around a block's time."""

import math
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from itertools import groupby

import numpy as np

from cocon.data.substitute import substitute
from cocon.errors import DatasetError
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import view_named
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.signals.sampling import Parts


def encoder_input(parts: Parts, view: str) -> np.ndarray:
    """Return a view's measures in the C channels of its encoder, float16 (T, C); 0 where it is absent."""
    return in_channels(getattr(parts, view.partition(".")[2]), view_named(view).channels)


def in_channels(x_TM: np.ndarray, channels: int) -> np.ndarray:
    """Return M measures in so many channels, float16 (T, C), with 0 for NaN.

    The fixed number of channels lets one network suit any skeleton. Where there are more measures than
    channels, several share one.
    """
    per_channel = math.ceil(x_TM.shape[1] / channels)
    padded_TM = np.zeros((len(x_TM), per_channel * channels), np.float32)
    padded_TM[:, : x_TM.shape[1]] = np.nan_to_num(x_TM.astype(np.float32))
    x_TC = padded_TM.reshape(len(x_TM), per_channel, channels).sum(1)
    return np.asarray(x_TC / per_channel**0.5, np.float16)


class ObservedClips:
    """Holds the measures of some ranges of recordings in memory, and cuts blocks out of them.

    Args:
        shard: holds the tracks or the sensor's samples.
        views: the encoded views that are read, such as ``tracks.static``.
        video_ids: the ranges.
        shift: time steps by which a block may be moved.
        with_targets: whether :meth:`blocks` also returns the targets of L_measures.

    Raises:
        DatasetError: none of the ranges has samples.
    """

    def __init__(
        self,
        shard: SignalShard,
        views: Sequence[str],
        video_ids: Sequence[str],
        shift: int,
        with_targets: bool = False,
    ) -> None:
        self.views = views
        self.step = shard.measures.step
        self._shift = shift
        self._with_targets = with_targets
        #: by recording, the kept time steps of each view
        self._inputs: dict[str, list[np.ndarray]] = {}
        #: by range, its recording and its first row in these
        self._places: dict[str, tuple[str, int]] = {}
        for recording, ids in groupby(sorted(video_ids, key=range_of), lambda video: range_of(video)[0]):
            if recording in shard.videos:
                self._keep(recording, shard.measures(shard.signal(recording)), ids)
        if not self._places:
            raise DatasetError(
                f"no training recording has the view '{shard.view}'", "add its files, or leave the view out"
            )
        self._complete_ranges = list(self._places)

    def _keep(self, recording: str, parts: Parts, ids: Iterable[str]) -> None:
        """Keep only the steps near the ranges: beyond ``max_hours`` these are a small part of a recording."""
        reach = TCN_STEPS // 2 + self._shift + 1
        kept: set[int] = set()
        first_steps = {}
        for video in ids:
            first, stop = (round(min(time / self.step, len(parts.static))) for time in range_of(video)[1:])
            if stop > first and np.isfinite(parts.static[first:stop, 0]).all():
                kept.update(range(first - reach, stop + reach))
                first_steps[video] = first
        if not kept:
            return
        steps = sorted(kept)
        self._inputs[recording] = [
            encoder_input(parts, view).take(steps, 0, mode="clip") for view in self.views
        ]
        for video, first in first_steps.items():
            self._places[video] = (recording, bisect_left(steps, first))

    def has(self, video_id: str) -> bool:
        """Return whether there are samples throughout a range."""
        return video_id in self._places

    def blocks(
        self, video_id: str, times_N: np.ndarray, generator: np.random.Generator | None
    ) -> tuple[dict[str, np.ndarray], dict[str, np.ndarray]]:
        """Return the blocks around N times of a range, float16 (N, K, C) by view, and their targets.

        A range without samples gets those of its :func:`substitute`. The targets of a view are the measures
        of all V views at the middle of its blocks, (N, V C); there are none unless ``with_targets`` is set.

        Args:
            video_id: the range.
            times_N: seconds of its recording.
            generator: draws the shift of each block in each view; None: no block is moved.
        """
        steps_N = np.rint(times_N / self.step).astype(int) - round(range_of(video_id)[1] / self.step)
        if not self.has(video_id):
            video_id = substitute(video_id, self._complete_ranges)
        recording, first = self._places[video_id]
        inputs = self._inputs[recording]
        around_K = np.arange(TCN_STEPS) - TCN_STEPS // 2
        blocks = {}
        targets = {}
        for view, x_TC in zip(self.views, inputs, strict=True):
            middles_N = first + steps_N
            if generator:
                middles_N += generator.integers(-self._shift, self._shift + 1, len(middles_N))
            blocks[view] = x_TC.take(middles_N[:, None] + around_K, 0, mode="clip")
            if self._with_targets:
                measures = [measures_TC.take(middles_N, 0, mode="clip") for measures_TC in inputs]
                targets[view] = np.concatenate(measures, axis=1)
        return blocks, targets
