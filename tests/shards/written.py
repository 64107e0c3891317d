"""Small shards, whole or with a flipped bit."""

from pathlib import Path
from typing import Any

import h5py

from cocon.shards import Shard, ShardWriter, VideoRecord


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


def flip(path: Path, frame: int, offset: int) -> None:
    """Flip a bit so many bytes from the beginning of a frame, counted over all videos."""
    with h5py.File(path) as file:
        position = file["frames/data"].id.get_offset() + file["frames/offsets"][frame] + offset
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)
