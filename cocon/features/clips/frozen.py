"""Features of the views without an encoder: statistics, pretrained models and the student. Needs no torch."""

import logging
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from cocon.config.schema import Clip
from cocon.data.signal_clips import SignalClips
from cocon.data.windows import eval_windows, places_of
from cocon.features.clips.selection import videos_to_encode
from cocon.features.clips.table import Features
from cocon.features.skeleton import describe
from cocon.registry.views import MOVEMENT, SKELETON
from cocon.shards import ShardSet
from cocon.student.features import Pictures, VideoFeatures
from cocon.student.runtime import Network

log = logging.getLogger(__name__)


class _Means:
    """Collects the mean features of videos in one buffer, since stacking a list would hold them twice."""

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._videos = 0

    def add(self, x_WD: np.ndarray) -> None:
        """Add a video, given the features of its W windows."""
        self._buffer += x_WD.mean(0, np.float64).astype(np.float32).tobytes()
        self._videos += 1

    def array(self) -> np.ndarray:
        """Return a row for each video, float32 (N, D)."""
        return np.frombuffer(self._buffer, np.float32).reshape(self._videos, -1)


def frozen_windows(view: str, shards: ShardSet, video_id: str, clip: Clip, mirror: bool) -> np.ndarray:
    """Return the features of every window of a video, float32 (W, D).

    Args:
        view: the skeleton, the statistics of a signal, or a pretrained model. The vectors of an image
            encoder are averaged, and those of a video encoder give their :func:`start_and_end`.
        shards: the shards that the view is computed from.
        video_id: the video; it must not have been skipped.
        clip: the blocks and frames of a window.
        mirror: whether the skeleton's features are the same for a mirrored video.
    """
    info = shards.videos[video_id]
    if isinstance(shards, SignalClips):
        return shards.statistics(video_id, places_of(np.array(eval_windows(info.frames, clip)), info.frames))
    windows = map(np.unique, eval_windows(info.frames, clip))
    if view == SKELETON:
        aspect = info.width / info.height
        rows = [describe(shards.keypoints(video_id, frames), aspect, mirror) for frames in windows]
    elif "video" in shards.shards[0].parameters:
        rows = [start_and_end(shards.embeddings(video_id, frames)) for frames in windows]
    else:
        rows = [shards.embeddings(video_id, frames).mean(0) for frames in windows]
    return np.array(rows, np.float32)


def start_and_end(x_TD: np.ndarray) -> np.ndarray:
    """Return where a sequence of vectors starts and ends, (2 D,), so that the order of time counts.

    These are the ends of the line through the means of its two halves. They hold the same as the mean and the
    change, but standardising them does not give the noisier change as much weight as the mean.
    """
    half = (len(x_TD) + 1) // 2
    change_D = x_TD[-half:].mean(0) - x_TD[:half].mean(0)
    mean_D = x_TD.mean(0)
    return np.concatenate([mean_D - change_D, mean_D + change_D])


def frozen_features(
    view: str,
    shards: ShardSet,
    video_ids: Sequence[str],
    clip: Clip,
    *,
    pretraining: str,
    mirror: bool = True,
) -> Features:
    """Return the features of all videos that were not skipped, averaged over their windows.

    Args:
        view: the skeleton, the statistics of a signal, or a pretrained model.
        shards: the shards that the view is computed from.
        video_ids: the videos.
        clip: the blocks and frames of a window.
        pretraining: the name of the encoders that these features are evaluated with.
        mirror: whether the skeleton's features are the same for a mirrored video.

    Raises:
        DatasetError: No video is left.
    """
    ids = videos_to_encode(shards, video_ids)
    means = _Means()
    counts = []
    for video in ids:
        x_WD = frozen_windows(view, shards, video, clip, mirror)
        means.add(x_WD)
        counts.append(len(x_WD))
    features = Features.of_vectors(ids, means.array(), view, pretraining)
    settings = {"clip": clip.model_dump(mode="json"), "mirror": mirror}
    return replace(features, windows=np.array(counts), settings=settings)


def student_features(
    views: Sequence[str],
    network: Network,
    shards: ShardSet,
    video_ids: Sequence[str],
    clip: Clip,
    *,
    pretraining: str,
    mirror: bool = True,
    unmirrored: bool = False,
) -> dict[str, Features]:
    """Return :func:`frozen_features` by view of the student ``network``, which runs once for all ``views``.

    With ``unmirrored``, features that ignore mirroring are also given as they are without that.

    Raises:
        CoConError: no video is left, or a view needs a distilled network.
    """
    ids = videos_to_encode(shards, video_ids)
    log.info("running MobileNet on %d videos for %s", len(ids), ", ".join(views))
    has_both_kinds = MOVEMENT in views and mirror and unmirrored
    means = {view: _Means() for view in views}
    unmirrored_means = _Means()
    counts = []
    for video in ids:
        video_features = VideoFeatures.of(network, Pictures.of(shards, video), views, clip)
        counts.append(len(video_features.windows))
        for view in views:
            means[view].add(video_features.features(view, mirror))
        if has_both_kinds:
            unmirrored_means.add(video_features.features(MOVEMENT, mirror=False))

    settings = {"clip": clip.model_dump(mode="json"), "mirror": mirror}
    tables = {}
    for view in views:
        features = Features.of_vectors(ids, means[view].array(), view, pretraining)
        tables[view] = replace(features, windows=np.array(counts), settings=settings)
    if has_both_kinds:
        tables[MOVEMENT] = replace(tables[MOVEMENT], unmirrored=unmirrored_means.array())
    return tables
