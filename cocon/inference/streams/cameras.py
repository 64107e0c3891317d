"""Reads one connection to a live source: a network stream, a local camera, or a file that plays as one."""

import errno
import time
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from threading import Event
from typing import Any, NamedTuple

import av
import cv2
import numpy as np

from cocon.files.addresses import Address
from cocon.video.decoder import Instant, open_video
from cocon.video.footage import Region
from cocon.video.halving import halved
from cocon.video.opening import VideoError
from cocon.video.pictures import MAX_16_BIT, Converter, turn_of
from cocon.video.whole import MAX_PIXELS, error_text, prepare

#: Seconds to wait for a connection, for further data, and for a frame, which may need the next keyframe.
_CONNECT_TIMEOUT = 10.0
_READ_TIMEOUT = 5.0
_FRAME_TIMEOUT = 30.0
_OPTIONS = {
    "protocol_whitelist": "http,https,httpproxy,tcp,tls,udp,rtp,srtp,rtmp,rtmps,srt,crypto",  # no local files
    "rtsp_flags": "prefer_tcp",  # UDP loses packets
    "allowed_media_types": "video",
    # FFmpeg would hold back five seconds to guess a frame rate.
    "analyzeduration": "500000",
    "fpsprobesize": "0",
    "max_pixels": str(MAX_PIXELS),
}
#: After decoding a JPEG, those that come within this share of the time that it took were already waiting.
_BACKLOG_SHARE = 0.25


class Received(NamedTuple):
    """A frame as it has come from a source.

    Attributes:
        frame: RGB ``uint8`` (H, W, 3).
        stamp: its timestamp in seconds, from any origin; None if the source has no real ones.
        arrival: when it came, by :func:`time.monotonic`.
        source_size: its width and height in px before it was scaled down; None if it is as it came.
    """

    frame: np.ndarray
    stamp: float | None
    arrival: float
    source_size: tuple[int, int] | None = None


Connection = Generator[Received, None, None]
"""Yields frames until the source ends or is told to stop. A failure is a VideoError with its reason."""
Connect = Callable[[int, Event], Connection]
"""Opens a source, given the largest shorter side of its frames in px (0: any), and an event to stop it."""


def network_frames(address: Address, short_side: int, stop: Event) -> Connection:
    """Yield the intact frames of a network stream."""
    timeouts = (_CONNECT_TIMEOUT, _READ_TIMEOUT)
    try:
        with (
            av.logging.Capture() as messages,  # they hold the address, if a program has turned them on
            av.open(
                address.with_secrets, options=_OPTIONS, timeout=timeouts, metadata_errors="ignore"
            ) as container,
        ):
            if container.duration and address.lower().startswith("http"):
                raise VideoError("it is a file, not a live stream", "download the video, and name its file")
            frames = _decoded(container, short_side, stop)
            if container.format.name == "hls":  # its frames come several seconds at once
                frames = _in_real_time(frames, stop)
            for received in frames:
                messages.clear()
                yield received
        return
    except (av.FFmpegError, OSError) as error:
        failure = _explained(error)
    raise failure  # outside of the handler, since FFmpeg's error holds the address


def camera_frames(camera: int | str, short_side: int, stop: Event) -> Connection:
    """Yield the frames of a camera of this machine, given by its number or its device file."""
    log_level = cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_SILENT)  # each backend complains
    capture = cv2.VideoCapture(camera)
    cv2.utils.logging.setLogLevel(log_level)
    try:
        if not capture.isOpened():
            raise VideoError(
                "there is no such camera, or it is in use",
                "the first camera is 0; the system must allow this program to use it",
            )
        while not stop.is_set():
            has_frame, bgr_HW3 = capture.read()
            arrival = time.monotonic()
            if not has_frame:
                return
            height, width = bgr_HW3.shape[:2]
            rgb_HW3 = cv2.cvtColor(_scaled(bgr_HW3, short_side), cv2.COLOR_BGR2RGB)
            yield Received(rgb_HW3, None, arrival, (width, height))
    finally:
        capture.release()


def played_frames(path: Path, short_side: int, stop: Event) -> Connection:
    """Yield the frames of a video file at the speed at which it plays."""
    with open_video(path, as_displayed=True) as video:
        instants = video.instants(short_side=short_side)
        frames = (
            Received(instant.frame, instant.time, time.monotonic(), (video.width, video.height))
            for instant in instants
        )
        yield from _in_real_time(frames, stop)


def _in_real_time(frames: Iterator[Received], stop: Event) -> Iterator[Received]:
    """Hold back each frame until its timestamp is due."""
    previous = None
    for received in frames:
        if previous and previous.stamp is not None and received.stamp is not None:
            interval = min(max(received.stamp - previous.stamp, 0), _FRAME_TIMEOUT)
            received = received._replace(arrival=previous.arrival + interval)
        if stop.wait(received.arrival - time.monotonic()):
            return
        yield received
        previous = received


def _decoded(container: Any, short_side: int, stop: Event) -> Iterator[Received]:
    """Yield the frames of an open stream, but for damaged ones and those up to the next keyframe."""
    stream = container.streams.best("video") or next(iter(container.streams.video), None)
    if stream is None or stream.codec_context is None:
        raise VideoError("it has no video that can be decoded")
    prepare(stream.codec_context)
    convert = Converter(float(stream.sample_aspect_ratio or 1), True, lambda: (0, MAX_16_BIT))
    has_stamps = _has_real_stamps(container.format)
    # Without timestamps, nothing would show that a slow decoder falls behind.
    skips_backlog = stream.codec_context.name == "mjpeg" and not has_stamps
    last_frame_at = backlog_until = time.monotonic()
    is_damaged = False
    for packet in container.demux():
        arrival = time.monotonic()
        if stop.is_set():
            return
        if arrival - last_frame_at > _FRAME_TIMEOUT:
            raise VideoError("it sends no frames that can be decoded")
        if packet.stream.index != stream.index or (skips_backlog and arrival < backlog_until):
            continue
        try:
            frames = packet.decode()
        except av.FFmpegError:
            is_damaged = True
            continue
        for frame in frames:
            is_damaged = frame.is_corrupt or (is_damaged and not frame.key_frame)
            if not is_damaged:
                last_frame_at = arrival
                stamp = frame.time if has_stamps else None
                yield Received(
                    _as_rgb(frame, convert, short_side), stamp, arrival, _shown_size(frame, convert)
                )
        now = time.monotonic()
        backlog_until = now + _BACKLOG_SHARE * (now - arrival)


def _has_real_stamps(container_format: Any) -> bool:
    """Return whether a format has timestamps. For the others, FFmpeg counts frames at an assumed rate."""
    is_raw = container_format.flags & av.format.Flags.no_timestamps.value
    return not is_raw and not container_format.name.endswith(("_pipe", "jpeg", "image2", "avi"))


def _as_rgb(frame: Any, convert: Converter, short_side: int) -> np.ndarray:
    small = halved(frame, short_side) if short_side else frame
    rgb_HW3 = convert(small, convert.shown((small.width, small.height)))
    return turn_of(frame).apply(_scaled(rgb_HW3, short_side))


def _shown_size(frame: Any, convert: Converter) -> tuple[int, int]:
    width, height = convert.shown((frame.width, frame.height))
    return (height, width) if turn_of(frame).transposed else (width, height)


def _scaled(frame_HW3: np.ndarray, short_side: int) -> np.ndarray:
    height, width = frame_HW3.shape[:2]
    return Instant(frame_HW3).cropped(Region(0, 0, width, height), short_side).frame


def _explained(error: Exception) -> VideoError:
    """Return an error of FFmpeg in plain words, and without the address."""
    escaping = "in a password, write / as %2F, ? as %3F, # as %23 and % as %25"
    if isinstance(error, av.error.HTTPUnauthorizedError | av.error.HTTPForbiddenError):
        return VideoError("the user or the password is wrong", f"write USER:PASSWORD@HOST; {escaping}")
    if isinstance(error, av.error.InvalidDataError):
        return VideoError(
            "it sends something else than video", "give the address of the stream, not of a page"
        )
    reason = error_text(error)
    if isinstance(error, av.error.ExitError):
        reason = "it does not answer"
    elif getattr(error, "errno", None) == errno.EIO:  # also for an unknown host
        reason = "the connection has failed"
    return VideoError(reason, f"check the address, and that the camera is on; {escaping}")
