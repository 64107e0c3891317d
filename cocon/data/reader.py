"""Reads the frames of clips from shards. Needs no torch."""

import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, cast

import numpy as np

from cocon.config.schema import Clip
from cocon.data.cropping import centre_crop, crop_at, crop_size
from cocon.data.cutouts import Cutout, Frames, Keypoints
from cocon.data.framing import Box, box_of_clip, cut_frames, keypoints_in, zoom_of
from cocon.data.windows import eval_windows, places_of
from cocon.registry.views import view_named
from cocon.shards import ShardSet

if TYPE_CHECKING:  # a training on videos loads no reader of tracks or sensors
    from cocon.data.signal_clips import SignalClips

#: a box that random crops are cut from is this much larger than they are
_SLACK = 1.15
#: by view, frames and the row of each frame of a clip
_FramesAndRows = dict[str, tuple[Frames, np.ndarray]]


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
        self._limit_bytes = limit_bytes
        self._used_bytes = 0
        self._videos = {view: shard_set.videos for view, shard_set in shards.items()}
        self._frames: dict[tuple[str, str, int], np.ndarray] = {}

    def frames_of(self, view: str, video_id: str) -> int:
        """Return the number of frames of a video."""
        return self._videos[view][video_id].frames

    def read(
        self, view: str, video_id: str, indices: np.ndarray, side: int = 0
    ) -> tuple[np.ndarray, np.ndarray]:
        """Return decoded frames that include the requested ones.

        Args:
            view: name of the view.
            video_id: the video.
            indices: frame numbers, which may repeat.
            side: the frames are scaled to a square of so many px; 0: they stay as stored.

        Returns:
            ``uint8`` frames (F, H, W, C), not to be written to, and for each of the ``indices`` its row.
        """
        key = view, video_id, side
        if key in self._frames:
            return self._frames[key], indices
        info = self._videos[view][video_id]
        pixels = side**2 or info.height * info.width
        video_bytes = info.frames * pixels * view_named(view).channels
        if self.reserve(video_bytes):
            self._frames[key] = self._decode(view, video_id, np.arange(info.frames), side)
            return self._frames[key], indices
        needed, rows = np.unique(indices, return_inverse=True)
        return self._decode(view, video_id, needed, side), rows

    def reserve(self, size: int) -> bool:
        """Count so many bytes as kept if this process still has room for them, and return whether it has."""
        torch_data = sys.modules.get("torch.utils.data")  # always imported in a loader's worker
        worker = torch_data and torch_data.get_worker_info()
        worker_count = worker.num_workers if worker else 1
        if self._used_bytes + size > self._limit_bytes // worker_count:
            return False
        self._used_bytes += size
        return True

    def _decode(self, view: str, video_id: str, indices: np.ndarray, side: int) -> np.ndarray:
        frames_FHWC = self.shards[view].read(video_id, indices)
        return cut_frames(frames_FHWC, view, Box(), side) if side else frames_FHWC


class ClipReader:
    """Reads the frames that a clip's crops are cut from: as stored, or with their box resized to a square.

    Args:
        shards: the shards by view.
        clip: the framing and the crop sizes.
        cache_bytes: memory for decoded frames, see :class:`FrameCache`.
    """

    def __init__(self, shards: dict[str, ShardSet], clip: Clip, cache_bytes: int = 0) -> None:
        self.shards = shards
        self.clip = clip
        self._cache = FrameCache(shards, cache_bytes)
        self._visited: set[str] = set()
        self._kept_clips: dict[tuple[str, bytes, bool], _FramesAndRows] = {}

    def frames_of(self, view: str, video_id: str) -> int:
        """Return the number of frames of a video."""
        return self._cache.frames_of(view, video_id)

    def read(
        self, video_id: str, indices: np.ndarray, slack: bool, framed: np.ndarray | None = None
    ) -> _FramesAndRows:
        """Return for each view the frames and their rows, as :meth:`FrameCache.read` does; pose is not drawn.

        Args:
            video_id: the video.
            indices: the frames of one clip.
            slack: whether a box leaves room to move the crop in; else it has the size of the crop.
            framed: the frames that place the box; by default ``indices``.

        Raises:
            ShardError: there are no shards of the view that the box follows.
        """
        if self.clip.framing == "centre":
            return {view: self._as_stored(view, video_id, indices) for view in self.shards}
        span = self.clip.frames * self.clip.stride
        is_short = all(self.frames_of(view, video_id) <= span for view in self.shards)
        if is_short and framed is None and self.clip.follows:
            return self._recurring_clip(video_id, indices, slack)
        return self._boxed_clip(video_id, indices, slack, framed)

    def middle(
        self, view: str, video_id: str, indices: np.ndarray, framed: np.ndarray | None = None
    ) -> Cutout:
        """Return the box or the centre crop of some frames; see :meth:`read`."""
        frames, rows = self.read(video_id, indices, slack=False, framed=framed)[view]
        size = crop_size(self.clip, view)
        _, height, width, _ = frames.shape
        return Cutout(frames, rows, centre_crop(height, width, size), size)

    def _as_stored(self, view: str, video_id: str, indices: np.ndarray) -> tuple[Frames, np.ndarray]:
        shards = self.shards[view]
        shard = shards.of_video(video_id)
        if shard.codec != "keypoints":
            return self._cache.read(view, video_id, indices)
        needed, rows = np.unique(indices, return_inverse=True)
        info = shards.videos[video_id]
        return Keypoints.of_frames(
            shards.keypoints(video_id, needed), info.height, info.width, shard.sigma()
        ), rows

    def _recurring_clip(self, video_id: str, indices: np.ndarray, slack: bool) -> _FramesAndRows:
        """Return one of the few clips of a short video, and keep it for the next epochs."""
        key = video_id, indices.tobytes(), slack
        if key in self._kept_clips:
            return self._kept_clips[key]
        views = self._boxed_clip(video_id, indices, slack, framed=None)
        size = sum(frames.nbytes for frames, _ in views.values())
        # The first epoch leaves all room to decoded videos, which save more time.
        if video_id in self._visited and self._cache.reserve(size):
            self._kept_clips[key] = views
        self._visited.add(video_id)
        return views

    def _boxed_clip(
        self, video_id: str, indices: np.ndarray, slack: bool, framed: np.ndarray | None
    ) -> _FramesAndRows:
        """Find the box of a clip and cut it out of each view; see :meth:`read`."""
        factor = _SLACK if slack else 1.0
        needed, rows = np.unique(indices, return_inverse=True)
        followed = self.shards.get(self.clip.follows) or next(iter(self.shards.values()))
        box_frames = needed if framed is None else np.unique(framed)
        box = box_of_clip(followed, video_id, box_frames, factor, self.clip.follows)
        frames_by_view: _FramesAndRows = {}
        for view, shards in self.shards.items():
            side = round(factor * crop_size(self.clip, view))
            if view_named(view).content == "heatmaps":
                frames_by_view[view] = keypoints_in(shards, video_id, needed, box, side), rows
            elif not (self.clip.follows and view_named(view).is_cropped):  # all clips share these frames
                frames_by_view[view] = self._cache.read(view, video_id, indices, side)
            else:
                frames_FHWC, needed_rows = self._cache.read(view, video_id, needed)
                zoom = zoom_of(shards, video_id) if self.clip.follows == "mask" else 1.0
                frames_by_view[view] = cut_frames(frames_FHWC, view, box, side, needed_rows, zoom), rows
        return frames_by_view


def read_windows(shards: ShardSet, video_id: str, clip: Clip, view: str, **options: Any) -> np.ndarray:
    """Return the :func:`windows_of` a video as ``uint8`` (W, T, C, crop, crop), or float16 (W, N, K, C)."""
    windows = windows_of(shards, video_id, clip, view, **options)
    return np.stack([x.pixels().transpose(0, 3, 1, 2) if isinstance(x, Cutout) else x for x in windows])


def windows_of(
    shards: ShardSet,
    video_id: str,
    clip: Clip,
    view: str,
    *,
    corners: bool = False,
    whole_height: bool = False,
    part: slice = slice(None),
) -> Sequence[Cutout | np.ndarray]:
    """Return the evaluation windows of a video, each cut to its box or to the centre crop.

    Args:
        shards: the frames.
        video_id: the video.
        clip: frames, framing and crop of a window.
        view: name of the view.
        corners: also crop every window at the four corners, five crops in all.
        whole_height: the middle crop is the largest square of the frames, scaled to the size of a crop.
        part: which of the windows; by default all.

    Returns:
        W half-overlapping windows (see :func:`eval_windows`); with ``corners`` 5 W, first all windows of the
        middle. Of tracks or a sensor, each window is its blocks, float16 (N, K, C).
    """
    length = shards.videos[video_id].frames
    windows = eval_windows(length, clip)[part]
    if view_named(shards.view).is_observed:
        signal = cast("SignalClips", shards)
        return [signal.blocks(video_id, places_of(window, length), clip) for window in windows]
    reader = ClipReader({view: shards}, clip)
    if clip.framing == "centre":  # windows overlap: their frames are decoded once
        frames, rows = reader.read(video_id, np.concatenate(windows), corners)[view]
        sources = [(frames, window_rows) for window_rows in np.split(rows, len(windows))]
    else:
        sources = [reader.read(video_id, window, corners)[view] for window in windows]
    height, width = sources[0][0].shape[1:3]
    size = crop_size(clip, view)
    crops = [centre_crop(height, width, min(height, width) if whole_height else size)]
    if corners:
        crops += [crop_at(height, width, size, (top, left)) for top in (0.0, 1.0) for left in (0.0, 1.0)]
    return [Cutout(frames, rows, crop, size) for crop in crops for frames, rows in sources]
