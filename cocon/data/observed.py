"""What the encoder of tracks or of a sensor reads: the measures of the time steps around a block's time."""

import math
import zlib
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from itertools import groupby

import numpy as np

from cocon.errors import DatasetError
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import view_named
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.signals.sampling import Parts


def encoder_input(parts: Parts, view: str) -> np.ndarray:
    """The measures of a view in the C channels of its encoder, float16 (T, C); 0 where it is absent.

    So one network suits any skeleton. Where there are more measures than channels, several share one.
    """
    x_TM, channels = getattr(parts, view.partition(".")[2]), view_named(view).channels
    sharing = math.ceil(x_TM.shape[1] / channels)
    x_TM = np.pad(np.nan_to_num(x_TM.astype(np.float32)), ((0, 0), (0, -x_TM.shape[1] % channels)))
    return np.asarray(x_TM.reshape(len(x_TM), sharing, channels).sum(1) / sharing**0.5, np.float16)


class ObservedClips:
    """The measures of some ranges of recordings, in memory.

    Args:
        shard: of the tracks or the sensor.
        views: its encoded views that are read.
        video_ids: the ranges.
        shift: time steps by which a block may be moved.

    Raises:
        DatasetError: none of the ranges has samples.
    """

    def __init__(
        self, shard: SignalShard, views: Sequence[str], video_ids: Sequence[str], shift: int
    ) -> None:
        self.views, self.step, self._shift = views, shard.measures.step, shift
        self._inputs: dict[str, list[np.ndarray]] = {}
        self._places: dict[str, tuple[str, int]] = {}
        for recording, ids in groupby(sorted(video_ids, key=range_of), lambda video: range_of(video)[0]):
            if recording in shard.videos:
                self._keep(recording, shard.measures(shard.signal(recording)), ids)
        if not self._places:
            raise DatasetError(
                f"no training recording has the view '{shard.view}'", "add its files, or leave the view out"
            )
        self._shown = list(self._places)

    def _keep(self, recording: str, parts: Parts, ids: Iterable[str]) -> None:
        """Only the steps near the ranges: beyond ``max_hours`` these are a small part of a recording."""
        reach, kept, firsts = TCN_STEPS // 2 + self._shift + 1, set[int](), {}
        for video in ids:
            first, stop = (round(min(time / self.step, len(parts.static))) for time in range_of(video)[1:])
            if stop > first and np.isfinite(parts.static[first:stop, 0]).all():
                kept.update(range(first - reach, stop + reach))
                firsts[video] = first
        if steps := sorted(kept):
            self._inputs[recording] = [
                encoder_input(parts, v).take(steps, 0, mode="clip") for v in self.views
            ]
            self._places |= {video: (recording, bisect_left(steps, first)) for video, first in firsts.items()}

    def has(self, video_id: str) -> bool:
        """Whether there are samples throughout a range."""
        return video_id in self._places

    def blocks(
        self, video_id: str, times_N: np.ndarray, generator: np.random.Generator | None
    ) -> dict[str, np.ndarray]:
        """The blocks around N times of a range (s of its recording), float16 (N, K, C) by view.

        A range without samples gets those of another one: batch norm and the terms of a single view then
        see real data, and the terms between views leave it out.
        """
        steps_N = np.rint(times_N / self.step).astype(int) - round(range_of(video_id)[1] / self.step)
        if not self.has(video_id):
            video_id = self._shown[zlib.crc32(video_id.encode(errors="surrogateescape")) % len(self._shown)]
        recording, first = self._places[video_id]
        rows_NK, found = first + steps_N[:, None] + np.arange(TCN_STEPS) - TCN_STEPS // 2, {}
        for view, x_TC in zip(self.views, self._inputs[recording], strict=True):
            off = generator.integers(-self._shift, self._shift + 1, (len(rows_NK), 1)) if generator else 0
            found[view] = x_TC.take(rows_NK + off, 0, mode="clip")
        return found
