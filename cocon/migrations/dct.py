"""Decodes the codec ``dct``, in which earlier releases could store rgb. Nothing writes it.

The image is that of baseline JPEG (ITU-T T.81, JFIF), in 45 % more bytes:

1. Y, Cb and Cr of ITU-R BT.601 in full range; Cb and Cr at half the width and height, rounded up.
2. Each plane in blocks of 8 x 8 pixels, row by row, padded at the right and lower edge by replication.
3. The orthonormal cosine transform of the samples minus 128.
4. Division by the tables of annex K, scaled by the quality as in libjpeg (below 50: 5000 / quality, else
   200 - 2 * quality percent, rounded down, then (entry * percent + 50) // 100, from 1 to 255).

The coefficients are ordered by frequency, 8 * vertical + horizontal, then by plane (Y, Cb, Cr) and block.
Those of frequency 0 are differences from the previous block of the plane. The header, which
``docs/outputs.md`` describes, is followed by the number of coefficients outside -127 to 127 (uint32),
the position (uint32) and value (int16) of each of them, and one LZ4 block of all coefficients as int8, with 0
for those listed. Cb and Cr are upsampled as in libjpeg: in each direction 3/4 of the nearer and 1/4 of the
farther sample.

Encoders were trained on these very pixels, so the order of the sums and every rounding have to stay.
"""

import math
from collections.abc import Iterable
from functools import cache

import lz4.block
import numpy as np
from numba import njit

_ANNEX_K_LUMA = """
    16 11 10 16  24  40  51  61   12 12 14 19  26  58  60  55   14 13 16 24  40  57  69  56
    14 17 22 29  51  87  80  62   18 22 37 56  68 109 103  77   24 35 55 64  81 104 113  92
    49 64 78 87 103 121 120 101   72 92 95 98 112 100 103  99"""
_ANNEX_K_CHROMA = """
    17 18 24 47 99 99 99 99   18 21 26 66 99 99 99 99   24 26 56 99 99 99 99 99
    47 66 99 99 99 99 99 99   99 99 99 99 99 99 99 99   99 99 99 99 99 99 99 99
    99 99 99 99 99 99 99 99   99 99 99 99 99 99 99 99"""
#: A coefficient that needs more than 8 bits.
_WIDE = np.dtype([("index", "<u4"), ("value", "<i2")])

_kernel = njit(cache=True, nogil=True, fastmath=True)
_f4 = np.float32
_i2 = np.int16
_C1, _C2, _C3, _C5, _C6, _C7 = (_f4(math.cos(k * math.pi / 16)) for k in (1, 2, 3, 5, 6, 7))
#: Red from Cr, green from Cb and Cr, blue from Cb (JFIF, ITU-R BT.601).
_RED_V = _f4(1.402)
_GREEN_U = _f4(-0.344136)
_GREEN_V = _f4(-0.714136)
_BLUE_U = _f4(1.772)


def decode(bodies: Iterable[bytes], quality: int, out_THW3: np.ndarray) -> None:
    """Decode frames into a ``uint8`` array.

    Args:
        bodies: the encoded frames, without their headers.
        quality: the JPEG quality that they were stored with.
        out_THW3: receives the RGB pixels.

    Raises:
        ValueError, LZ4BlockError: a frame is damaged.
    """
    _, height, width, channels = out_THW3.shape
    if channels != 3:
        raise ValueError(f"a dct frame has 3 channels, not {channels}")
    blocks = math.ceil(height / 8) * math.ceil(width / 8) + 2 * math.ceil(height / 16) * math.ceil(width / 16)
    for body, out_HW3 in zip(bodies, out_THW3, strict=True):
        wide = np.frombuffer(body, _WIDE, int.from_bytes(body[:4], "little"), 4)
        narrow = np.frombuffer(lz4.block.decompress(body[4 + wide.nbytes :], 64 * blocks), np.int8)
        values_KB = narrow.reshape(64, blocks).astype(np.float32)
        try:
            values_KB.put(wide["index"], wide["value"])
        except IndexError as error:
            raise ValueError("a coefficient is outside the frame") from error
        _picture(values_KB, _scales(quality), out_HW3)


def quantisation(quality: int) -> np.ndarray:
    """Return the luma and chroma quantisation steps for a JPEG quality of 1 to 100; ``float32`` (2, 64).

    Column 8 v + u belongs to the vertical frequency v and the horizontal frequency u.
    """
    if not 1 <= quality <= 100:
        raise ValueError(f"quality must be from 1 to 100, not {quality}")
    percent = 5000 // quality if quality < 50 else 200 - 2 * quality
    tables = np.array([_ANNEX_K_LUMA.split(), _ANNEX_K_CHROMA.split()], int)
    return ((tables * percent + 50) // 100).clip(1, 255).astype(np.float32)


@cache
def _scales(quality: int) -> np.ndarray:
    """Return each coefficient's factor, its quantisation step times the norm of its cosine; (2, 64)."""
    norm_8 = np.full(8, 0.5)
    norm_8[[0, 4]] = math.sqrt(1 / 8)  # frequency 4 has cos(pi / 4) in it
    return (quantisation(quality) * np.outer(norm_8, norm_8).reshape(-1)).astype(np.float32)


@_kernel
def _picture(values_KB: np.ndarray, scales_2K: np.ndarray, out_HW3: np.ndarray) -> None:
    """Convert the K = 64 coefficients of all B blocks of Y, Cb and Cr to an RGB picture.

    The contribution of chroma to each colour is linear, so it is computed at half resolution, in units of
    1/32. It is then upsampled horizontally and vertically, with 3/4 of the nearer sample and 1/4 of the
    farther.
    """
    height, width, _ = out_HW3.shape
    half_height = (height + 1) // 2
    half_width = (width + 1) // 2
    luma_HW, end = _plane(values_KB, 0, scales_2K[0], height, width)
    blue_YX, end = _plane(values_KB, end, scales_2K[1], half_height, half_width)
    red_YX, end = _plane(values_KB, end, scales_2K[1], half_height, half_width)
    add_Y3W = np.empty((half_height, 3, 2 * half_width), np.int16)
    half_3X = np.empty((3, half_width + 2), np.int16)  # with both edges repeated
    for y in range(half_height):
        for x in range(half_width):  # + 8192.5 - 8192 rounds, because a positive number is cut off
            u = _f4(32) * (_f4(blue_YX[y, x]) - _f4(128))
            v = _f4(32) * (_f4(red_YX[y, x]) - _f4(128))
            half_3X[0, x + 1] = _i2(_RED_V * v + _f4(8192.5)) - 8192
            half_3X[1, x + 1] = _i2(_GREEN_U * u + _GREEN_V * v + _f4(8192.5)) - 8192
            half_3X[2, x + 1] = _i2(_BLUE_U * u + _f4(8192.5)) - 8192
        for c in range(3):
            half_3X[c, 0] = half_3X[c, 1]
            half_3X[c, -1] = half_3X[c, -2]
            for x in range(half_width):
                add_Y3W[y, c, 2 * x] = _i2(3 * half_3X[c, x + 1] + half_3X[c, x] + 2) >> 2
                add_Y3W[y, c, 2 * x + 1] = _i2(3 * half_3X[c, x + 1] + half_3X[c, x + 2] + 2) >> 2
    for y in range(height):
        near_3W = add_Y3W[y // 2]
        far_3W = add_Y3W[min(max(y // 2 - 1 + 2 * (y % 2), 0), half_height - 1)]
        out_X = out_HW3[y].reshape(-1)
        for x in range(width):
            for c in range(3):
                level = _i2(luma_HW[y, x] + (_i2(3 * near_3W[c, x] + far_3W[c, x] + 64) >> 7))
                out_X[3 * x + c] = min(max(level, _i2(0)), _i2(255))


@_kernel
def _plane(
    values_KB: np.ndarray, first: int, scale_K: np.ndarray, height: int, width: int
) -> tuple[np.ndarray, int]:
    """Decode the plane that begins at block ``first``; return its padded pixels and the next block."""
    down = (height + 7) // 8
    across = (width + 7) // 8
    end = first + down * across
    unscaled_8 = np.ones(8, np.float32)
    blocks_KB = np.ascontiguousarray(values_KB[:, first:end])
    for b in range(1, down * across):  # frequency 0 is stored as differences
        blocks_KB[0, b] += blocks_KB[0, b - 1]
    for u in range(8):
        _transform(blocks_KB[u:], 8, scale_K[u::8])
    for y in range(8):
        _transform(blocks_KB[8 * y :], 1, unscaled_8)
    pixels_KB = np.minimum(np.maximum(blocks_KB + _f4(128.5), _f4(0)), _f4(255)).astype(np.uint8)
    plane = np.empty((down, 8, across, 8), np.uint8)
    for row, y in np.ndindex(down, 8):
        for column in range(across):
            for x in range(8):
                plane[row, y, column, x] = pixels_KB[8 * y + x, row * across + column]
    return plane.reshape(8 * down, -1), end


@_kernel
def _transform(lines_KB: np.ndarray, step: int, scale_8: np.ndarray) -> None:
    """Apply the inverse cosine transform in place to eight rows that are ``step`` apart.

    The sum over cosines is split into even and odd frequencies, which have the same values, and opposite
    values, in the second half of the samples.
    """
    s0, s1, s2, s3, s4, s5, s6, s7 = scale_8
    v0 = lines_KB[0]
    v1 = lines_KB[step]
    v2 = lines_KB[2 * step]
    v3 = lines_KB[3 * step]
    v4 = lines_KB[4 * step]
    v5 = lines_KB[5 * step]
    v6 = lines_KB[6 * step]
    v7 = lines_KB[7 * step]
    for b in range(len(v0)):
        f0 = v0[b] * s0
        f1 = v1[b] * s1
        f2 = v2[b] * s2
        f3 = v3[b] * s3
        f4 = v4[b] * s4
        f5 = v5[b] * s5
        f6 = v6[b] * s6
        f7 = v7[b] * s7
        outer = f2 * _C2 + f6 * _C6
        inner = f2 * _C6 - f6 * _C2
        even0 = f0 + f4 + outer
        even3 = f0 + f4 - outer
        even1 = f0 - f4 + inner
        even2 = f0 - f4 - inner
        odd0 = _C1 * f1 + _C3 * f3 + _C5 * f5 + _C7 * f7
        odd1 = _C3 * f1 - _C7 * f3 - _C1 * f5 - _C5 * f7
        odd2 = _C5 * f1 - _C1 * f3 + _C7 * f5 + _C3 * f7
        odd3 = _C7 * f1 - _C5 * f3 + _C3 * f5 - _C1 * f7
        v0[b] = even0 + odd0
        v1[b] = even1 + odd1
        v2[b] = even2 + odd2
        v3[b] = even3 + odd3
        v7[b] = even0 - odd0
        v6[b] = even1 - odd1
        v5[b] = even2 - odd2
        v4[b] = even3 - odd3
