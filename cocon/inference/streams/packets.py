"""Receives the packets of a network stream in a thread of their own, and decodes them.

So the time at which a packet arrives does not depend on the decoder, whose backlog can be measured.
"""

import queue
import threading
import time
from collections.abc import Generator, Iterable, Iterator
from typing import Any, NamedTuple

import av
import numpy as np

from cocon.inference.streams.connection import BACKLOG, DAMAGED, FRAME_TIMEOUT, Received, due_after, scaled
from cocon.video.halving import halved
from cocon.video.opening import VideoError
from cocon.video.pictures import MAX_16_BIT, Converter, turn_of
from cocon.video.whole import prepare

#: So many packets of the video may wait for the decoder: a burst of ten seconds.
_MAX_WAITING = 300
#: A JPEG that has waited for more seconds is left out. Other frames cannot be, as later ones need them.
_MAX_JPEG_BACKLOG = 1.0

Arrived = tuple[Any, float]
"""A packet of PyAV, and when it came, by :func:`time.monotonic`."""


class Track(NamedTuple):
    """The video of a connection.

    Attributes:
        packets: of PyAV. Taking one waits for the network.
        decoder: PyAV's codec context.
        aspect: the width of a pixel over its height; 0 if only the frames tell.
        has_stamps: whether the packets have real timestamps.
        is_segmented: whether they are fetched several seconds at once, and before they are due.
    """

    packets: Iterator[Any]
    decoder: Any
    aspect: float = 0.0
    has_stamps: bool = False
    is_segmented: bool = False


def received_ahead(packets: Iterable[Any]) -> Generator[Arrived, None, None]:
    """Yield packets that a thread receives. Close this before their container, which that thread uses."""
    waiting: queue.Queue[Arrived | Exception | None] = queue.Queue(_MAX_WAITING)
    is_closed = threading.Event()
    receiver = threading.Thread(
        target=_receive, args=(packets, waiting, is_closed), name="cocon-receiver", daemon=True
    )
    receiver.start()
    has_ended = False
    try:
        while isinstance(item := waiting.get(), tuple):
            yield item
        has_ended = True
        if item:
            raise item
    finally:
        is_closed.set()
        while not has_ended:
            has_ended = not isinstance(waiting.get(), tuple)


def _receive(
    packets: Iterable[Any], waiting: queue.Queue[Arrived | Exception | None], is_closed: threading.Event
) -> None:
    """Put each packet into a queue, and in the end an error or None."""
    failure = None
    arrival = 0.0
    former_stamp = None
    was_held_up = False
    try:
        with av.logging.Capture() as messages:  # they hold the address, if a program has turned them on
            for packet in packets:
                messages.clear()
                stamp = None if packet.dts is None else float(packet.dts * packet.time_base)
                if was_held_up and stamp is not None and former_stamp is not None:
                    arrival = due_after(arrival, stamp - former_stamp)  # it would have come then
                else:
                    arrival = max(arrival, time.monotonic())
                former_stamp = stamp
                was_held_up = waiting.full()
                waiting.put((packet, arrival))
                if is_closed.is_set():
                    break
    except Exception as error:  # the decoder's thread raises it
        failure = error
    waiting.put(failure)


def decoded(
    track: Track, packets: Iterable[Arrived], short_side: int, stop: threading.Event
) -> Iterator[Received]:
    """Yield the frames of a track's packets, but for damaged ones and those up to the next keyframe."""
    decoder = track.decoder
    prepare(decoder)
    convert = None
    last_frame_at = time.monotonic()
    is_damaged = False
    left_out = ""
    for packet, arrival in packets:
        if stop.is_set():
            return
        if arrival - last_frame_at > FRAME_TIMEOUT:
            raise VideoError(left_out or "it sends no frames that can be decoded")
        backlog = time.monotonic() - arrival
        if decoder.name == "mjpeg" and backlog > _MAX_JPEG_BACKLOG:
            left_out = BACKLOG
            continue
        try:
            frames = decoder.decode(packet)
        except av.FFmpegError:
            is_damaged = True
            left_out = DAMAGED
            continue
        for frame in frames:
            is_damaged = frame.is_corrupt or (is_damaged and not frame.key_frame)
            if is_damaged:
                left_out = DAMAGED
                continue
            if convert is None:
                aspect = track.aspect or float(decoder.sample_aspect_ratio or 1)
                convert = Converter(aspect, True, lambda: (0, MAX_16_BIT))
            stamp = frame.time if track.has_stamps else None
            rgb_HW3 = _as_rgb(frame, convert, short_side)
            yield Received(rgb_HW3, stamp, arrival, _shown_size(frame, convert), backlog, left_out)
            last_frame_at = arrival
            left_out = ""


def _as_rgb(frame: Any, convert: Converter, short_side: int) -> np.ndarray:
    small = halved(frame, short_side) if short_side else frame
    rgb_HW3 = convert(small, convert.shown((small.width, small.height)))
    return turn_of(frame).apply(scaled(rgb_HW3, short_side))


def _shown_size(frame: Any, convert: Converter) -> tuple[int, int]:
    width, height = convert.shown((frame.width, frame.height))
    return (height, width) if turn_of(frame).transposed else (width, height)
