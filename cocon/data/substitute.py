"""Chooses the video that lends a view, such as a second camera or a sensor, to a video that lacks it."""

import zlib
from collections.abc import Sequence


def substitute(video_id: str, complete: Sequence[str]) -> str:
    """Return which of the ``complete`` videos takes the place of a video; always the same one.

    Batch norm and the terms of a single view then see real data, and the terms between views leave it out.
    """
    return complete[zlib.crc32(video_id.encode(errors="surrogateescape")) % len(complete)]
