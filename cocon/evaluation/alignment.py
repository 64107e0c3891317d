"""Features for the soft alignment of two videos by the cosines of all their blocks (Rai et al. 2021)."""

import numpy as np
import torch

from cocon.config.schema import Clip
from cocon.data.augmentation import to_network_input
from cocon.data.reader import ClipReader
from cocon.losses.instances import instance_features
from cocon.models.network import ViewNetwork
from cocon.shards import ShardSet

#: N, the number of blocks that a whole video has in the paper's heatmaps.
BLOCKS = 18


def block_frames(length: int, clip: Clip) -> np.ndarray:
    """Return the frame indices, (N, K), of blocks that are spread evenly over a whole video.

    The blocks of a short video overlap; a video shorter than a block is stretched to one.

    Args:
        length: the number of frames in the video.
        clip: frames per block K and the stride between them.
    """
    steps = clip.frames_per_block - 1
    stride = min(float(clip.stride), (length - 1) / steps) if steps else 0.0
    starts_N = np.linspace(0, length - 1 - stride * steps, BLOCKS)
    offsets_K = stride * np.arange(clip.frames_per_block)
    return np.floor(starts_N[:, None] + offsets_K + 1e-6).astype(np.int64)


def block_features(network: ViewNetwork, shards: ShardSet, video_id: str, clip: Clip) -> np.ndarray:
    """Return the instance features h of a video's blocks as unit rows, (N, D). All blocks share one crop.

    Args:
        network: the encoder of the shards' view, on any device; put into evaluation mode.
        shards: the frames.
        video_id: the video; it must not have been skipped.
        clip: the clip settings that the network was trained with.
    """
    info = shards.videos[video_id]
    frames_NK = block_frames(info.frames, clip)
    reader = ClipReader({shards.view: shards}, clip)
    frames_THWC = reader.middle(shards.view, video_id, frames_NK.ravel()).pixels()
    x_u8_TCHW = torch.from_numpy(np.ascontiguousarray(frames_THWC.transpose(0, 3, 1, 2)))
    as_clip = clip.model_copy(update={"blocks": BLOCKS})
    device = next(network.parameters()).device
    with torch.inference_mode():
        x_BNCKHW = to_network_input(x_u8_TCHW[None].to(device), shards.view, as_clip)
        h_ND: np.ndarray = instance_features(network.eval().encode(x_BNCKHW)).float().cpu().numpy()
    return h_ND
