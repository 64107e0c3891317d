"""Reads the live sources of this machine: a camera, or a file that plays as one."""

import logging
import time
from pathlib import Path
from threading import Event

import cv2

from cocon import system
from cocon.inference.streams.connection import Connection, Received, in_real_time, scaled
from cocon.video.decoder import open_video
from cocon.video.opening import VideoError

log = logging.getLogger(__name__)

#: Where the system asks the user first, a camera is tried so many times, with so many seconds between.
_ATTEMPTS = 20
_PAUSE = 1.0


class LocalCamera:
    """A camera of this machine, given by its number or its device file."""

    def __init__(self, camera: int | str) -> None:
        self._camera = camera
        self._first_capture: cv2.VideoCapture | None = None

    def open(self) -> None:
        """Open it for the first connection. On macOS, only the main thread can ask the user to allow that."""
        capture = self._capture()
        if system.ASKS_FOR_CAMERA and not capture.isOpened():
            log.warning("waiting for camera %s; if the system asks, allow its use", self._camera)
            for _ in range(_ATTEMPTS):
                time.sleep(_PAUSE)
                capture = self._capture()
                if capture.isOpened():
                    break
        self._first_capture = capture

    def frames(self, short_side: int, stop: Event) -> Connection:
        """Yield its frames, in any thread."""
        capture = self._first_capture or self._capture()
        self._first_capture = None
        try:
            if not capture.isOpened():
                hint = "the first camera is 0; the system must allow this program to use it"
                if system.ASKS_FOR_CAMERA:
                    hint += " (Privacy & Security, Camera), and only a program's main thread can ask for that"
                raise VideoError("there is no such camera, or it is in use", hint)
            while not stop.is_set():
                has_frame, bgr_HW3 = capture.read()
                arrival = time.monotonic()
                if not has_frame:
                    return
                height, width = bgr_HW3.shape[:2]
                rgb_HW3 = cv2.cvtColor(scaled(bgr_HW3, short_side), cv2.COLOR_BGR2RGB)
                yield Received(rgb_HW3, None, arrival, (width, height))
        finally:
            capture.release()

    def _capture(self) -> cv2.VideoCapture:
        opencv_log = cv2.utils.logging
        log_level = opencv_log.setLogLevel(opencv_log.LOG_LEVEL_SILENT)  # each backend complains
        capture = cv2.VideoCapture(self._camera)
        opencv_log.setLogLevel(log_level)
        return capture


def played_frames(path: Path, short_side: int, stop: Event) -> Connection:
    """Yield the frames of a video file at the speed at which it plays."""
    with open_video(path, as_displayed=True) as video:
        instants = video.instants(short_side=short_side)
        frames = (
            Received(instant.frame, instant.time, time.monotonic(), (video.width, video.height))
            for instant in instants
        )
        yield from in_real_time(frames, stop)
