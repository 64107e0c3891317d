"""Finds the pictures of Motion JPEG by JPEG's own markers (ITU-T T.81, annex B).

Whatever lies between them is ignored, since cameras get boundaries, types and lengths wrong in many ways.
"""

import re
from collections.abc import Iterable, Iterator

#: The first bytes of any JPEG.
SIGNATURE = b"\xff\xd8\xff"
#: Matches the markers that begin a picture, end it, or begin a segment, whose length follows.
_MARKER = re.compile(rb"\xff[\xc0-\xcf\xd8-\xfe]")
_START = 0xD8
_END = 0xD9
#: What has not ended after so many bytes is no picture.
_MAX_BYTES = 64 * 2**20


def pictures_in(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield each JPEG in a stream of bytes as soon as it has ended, or else when the next one begins."""
    buffer = bytearray()  # within a picture, it begins with that
    position = 0
    is_in_picture = False
    for chunk in chunks:
        buffer += chunk
        while (marker := _MARKER.search(buffer, position)) is not None:
            start, position = marker.span()
            kind = buffer[start + 1]
            if kind == _START:
                if is_in_picture:
                    yield bytes(buffer[:start])
                del buffer[:start]
                position -= start
                is_in_picture = True
            elif not is_in_picture:
                continue
            elif kind == _END:
                yield bytes(buffer[:position])
                is_in_picture = False
            elif position + 2 <= len(buffer):  # a segment may hold any bytes, such as a thumbnail
                position += int.from_bytes(buffer[position : position + 2], "big")
            else:
                position = start
                break
        else:
            position = max(position, len(buffer) - 1)  # the last byte may be half of a marker
        if not is_in_picture or len(buffer) > _MAX_BYTES:
            del buffer[:position]
            position = 0
            is_in_picture = False
