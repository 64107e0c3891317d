"""Carries the sound of a recording into an MP4 file, on the clock of its timeline."""

import contextlib
import logging
import math
from collections.abc import Generator, Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np

from cocon.text.terminal import printable
from cocon.video import Footage, file_starts
from cocon.video.index import Clock
from cocon.video.opening import opened
from cocon.video.whole import WholeFrames

log = logging.getLogger(__name__)

#: Sound that is encoded anew is in stereo, with so many samples per second.
_RATE = 48_000
#: Sound may stray from its timestamps by so many samples, since each correction makes a click.
_MAX_DRIFT = _RATE // 40
#: MP4 allows no MP3 with fewer samples per second.
_MIN_MP3_RATE = 16_000
_LEFT_OUT = "the sound of %s cannot be decoded, and is left out"

Packets = Generator[Any, None, None]


class Sound:
    """Adds the main sound track of a video to PyAV's ``output``, if it has one. Close it after use."""

    def __init__(self, video: Path, output: Any) -> None:
        self._output = output
        self._packets = _packets(video, output)
        self._next = next(self._packets, None)  # this adds the stream, before anything is written

    def write_until(self, seconds: float) -> None:
        """Write the sound that begins before a time."""
        while self._next is not None and self._next.pts * self._next.time_base < seconds:
            self._output.mux(self._next)
            self._next = next(self._packets, None)

    def close(self) -> None:
        """Close the file that is being read."""
        self._packets.close()


def _packets(video: Path, output: Any) -> Packets:
    footage = Footage.of(video)
    files_with_sound = list(filter(_has_sound, footage.files))
    if not files_with_sound:
        return
    if footage.is_file:
        with opened(video, counted=False) as source:
            if _can_be_copied(source):
                yield from _copied(source, output)
                return
    stream = output.add_stream("aac", rate=_RATE, layout="stereo", options={"aac_coder": "fast"})
    position = 0
    for samples_2N in _continuous(_timed_samples(video, files_with_sound)):
        frame = av.AudioFrame.from_ndarray(np.ascontiguousarray(samples_2N), "fltp", "stereo")
        frame.sample_rate = _RATE
        frame.time_base = Fraction(1, _RATE)
        frame.pts = position
        position += frame.samples
        yield from stream.encode(frame)
    yield from stream.encode()


def _has_sound(file: Path) -> bool:
    if file.is_dir():
        return False
    with opened(file, counted=False) as source:
        has_sound = _main_track(source) is not None
        if source.container.streams.audio and not has_sound:
            log.warning(_LEFT_OUT, printable(file))
        return has_sound


def _main_track(source: WholeFrames) -> Any:
    """Return the default track or else the first, of those that can be decoded; None if there is none."""
    tracks = [track for track in source.container.streams.audio if track.codec_context and track.sample_rate]
    default = av.stream.Disposition.default
    return max(tracks, key=lambda track: bool(track.disposition & default), default=None)


def _can_be_copied(source: WholeFrames) -> bool:
    """Return whether all browsers play a file's sound, and its timestamps only need to be shifted."""
    decoder = _main_track(source).codec_context
    is_aac = decoder.name == "aac" and decoder.profile in ("LC", "HE-AAC", "HE-AACv2")
    is_mp3 = decoder.name.startswith("mp3") and decoder.sample_rate >= _MIN_MP3_RATE
    return (is_aac or is_mp3) and not (source.declared.restarts or source.declared.is_avi)


def _copied(source: WholeFrames, output: Any) -> Packets:
    track = _main_track(source)
    stream = output.add_stream_from_template(track, opaque=True)
    last_stamp = -math.inf
    for packet, origin in _demuxed(source):
        if packet.pts is not None and packet.pts > last_stamp:  # MP4 refuses any other
            last_stamp = packet.pts
            packet.pts = packet.dts = packet.pts - round(origin / track.time_base)
            packet.stream = stream
            yield packet


def _demuxed(source: WholeFrames) -> Iterator[tuple[Any, float]]:
    """Yield each packet of the sound, and the timestamp in seconds that is 0 on the picture's clock."""
    clock = Clock.of(source.declared)
    with contextlib.suppress(av.FFmpegError):  # the sound of a damaged file ends where its picture does
        for packet in source.container.demux(source.stream, _main_track(source)):
            if packet.size and packet.stream.type == "audio":
                yield packet, clock.origin or 0.0
            elif packet.size:
                clock.at(source.declared.stamp(packet))  # moves the origin where timestamps restart


def _timed_samples(video: Path, files_with_sound: list[Path]) -> Iterator[tuple[float, np.ndarray]]:
    """Yield pieces of a recording's sound: the second at which each begins, and its samples (2, N)."""
    files = Footage.of(video).files
    starts = file_starts(video)
    for number, file in enumerate(files):
        if file not in files_with_sound:
            continue
        with opened(file, counted=False) as source:
            length = starts[number + 1] - starts[number]
            if number == len(files) - 1:  # only here may the sound outlast the picture
                length = max(length, (source.container.duration or 0) / av.time_base)
            is_decoded = False
            for seconds, samples_2N in _decoded(source):
                is_decoded = True
                if seconds < length:
                    yield starts[number] + seconds, samples_2N[:, : round((length - seconds) * _RATE)]
            if not is_decoded:
                log.warning(_LEFT_OUT, printable(file))


def _decoded(source: WholeFrames) -> Iterator[tuple[float, np.ndarray]]:
    """Yield the pieces of one file's sound, on its own clock. Damaged ones are left out."""
    # A broadcast changes between stereo and surround, and a resampler takes only one form.
    resamplers: dict[tuple[str, str, int], av.AudioResampler] = {}
    seconds = 0.0
    for packet, origin in _demuxed(source):
        with contextlib.suppress(av.FFmpegError):
            for frame in map(_mixable, packet.decode()):
                if frame.pts is not None:
                    seconds = float(frame.pts * packet.time_base) - origin
                form = (frame.format.name, frame.layout.name, frame.sample_rate)
                if form not in resamplers:
                    resamplers[form] = av.AudioResampler("fltp", "stereo", _RATE)
                for resampled in resamplers[form].resample(frame):
                    yield seconds, resampled.to_ndarray()
                    seconds += resampled.samples / _RATE


def _mixable(frame: Any) -> Any:
    """Return a frame that FFmpeg can mix to stereo: of ambisonics the first, omnidirectional channel."""
    if not frame.layout.name.startswith("ambisonic"):
        return frame
    size = frame.format.bytes
    stride = size if frame.format.is_planar else size * frame.layout.nb_channels
    bytes_NB = np.ndarray((frame.samples, size), np.uint8, frame.planes[0], strides=(stride, 1))
    mono: Any = av.AudioFrame(frame.format.name, "mono", frame.samples)
    np.ndarray(bytes_NB.shape, np.uint8, mono.planes[0])[:] = bytes_NB
    mono.sample_rate = frame.sample_rate
    mono.pts = frame.pts
    return mono


def _continuous(pieces: Iterator[tuple[float, np.ndarray]]) -> Iterator[np.ndarray]:
    """Yield samples (2, N) from 0 s on, with silence in the gaps between pieces and without overlaps."""
    position = 0
    for seconds, samples_2N in pieces:
        gap = round(seconds * _RATE) - position
        if position and abs(gap) <= _MAX_DRIFT:
            gap = 0
        for filled in range(0, gap, _RATE):
            yield np.zeros((2, min(_RATE, gap - filled)), np.float32)
        new_2N = samples_2N[:, max(0, -gap) :]
        if new_2N.size:
            yield new_2N
        position += max(0, gap) + new_2N.shape[1]
