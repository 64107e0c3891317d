"""A network camera on this machine, which sends Motion JPEG and asks for a password."""

import base64
import contextlib
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cv2
import numpy as np

SECRET = "s3cret"


def coloured(colour: int, height: int = 32) -> np.ndarray:
    """An RGB frame of noise, whose brightest channel is ``colour``."""
    noise = np.random.default_rng(99).integers(0, 90, (height // 4, 10, 3), np.uint8)
    noise[..., colour] += 150
    return noise.repeat(4, 0).repeat(4, 1)


class Camera(ThreadingHTTPServer):
    """Sends ``frame`` about ten times a second.

    Attributes:
        frame: RGB; None keeps the connections open and silent.
        connections: how many it has accepted.
        dropped: it ends the connections up to this number.
        refusals: how many of the next requests get an error.
        has_lost_client: set when a client has disconnected.
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.frame: np.ndarray | None = coloured(0)
        self.connections = self.dropped = self.refusals = 0
        self.has_lost_client = threading.Event()
        self.address = f"http://admin:{SECRET}@127.0.0.1:{self.server_port}/video?token={SECRET}"

    def drop(self) -> None:
        self.dropped = self.connections


class _Handler(BaseHTTPRequestHandler):
    server: Camera

    def do_GET(self) -> None:
        credentials = base64.b64encode(f"admin:{SECRET}".encode()).decode()
        if self.headers["Authorization"] != f"Basic {credentials}":
            self.send_response(401)
            self.send_header("WWW-Authenticate", 'Basic realm="camera"')
            self.end_headers()
        elif self.server.refusals:
            self.server.refusals -= 1
            self.send_error(503)
        else:
            try:
                self._send_frames()
            except OSError:
                self.server.has_lost_client.set()

    def _send_frames(self) -> None:
        self.server.connections += 1
        number = self.server.connections
        self.send_response(200)
        self.send_header("Content-Type", "multipart/x-mixed-replace; boundary=frame")
        self.end_headers()
        while number > self.server.dropped:
            if (frame := self.server.frame) is not None:
                jpeg = cv2.imencode(".jpg", frame[..., ::-1])[1].tobytes()
                head = f"--frame\r\nContent-Type: image/jpeg\r\nContent-Length: {len(jpeg)}\r\n\r\n"
                self.wfile.write(head.encode() + jpeg + b"\r\n")
            time.sleep(0.1)

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def running_camera() -> Iterator[Camera]:
    with Camera() as camera:
        threading.Thread(target=camera.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield camera
        finally:
            camera.shutdown()
            camera.drop()
