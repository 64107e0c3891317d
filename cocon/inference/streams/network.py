"""Opens one connection to a network stream, and finds its video."""

import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from threading import Event
from typing import Any

import av

from cocon.files.addresses import Address
from cocon.inference.streams import motion_jpeg
from cocon.inference.streams.body import CHUNK_BYTES, Body
from cocon.inference.streams.connection import (
    FRAME_TIMEOUT,
    Connection,
    NoStreamError,
    in_real_time,
    with_jumps_marked,
)
from cocon.inference.streams.failures import explained, lacks_protocol, no_video
from cocon.inference.streams.packets import Track, decoded, received_ahead
from cocon.video.declared import known_size
from cocon.video.opening import VideoError
from cocon.video.whole import MAX_PIXELS

#: Seconds to wait for a connection, and for further data, which may come in bursts.
_CONNECT_TIMEOUT = 10.0
_READ_TIMEOUT = 10.0
#: Those that FFmpeg may use. None of them reads local files.
_PROTOCOLS = (
    "http",
    "https",
    "httpproxy",
    "tcp",
    "tls",
    "udp",
    "rtp",
    "srtp",
    "rtmp",
    "rtmps",
    "srt",
    "crypto",
)
_OPTIONS = {
    "protocol_whitelist": ",".join(_PROTOCOLS),
    "rtsp_flags": "prefer_tcp",  # UDP loses packets
    "allowed_media_types": "video",
    # FFmpeg would hold back five seconds to guess a frame rate.
    "analyzeduration": "500000",
    "fpsprobesize": "0",
    "max_pixels": str(MAX_PIXELS),
    "raw_packet_size": str(CHUNK_BYTES),
}
#: A video that ends within so many seconds of its declared duration is a file.
_DURATION_TOLERANCE = 0.5
#: No file has more. A stream may declare a huge length, and the duration of its first fragment.
_MAX_BYTES_PER_SECOND = 10**8
_FILE = ("it is a file, not a live stream", "download the video, and name its file")


def network_frames(address: Address, short_side: int, stop: Event) -> Connection:
    """Yield the intact frames of a network stream."""
    scheme = address.partition(":")[0]
    if scheme not in (*_PROTOCOLS, "rtsp", "rtsps"):
        raise lacks_protocol(scheme)
    try:
        with (
            av.logging.Capture() as messages,  # they hold the address, if a program has turned them on
            ExitStack() as opened,
        ):
            track = None
            if scheme in ("http", "https", "tcp"):
                track = _track_by_content(address, opened, stop)
            if track is None:
                track = _track_by_address(address, opened)
            packets = opened.enter_context(closing(received_ahead(track.packets)))
            if track.is_segmented:  # its packets wait until they are due, which is no backlog
                taken = ((packet, time.monotonic()) for packet, _ in packets)
                frames = in_real_time(with_jumps_marked(decoded(track, taken, short_side, stop)), stop)
            else:
                frames = decoded(track, packets, short_side, stop)
            for received in frames:
                messages.clear()
                yield received
        return
    except (av.FFmpegError, OSError) as error:
        failure = explained(error, address)
    raise failure  # outside of the handler, since FFmpeg's error holds the address


def _open(source: str | Body, read_timeout: float | None = None, container_format: str | None = None) -> Any:
    timeouts = (_CONNECT_TIMEOUT, read_timeout) if read_timeout else None
    return av.open(source, "r", container_format, _OPTIONS, timeout=timeouts, metadata_errors="ignore")


def _track_by_content(address: Address, opened: ExitStack, stop: Event) -> Track | None:
    """Return the video in the bytes that an address sends. A playlist or a file has none, and is closed.

    A single connection serves every format, since some servers accept no second one.
    """
    raw = opened.enter_context(_open(address.with_secrets, _READ_TIMEOUT, "data"))
    body = Body(raw, stop)
    text, first_bytes = body.peek(len(motion_jpeg.SIGNATURE))
    if body.failure:
        raise body.failure
    if first_bytes != motion_jpeg.SIGNATURE:
        if b"<MPD" in text and not av.ContainerFormat("dash").is_input:
            raise lacks_protocol("DASH")
        if b"<html" in text.lower():
            raise no_video()
        is_playlist = b"#EXTM3U" in text or not first_bytes
        if address.startswith("http") and (is_playlist or known_size(raw) > 0):
            raw.close()
            return None
        with suppress(av.FFmpegError):  # JPEGs may yet follow, in a wrapping that FFmpeg does not know
            container = opened.enter_context(_open(body))
            track = _track_of(container)
            packets = _refused_if_file(_until_failure(track.packets, body), container.duration)
            return track._replace(packets=packets)
    return Track(_until_failure(_jpeg_packets(body), body), av.CodecContext.create("mjpeg", "r"))


def _track_by_address(address: Address, opened: ExitStack) -> Track:
    """Return the video of an address that FFmpeg opens on its own. A file is a NoStreamError."""
    is_http = address.startswith("http")  # a playlist may take long to name its next segment
    container = opened.enter_context(_open(address.with_secrets, FRAME_TIMEOUT if is_http else _READ_TIMEOUT))
    seconds = (container.duration or 0) / av.time_base
    is_picture = container.format.name.endswith(("_pipe", "image2"))
    has_end = seconds and known_size(container) < _MAX_BYTES_PER_SECOND * seconds
    if is_http and has_end and not is_picture:
        raise NoStreamError(*_FILE)
    return _track_of(container)


def _track_of(container: Any) -> Track:
    stream = container.streams.best("video") or next(iter(container.streams.video), None)
    if stream is None or stream.codec_context is None:
        raise VideoError("it has no video that can be decoded", "set the camera to H.264, H.265 or JPEG")
    container_format = container.format
    # For these, FFmpeg counts frames at an assumed rate.
    is_raw = container_format.flags & av.format.Flags.no_timestamps.value
    has_stamps = not is_raw and not container_format.name.endswith(("_pipe", "jpeg", "image2", "avi"))
    aspect = float(stream.sample_aspect_ratio or 0)
    packets = _video_packets(container, stream)
    return Track(packets, stream.codec_context, aspect, has_stamps, container_format.name == "hls")


def _video_packets(container: Any, stream: Any) -> Iterator[Any]:
    """Yield the packets of a container's video. All are read, so that sound alone does not last for ever."""
    last_packet_at = time.monotonic()
    for packet in container.demux():
        if packet.stream.index == stream.index:
            yield packet
            last_packet_at = time.monotonic()
        elif time.monotonic() - last_packet_at > FRAME_TIMEOUT:
            raise VideoError("it sends no frames that can be decoded")


def _jpeg_packets(body: Body) -> Iterator[Any]:
    packet = None
    for picture in motion_jpeg.pictures_in(iter(body.read, b"")):
        packet = av.Packet(len(picture))  # unlike one that wraps bytes, it has the padding that decoders need
        packet.update(picture)
        yield packet
    if packet is None and not body.failure:
        raise no_video()


def _until_failure(packets: Iterator[Any], body: Body) -> Iterator[Any]:
    """Yield the packets that are found in a body, and raise the failure that ends it."""
    try:
        for packet in packets:
            yield packet
            body.extend_patience()
    except av.FFmpegError:
        if not body.failure:
            raise
    if body.failure:
        raise body.failure


def _refused_if_file(packets: Iterator[Any], declared_duration: int | None) -> Iterator[Any]:
    """Yield packets, and raise NoStreamError if they end just when their declared duration has passed.

    A duration alone says nothing, since an endless MP4 declares that of its first fragment.
    """
    start = end = None
    for packet in packets:
        if packet.dts is not None:
            end = float((packet.dts + (packet.duration or 0)) * packet.time_base)
            start = float(packet.dts * packet.time_base) if start is None else start
        yield packet
    if not declared_duration or start is None or end is None:
        return
    if abs(end - start - declared_duration / av.time_base) < _DURATION_TOLERANCE:
        raise NoStreamError(*_FILE)
