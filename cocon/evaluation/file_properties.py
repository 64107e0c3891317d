"""The properties of a clip that come from its camera or its editing, and not from its action."""

import contextlib
from pathlib import Path
from typing import NamedTuple, Self

from cocon.shards import VideoInfo
from cocon.shards.format import frame_seconds
from cocon.video import Footage, VideoError, open_video
from cocon.video.opening import opened, per_file


class FileFormat(NamedTuple):
    """The size of a file's frames in px, their rate per second, and its codec."""

    width: int
    height: int
    rate: int
    codec: str

    def __str__(self) -> str:
        return f"{self.width}x{self.height} px, {self.rate} frames/s, {self.codec}"


class FileProperties(NamedTuple):
    """The length of a clip, and the format of its file, which is None if that cannot be read any more."""

    seconds: float
    format: FileFormat | None

    @classmethod
    def of(cls, path: Path, stored: VideoInfo) -> Self:
        """Return the properties of the video at a path, which has this row in its shard."""
        file_format = None
        with contextlib.suppress(VideoError):  # a project goes on without its videos
            file_format = _format_of(Footage.of(path).files[0])
        return cls(stored.frames * frame_seconds(stored.fps), file_format)


@per_file
def _format_of(file: Path) -> FileFormat:
    with open_video(file) as video:
        height, width = next(iter(video)).shape[:2]
    rate = round(video.rate)  # that of a phone varies a little from clip to clip
    if file.is_dir():
        return FileFormat(width, height, rate, "images")
    with opened(file, counted=False) as frames:
        return FileFormat(width, height, rate, frames.stream.codec_context.name)
