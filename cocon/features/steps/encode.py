"""The features of every time step of a stored video, in any view. Each block of frames is encoded once."""

from collections.abc import Sequence

import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import shards_of_box
from cocon.features.skeleton import describe
from cocon.features.steps.blocks import BlockEncoder, cropped_blocks
from cocon.features.steps.differences import describe_pairs
from cocon.features.steps.frames import frames_per_step, step_frames
from cocon.features.steps.motion import describe_flow
from cocon.features.steps.presence import changes
from cocon.features.steps.silhouette import describe_masks, describe_sparsely
from cocon.registry.protocols import STEP
from cocon.registry.views import DIFFERENCES, MOTION, SILHOUETTE, SKELETON, SPARSE_SILHOUETTE, WHOLE
from cocon.shards import ShardSet

#: s around a time step: of the frames that place its crop, and of those that describe its skeleton
_FRAMED, _DESCRIBED = 1.3, 0.5
#: frames of flow that are described together
_BATCH = 64


def source_of(name: str, clip: Clip) -> tuple[str, Clip]:
    """The view and the clip that features are computed with: ``flow_whole`` is flow without a crop."""
    for view, whole in WHOLE.items():
        if name == whole:
            return view, clip.model_copy(update={"framing": "whole"})
    return name, clip


def step_features(
    view: str,
    shards: ShardSet,
    video_id: str,
    clip: Clip,
    network: BlockEncoder | None = None,
    mirror: bool = True,
    step: float = STEP,
) -> np.ndarray:
    """The features of the time steps of a video, float32 (T, D), a row for each of :func:`step_frames`.

    Args:
        view: a trained view, one that is described without a network, or a pretrained model.
        shards: of :func:`~cocon.registry.views.shards_of` that view.
        video_id: the video; it must not have been skipped.
        clip: frames of a block, framing and crops.
        network: of a trained view.
        mirror: whether a mirrored skeleton has the same features.
        step: s between the time steps.
    """
    info, times = shards.videos[video_id], shards.times(video_id)
    frames_T, frame_seconds = step_frames(times, step), float(np.median(np.diff(times)))

    def around(count: int, stride: int = 1) -> np.ndarray:
        return np.asarray(frames_T[:, None] + (np.arange(count) - count // 2) * stride).clip(
            0, info.frames - 1
        )

    def within(seconds: float) -> list[np.ndarray]:
        return [np.unique(frames) for frames in around(max(3, round(seconds / frame_seconds) | 1))]

    if view == SKELETON:
        points, aspect = shards.keypoints(video_id), info.width / info.height
        windows = [[points[frame] for frame in frames] for frames in within(_DESCRIBED)]
        new, rows_T = _changed([b"|".join(each.tobytes() for each in window) for window in windows])
        return np.take([describe(windows[row], aspect, mirror) for row in new], rows_T, 0).astype(np.float32)
    if view == SPARSE_SILHOUETTE:
        return np.asarray(describe_sparsely(shards, video_id)[frames_T])
    if view == SILHOUETTE:
        # At a fine step, the frames of a slower video change by more than those of the training did.
        slower = max(1.0, frame_seconds / step) if step < STEP else 1.0
        return np.asarray(describe_masks(shards, video_id, slower)[around(3 if slower < 2 else 1)].mean(1))
    blocks_TK = around(clip.frames_per_block, clip.stride)
    if view == MOTION and not clip.follows:  # squeezed to a square, a turned room would look different
        batches = np.array_split(frames_T, 1 + len(frames_T) // _BATCH)
        return np.concatenate([describe_flow(shards.read(video_id, rows)[:, None]) for rows in batches])
    if view == MOTION:
        blocks_TK, network = around(1), describe_flow
    if view == DIFFERENCES:
        apart = frames_per_step(times, step)
        later_T = (frames_T + apart).clip(None, info.frames - 1)
        blocks_TK, network = np.c_[(later_T - apart).clip(0), later_T], describe_pairs
    if network is None:
        return shards.embeddings(video_id, frames_T)
    framed = within(_FRAMED)
    shown_F, placed_F = (_pictures(each, video_id) for each in (shards, shards_of_box(shards, clip.follows)))
    pairs = zip(blocks_TK, framed, strict=True)
    new, rows_T = _changed(
        [shown_F[own].tobytes() + placed_F[box[box < len(placed_F)]].tobytes() for own, box in pairs]
    )
    # Decoding the whole video at once pays only if most of it is needed.
    at_once = 2 * len(new) > len(rows_T)
    blocks = cropped_blocks(shards, video_id, clip, blocks_TK[new], [framed[row] for row in new], at_once)
    return np.take(np.concatenate([network(x_BKHWC) for x_BKHWC in blocks]), rows_T, 0)


def _pictures(shards: ShardSet, video_id: str) -> np.ndarray:
    """A number for each frame, which is that of the frame before if their stored bytes are equal."""
    info = shards.videos.get(video_id)
    return (
        _changed(list(shards.stored(video_id, range(info.frames))))[1]
        if info and info.usable
        else np.zeros(0)
    )


def _changed(inputs: Sequence[bytes]) -> tuple[np.ndarray, np.ndarray]:
    """The numbers of the inputs that differ from the one before, and for each input which of these it is."""
    new_N = changes(inputs)
    return np.flatnonzero(new_N), np.cumsum(new_N) - 1
