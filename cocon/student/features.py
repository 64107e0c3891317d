"""The features of a video's windows in the student's three views. Needs no torch.

The network runs on six key frames per window, and the optical flow is computed on ten pairs of frames per
second. A window's features are the mean, deviation and trend of the results, so the order of time counts.

Axes: S key frames, M pairs of frames, K heatmaps, R regions, W windows, D features.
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

_KEY_FRAMES_PER_WINDOW = 6
#: The flow is computed between frames that lie about this many seconds apart.
_PAIR_SECONDS = 0.1
#: Memory holds the maps of this many key frames at a time, and the frames between them.
_BATCH_SIZE = 32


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
        """Return the frames of a video in these shards."""
        info = shards.videos[video_id]
        return cls(partial(shards.read, video_id), info.frames, info.fps)


class _FrameFeatures(NamedTuple):
    """The results of :mod:`~cocon.student.pooling` for a video. Those that no view needs are empty."""

    scene_SD: np.ndarray
    appearance_SD: np.ndarray
    presence_SK: np.ndarray
    centres_SK2: np.ndarray
    heights_S: np.ndarray
    speeds_MR4: np.ndarray


@dataclass(frozen=True)
class VideoFeatures:
    """The per-frame features of one video, from which those of its windows are pooled.

    Attributes:
        windows: the frame numbers of each window.
        key_frames_S: the numbers of the frames that the network has run on.
        pair_starts_M: the number of the first frame of each pair.
        per_frame: the features of these key frames and pairs.
    """

    windows: list[np.ndarray]
    key_frames_S: np.ndarray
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
            CheckpointError: a view needs the keypoint head, and this network has none.
        """
        if not network.has_head and not set(TAUGHT_VIEWS).isdisjoint(views):
            raise CheckpointError(
                f"the views {' and '.join(TAUGHT_VIEWS)} need the distilled network",
                "give the file pretrain/taught/mobilenet.onnx of the project",
            )
        window_frames = min(pictures.frames, clip.frames * clip.stride)
        count = min(round(_KEY_FRAMES_PER_WINDOW * pictures.frames / window_frames), pictures.frames)
        key_frames_S = ((np.arange(count) + 0.5) * pictures.frames / count).astype(int)
        step = max(1, round(_PAIR_SECONDS / frame_seconds(pictures.fps)))
        pair_starts_M = np.arange(0, max(1, pictures.frames - step), step)
        # The flow of a pair is pooled under the heatmaps of the nearest key frame.
        key_rows_M = _nearest(key_frames_S, pair_starts_M)
        batches = []
        for first in range(0, count, _BATCH_SIZE):
            end = first + _BATCH_SIZE
            is_in_batch_M = (key_rows_M >= first) & (key_rows_M < end)
            pairs = _Pairs(pair_starts_M[is_in_batch_M], key_rows_M[is_in_batch_M] - first, step)
            batches.append(_frame_features(network, pictures, key_frames_S[first:end], pairs, views))
        per_frame = _FrameFeatures(*(np.concatenate(arrays) for arrays in zip(*batches, strict=True)))
        return cls(eval_windows(pictures.frames, clip), key_frames_S, pair_starts_M, per_frame)

    def features(self, view: str, mirror: bool) -> np.ndarray:
        """Return the features of each window in one view, float32 (W, D).

        With ``mirror``, a movement to the left and one to the right have the same features.
        """
        vectors = []
        for window in self.windows:
            key_rows = _within(self.key_frames_S, window)
            if view == MOVEMENT:
                vectors.append(self._movement(key_rows, _within(self.pair_starts_M, window), mirror))
            elif view == PARTS:
                vectors.append(_over_time(self.per_frame.appearance_SD[key_rows]))
            else:
                vectors.append(_over_time(self.per_frame.scene_SD[key_rows]))
        return np.array(vectors, np.float32)

    def _movement(self, key_rows: slice, pair_rows: slice, mirror: bool) -> np.ndarray:
        """Return where the parts lie relative to the subject's mean position and height, and their speeds."""
        per_frame = self.per_frame
        presence_SK1 = per_frame.presence_SK[key_rows, :, None]
        centre_2 = per_frame.centres_SK2[key_rows, -1].mean(0)
        positions_SK2 = (per_frame.centres_SK2[key_rows] - centre_2) / per_frame.heights_S[key_rows].mean()
        positions_SK2 = positions_SK2 * np.sqrt(presence_SK1)
        speeds_D = _over_time(per_frame.speeds_MR4[pair_rows])
        if mirror:
            positions_SK2[..., 0] = np.abs(positions_SK2[..., 0])
            speeds_D = (speeds_D + _over_time(pooling.mirrored_speeds(per_frame.speeds_MR4[pair_rows]))) / 2
        return np.concatenate([_over_time(positions_SK2), _over_time(presence_SK1), speeds_D])


def scenes_of(network: Network, pictures: Pictures, frames_T: np.ndarray) -> np.ndarray:
    """Return the mean of the last feature map for each of T frame numbers, float32 (T, D), for timelines."""
    distinct_N, rows_T = np.unique(frames_T, return_inverse=True)
    batches = [distinct_N[first : first + _BATCH_SIZE] for first in range(0, len(distinct_N), _BATCH_SIZE)]
    scenes_ND = np.concatenate([network(pictures.read(batch)).last.mean((2, 3)) for batch in batches])
    return np.asarray(scenes_ND[rows_T])


class _Pairs(NamedTuple):
    """Consecutive pairs of frames, between which the flow is computed.

    Attributes:
        starts_M: the number of each pair's first frame.
        key_rows_M: the index of its nearest key frame within the batch.
        step: the distance from its first frame to its second.
    """

    starts_M: np.ndarray
    key_rows_M: np.ndarray
    step: int


def _frame_features(
    network: Network, pictures: Pictures, key_frames_S: np.ndarray, pairs: _Pairs, views: Collection[str]
) -> _FrameFeatures:
    """Run the network on a batch of key frames, and the flow on the pairs that belong to them."""
    empty = np.zeros(0, np.float32)
    maps = network(pictures.read(key_frames_S))
    scene_SD = pooling.scene_of(maps) if MOBILENET in views else empty
    if maps.heatmaps is None:
        return _FrameFeatures(scene_SD, empty, empty, empty, empty, empty)
    parts = pooling.parts_in(maps.heatmaps)
    appearance_SD = pooling.appearance_of(maps, parts) if PARTS in views else empty
    regions_SRHW = pooling.regions_of(parts)
    speeds_MR4 = np.zeros((0, regions_SRHW.shape[1], 4), np.float32)
    if MOVEMENT in views and len(pairs.starts_M):
        last_frame = min(pairs.starts_M[-1] + pairs.step, pictures.frames - 1)
        paired_NHWC = pictures.read(np.append(pairs.starts_M, last_frame))
        pair_seconds = pairs.step * frame_seconds(pictures.fps)
        speeds_MR4 = pooling.speeds_in(paired_NHWC, regions_SRHW[pairs.key_rows_M]) / pair_seconds**0.5
    return _FrameFeatures(
        scene_SD, appearance_SD, parts.presence_NK, parts.centres_NK2, parts.sizes_N2[:, 1], speeds_MR4
    )


def _nearest(sorted_frames: np.ndarray, frames: np.ndarray) -> np.ndarray:
    """Return for each of ``frames`` the index of the nearest among ``sorted_frames``."""
    return np.searchsorted((sorted_frames[:-1] + sorted_frames[1:]) / 2, frames)


def _within(sorted_frames: np.ndarray, window: np.ndarray) -> slice:
    """Return the slice of ``sorted_frames`` that is nearest to a window's frames; it is never empty."""
    first, last = _nearest(sorted_frames, window[[0, -1]])
    return slice(first, last + 1)


def _over_time(x_T: np.ndarray) -> np.ndarray:
    """Return the mean, the standard deviation and the linear trend of T rows, concatenated."""
    x_TD = x_T.reshape(len(x_T), -1)
    mean_D = x_TD.mean(0)
    times_T = np.linspace(-1, 1, len(x_TD), dtype=np.float32)
    return np.concatenate([mean_D, x_TD.std(0), times_T @ (x_TD - mean_D) / len(x_TD)])
