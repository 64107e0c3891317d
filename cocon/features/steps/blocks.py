"""What the encoder of a trained view sees at a time step: a block of cropped frames."""

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from cocon.config.schema import Clip
from cocon.data.cropping import centre_crop, crop_size
from cocon.data.reader import ClipReader
from cocon.shards import ShardSet

BlockEncoder = Callable[[np.ndarray], np.ndarray]
"""From blocks, uint8 (B, K, H, W, C), to their features, float32 (B, D); by torch or by ONNX Runtime."""
#: time steps in a forward pass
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
    """Batches of blocks, uint8 (B, K, H, W, C).

    Args:
        shards: of a trained view.
        video_id: the video.
        clip: framing and crops.
        blocks_TK: the numbers of each block's frames.
        framed: for each block, those of the frames that place its crop.
        at_once: decode the whole video first, if it fits into memory.
    """
    view, size = shards.view, crop_size(clip, shards.view)
    reader = ClipReader({view: shards}, clip, _CACHE_BYTES * at_once)

    def cropped(numbers: np.ndarray, placing: np.ndarray | None = None) -> np.ndarray:
        frames_FHWC, rows = reader.read(video_id, numbers.ravel(), slack=False, framed=placing)[view]
        height, width = frames_FHWC.shape[1:3]
        return np.asarray(centre_crop(height, width, size).of(frames_FHWC)[rows.reshape(numbers.shape)])

    for first in range(0, len(blocks_TK), _BATCH):
        blocks_BK = blocks_TK[first : first + _BATCH]
        # Without a box of their own, blocks share their scaled frames.
        yield np.stack(list(map(cropped, blocks_BK, framed[first:]))) if clip.follows else cropped(blocks_BK)
