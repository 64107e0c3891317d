"""Compares what a file's header declares about a video stream with what could be read, to detect damage."""

from __future__ import annotations

import contextlib
import math
import struct
from dataclasses import dataclass
from typing import Any

import av

#: Containers whose index lists every coded frame.
_INDEXED = ("mov", "avi")
#: Containers in which packets follow each other directly, without counters or an index.
_CONTIGUOUS = ("matroska", "flv")
#: Cameras and editors drop a frame or two. Only a longer gap counts as damage.
_TOLERATED_FRAMES = 2
#: So many bytes between two packets may be headers.
_MAX_HEADER_BYTES = 64
#: So many bytes after the last packet may be an index and tags.
_MAX_TAIL_BYTES = 4096
_RIFF = struct.Struct("<4sI")
#: The id of the element that holds all of a Matroska file but a short header.
_MATROSKA_SEGMENT = bytes.fromhex("18538067")
#: In seconds. Encoders start the sound slightly before the picture, which nobody sees as a delay.
_NEGLIGIBLE_DELAY = 0.1
#: The number of bytes at the beginning of a file that :class:`Declared` needs.
HEAD_BYTES = 128


@dataclass
class Read:
    """Statistics of the packets of a video stream that have been read so far.

    Attributes:
        packets: the number of coded frames.
        unseen: how many of them are not shown, because an edit list hides them or they hold no picture.
        size: their total size in bytes.
        end: when the last one ends, in seconds.
        slots: the largest decoding timestamp plus one, which in AVI is the number of frame slots.
        place: the file offset at which the last packet of any stream ends.
        unread: the number of bytes since the last frame that belong to no packet.
        ends_in_packet: whether the last frame is incomplete.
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
        """Advance the file offset past a packet of any stream, and count the bytes skipped before it."""
        position = packet.pos or 0
        skipped = position - self.place
        if skipped > _MAX_HEADER_BYTES:
            self.unread += skipped
        self.place = position + packet.size

    def add(self, packet: Any, tick: float) -> None:
        """Count one more frame; its times are in units of ``tick`` s."""
        self.packets += 1
        self.unseen += packet.is_discard
        self.size += packet.size
        self.unread = 0
        self.ends_in_packet = packet.is_corrupt
        pts = packet.pts or 0
        dts = packet.dts or 0
        self.end = max(self.end, (max(pts, dts) + (packet.duration or 0)) * tick)
        self.slots = max(self.slots, dts + 1)

    def missing(self, until: float, rate: float, unread: float) -> int:
        """Estimate how many frames were lost between the last frame and a later time.

        A gap in time counts only if enough bytes were skipped. Otherwise the picture just stood still.

        Args:
            until: the later time, in seconds.
            rate: frames per second.
            unread: the number of bytes that were skipped in between.
        """
        frames = round((until - self.end) * rate)
        if frames <= _TOLERATED_FRAMES:
            return 0
        expected_bytes = frames * self.size / self.packets
        return frames if unread > expected_bytes / 4 else 0


class Declared:
    """The properties of a video stream according to its container.

    AVI has no timestamps: its frames are in slots of equal length. An empty slot repeats the last frame. The
    header counts it, but FFmpeg's index does not list it. The index is at the end of the file, so a truncated
    file has lost it.

    Args:
        container: PyAV's open container.
        stream: its video stream.
        head: the first :data:`HEAD_BYTES` of the file.
        counted: whether to count the frames in the index, which is slow for a long file.

    Attributes:
        has_times: whether the container has timestamps. A raw stream has none.
        restarts: whether timestamps may restart in the middle of the file.
        rate: frames per second.
        tick: the unit of the timestamps in seconds. In AVI it is the length of a slot.
        coded: the number of coded frames in the index, or 0 without an index.
        hidden: how many of them an edit list hides.
        begin: when the stream begins, in seconds.
        delay: the seconds by which the picture begins after the sound.
        origin: the :meth:`stamp` at which a player shows 0 s, or None for that of the first frame.
        seconds: the stream's duration, or 0 if unknown.
        size: the file's size in bytes.
        is_cut: whether an AVI or Matroska file is shorter than its header says.
        is_contiguous: whether every byte belongs to a packet or a short header.
        slots: the number of slots in an AVI file according to its header.
        listed_slots: the number of slots up to the last one in the index.
    """

    def __init__(self, container: Any, stream: Any, head: bytes, counted: bool = True) -> None:
        name = container.format.name
        listed = stream.index_entries if counted and name.startswith(_INDEXED) else []
        entries = [entry for entry in listed if entry.size]
        flags = av.format.Flags(container.format.flags)
        self.has_times = av.format.Flags.no_timestamps not in flags
        self.restarts = av.format.Flags.ts_discont in flags
        # FFmpeg gives every raw stream 25 frames/s, whatever the codec's own header says.
        coded_rate = None if self.has_times else stream.codec_context.framerate
        self.rate = float(coded_rate or stream.average_rate or stream.guessed_rate or 0)
        self.tick = float(stream.time_base)
        self.coded = len(entries)
        self.hidden: int = sum(entry.is_discard for entry in entries)
        self.begin = float((stream.start_time or 0) * stream.time_base)
        self.is_avi: bool = name == "avi"
        has_start_time = not self.is_avi and stream.start_time is not None
        self.delay = _delay(container, self.begin) if has_start_time else 0.0
        self.origin = self.begin - self.delay if has_start_time else None
        self.seconds = _declared_seconds(container, stream, self.begin)
        self.size = known_size(container)
        self.is_cut = self.size < _declared_size(head)
        self.is_contiguous: bool = name.startswith(_CONTIGUOUS)
        self.slots: int = stream.frames if self.is_avi else 0
        self.listed_slots: int = entries[-1].timestamp + 1 if self.is_avi and entries else 0

    def stamp(self, frame: Any) -> float | None:
        """Return the timestamp of a frame or packet in seconds. In AVI it is that of its slot."""
        ticks = frame.dts if self.is_avi else frame.pts
        return None if ticks is None else ticks * self.tick

    @property
    def counts_frames(self) -> bool:
        """Whether the number of frames reveals missing ones; otherwise times are used."""
        return bool(self.coded or self.slots)

    @property
    def frames(self) -> int:
        """The estimated number of frames that will be shown, or 0 if the file declares nothing."""
        if self.slots and self.is_cut:
            return max(self.slots, self.coded)
        return self.coded - self.hidden or self.slots or round(self.seconds * self.rate)

    def shortfall(self, read: Read) -> str:
        """Describe what is missing once the file has been read. Return an empty string if nothing is."""
        if read.packets < self.coded:
            return f"only {read.packets} of {self.coded} coded frames can be read"
        if self._lacks_slots(read):
            return _ends_early(read.slots * self.tick, self.slots * self.tick)
        if not self.counts_frames and read.packets:
            if self.is_cut or read.ends_in_packet:
                unread = math.inf
            elif self.is_contiguous:
                unread = self.size - read.place - _MAX_TAIL_BYTES
            else:
                unread = 0
            if read.missing(self.begin + self.seconds, self.rate, unread):
                return _ends_early(read.end - self.begin, self.seconds)
        return ""

    def _lacks_slots(self, read: Read) -> bool:
        """Return whether an AVI file ends early, and not merely with empty slots.

        If frames were read beyond the last listed one, the index is missing or incomplete.
        """
        return read.slots < self.slots and (self.is_cut or read.slots > self.listed_slots)


def known_size(container: Any) -> int:
    """Return the bytes of a container's input, or a negative number if they are unknown."""
    size: int | None = container.size  # None since PyAV 18.1.1, and negative before
    return -1 if size is None else size


def _delay(container: Any, begin: float) -> float:
    delay = 0.0 if container.start_time is None else begin - float(container.start_time / av.time_base)
    return delay if delay > _NEGLIGIBLE_DELAY else 0.0


def _ends_early(end: float, seconds: float) -> str:
    return f"ends after {end:.2f} of {seconds:.2f} s"


def _declared_size(head: bytes) -> int:
    """Return the file size in bytes that an AVI or Matroska header declares, or 0."""
    magic, length = _RIFF.unpack_from(head)
    if magic == b"RIFF":
        return _RIFF.size + int(length)
    begin = head.find(_MATROSKA_SEGMENT) + len(_MATROSKA_SEGMENT)
    if begin < len(_MATROSKA_SEGMENT):
        return 0
    # The first byte of an EBML number has one leading zero for each byte that follows.
    width = 9 - head[begin].bit_length()
    if width > 8:
        return 0
    unknown = (1 << 7 * width) - 1
    length = int.from_bytes(head[begin : begin + width]) & unknown
    return 0 if length == unknown else begin + width + length


def _declared_seconds(container: Any, stream: Any, begin: float) -> float:
    """Return the duration of a stream that starts at ``begin`` s. Some containers only declare its end."""
    if stream.duration:
        return float(stream.duration * stream.time_base)
    end = container.duration / av.time_base if container.duration and len(container.streams) == 1 else 0.0
    hours, _, rest = stream.metadata.get("DURATION", "").partition(":")  # Matroska
    minutes, _, seconds = rest.partition(":")
    with contextlib.suppress(ValueError):
        end = int(hours) * 3600 + int(minutes) * 60 + float(seconds)
    return end - begin if end > begin else end
