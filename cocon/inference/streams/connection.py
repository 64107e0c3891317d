"""What every kind of live source gives: a connection, which yields frames with their times."""

import math
import time
from collections.abc import Callable, Generator, Iterator
from threading import Event
from typing import NamedTuple

import numpy as np

from cocon.video.decoder import Instant
from cocon.video.footage import Region
from cocon.video.opening import VideoError

#: Seconds to wait for a frame, which may need the next keyframe.
FRAME_TIMEOUT = 30.0
#: Why frames are left out.
DAMAGED = "frames arrive damaged"
BACKLOG = "this computer decodes it too slowly"
JUMP = "its timestamps jump"
#: A pause between frames is a gap if it exceeds both these seconds and so many of the usual intervals.
GAP_SECONDS = 1.0
GAP_INTERVALS = 3


class NoStreamError(VideoError):
    """What an address sends has turned out to be no live stream."""


class Received(NamedTuple):
    """A frame as it has come from a source.

    Attributes:
        frame: RGB ``uint8`` (H, W, 3).
        stamp: its timestamp in seconds, from any origin; None if the source has no real ones.
        arrival: when it came, by :func:`time.monotonic`.
        source_size: its width and height in px before it was scaled down; None if it is as it came.
        backlog: the seconds for which it has waited for our decoder.
        left_out: why frames that came just before it were left out; empty if none were.
    """

    frame: np.ndarray
    stamp: float | None
    arrival: float
    source_size: tuple[int, int] | None = None
    backlog: float = 0.0
    left_out: str = ""


Connection = Generator[Received, None, None]
"""Yields frames until the source ends or is told to stop. A failure is a VideoError with its reason."""
Connect = Callable[[int, Event], Connection]
"""Opens a source, given the largest shorter side of its frames in px (0: any), and an event to stop it."""


def with_jumps_marked(frames: Iterator[Received]) -> Iterator[Received]:
    """Note :data:`JUMP` in each frame whose timestamp lies far ahead of the one before.

    In a live playlist, segments may be missing there, or its server has switched to another source.
    Either way the frame is already there, and waiting for its timestamp would only delay the rest.
    """
    previous_stamp = None
    previous_interval = math.inf
    for received in frames:
        if previous_stamp is not None and received.stamp is not None:
            interval = received.stamp - previous_stamp
            longest_interval = min(max(GAP_SECONDS, GAP_INTERVALS * previous_interval), FRAME_TIMEOUT)
            if interval > longest_interval:
                received = received._replace(left_out=JUMP)
            previous_interval = interval
        previous_stamp = received.stamp
        yield received


def in_real_time(frames: Iterator[Received], stop: Event) -> Iterator[Received]:
    """Hold back each frame until its timestamp is due, except after a :data:`JUMP`."""
    previous = None
    for received in frames:
        if received.left_out == JUMP:
            previous = None
        if previous and previous.stamp is not None and received.stamp is not None:
            received = received._replace(arrival=due_after(previous.arrival, received.stamp - previous.stamp))
        if stop.wait(received.arrival - time.monotonic()):
            return
        yield received
        previous = received


def due_after(arrival: float, stamped_seconds: float) -> float:
    """Return when the next frame is due, given the arrival of one and the difference of their timestamps."""
    return arrival + min(max(stamped_seconds, 0), FRAME_TIMEOUT)


def scaled(frame_HW3: np.ndarray, short_side: int) -> np.ndarray:
    """Return a frame with a shorter side of at most so many px; 0 leaves it as it is."""
    height, width = frame_HW3.shape[:2]
    return Instant(frame_HW3).cropped(Region(0, 0, width, height), short_side).frame
