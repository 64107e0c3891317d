"""A server on this machine that fails in the ways in which public servers fail."""

import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class FileServer(ThreadingHTTPServer):
    """Serves ``files`` by path; remembers what it was asked for.

    Attributes:
        files: content by path, with the leading slash.
        limit: bytes after which every answer breaks off.
        ranges: whether it can resume.
        part: bytes of a range that it sends at most, as it says.
        shift: bytes by which a range begins later than was asked for.
        tells_size: whether the answer to a range has the size of the file.
        stalls: whether it keeps a connection open and silent after the last byte.
        status: when set, the answer to every request.
        asked: path and Range header of every request.
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.files: dict[str, bytes] = {}
        self.limit = 10**9
        self.ranges = True
        self.part, self.shift, self.tells_size, self.stalls = 10**9, 0, True, False
        self.status = 0
        self.asked: list[tuple[str, str | None]] = []

    def add(self, path: str, content: bytes) -> str:
        """The address of a new file."""
        self.files[path] = content
        return f"http://127.0.0.1:{self.server_port}{path}"


class _Handler(BaseHTTPRequestHandler):
    server: FileServer

    def do_GET(self) -> None:
        wanted = self.headers["Range"]
        self.server.asked.append((self.path, wanted))
        content = self.server.files.get(self.path)
        if self.server.status or content is None:
            self.send_error(self.server.status or 404)
            return
        start = int(wanted.removeprefix("bytes=").rstrip("-")) if wanted and self.server.ranges else 0
        if start and start >= len(content):
            self.send_error(416)
            return
        self.send_response(206 if start else 200)
        if start:
            start, size = start + self.server.shift, len(content) if self.server.tells_size else "*"
            content = content[: start + self.server.part]
            self.send_header("Content-Range", f"bytes {start}-{len(content) - 1}/{size}")
        self.send_header("Content-Length", str(len(content) - start))
        self.end_headers()
        self.wfile.write(content[start : start + self.server.limit])
        if self.server.stalls:
            self.rfile.read()

    def log_message(self, *args: object) -> None:
        pass


@contextmanager
def serving(tls: ssl.SSLContext | None = None) -> Iterator[FileServer]:
    with FileServer() as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
