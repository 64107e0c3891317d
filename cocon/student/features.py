"""The features of a video's windows in the student's three views. Needs no torch.

The network sees six frames of each window, and the flow is computed ten times a second. A window has the
mean, the deviation and the trend of what they find, so the order of time counts.

Axes: S frames that the network sees, M pairs of frames, K heatmaps, R regions, W windows, D features.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple, Self

import numpy as np

from cocon.config.schema import Clip
from cocon.data.windows import eval_windows
from cocon.errors import CheckpointError
from cocon.registry.views import MOBILENET, MOVEMENT, PARTS, TAUGHT_VIEWS
from cocon.shards import ShardSet
from cocon.shards.format import frame_seconds
from cocon.student import pooling
from cocon.student.runtime import Network

_SEEN_OF_WINDOW = 6
#: The flow is computed between frames that lie about this many seconds apart.
_PAIR_SECONDS = 0.1
#: Memory holds the maps of this many seen frames at a time, and the pictures between them.
_AT_ONCE = 32


class Pictures(NamedTuple):
    """The stored frames of a video in one view.

    Attributes:
        read: returns the frames of some numbers, ``uint8`` RGB (T, H, W, 3).
        frames: their number.
        fps: their rate; 0 if it is unknown.
    """

    read: Callable[[np.ndarray], np.ndarray]
    frames: int
    fps: float

    @classmethod
    def of(cls, shards: ShardSet, video_id: str) -> Self:
        """Return the pictures of a video that has frames in these shards."""
        info = shards.videos[video_id]
        return cls(partial(shards.read, video_id), info.frames, info.fps)


class _FrameFeatures(NamedTuple):
    """What is found in the frames of a video. What no wanted view needs is empty."""

    scene_SD: np.ndarray
    appearance_SD: np.ndarray
    presence_SK: np.ndarray
    centres_SK2: np.ndarray
    heights_S: np.ndarray
    speeds_MR4: np.ndarray


@dataclass(frozen=True)
class Seen:
    """What the student has seen in one video, from which the features of its windows are pooled."""

    windows: list[np.ndarray]
    seen_S: np.ndarray
    pair_starts_M: np.ndarray
    per_frame: _FrameFeatures

    @classmethod
    def of(cls, network: Network, pictures: Pictures, views: Collection[str], clip: Clip) -> Self:
        """Run the network on a video.

        Args:
            network: the student.
            pictures: the video.
            views: the student's views whose features will be asked for.
            clip: the blocks and frames of a window.

        Raises:
            CheckpointError: a view needs a taught network, and this one is untaught.
        """
        if not network.is_taught and not set(TAUGHT_VIEWS).isdisjoint(views):
            raise CheckpointError(
                f"the views {' and '.join(TAUGHT_VIEWS)} need the taught network",
                "give the file pretrain/taught/mobilenet.onnx of the project",
            )
        window_frames = min(pictures.frames, clip.frames * clip.stride)
        count = min(round(_SEEN_OF_WINDOW * pictures.frames / window_frames), pictures.frames)
        seen_S = ((np.arange(count) + 0.5) * pictures.frames / count).astype(int)
        step = max(1, round(_PAIR_SECONDS / frame_seconds(pictures.fps)))
        pair_starts_M = np.arange(0, max(1, pictures.frames - step), step)
        # The flow of a pair is pooled under the heatmaps of the nearest seen frame.
        nearest_M = _nearest(seen_S, pair_starts_M)
        stretches = []
        for first in range(0, count, _AT_ONCE):
            is_inside_M = (nearest_M >= first) & (nearest_M < first + _AT_ONCE)
            pairs = _Pairs(pair_starts_M[is_inside_M], nearest_M[is_inside_M] - first, step)
            stretches.append(_find(network, pictures, seen_S[first : first + _AT_ONCE], pairs, views))
        per_frame = _FrameFeatures(*(np.concatenate(arrays) for arrays in zip(*stretches, strict=True)))
        return cls(eval_windows(pictures.frames, clip), seen_S, pair_starts_M, per_frame)

    def features(self, view: str, mirror: bool) -> np.ndarray:
        """Return the features of each window in one view, float32 (W, D).

        With ``mirror``, a movement to the left and one to the right have the same features.
        """
        rows = []
        for window in self.windows:
            seen = _within(self.seen_S, window)
            if view == MOVEMENT:
                rows.append(self._movement(seen, _within(self.pair_starts_M, window), mirror))
            elif view == PARTS:
                rows.append(_over_time(self.per_frame.appearance_SD[seen]))
            else:
                rows.append(_over_time(self.per_frame.scene_SD[seen]))
        return np.array(rows, np.float32)

    def _movement(self, seen: slice, pairs: slice, mirror: bool) -> np.ndarray:
        """Return where the parts lie relative to the subject's mean place and height, and their speeds."""
        per_frame = self.per_frame
        presence_SK1 = per_frame.presence_SK[seen, :, None]
        centre_2 = per_frame.centres_SK2[seen, -1].mean(0)
        places_SK2 = (per_frame.centres_SK2[seen] - centre_2) / per_frame.heights_S[seen].mean()
        places_SK2 = places_SK2 * np.sqrt(presence_SK1)
        speeds_D = _over_time(per_frame.speeds_MR4[pairs])
        if mirror:
            places_SK2[..., 0] = np.abs(places_SK2[..., 0])
            speeds_D = (speeds_D + _over_time(pooling.mirrored_speeds(per_frame.speeds_MR4[pairs]))) / 2
        return np.concatenate([_over_time(places_SK2), _over_time(presence_SK1), speeds_D])


def scenes_of(network: Network, pictures: Pictures, frames_T: np.ndarray) -> np.ndarray:
    """Return a vector of the untaught view for each of some frames, float32 (T, D), as timelines need it."""
    distinct_N, rows_T = np.unique(frames_T, return_inverse=True)
    batches = [distinct_N[first : first + _AT_ONCE] for first in range(0, len(distinct_N), _AT_ONCE)]
    scenes_ND = np.concatenate([network(pictures.read(batch)).last.mean((2, 3)) for batch in batches])
    return np.asarray(scenes_ND[rows_T])


class _Pairs(NamedTuple):
    """Consecutive pairs of frames: their first frames, the seen frame of each, and their distance."""

    starts_M: np.ndarray
    seen_M: np.ndarray
    step: int


def _find(
    network: Network, pictures: Pictures, seen_S: np.ndarray, pairs: _Pairs, views: Collection[str]
) -> _FrameFeatures:
    """Run the network on a stretch of the seen frames, and the flow on the pairs that belong to them."""
    nothing = np.zeros(0, np.float32)
    maps = network(pictures.read(seen_S))
    scene_SD = pooling.scene_of(maps) if MOBILENET in views else nothing
    if maps.heatmaps is None:
        return _FrameFeatures(scene_SD, nothing, nothing, nothing, nothing, nothing)
    parts = pooling.parts_in(maps.heatmaps)
    appearance_SD = pooling.appearance_of(maps, parts) if PARTS in views else nothing
    regions_SRHW = pooling.regions_of(parts)
    speeds_MR4 = np.zeros((0, regions_SRHW.shape[1], 4), np.float32)
    if MOVEMENT in views and len(pairs.starts_M):
        last_frame = min(pairs.starts_M[-1] + pairs.step, pictures.frames - 1)
        paired_NHWC = pictures.read(np.append(pairs.starts_M, last_frame))
        pair_seconds = pairs.step * frame_seconds(pictures.fps)
        speeds_MR4 = pooling.speeds_in(paired_NHWC, regions_SRHW[pairs.seen_M]) / pair_seconds**0.5
    return _FrameFeatures(
        scene_SD, appearance_SD, parts.presence_NK, parts.centres_NK2, parts.sizes_N2[:, 1], speeds_MR4
    )


def _nearest(sorted_frames: np.ndarray, frames: np.ndarray) -> np.ndarray:
    """Return for each of some frames the index of the nearest among sorted ones."""
    return np.searchsorted((sorted_frames[:-1] + sorted_frames[1:]) / 2, frames)


def _within(sorted_frames: np.ndarray, window: np.ndarray) -> slice:
    """Return the sorted frames that are nearest to those of a window; there is at least one."""
    first, last = _nearest(sorted_frames, window[[0, -1]])
    return slice(first, last + 1)


def _over_time(x_T: np.ndarray) -> np.ndarray:
    """Return the mean, the standard deviation and the linear trend of T rows, concatenated."""
    x_TD = x_T.reshape(len(x_T), -1)
    mean_D = x_TD.mean(0)
    times_T = np.linspace(-1, 1, len(x_TD), dtype=np.float32)
    return np.concatenate([mean_D, x_TD.std(0), times_T @ (x_TD - mean_D) / len(x_TD)])
