"""The features of every instant of a stored video, in any view. Each block of frames is encoded once."""

from collections.abc import Sequence

import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import shards_of_box
from cocon.features.skeleton import describe
from cocon.features.steps.blocks import BlockEncoder, cropped_blocks
from cocon.features.steps.presence import changes
from cocon.registry.views import SILHOUETTE, SKELETON, WHOLE
from cocon.shards import ShardSet

#: s from one instant to the next, as far as the stored frames allow
STEP = 0.2
#: s around an instant: of the frames that place its crop, and of those that describe its skeleton
_FRAMED, _DESCRIBED = 1.3, 0.5


def instant_frames(times: np.ndarray) -> np.ndarray:
    """The numbers of the frames that are instants, (T,), from the F + 1 times of a stored video (s).

    They are the first frame of every :data:`STEP` that has one.
    """
    return np.unique(np.floor(times[:-1] / STEP + 0.01), return_index=True)[1]


def instant_times(times: np.ndarray) -> np.ndarray:
    """When these instants are, and last when the video ends, (T + 1,), s."""
    return np.append(times[instant_frames(times)], times[-1])


def source_of(name: str, clip: Clip) -> tuple[str, Clip]:
    """The view and the clip that features are computed with: ``flow_whole`` is flow without a crop."""
    for view, whole in WHOLE.items():
        if name == whole:
            return view, clip.model_copy(update={"framing": "whole"})
    return name, clip


def instant_features(
    view: str,
    shards: ShardSet,
    video_id: str,
    clip: Clip,
    network: BlockEncoder | None = None,
    mirror: bool = True,
) -> np.ndarray:
    """The features of the instants of a video, float32 (T, D), a row for each of :func:`instant_frames`.

    Args:
        view: a trained view, the skeleton, the silhouette, or a pretrained model.
        shards: of that view; of ``pose`` for the skeleton, and of ``mask`` for the silhouette.
        video_id: the video; it must not have been skipped.
        clip: frames of a block, framing and crops.
        network: of a trained view.
        mirror: whether a mirrored skeleton has the same features.
    """
    info, times = shards.videos[video_id], shards.times(video_id)
    instants_T, frame_seconds = instant_frames(times), float(np.median(np.diff(times)))

    def around(count: int, stride: int = 1) -> np.ndarray:
        return np.asarray(instants_T[:, None] + (np.arange(count) - count // 2) * stride).clip(
            0, info.frames - 1
        )

    def within(seconds: float) -> list[np.ndarray]:
        return [np.unique(frames) for frames in around(max(3, round(seconds / frame_seconds) | 1))]

    if view == SKELETON:
        points, aspect = shards.keypoints(video_id), info.width / info.height
        windows = [[points[frame] for frame in frames] for frames in within(_DESCRIBED)]
        new, rows_T = _changed([b"|".join(each.tobytes() for each in window) for window in windows])
        return np.take([describe(windows[row], aspect, mirror) for row in new], rows_T, 0).astype(np.float32)
    if view == SILHOUETTE:
        from cocon.features.steps.silhouette import describe_masks

        return np.asarray(describe_masks(shards, video_id)[around(3)].mean(1))
    if network is None:
        return shards.embeddings(video_id, instants_T)
    blocks_TK, framed = around(clip.frames_per_block, clip.stride), within(_FRAMED)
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
