"""Reads the input of a trained encoder at each time step: a block of K cropped frames."""

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from cocon.config.schema import Clip
from cocon.data.reader import ClipReader
from cocon.shards import ShardSet

BlockEncoder = Callable[[np.ndarray], np.ndarray]
"""A torch or ONNX Runtime encoder that maps blocks, uint8 (B, K, H, W, C), to features, float32 (B, D)."""
#: The number of time steps in a forward pass.
_BATCH = 64
_CACHE_BYTES = 1 << 28


def cropped_blocks(
    shards: ShardSet,
    video_id: str,
    clip: Clip,
    blocks_TK: np.ndarray,
    framed: Sequence[np.ndarray],
    at_once: bool,
) -> Iterator[np.ndarray]:
    """Yield batches of centre-cropped blocks, uint8 (B, K, H, W, C).

    Args:
        shards: the stored frames of a trained view.
        video_id: the video to read.
        clip: the settings of framing and crops.
        blocks_TK: the frame indices of each block.
        framed: for each block, the indices of the frames in which the subject's box is measured.
        at_once: whether to decode the whole video first, if it fits into memory.
    """
    view = shards.view
    reader = ClipReader({view: shards}, clip, _CACHE_BYTES if at_once else 0)

    def cropped(indices: np.ndarray, box_frames: np.ndarray | None = None) -> np.ndarray:
        frames_THWC = reader.middle(view, video_id, indices.ravel(), box_frames).pixels()
        return frames_THWC.reshape(*indices.shape, *frames_THWC.shape[1:])

    for first in range(0, len(blocks_TK), _BATCH):
        blocks_BK = blocks_TK[first : first + _BATCH]
        if clip.follows:
            yield np.stack(list(map(cropped, blocks_BK, framed[first:])))
        else:  # without a box of their own, blocks share their scaled frames
            yield cropped(blocks_BK)
