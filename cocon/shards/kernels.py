"""The inner loops of the reader, compiled by numba; they release the GIL and use one thread.

This module is imported at the first frame that needs it, because numba takes half a second to import.
"""

from __future__ import annotations

import math

import numpy as np
from numba import njit

kernel = njit(cache=True, nogil=True, error_model="numpy")

_f4, _i2 = np.float32, np.int16
_C1, _C2, _C3, _C5, _C6, _C7 = (_f4(math.cos(k * math.pi / 16)) for k in (1, 2, 3, 5, 6, 7))

#: red from Cr, green from Cb and Cr, blue from Cb (JFIF, ITU-R BT.601)
_RED_V, _GREEN_U, _GREEN_V, _BLUE_U = _f4(1.402), _f4(-0.344136), _f4(-0.714136), _f4(1.772)


@kernel
def integrate(difference_N: np.ndarray, out_HX: np.ndarray) -> None:
    """Each row becomes the sum of the rows of differences down to it, modulo 256; both ``uint8``."""
    height, width = out_HX.shape
    total_X = np.zeros(width, np.uint8)
    for y in range(height):
        source_X, out_X = difference_N[y * width : (y + 1) * width], out_HX[y]
        for x in range(width):
            value = np.uint8(total_X[x] + source_X[x])
            total_X[x] = value
            out_X[x] = value


@kernel
def draw_gaussians(points_NJ3: np.ndarray, first_T: np.ndarray, sigma: float, out_THWJ: np.ndarray) -> None:
    """Draw persons ``first_T[t]`` to ``first_T[t + 1]`` into frame t, see :mod:`cocon.shards.codecs`."""
    frames, height, width, joints = out_THWJ.shape
    scale = _f4(-0.5 / (sigma * sigma))
    radius = math.ceil(sigma * math.sqrt(2 * math.log(510.0)))  # 255 exp(-r^2 / 2 sigma^2) = .5
    across = np.empty(2 * radius + 1, np.float32)
    for t in range(frames):
        for n in range(first_T[t], first_T[t + 1]):
            for j in range(joints):
                peak = _f4(255) * min(max(points_NJ3[n, j, 2], _f4(0)), _f4(1))
                x = points_NJ3[n, j, 0] * width - _f4(0.5)
                y = points_NJ3[n, j, 1] * height - _f4(0.5)
                near = -radius - 1 < x < width + radius and -radius - 1 < y < height + radius
                if not (peak > 0 and near):  # false for NaN, too
                    continue
                column, row = round(x), round(y)
                for k in range(2 * radius + 1):
                    distance = _f4(column - radius + k) - x
                    across[k] = math.exp(scale * distance * distance)
                for v in range(max(0, row - radius), min(height, row + radius + 1)):
                    distance = _f4(v) - y
                    down = peak * _f4(math.exp(scale * distance * distance))
                    for u in range(max(0, column - radius), min(width, column + radius + 1)):
                        value = np.uint8(down * across[u - column + radius] + _f4(0.5))
                        out_THWJ[t, v, u, j] = max(out_THWJ[t, v, u, j], value)


@kernel
def decode_dct(values_VUB: np.ndarray, scales_2VU: np.ndarray, out_HW3: np.ndarray) -> None:
    """Coefficients to a picture.

    Args:
        values_VUB: ``int16`` by vertical frequency, horizontal frequency and block. Blocks of Y, Cb, Cr
            follow each other, frequency 0 as differences from the block before; these are added up in place.
        scales_2VU: ``float32``, what coefficients of luma and chroma are multiplied with; one of
            frequency 0 or 4 then counts 1 / sqrt(8), the others 1 / 2, per direction.
        out_HW3: ``uint8``, written.
    """
    height, width, _ = out_HW3.shape
    planes, first = [], 0
    for table, side in ((0, 8), (1, 16), (1, 16)):
        down, across = -(-height // side), -(-width // side)
        planes.append(_plane(values_VUB, first, down, across, scales_2VU[table]))
        first += down * across
    _ycc_to_rgb(planes[0], planes[1], planes[2], out_HW3)


@njit(nogil=True, fastmath=True)
def _plane(values_VUB: np.ndarray, first: int, down: int, across: int, scale_VU: np.ndarray) -> np.ndarray:
    """The inverse cosine transform of the blocks from ``first`` on; ``uint8`` (8 down, 8 across)."""
    blocks = down * across
    for b in range(first + 1, first + blocks):
        values_VUB[0, 0, b] += values_VUB[0, 0, b - 1]
    lines_YXB = np.empty((8, 8, blocks), np.float32)
    for u in range(8):
        s0, s1, s2, s3, s4, s5, s6, s7 = scale_VU[:, u]
        for b in range(blocks):
            v0, v1, v2, v3, v4, v5, v6, v7 = values_VUB[:, u, first + b]
            samples = _samples((v0 * s0, v1 * s1, v2 * s2, v3 * s3, v4 * s4, v5 * s5, v6 * s6, v7 * s7))
            for y in range(8):
                lines_YXB[y, u, b] = samples[y]
    for y in range(8):
        for b in range(blocks):
            samples = _samples(lines_YXB[y, :, b])
            for x in range(8):
                lines_YXB[y, x, b] = samples[x]
    # Rounded in a loop of its own: within the sums, fastmath would add 128.5 earlier, which changes pixels.
    plane_HW = np.empty((8 * down, 8 * across), np.uint8)
    for y in range(8 * down):
        row_XB = lines_YXB[y % 8, :, y // 8 * across :]
        for b in range(across):
            for x in range(8):
                plane_HW[y, 8 * b + x] = min(max(int(row_XB[x, b] + _f4(128.5)), 0), 255)
    return plane_HW


@njit(nogil=True, fastmath=True, inline="always")
def _samples(f: np.ndarray | tuple[np.float32, ...]) -> tuple[np.float32, ...]:
    """The one-dimensional transform of eight scaled coefficients.

    The sum over cosines is split into even and odd frequencies, which have the same values, and opposite
    values, in the second half of the samples.
    """
    outer, inner = f[2] * _C2 + f[6] * _C6, f[2] * _C6 - f[6] * _C2
    e0, e3 = f[0] + f[4] + outer, f[0] + f[4] - outer
    e1, e2 = f[0] - f[4] + inner, f[0] - f[4] - inner
    o0 = _C1 * f[1] + _C3 * f[3] + _C5 * f[5] + _C7 * f[7]
    o1 = _C3 * f[1] - _C7 * f[3] - _C1 * f[5] - _C5 * f[7]
    o2 = _C5 * f[1] - _C1 * f[3] + _C7 * f[5] + _C3 * f[7]
    o3 = _C7 * f[1] - _C5 * f[3] + _C3 * f[5] - _C1 * f[7]
    return e0 + o0, e1 + o1, e2 + o2, e3 + o3, e3 - o3, e2 - o2, e1 - o1, e0 - o0


@njit(nogil=True, fastmath=True)
def _ycc_to_rgb(luma_HW: np.ndarray, blue_YX: np.ndarray, red_YX: np.ndarray, out_HW3: np.ndarray) -> None:
    """Y, Cb and Cr to red, green and blue, all ``uint8``; Cb and Cr have half the resolution.

    What chroma adds to luma is linear in it, so it is found at half the resolution and then doubled, first
    across, then down: 3/4 of the nearer sample and 1/4 of the farther one. It counts 32nds.
    + 8192.5 - 8192 rounds, because a positive number is cut off.
    """
    height, width, _ = out_HW3.shape
    half_height, half_width = (height + 1) // 2, (width + 1) // 2
    half_3X, add_Y3W = np.empty((3, half_width), np.int16), np.empty((half_height, 3, width), np.int16)
    for y in range(half_height):
        for x in range(half_width):
            u, v = _f4(32) * (_f4(blue_YX[y, x]) - _f4(128)), _f4(32) * (_f4(red_YX[y, x]) - _f4(128))
            half_3X[0, x] = _i2(_RED_V * v + _f4(8192.5)) - 8192
            half_3X[1, x] = _i2(_GREEN_U * u + _GREEN_V * v + _f4(8192.5)) - 8192
            half_3X[2, x] = _i2(_BLUE_U * u + _f4(8192.5)) - 8192
        for x in range(width):
            far = _farther(x, half_width)
            for c in range(3):
                add_Y3W[y, c, x] = (3 * half_3X[c, x // 2] + half_3X[c, far] + 2) >> 2
    for y in range(height):
        near_3W, far_3W, out_X = add_Y3W[y // 2], add_Y3W[_farther(y, half_height)], out_HW3[y].reshape(-1)
        for x in range(width):
            for c in range(3):
                level = _i2(luma_HW[y, x] + (_i2(3 * near_3W[c, x] + far_3W[c, x] + 64) >> 7))
                out_X[3 * x + c] = min(max(level, _i2(0)), _i2(255))


@njit(nogil=True, inline="always")
def _farther(pixel: int, samples: int) -> int:
    """Of so many samples at half the resolution, the second nearest to a pixel; at the edges the nearest."""
    return min(max(pixel // 2 - 1 + 2 * (pixel % 2), 0), samples - 1)
