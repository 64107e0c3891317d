"""The bytes that an address sends over HTTP or TCP, before their format is known."""

import errno
import re
import time
from threading import Event
from typing import Any

import av

from cocon.inference.streams.connection import FRAME_TIMEOUT
from cocon.video.opening import VideoError

#: The most bytes of one read, and of the text before the first picture.
CHUNK_BYTES = 2**15
_TEXT = re.compile(rb"(\xef\xbb\xbf)?[\0\t\n\r -~]*")


class Body:
    """A file for PyAV, from a container that it has opened in the format ``data``.

    A failure only ends it, since PyAV would print an exception of ``read`` with the address in it.

    Attributes:
        failure: what has ended it, if anything.
    """

    def __init__(self, container: Any, stop: Event) -> None:
        self.failure: Exception | None = None
        self._packets = container.demux()
        self._stop = stop
        self._unread = b""
        self.extend_patience()

    def extend_patience(self) -> None:
        """Let it go on. Without that, it ends once a frame is overdue."""
        self._deadline = time.monotonic() + FRAME_TIMEOUT

    def peek(self, count: int) -> tuple[bytes, bytes]:
        """Return the text at its start, and so many bytes after that. Both stay unread."""
        while True:
            text = _TEXT.match(self._unread)
            start = text.end() if text else 0
            following = self._unread[start : start + count]
            if len(following) == count or start >= CHUNK_BYTES or not self._receive():
                return self._unread[:start], following

    def read(self, size: int = CHUNK_BYTES) -> bytes:
        """Return at most so many bytes as soon as there are any, and none at the end."""
        if not self._unread:
            self._receive()
        chunk = self._unread[:size]
        self._unread = self._unread[size:]
        return chunk

    def _receive(self) -> bool:
        """Wait for further bytes, and return whether there are any."""
        if not self.failure and time.monotonic() > self._deadline:
            self.failure = VideoError("it sends no frames that can be decoded")
        if self.failure or self._stop.is_set():
            return False
        try:
            chunk = bytes(next(self._packets, b""))
        except (av.FFmpegError, OSError) as error:
            if error.errno != errno.EIO:  # so FFmpeg reports the end of an answer without a length
                self.failure = error
            return False
        self._unread += chunk
        return bool(chunk)
