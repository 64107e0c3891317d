"""Decodes the intact ("whole") frames of a stream: those neither damaged nor predicted from damage."""

from __future__ import annotations

import collections
import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import av

from cocon.video.declared import Declared, Read
from cocon.video.h264 import Refreshes

#: In any codec, a decoder holds back at most this many frames to put them in presentation order.
_HELD_BACK = 16
#: A smaller packet that the decoder refuses is padding from a recorder, not a lost frame.
_MIN_PICTURE_BYTES = 9
#: The frame rate that is assumed if a video declares none.
USUAL_FPS = 25.0
#: The largest frame. A header can declare any size, and the memory for it is allocated at once.
MAX_PIXELS = 8192 * 4352
#: FFmpeg's ``err_detect`` for codecs that need a special one. MPEG-1 and 2 would take the zeros after a
#: picture for damage, and Motion JPEG never marks a frame as corrupt.
_ERROR_DETECTION = {"mjpeg": "crccheck+explode", "mpeg1video": "crccheck", "mpeg2video": "crccheck"}


class Coded(NamedTuple):
    """The description of a coded frame.

    Attributes:
        number: its index in the file, which is higher than that of any frame it is predicted from.
        time: when it is shown, in seconds.
        hidden: whether an edit list hides it. Other frames may still be predicted from it.
        refreshes: whether the file marks it as a point to start decoding at.
        renewed_since: if it completes an intra refresh, the number at which that began, and otherwise -1.
    """

    number: int
    time: float | None = None
    hidden: bool = False
    refreshes: bool = False
    renewed_since: int = -1

    def precedes(self, keyframe: Coded) -> bool:
        """Return whether no frame shown after the keyframe can be predicted from this frame."""
        shown_before = self.time is not None and keyframe.time is not None and self.time < keyframe.time
        return shown_before or self.number < keyframe.number


#: A placeholder for the position before the first frame.
_START = Coded(-1)


@dataclass
class WholeFrames:
    """The intact frames of a stream. Iterate once to get them in presentation order.

    A frame is intact if the decoder finds no fault in it, nor in any earlier frame since the last keyframe.
    Frames that the decoder itself withholds until a picture is complete do not count as lost.

    Attributes:
        read: statistics of the packets read so far.
        has_sought: whether the container was moved by a seek, so that frames begin at the next keyframe.
        lost: the number of frames that were left out.
        first_fault: a description of the first fault with its time, or an empty string.
    """

    container: Any
    stream: Any
    declared: Declared
    read: Read = field(default_factory=Read)
    has_sought: bool = False
    lost: int = 0
    first_fault: str = ""
    _faults: list[Coded] = field(default_factory=list)
    _awaited: list[int] = field(default_factory=list)
    _last_refresh: Coded = _START

    def left_out(self, given: int) -> int:
        """Return the number of lost frames, also silently dropped ones, after ``given`` were yielded."""
        return max(self.lost, self.read.packets - self.read.unseen - given) if self.lost else 0

    def __iter__(self) -> Iterator[Any]:
        frames = self._settled()
        if self.has_sought and not self.is_h264:  # frames before an open group's keyframe lack a reference
            frames = itertools.dropwhile(lambda decoded: not decoded[1].key_frame, frames)
        for coded, frame in frames:
            if frame.key_frame or coded.refreshes:
                # Without keyframes, a refresh of H.264 is complete at the latest when the next one begins.
                whole_from = coded if frame.key_frame or not self.is_h264 else self._last_refresh
                self._faults = [fault for fault in self._faults if not fault.precedes(whole_from)]
                self._last_refresh = coded
            if self._faults and coded.renewed_since >= 0:
                self._faults = [fault for fault in self._faults if fault.number >= coded.renewed_since]
            if coded.hidden:
                continue
            if not self._faults or all(fault.number > coded.number for fault in self._faults):
                yield frame
            else:
                self.lost += 1

    def _settled(self) -> Iterator[tuple[Coded, Any]]:
        """Yield each decoded frame once the faults of all earlier frames in the file are known."""
        held: collections.deque[tuple[Coded, Any]] = collections.deque()
        for coded, frame in self._decoded():
            held.append((coded, frame))
            while held and not self._awaits_before(held[0][0].number):
                yield held.popleft()
        yield from held

    def _awaits_before(self, number: int) -> bool:
        """Return whether the decoder may still output a frame with a lower number."""
        while self._awaited and self._awaited[0] < self.read.packets - _HELD_BACK:
            self._awaited.pop(0)
        return bool(self._awaited) and self._awaited[0] < number

    def _decoded(self) -> Iterator[tuple[Coded, Any]]:
        """Yield all frames that the decoder returns, in presentation order."""
        packets, ahead = itertools.tee(self._packets())
        for packet, after_next in itertools.zip_longest(packets, itertools.islice(ahead, 2, None)):
            if packet.is_corrupt and not (after_next and after_next.is_keyframe):
                # FFmpeg marks the packet before the one that may be incomplete. Where a keyframe follows,
                # another recording may be joined, with counters of its own.
                self._record_fault(packet.opaque, "damaged packet")
            for frame in self._decode(packet):
                yield self._register_output(frame), frame
        for frame in self._decode(None):
            yield self._register_output(frame), frame

    def _register_output(self, frame: Any) -> Coded:
        """Note that the decoder has returned a frame, and return the coded frame that it came from."""
        coded: Coded = frame.opaque
        if coded.number in self._awaited:
            self._awaited.remove(coded.number)
        if frame.is_corrupt:
            self._record_fault(coded, "damaged frame")
        return coded

    @property
    def is_h264(self) -> bool:
        """Whether the codec is H.264, whose decoder returns no frame until the picture is complete."""
        return bool(self.stream.codec_context.name == "h264")

    def _packets(self) -> Iterator[Any]:
        """Yield the stream's packets in file order, each with its :class:`Coded` attached."""
        refreshes = Refreshes(self.stream.codec_context.extradata) if self.is_h264 else None
        try:
            for packet in self.container.demux():
                if not packet.size:
                    continue
                self.read.move(packet)
                if packet.stream_index != self.stream.index:
                    continue
                if self.has_sought and not (self.read.packets or packet.is_keyframe):
                    continue
                time = None if packet.pts is None else packet.pts * self.declared.tick
                renewed = refreshes.completed(packet, self.read.packets) if refreshes else -1
                coded = Coded(self.read.packets, time, packet.is_discard, packet.is_keyframe, renewed)
                if not (coded.number or coded.refreshes or self.is_h264):
                    self._record_fault(_START, "no keyframe at the start")
                self._find_hole(packet, coded)
                self.read.add(packet, self.declared.tick)
                packet = _unhidden_copy(packet) if coded.hidden else packet
                packet.opaque = coded
                yield packet
        except (av.FFmpegError, OSError) as error:
            fault = "reading stopped"
            if not isinstance(error, av.FFmpegError):  # unlike any damage before it, this may pass
                fault = "the rest cannot be read"
                self.first_fault = ""
            self._record_fault(Coded(self.read.packets), f"{fault}: {error_text(error)}")
            self.lost += 1

    def _find_hole(self, packet: Any, coded: Coded) -> None:
        """Count the frames that should stand before this one, and could not be read."""
        if not self.declared.is_contiguous or packet.dts is None or not self.read.packets:
            return
        begin = packet.dts * self.declared.tick
        if missing := self.read.missing(begin, self.declared.rate, self.read.unread):
            self._record_fault(Coded(coded.number - 1), f"unreadable part before {begin:.2f} s")
            self.lost += missing

    def _decode(self, packet: Any) -> list[Any]:
        """Decode a packet and return the frames that are ready. None flushes the decoder."""
        if packet:
            self._awaited.append(packet.opaque.number)
        try:
            result: list[Any] = self.stream.codec_context.decode(packet)
            return result
        except EOFError:
            return []
        except (av.FFmpegError, OSError) as error:
            if packet:
                coded = packet.opaque
                self._awaited.remove(coded.number)
                if self._has_picture(packet):
                    self._record_fault(coded, error_text(error))
                    self.lost += not coded.hidden
                else:
                    self.read.unseen += 1
            return []

    def _record_fault(self, coded: Coded, fault: str) -> None:
        self._faults.append(coded)
        if not self.first_fault:
            self.first_fault = fault + (f" at {coded.time:.2f} s" if coded.time is not None else "")

    def _has_picture(self, packet: Any) -> bool:
        """Return whether a packet should give a frame. Some cameras write packets with only metadata."""
        if packet.size < _MIN_PICTURE_BYTES:
            return False
        if not self.is_h264:
            return True
        try:
            packets = av.BitStreamFilterContext("h264_mp4toannexb", self.stream).filter(packet)
        except av.FFmpegError:
            return True
        units = re.findall(rb"\0\0\x01(.)", b"".join(map(bytes, packets)), re.DOTALL)
        # NAL unit types up to 5 are slices of a picture.
        return not units or min(unit[0] & 31 for unit in units) <= 5


def _unhidden_copy(packet: Any) -> Any:
    """Copy a packet without its discard flag, so that the decoder returns its frame and its faults."""
    copy = av.Packet(bytes(packet))
    copy.time_base = packet.time_base
    copy.pts = packet.pts
    copy.dts = packet.dts
    copy.is_keyframe = packet.is_keyframe
    copy.is_corrupt = packet.is_corrupt
    return copy


def prepare(codec: Any) -> None:
    """Make a decoder report damage, and use one thread so that frames around damage are reproducible."""
    errors = _ERROR_DETECTION.get(codec.name, "crccheck+bitstream")
    codec.options = {"err_detect": errors, "max_pixels": str(MAX_PIXELS)}
    codec.flags |= av.codec.context.Flags.copy_opaque
    codec.thread_count = 1
    codec.thread_type = "NONE"


def error_text(error: Exception) -> str:
    """Return the message of the system or of FFmpeg, without the file's name."""
    return getattr(error, "strerror", None) or str(error)
