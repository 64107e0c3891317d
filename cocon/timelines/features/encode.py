"""Computes the features of every time step of a stored video, in any view.

A time step whose input equals that of the previous one reuses its features.
"""

from collections.abc import Sequence

import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import shards_of_box
from cocon.features.skeleton import describe
from cocon.registry.protocols import STEP
from cocon.registry.published_models import is_of_student
from cocon.registry.views import DIFFERENCES, MOTION, SILHOUETTE, SKELETON, SPARSE_SILHOUETTE, WHOLE
from cocon.shards import ShardSet
from cocon.student.features import Pictures, scenes_of
from cocon.student.runtime import Network
from cocon.timelines.features.blocks import BlockEncoder, cropped_blocks
from cocon.timelines.features.differences import describe_pairs
from cocon.timelines.features.frames import frames_per_step, step_frames
from cocon.timelines.features.motion import describe_flow
from cocon.timelines.features.presence import changes
from cocon.timelines.features.silhouette import describe_masks, describe_sparsely

#: The crop of a time step is placed by the frames in a window of this many seconds.
_CROP_SECONDS = 1.3
#: The skeleton of a time step is described in a window of this many seconds.
_SKELETON_SECONDS = 0.5
#: This many frames of flow are described at once.
_BATCH = 64


def source_of(name: str, clip: Clip) -> tuple[str, Clip]:
    """Return the stored view and the clip settings behind a name: ``flow_whole`` is flow without a crop."""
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
    student: Network | None = None,
) -> np.ndarray:
    """Return the features of a video, float32 (T, D), with a row for each frame of :func:`step_frames`.

    Args:
        view: a trained view, one that is described without a network, or a pretrained model.
        shards: the stored view that it is computed from; see :func:`~cocon.registry.views.shards_of`.
        video_id: the video; it must not have been skipped.
        clip: the settings of blocks, framing and crops.
        network: the encoder, if the view is trained.
        mirror: whether a mirrored skeleton has the same features.
        step: seconds between the time steps.
        student: the network of ``mobilenet``, if it is loaded already.
    """
    info = shards.videos[video_id]
    times = shards.times(video_id)
    frames_T = step_frames(times, step)
    frame_seconds = float(np.median(np.diff(times)))

    def around(count: int, stride: int = 1) -> np.ndarray:
        """Return the indices of ``count`` frames centred on each time step, (T, count)."""
        offsets = (np.arange(count) - count // 2) * stride
        return np.asarray(frames_T[:, None] + offsets).clip(0, info.frames - 1)

    def within(seconds: float) -> list[np.ndarray]:
        """Return the indices of the frames in a window of ``seconds`` centred on each time step."""
        odd_count = max(3, round(seconds / frame_seconds) | 1)
        return [np.unique(frames) for frames in around(odd_count)]

    if view == SKELETON:
        points = shards.keypoints(video_id)
        aspect = info.width / info.height
        windows = [[points[frame] for frame in frames] for frames in within(_SKELETON_SECONDS)]
        distinct, rows_T = _deduplicate([b"|".join(pose.tobytes() for pose in window) for window in windows])
        descriptions = [describe(windows[row], aspect, mirror) for row in distinct]
        return np.take(descriptions, rows_T, axis=0).astype(np.float32)
    if view == SPARSE_SILHOUETTE:
        return np.asarray(describe_sparsely(shards, video_id)[frames_T])
    if view == SILHOUETTE:
        # At a fine step, the frames of a slower video change by more than those of the training did.
        steps_per_frame = max(1.0, frame_seconds / step) if step < STEP else 1.0
        averaged_frames = around(3 if steps_per_frame < 2 else 1)
        return np.asarray(describe_masks(shards, video_id, steps_per_frame)[averaged_frames].mean(1))

    blocks_TK = around(clip.frames_per_block, clip.stride)
    if view == MOTION and not clip.follows:  # squeezed to a square, a turned room would look different
        batches = np.array_split(frames_T, 1 + len(frames_T) // _BATCH)
        return np.concatenate([describe_flow(shards.read(video_id, rows)[:, None]) for rows in batches])
    if view == MOTION:
        blocks_TK = around(1)
        network = describe_flow
    if view == DIFFERENCES:
        apart = frames_per_step(times, step)
        later_T = (frames_T + apart).clip(None, info.frames - 1)
        blocks_TK = np.c_[(later_T - apart).clip(0), later_T]
        network = describe_pairs
    if is_of_student(shards.shards[0].parameters):
        return scenes_of(student or Network(), Pictures.of(shards, video_id), frames_T)
    if network is None:
        return shards.embeddings(video_id, frames_T)

    framed = within(_CROP_SECONDS)
    picture_ids_F = _picture_ids(shards, video_id)
    box_ids_F = _picture_ids(shards_of_box(shards, clip.follows), video_id)
    fingerprints = []
    for block_frames, box_frames in zip(blocks_TK, framed, strict=True):
        box_ids = box_ids_F[box_frames[box_frames < len(box_ids_F)]]
        fingerprints.append(picture_ids_F[block_frames].tobytes() + box_ids.tobytes())
    distinct, rows_T = _deduplicate(fingerprints)
    # Decoding the whole video at once pays only if most of it is needed.
    at_once = 2 * len(distinct) > len(rows_T)
    blocks = cropped_blocks(
        shards, video_id, clip, blocks_TK[distinct], [framed[row] for row in distinct], at_once
    )
    return np.take(np.concatenate([network(x_BKHWC) for x_BKHWC in blocks]), rows_T, 0)


def _picture_ids(shards: ShardSet, video_id: str) -> np.ndarray:
    """Return an id for each frame; consecutive frames with equal stored bytes share one."""
    info = shards.videos.get(video_id)
    if not (info and info.usable):
        return np.zeros(0)
    _, ids_F = _deduplicate(list(shards.stored(video_id, range(info.frames))))
    return ids_F


def _deduplicate(inputs: Sequence[bytes]) -> tuple[np.ndarray, np.ndarray]:
    """Return the first index of each run of equal inputs, and the number of each input's run."""
    new_N = changes(inputs)
    return np.flatnonzero(new_N), np.cumsum(new_N) - 1
