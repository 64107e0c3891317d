"""Reads the tracks or the sensor of clips like the shards of any other view. Needs no torch."""

import math
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import numpy as np

from cocon.config.schema import Clip
from cocon.data.observed import in_channels
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import shards_of, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import VideoTable
from cocon.shards.signals import SignalShard
from cocon.signals.signal import Signal
from cocon.signals.trajectory import Trajectory

#: The samples from one block to the next. A block reaches to the middles of its neighbours.
_HOP = TCN_STEPS // 2
#: Even the briefest clip has this many frames, so that a window can lie anywhere in it.
_FEWEST_FRAMES = 24
#: So many clips stay in memory.
_KEPT_CLIPS = 5000


class SignalClips(ShardSet):
    """The shard of a view such as ``imu.signal``. Its frames are time steps, as long as those of the video.

    Args:
        shards: the folder with a folder of shards per view.
        view: the stored view.

    Raises:
        ShardError: the shard is missing or damaged.
    """

    def __init__(self, shards: Path, view: str) -> None:
        self._shard = SignalShard(shards, view)
        super().__init__([self._shard.path])
        self._trajectories: dict[str, Trajectory] = {}

    @cached_property
    def videos(self) -> VideoTable:
        """All rows by id, with their number of time steps as ``frames``."""
        rows = {
            clip: replace(row, frames=len(self.times(clip)) - 1) for clip, row in self._shard.videos.items()
        }
        return VideoTable(rows, self.times)

    def times(self, video_id: str) -> np.ndarray:
        """Return the seconds at which each time step begins and the last one ends."""
        start, end = self._shard.times(video_id)[[0, -1]]
        steps = max(_FEWEST_FRAMES, round((end - start) / self._shard.measures.step))
        return np.linspace(start, end, steps + 1)

    def signal(self, video_id: str) -> Signal:
        """Return the samples of a clip."""
        return self._shard.signal(video_id)

    def blocks(
        self,
        video_id: str,
        places_T: np.ndarray,
        clip: Clip,
        generator: np.random.Generator | None = None,
        is_uneven: bool = False,
    ) -> np.ndarray:
        """Return the input of the encoder for one window, float16 (N, K, C).

        Args:
            video_id: the clip.
            places_T: where the frames of the window lie, see :func:`~cocon.data.windows.places_of`.
            clip: has the number of blocks, N.
            generator: draws the augmentation; None: there is none.
            is_uneven: whether the video has dropped frames, so that its blocks are not equally far apart.
        """
        middles_N = places_T.reshape(clip.blocks, -1).mean(1)
        step = (middles_N[-1] - middles_N[0]) / (clip.blocks - 1) / _HOP
        samples_S = np.arange(-_HOP, clip.blocks * _HOP + 1)
        places_S = middles_N[0] + step * samples_S
        if is_uneven:
            shifts_N = middles_N - np.linspace(middles_N[0], middles_N[-1], clip.blocks)
            places_S += np.interp(samples_S, _HOP * np.arange(clip.blocks), shifts_N)
        x_S2M = self._trajectory(video_id).sample(places_S, generator)
        x_SC = in_channels(x_S2M.swapaxes(1, 2).reshape(len(x_S2M), -1), view_named(self.view).channels)
        return x_SC.take(_HOP * np.arange(clip.blocks)[:, None] + np.arange(TCN_STEPS), axis=0)

    def statistics(self, video_id: str, places_WT: np.ndarray) -> np.ndarray:
        """Return the mean, the deviation and the trend of each measure in W windows, float32 (W, D)."""
        signal = self._shard.signal(video_id)
        times_N = np.asarray(signal.times_N)
        parts = self._shard.measures(replace(signal, times_N=times_N - times_N[0]))
        x_TM = np.nan_to_num(np.hstack(parts, dtype=np.float32))
        rows = []
        for first, last in places_WT[:, [0, -1]] * len(x_TM):
            x_SM = x_TM[int(first) : int(last) + 1]
            half = math.ceil(len(x_SM) / 2)
            rows.append(np.r_[x_SM.mean(0), x_SM.std(0), x_SM[-half:].mean(0) - x_SM[:half].mean(0)])
        return np.array(rows)

    def _trajectory(self, video_id: str) -> Trajectory:
        if video_id in self._trajectories:
            return self._trajectories[video_id]
        trajectory = Trajectory(self._shard.signal(video_id), self._shard.measures)
        if len(self._trajectories) < _KEPT_CLIPS:
            self._trajectories[video_id] = trajectory
        return trajectory


def open_view(shards: Path, view: str, count: int | None = None) -> ShardSet:
    """Open the shards that any view of clips is computed from.

    Args:
        shards: the folder with a folder of shards per view.
        view: the name of the view.
        count: the number of shards per view; None: all that are there. Tracks and sensors have one.

    Raises:
        ShardError: a shard is missing or damaged.
    """
    if view_named(view).is_observed:
        return SignalClips(shards, shards_of(view))
    return ShardSet.of_folder(shards / shards_of(view), count)
