"""The streaming video decoder that the check of a data set and all extractors share.

Example::

    with open_video(Path("clip.mp4"), Span(2.0, 5.0)) as video:
        for frame_HW3 in video:
            ...

``docs/views.md`` lists how unusual files are handled, and why.
"""

from cocon.video.decoder import Instant, VideoReader, decode, open_video
from cocon.video.footage import Footage, Region
from cocon.video.opening import VideoError, VideoMissingError, check_file
from cocon.video.series import numbered_pictures
from cocon.video.source import (
    browser_offset,
    duration,
    file_starts,
    frame_times,
    is_video,
    picture_delay,
    picture_start,
)
from cocon.video.span import Span
from cocon.video.whole import MAX_PIXELS

__all__ = [
    "MAX_PIXELS",
    "Footage",
    "Instant",
    "Region",
    "Span",
    "VideoError",
    "VideoMissingError",
    "VideoReader",
    "browser_offset",
    "check_file",
    "decode",
    "duration",
    "file_starts",
    "frame_times",
    "is_video",
    "numbered_pictures",
    "open_video",
    "picture_delay",
    "picture_start",
]
