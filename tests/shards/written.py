"""Small shards: written today or by an earlier release, whole or with a flipped bit."""

import gzip
from pathlib import Path
from typing import Any

import h5py
import numpy as np

from cocon.shards import Shard, ShardWriter, VideoRecord
from cocon.shards.codecs import encode_as

PICTURES = np.random.default_rng(0).integers(0, 256, (40, 12, 16, 1), np.uint8)
MASKS = [encode_as("delta", picture, 0) for picture in PICTURES]


def write_shard(
    path: Path, view: str, codec: Any, videos: dict, size: tuple = (12, 16), fps: float = 25.0, **options: Any
) -> Path:
    """``videos`` has by id coded frames, keypoints, or a reason to skip; sources have twice the size."""
    options.setdefault("parameters", {"sigma": 1.5})
    kind = "keypoints" if codec == "keypoints" else "frames"
    with ShardWriter(path, view=view, video_ids=list(videos), codec=codec, **options) as writer:
        for video_id, content in videos.items():
            if isinstance(content, str):
                writer.skip(video_id, content)
            else:
                writer.add(VideoRecord(video_id, *size, 2 * size[0], 2 * size[1], fps, **{kind: content}))
        assert writer.finish(max_failed_fraction=0.5) == list(Shard(path).videos.values())
    return path


def recorded(name: str, path: Path) -> Path:
    """Unpack a shard that this program does not write any more."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.decompress(Path(__file__).with_name(f"{name}.h5.gz").read_bytes()))
    return path


def flip(path: Path, frame: int, offset: int) -> None:
    """Flip a bit so many bytes from the beginning of a frame, counted over all videos."""
    with h5py.File(path) as file:
        position = file["frames/data"].id.get_offset() + file["frames/offsets"][frame] + offset
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)
