"""Converts decoded frames to upright 8-bit RGB pictures and, on request, corrects them as a player does."""

from __future__ import annotations

import functools
import struct
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

import av
import numpy as np
from av.sidedata.sidedata import SideDataContainer, Type
from av.video.reformatter import VideoReformatter

from cocon.video.reading import current_reading

#: Transfer characteristics and colour primaries, as ITU-T H.273 numbers them.
_PQ = 16
_HLG = 18
_BT709 = 1
#: In cd/m²: the HDR level that becomes SDR white (ITU-R BT.2408), and the peak of an HLG display.
_WHITE = 203.0
_HLG_PEAK = 1000.0
#: Light above this share of white is compressed.
_KNEE = 0.6
_LUMINANCE = np.array([0.2627, 0.6780, 0.0593], np.float32)
#: Converts linear light from BT.2020 to BT.709 primaries (ITU-R BT.2087).
_TO_BT709 = np.array(
    [[1.6605, -0.5876, -0.0728], [-0.1246, 1.1329, -0.0083], [-0.0182, -0.1006, 1.1187]], np.float32
)
#: A pixel aspect ratio below the first limit counts as square. Above the second, the header is wrong.
_NEARLY_SQUARE = 1.02
_WIDEST = 4.0
MAX_16_BIT = 65535


class Converter:
    """Converts the frames of one video.

    Args:
        aspect: width of a pixel over its height.
        as_displayed: tone-map HDR, stretch pixels that are not square, and scale grey of more than 8 bit.
        levels: gives the video's :func:`grey_levels`.

    Attributes:
        unlike_display: what ``as_displayed`` changes, or would change, in the frames so far.
    """

    def __init__(self, aspect: float, as_displayed: bool, levels: Callable[[], tuple[float, float]]) -> None:
        self._aspect = aspect if _NEARLY_SQUARE < max(aspect, 1 / aspect) <= _WIDEST else 1.0
        self._as_displayed = as_displayed
        self._levels = functools.cache(levels)
        self._common_levels = current_reading().levels
        self._reformatter = VideoReformatter()
        self._last: av.VideoFrame | None = None
        self.unlike_display = {"pixels that are not square"} if self._aspect != 1 else set()

    def shown(self, size: tuple[int, int]) -> tuple[int, int]:
        """Return the displayed width and height for a coded size, before any rotation."""
        width, height = size
        if self._as_displayed:  # nothing shrinks
            return round(width * max(1, self._aspect)), round(height / min(1, self._aspect))
        return size

    def __call__(self, frame: Any, size: tuple[int, int]) -> np.ndarray:
        """Convert a frame to ``uint8`` (height, width, 3) at this width and height, without rotating it."""
        reformat = functools.partial(self._reformatter.reformat, frame, *size, threads=1)
        if frame.color_trc in (_PQ, _HLG):
            self.unlike_display.add("HDR")
            if self._as_displayed:
                signal = reformat(format="rgb48le").to_ndarray()
                return tone_mapped(signal, frame.color_trc, frame.color_primaries)
        elif self._common_levels and is_deep_grey(frame.format):
            return _scaled_grey(reformat(format="gray16le").to_ndarray(), *self._common_levels)
        elif is_deep_grey(frame.format) and self._levels() != (0, MAX_16_BIT):
            self.unlike_display.add("grey of more than 8 bit and little contrast")
            if self._as_displayed:
                return _scaled_grey(reformat(format="gray16le").to_ndarray(), *self._levels())
        # Keeping the last frame alive stops the allocator from returning its memory to the system every time.
        self._last = reformat(format="rgb24")
        return self._last.to_ndarray()


def _scaled_grey(grey_HW: np.ndarray, black: float, white: float) -> np.ndarray:
    scaled_HW = (grey_HW.astype(np.float32) - black) * (255 / (white - black))
    return np.asarray(np.rint(scaled_HW.clip(0, 255)), np.uint8)[..., None].repeat(3, axis=2)


def is_deep_grey(layout: Any) -> bool:
    """Return whether a pixel format of PyAV is grey of more than 8 bit."""
    return bool(layout.name.startswith("gray") and layout.bits_per_pixel > 8)


def grey_levels(frames: Iterable[Any]) -> tuple[float, float]:
    """Return the 16-bit levels to map to black and white, or the full range if half of it is used.

    The darkest and brightest 0.1 % of each frame are ignored, since sensors have dead pixels.
    """
    ranges = np.array([np.percentile(frame.to_ndarray(format="gray16le"), [0.1, 99.9]) for frame in frames])
    if ranges.size:
        low = float(ranges.min())
        high = float(ranges.max())
        if high - low < MAX_16_BIT / 2:
            return low, max(high, low + 64)
    return 0, MAX_16_BIT


@functools.cache
def _linear_light_table(transfer: int) -> np.ndarray:
    """Return the linear light of each 16-bit level, by ITU-R BT.2100.

    For PQ it is display light in units of white, and for HLG it is scene light.
    """
    level = np.arange(MAX_16_BIT + 1) / MAX_16_BIT
    if transfer == _HLG:
        light = np.where(
            level <= 0.5, level**2 / 3, (np.exp((level - 0.55991073) / 0.17883277) + 0.28466892) / 12
        )
    else:
        root = level ** (1 / 78.84375)
        light = (
            ((root - 0.8359375).clip(0) / (18.8515625 - 18.6875 * root)) ** (1 / 0.1593017578125)
            * 1e4
            / _WHITE
        )
    return np.asarray(light, np.float32)


def tone_mapped(signal_HW3: np.ndarray, transfer: int, primaries: int) -> np.ndarray:
    """Convert an HDR picture to ``uint8`` SDR (BT.709), with one fixed curve for all frames.

    Args:
        signal_HW3: ``uint16`` RGB.
        transfer: the H.273 number of its transfer function, PQ or HLG.
        primaries: the H.273 number of its colour primaries.
    """
    light = _linear_light_table(transfer)[signal_HW3]
    if transfer == _HLG:
        light *= (_HLG_PEAK / _WHITE * np.einsum("hwc,c->hw", light, _LUMINANCE) ** 0.2)[..., None]
    if primaries != _BT709:
        light = (light @ _TO_BT709.T).clip(0)
    # The brightest channel decides for all three, which keeps the hue.
    peak = np.maximum(functools.reduce(np.maximum, light.transpose(2, 0, 1)), _KNEE)
    compressed_peak = _KNEE + (1 - _KNEE) * (peak - _KNEE) / (peak + 1 - 2 * _KNEE)
    light *= (compressed_peak / peak)[..., None]
    return np.asarray(np.rint(255 * light ** (1 / 2.4)), np.uint8)


class Turn(NamedTuple):
    """The steps that make a picture upright: swap its axes, reverse its rows, reverse its columns."""

    transposed: bool = False
    upside_down: bool = False
    mirrored: bool = False

    def apply(self, picture: np.ndarray) -> np.ndarray:
        """Return the upright picture as a contiguous array."""
        if self.transposed:
            picture = picture.swapaxes(0, 1)
        if self.upside_down:
            picture = picture[::-1]
        if self.mirrored:
            picture = picture[:, ::-1]
        return np.ascontiguousarray(picture)


_UPRIGHT = Turn()


def turn_of(frame: Any) -> Turn:
    """Return the quarter turns and mirroring that a frame's display matrix asks for."""
    try:
        # frame.side_data would make a cycle, and the frame's memory would wait for the garbage collector.
        side_data = SideDataContainer(frame)  # type: ignore[call-arg]
        if side_data and (matrix := side_data.get(Type.DISPLAYMATRIX)) is not None:
            # A pixel at (x, y) is shown at (a x + c y, b x + d y).
            a, b, _, c, d = struct.unpack_from("=5i", bytes(matrix))
            is_transposed = abs(a) + abs(d) < abs(b) + abs(c)
            return Turn(True, b < 0, c < 0) if is_transposed else Turn(False, d < 0, a < 0)
    except ValueError:
        # Before 18.1.1, PyAV lists no side data if it does not know one kind, such as EXIF.
        quarters = round(frame.rotation / 90) % 4
        return Turn(quarters in (1, 3), quarters in (1, 2), quarters in (2, 3))
    return _UPRIGHT
