"""Reads the frames of clips from shards. Needs no torch."""

import sys

import numpy as np

from cocon.config.schema import Clip
from cocon.data.cropping import crop_size
from cocon.data.framing import box_of_clip, cut_frames, draw_keypoints, zoom_of
from cocon.registry.views import VIEWS
from cocon.shards import ShardSet

#: a box that random crops are cut from is this much larger than they are
_SLACK = 1.15


class FrameCache:
    """Reads frames of one or several views and keeps whole decoded videos while they fit.

    A video that does not fit is decoded at each use, and then only the requested frames. Nothing is
    evicted: an epoch visits every video once, in random order, so all videos are equally likely to be next.

    Args:
        shards: the shards by view.
        limit_bytes: upper bound of the memory for decoded frames, of all workers of a loader together; 0
            keeps nothing.
    """

    def __init__(self, shards: dict[str, ShardSet], limit_bytes: int) -> None:
        self.shards = shards
        self._limit_bytes, self._used_bytes = limit_bytes, 0
        self._videos = {view: shard_set.videos for view, shard_set in shards.items()}
        self._frames: dict[tuple[str, str], np.ndarray] = {}

    def frames_of(self, view: str, video_id: str) -> int:
        """Number of frames of a video."""
        return self._videos[view][video_id].frames

    def read(self, view: str, video_id: str, indices: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Decoded frames that contain the requested ones.

        Returns:
            ``uint8`` frames (F, H, W, C), not to be written to, and for each of the ``indices`` its row.
        """
        key = view, video_id
        if key in self._frames:
            return self._frames[key], indices
        info = self._videos[view][video_id]
        size = info.frames * info.height * info.width * VIEWS[view].channels
        loading = sys.modules.get("torch.utils.data")  # without it, this is no worker of a loader
        worker = loading and loading.get_worker_info()
        if self._used_bytes + size <= self._limit_bytes // (worker.num_workers if worker else 1):
            self._used_bytes += size
            self._frames[key] = self.shards[view].read(video_id, np.arange(info.frames))
            return self._frames[key], indices
        needed, rows = np.unique(indices, return_inverse=True)
        return self.shards[view].read(video_id, needed), rows


class ClipReader:
    """Reads what the crops of a clip are cut from: stored frames, or their box as squares.

    Args:
        shards: the shards by view.
        clip: its framing and its crops.
        cache_bytes: memory for decoded frames, see :class:`FrameCache`.
    """

    def __init__(self, shards: dict[str, ShardSet], clip: Clip, cache_bytes: int = 0) -> None:
        self.shards, self.clip = shards, clip
        self._cache = FrameCache(shards, cache_bytes)

    def frames_of(self, view: str, video_id: str) -> int:
        """Number of frames of a video."""
        return self._cache.frames_of(view, video_id)

    def read(
        self, video_id: str, indices: np.ndarray, slack: bool, framed: np.ndarray | None = None
    ) -> dict[str, tuple[np.ndarray, np.ndarray]]:
        """By view what :meth:`FrameCache.read` returns.

        Args:
            video_id: the video.
            indices: the frames of one clip.
            slack: whether a box leaves room to move the crop in; else it has the size of the crop.
            framed: the frames that place the box; by default ``indices``.

        Raises:
            ShardError: there are no shards of the view that the box follows.
        """
        if self.clip.framing == "centre":
            return {view: self._cache.read(view, video_id, indices) for view in self.shards}
        factor = _SLACK if slack else 1.0
        needed, rows = np.unique(indices, return_inverse=True)
        followed = self.shards.get(self.clip.follows) or next(iter(self.shards.values()))
        placing = needed if framed is None else np.unique(framed)
        box, found = box_of_clip(followed, video_id, placing, factor, self.clip.follows), {}
        for view, shards in self.shards.items():
            side = round(factor * crop_size(self.clip, view))
            if VIEWS[view].content == "heatmaps":
                found[view] = draw_keypoints(shards, video_id, needed, box, side), rows
            else:
                frames_FHWC, places = self._cache.read(view, video_id, needed)
                zoom = zoom_of(shards, video_id) if self.clip.follows == "mask" else 1.0
                found[view] = cut_frames(frames_FHWC, view, box, side, places, zoom), rows
        return found
