"""Decodes the whole frames of a stream, and finds what is missing by what the file declares of it."""

from __future__ import annotations

import collections
import contextlib
import itertools
import math
import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import av

#: containers whose index lists every coded frame
_INDEXED = ("mov", "avi")
#: containers in which packets stand one behind the other, without counters or an index
_CONTIGUOUS = ("matroska", "flv")
#: frames; cameras and cutters drop one or two, damage takes more
_DROPPED = 2
#: bytes between two packets that may be headers, and behind the last one that may be an index and tags
_HEADERS, _TAIL = 64, 4096
_RIFF = struct.Struct("<4sI")
#: begins the part of a Matroska file that has everything but a short header
_SEGMENT = bytes.fromhex("18538067")
#: bytes at the beginning of a file that :class:`Declared` needs
HEAD_BYTES = 128
#: frames that a decoder may hold back to put them in order of presentation, in all codecs
_HELD_BACK = 16
#: bytes of a coded frame that the decoder refuses; recorders fill gaps with less
_SMALLEST = 9


@dataclass
class Read:
    """What was read of a video stream so far.

    Attributes:
        packets: coded frames.
        unseen: those of them that are not shown: an edit list hides them, or they have no picture.
        size: their bytes.
        end: when the last one ends, s.
        slots: where the last one stands in decoding order, counted in units of the stream's times.
        place: where the last packet of any stream ends in the file, bytes.
        unread: bytes since the last frame that belong to no packet.
        ends_in_packet: the last one is not complete.
    """

    packets: int = 0
    unseen: int = 0
    size: int = 0
    end: float = 0.0
    slots: int = 0
    place: int = 0
    unread: int = 0
    ends_in_packet: bool = False

    def move(self, packet: Any) -> None:
        """Read one more packet of any stream."""
        between = (packet.pos or 0) - self.place
        self.unread += between if between > _HEADERS else 0
        self.place = (packet.pos or 0) + packet.size

    def add(self, packet: Any, tick: float) -> None:
        """Count one more frame; its times are in units of ``tick`` s."""
        self.packets += 1
        self.unseen += packet.is_discard
        self.size += packet.size
        self.unread, self.ends_in_packet = 0, packet.is_corrupt
        pts, dts = packet.pts or 0, packet.dts or 0
        self.end = max(self.end, (max(pts, dts) + (packet.duration or 0)) * tick)
        self.slots = max(self.slots, dts + 1)

    def missing(self, until: float, rate: float, unread: float) -> int:
        """Frames up to this time (s) that stood in unread bytes. Without these, the picture stood still."""
        frames = round((until - self.end) * rate)
        return frames if frames > _DROPPED and unread > frames * self.size / self.packets / 4 else 0


class Declared:
    """What an open container, whose file begins with ``head``, declares of a stream.

    AVI has no times: its frames are in slots of equal length. A slot without bytes repeats the last frame;
    the header counts it, FFmpeg's index does not list it. The index stands at the end of the file, so a file
    that is cut off has lost it.

    Attributes:
        rate: frames per second.
        tick: unit of the stream's times, s; in AVI the length of a slot.
        coded: coded frames that the index lists, or that are known of it; 0: there is none.
        hidden: those of them that an edit list hides.
        begin: when the stream begins, s.
        seconds: its length; 0: unknown.
        size: of the file, bytes.
        is_cut: an AVI or Matroska file that is shorter than its header says.
        is_contiguous: every byte belongs to a packet or a short header.
        slots: of an AVI file, by its header.
        listed_slots: of an AVI file, up to the last one that the index lists.
    """

    def __init__(self, container: Any, stream: Any, head: bytes) -> None:
        name = container.format.name
        entries = [entry for entry in stream.index_entries if entry.size] if name.startswith(_INDEXED) else []
        self.rate = float(stream.average_rate or stream.guessed_rate or 0)
        self.tick = float(stream.time_base)
        self.coded = len(entries)
        self.hidden: int = sum(entry.is_discard for entry in entries)
        self.begin = float((stream.start_time or 0) * stream.time_base)
        self.seconds = _seconds(container, stream, self.begin)
        self.size: int = container.size
        self.is_cut = self.size < _size(head)
        self.is_contiguous: bool = name.startswith(_CONTIGUOUS)
        self.slots: int = stream.frames if name == "avi" else 0
        self.listed_slots: int = entries[-1].timestamp + 1 if name == "avi" and entries else 0

    @property
    def counts_frames(self) -> bool:
        """Whether the number of frames reveals missing ones; otherwise times are used."""
        return bool(self.coded or self.slots)

    @property
    def frames(self) -> int:
        """The estimated number of frames that will be shown; 0: the file declares nothing."""
        if self.slots and self.is_cut:
            return max(self.slots, self.coded)
        return self.coded - self.hidden or self.slots or round(self.seconds * self.rate)

    def shortfall(self, read: Read) -> str:
        """What is missing after all readable frames were read; empty: nothing, according to the file."""
        if read.packets < self.coded:
            return f"only {read.packets} of {self.coded} coded frames can be read"
        if self._lacks_slots(read):
            return _ends_early(read.slots * self.tick, self.slots * self.tick)
        if not self.counts_frames and read.packets:
            is_cut = self.is_cut or read.ends_in_packet
            unread = math.inf if is_cut else (self.size - read.place - _TAIL) * self.is_contiguous
            if read.missing(self.begin + self.seconds, self.rate, unread):
                return _ends_early(read.end - self.begin, self.seconds)
        return ""

    def _lacks_slots(self, read: Read) -> bool:
        """Whether an AVI file ends early, and not because its last slots are empty.

        Frames behind the last one listed are read when the index is gone or not whole.
        """
        return read.slots < self.slots and (self.is_cut or read.slots > self.listed_slots)


def _ends_early(end: float, seconds: float) -> str:
    return f"ends after {end:.2f} of {seconds:.2f} s"


def _size(head: bytes) -> int:
    """The size (bytes) that the header of an AVI or Matroska file declares; 0: none."""
    magic, length = _RIFF.unpack_from(head)
    if magic == b"RIFF":
        return _RIFF.size + int(length)
    begin = head.find(_SEGMENT) + len(_SEGMENT)
    # The first byte of a number has as many zeros in front as bytes follow.
    if begin < len(_SEGMENT) or (width := 9 - head[begin].bit_length()) > 8:
        return 0
    unknown = (1 << 7 * width) - 1
    length = int.from_bytes(head[begin : begin + width]) & unknown
    return 0 if length == unknown else begin + width + length


def _seconds(container: Any, stream: Any, begin: float) -> float:
    """The length of a stream that starts at ``begin`` s; Matroska and others declare when it ends."""
    if stream.duration:
        return float(stream.duration * stream.time_base)
    end = container.duration / av.time_base if container.duration and len(container.streams) == 1 else 0.0
    hours, _, rest = stream.metadata.get("DURATION", "").partition(":")  # Matroska
    minutes, _, seconds = rest.partition(":")
    with contextlib.suppress(ValueError):
        end = int(hours) * 3600 + int(minutes) * 60 + float(seconds)
    return end - begin if end > begin else end


class Coded(NamedTuple):
    """A frame as it stands in the file.

    Attributes:
        number: its place, behind all frames that it is predicted from.
        time: when it is shown, s.
        hidden: an edit list hides it; others may be predicted from it.
        refreshes: the file marks it as a place to begin at.
    """

    number: int
    time: float | None = None
    hidden: bool = False
    refreshes: bool = False

    def precedes(self, keyframe: Coded) -> bool:
        """Whether nothing that is shown after the keyframe is predicted from this frame."""
        shown_before = None not in (self.time, keyframe.time) and self.time < keyframe.time  # type: ignore[operator]
        return shown_before or self.number < keyframe.number


#: stands before the first frame
_START = Coded(-1)


@dataclass
class WholeFrames:
    """Iterate once to get the whole frames, in order of presentation.

    A frame is whole if the decoder finds no fault in it, nor in one before it in the file, back to the last
    keyframe. Frames that the decoder holds back by itself, until a picture is complete, are nobody's loss.

    Attributes:
        read: the coded frames.
        lost: frames that are left out.
        first_fault: and when it was; empty: there is none.
    """

    container: Any
    stream: Any
    declared: Declared
    read: Read = field(default_factory=Read)
    lost: int = 0
    first_fault: str = ""
    _faults: list[Coded] = field(default_factory=list)
    _awaited: list[int] = field(default_factory=list)
    _refresh: Coded = _START

    def left_out(self, given: int) -> int:
        """Frames that are left out, with those that the decoder drops after damage without a report."""
        return max(self.lost, self.read.packets - self.read.unseen - given) if self.lost else 0

    def __iter__(self) -> Iterator[Any]:
        for coded, frame in self._settled():
            if frame.key_frame or coded.refreshes:
                # Without keyframes, H.264 refreshes the picture part by part until the next refresh begins.
                whole_from = coded if frame.key_frame or not self._is_h264 else self._refresh
                self._faults = [fault for fault in self._faults if not fault.precedes(whole_from)]
                self._refresh = coded
            is_whole = all(fault.number > coded.number for fault in self._faults)
            if is_whole and not coded.hidden:
                yield frame
            self.lost += not is_whole and not coded.hidden

    def _settled(self) -> Iterator[tuple[Coded, Any]]:
        """Decoded frames, each when the faults of all before it in the file are known."""
        held: collections.deque[tuple[Coded, Any]] = collections.deque()
        for coded, frame in self._decoded():
            held.append((coded, frame))
            while held and not self._awaits_before(held[0][0].number):
                yield held.popleft()
        yield from held

    def _awaits_before(self, number: int) -> bool:
        while self._awaited and self._awaited[0] < self.read.packets - _HELD_BACK:
            self._awaited.pop(0)
        return bool(self._awaited) and self._awaited[0] < number

    def _decoded(self) -> Iterator[tuple[Coded, Any]]:
        """All frames that the decoder returns, in order of presentation."""
        packets, ahead = itertools.tee(self._packets())
        for packet, after_next in itertools.zip_longest(packets, itertools.islice(ahead, 2, None)):
            if packet.is_corrupt and not (after_next and after_next.is_keyframe):
                # FFmpeg marks the packet before the one that may be incomplete. Where a keyframe follows,
                # another recording may be joined, with counters of its own.
                self._fault(packet.opaque, "damaged packet")
            for frame in self._decode(packet):
                yield self._out(frame), frame
        for frame in self._decode(None):
            yield self._out(frame), frame

    def _out(self, frame: Any) -> Coded:
        """Find the coded frame that a frame was decoded from."""
        coded: Coded = frame.opaque
        if coded.number in self._awaited:
            self._awaited.remove(coded.number)
        if frame.is_corrupt:
            self._fault(coded, "damaged frame")
        return coded

    @property
    def _is_h264(self) -> bool:
        """This decoder gives no frame before the picture is complete."""
        return bool(self.stream.codec_context.name == "h264")

    def _packets(self) -> Iterator[Any]:
        """Coded frames in the file's order, each marked with its :class:`Coded`."""
        try:
            for packet in self.container.demux():
                if not packet.size:
                    continue
                self.read.move(packet)
                if packet.stream_index != self.stream.index:
                    continue
                time = None if packet.pts is None else packet.pts * self.declared.tick
                coded = Coded(self.read.packets, time, packet.is_discard, packet.is_keyframe)
                if not (coded.number or coded.refreshes or self._is_h264):
                    self._fault(_START, "no keyframe at the start")
                self._find_hole(packet, coded)
                self.read.add(packet, self.declared.tick)
                packet = _to_be_given(packet) if coded.hidden else packet
                packet.opaque = coded
                yield packet
        except (av.FFmpegError, OSError) as error:
            self._fault(Coded(self.read.packets), f"reading stopped: {error_text(error)}")
            self.lost += 1

    def _find_hole(self, packet: Any, coded: Coded) -> None:
        """Count the frames that should stand before this one, and could not be read."""
        if not self.declared.is_contiguous or packet.dts is None or not self.read.packets:
            return
        begin = packet.dts * self.declared.tick
        if missing := self.read.missing(begin, self.declared.rate, self.read.unread):
            self._fault(Coded(coded.number - 1), f"unreadable part before {begin:.2f} s")
            self.lost += missing

    def _decode(self, packet: Any) -> list[Any]:
        """The frames that are ready after this packet; after None: all that are left."""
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
                    self._fault(coded, error_text(error))
                    self.lost += not coded.hidden
                else:
                    self.read.unseen += 1
            return []

    def _fault(self, coded: Coded, fault: str) -> None:
        self._faults.append(coded)
        if not self.first_fault:
            self.first_fault = fault + (f" at {coded.time:.2f} s" if coded.time is not None else "")

    def _has_picture(self, packet: Any) -> bool:
        """Whether a packet that gives no frame should: cameras also write some that only describe it."""
        if packet.size < _SMALLEST:
            return False
        if not self._is_h264:
            return True
        try:
            packets = av.BitStreamFilterContext("h264_mp4toannexb", self.stream).filter(packet)
        except av.FFmpegError:
            return True
        units = re.findall(rb"\0\0\x01(.)", b"".join(map(bytes, packets)), re.DOTALL)
        return not units or min(unit[0] & 31 for unit in units) <= 5


def _to_be_given(packet: Any) -> Any:
    """A copy that the decoder gives out though an edit list hides it; else its faults would be hidden too."""
    copy = av.Packet(bytes(packet))
    copy.time_base, copy.pts, copy.dts = packet.time_base, packet.pts, packet.dts
    copy.is_keyframe, copy.is_corrupt = packet.is_keyframe, packet.is_corrupt
    return copy


def error_text(error: Exception) -> str:
    """What the system or FFmpeg says, without our own names."""
    return getattr(error, "strerror", None) or str(error)
