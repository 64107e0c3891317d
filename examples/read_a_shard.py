"""Reads the pictures of a shard: with cocon, and with h5py alone.

python examples/read_a_shard.py results/demo/shards/flow/00000.h5
"""

import sys
from collections.abc import Iterator
from itertools import accumulate, pairwise
from pathlib import Path

import cv2
import h5py
import lz4.block
import numpy as np

from cocon.shards import Shard


def with_cocon(path: Path) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the id and frames of each video, uint8 (T, H, W, C)."""
    shard = Shard(path)
    for video, info in shard.videos.items():
        if info.usable:
            yield video, shard.read(video, range(info.frames))
        else:
            print(video, "was skipped:", info.reason)


def with_h5py(path: Path) -> Iterator[tuple[str, np.ndarray]]:
    """Yield ids and frames without cocon, for the codecs in DECODERS; checksums are not verified."""
    with h5py.File(path) as file:
        decode = DECODERS[file.attrs["codec"].decode()]
        offsets = file["frames/offsets"][:]
        ends = accumulate(file["videos/frames"], initial=0)
        for video, (first, end) in zip(file["videos/id"], pairwise(ends), strict=True):
            if first < end:  # a skipped video has no frames
                byte_ranges = pairwise(offsets[first : end + 1])
                yield video.decode(), np.stack([decode(file["frames/data"][a:b]) for a, b in byte_ranges])


def delta(data: np.ndarray) -> np.ndarray:
    """Decode a frame of flow or of a mask: a header, then LZ4-compressed differences between rows."""
    channels = int(data[1])
    height, width = data[4:8].view("<u2").tolist()
    rows = lz4.block.decompress(data[8:], uncompressed_size=height * width * channels)
    differences = np.frombuffer(rows, np.uint8).reshape(height, -1)
    return differences.cumsum(axis=0, dtype=np.uint8).reshape(height, width, channels)


def jpeg(data: np.ndarray) -> np.ndarray:
    """Decode an rgb frame."""
    return cv2.imdecode(data, cv2.IMREAD_COLOR_RGB)


DECODERS = {"delta": delta, "jpeg": jpeg}

if __name__ == "__main__":
    path = Path(sys.argv[1])
    for video, frames in with_cocon(path):
        print(video, frames.shape, f"mean {frames.mean():.1f}")
    codec = Shard(path).codec
    if codec in DECODERS:
        print("with h5py alone:")
        for video, frames in with_h5py(path):
            print(video, frames.shape, f"mean {frames.mean():.1f}")
    else:
        print(f"docs/outputs.md describes {codec}")
