"""Parses H.264 packets for what FFmpeg does not report: IDR frames and completed intra refreshes."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

_START_CODE = re.compile(rb"\0\0\x01(?=.)", re.DOTALL)
#: The fields in the first byte of a NAL unit.
_TYPE_BITS = 0b0001_1111
_REFERENCE_BITS = 0b0110_0000
#: Types of NAL units.
_SLICES = range(1, 6)
_IDR = 5
_SEI = 6
#: A type of SEI message.
_RECOVERY_POINT = 6


class Refreshes:
    """Follows intra refresh, which renews the picture part by part (ITU-T H.264, D.2.8).

    A recovery point says after how many reference frames nothing depends on what came before it.
    """

    def __init__(self, extradata: bytes | None) -> None:
        self._length_bytes = 0
        if extradata and len(extradata) > 4 and extradata[0] == 1:  # an avcC record, as in MP4
            self._length_bytes = (extradata[4] & 3) + 1
        self._references = 0
        # For each refresh: the count of reference frames at which it is due, and its first packet.
        self._pending: list[tuple[int, int]] = []

    def completed(self, packet: Any, number: int) -> int:
        """If this packet completes a refresh, return the number of the packet that began it, or else -1."""
        if not (self._pending or packet.is_keyframe):
            return -1
        for unit in _nal_units(bytes(packet), self._length_bytes):
            unit_type = unit[0] & _TYPE_BITS
            if unit_type == _SEI and (frames := _recovery_frames(unit)):
                self._pending.append((self._references + frames, number))
            elif unit_type in _SLICES:
                if not unit[0] & _REFERENCE_BITS:  # only reference frames are counted
                    break
                done = [begun for due, begun in self._pending if due <= self._references]
                self._pending = [(due, begun) for due, begun in self._pending if due > self._references]
                self._references += 1
                return max(done, default=-1)
        return -1


def is_idr(packet: Any) -> bool:
    """Return whether a raw stream's packet is an IDR frame, before which no later frame is shown."""
    kinds = (unit[0] & _TYPE_BITS for unit in _nal_units(bytes(packet), 0))
    return next((kind for kind in kinds if kind in _SLICES), None) == _IDR


def _nal_units(data: bytes, length_bytes: int) -> Iterator[memoryview]:
    """Yield the NAL units of a packet. Each follows its length or, if that has 0 bytes, a start code."""
    if not length_bytes:
        yield from (memoryview(data)[code.end() :] for code in _START_CODE.finditer(data))
        return
    offset = length_bytes
    while offset < len(data) and (length := int.from_bytes(data[offset - length_bytes : offset])):
        yield memoryview(data)[offset : offset + length]
        offset += length + length_bytes


def _recovery_frames(unit: memoryview) -> int:
    """Return ``recovery_frame_cnt`` of an SEI unit that promises an exact picture, and otherwise 0."""
    # 256 bytes suffice, since only the short messages on buffering and timing precede it.
    data = bytes(unit[1:256]).partition(b"\0\0\1")[0].replace(b"\0\0\3", b"\0\0")
    while len(data) > 2 and 255 not in data[:2]:
        kind, size = data[:2]
        payload = data[2 : 2 + size]
        data = data[2 + size :]
        if kind == _RECOVERY_POINT:
            bits = "".join(f"{byte:08b}" for byte in payload)
            end = 2 * bits.find("1") + 1  # an exponential Golomb code, and then exact_match_flag
            return int(bits[:end], 2) - 1 if end > 0 and bits[end : end + 1] == "1" else 0
    return 0
