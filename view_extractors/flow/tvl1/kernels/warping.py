"""The data term of a warp in one kernel: median filter, warp and linearisation."""

from __future__ import annotations

import triton
import triton.language as tl
from torch import Tensor

from view_extractors.flow.tvl1.kernels.options import ANY, FUSED

#: pixels per program of the kernel that linearises
_TILE = {"BLOCK_H": 4, "BLOCK_W": 64}

#: Clips rho (px), which would overflow float16 where there is no gradient. The step is 0 there anyway.
_LARGEST = tl.constexpr(60000.0)

# mypy: disable-error-code="no-untyped-def"


@triton.jit
def _ordered(a, b):
    return tl.minimum(a, b), tl.maximum(a, b)


@triton.jit
def _median(a, b, c, d, e, f, g, h, i):
    """Return the median of nine values, by Paeth's sorting network (Graphics Gems, 1990)."""
    b, c = _ordered(b, c)
    e, f = _ordered(e, f)
    h, i = _ordered(h, i)
    a, b = _ordered(a, b)
    d, e = _ordered(d, e)
    g, h = _ordered(g, h)
    b, c = _ordered(b, c)
    e, f = _ordered(e, f)
    h, i = _ordered(h, i)
    low = tl.maximum(tl.maximum(a, d), g)
    high = tl.minimum(tl.minimum(c, f), i)
    e, h = _ordered(e, h)
    middle = tl.minimum(tl.maximum(b, e), h)
    low, middle = _ordered(low, middle)
    return tl.maximum(low, tl.minimum(middle, high))


@triton.jit
def _filtered(plane, x, y, height, width, inside):
    """Return the median of the 3 × 3 pixels around each pixel, with replicated borders."""
    left = tl.maximum(x - 1, 0)
    right = tl.minimum(x + 1, width - 1)
    above = tl.maximum(y - 1, 0) * width
    here = y * width
    below = tl.minimum(y + 1, height - 1) * width
    return _median(
        tl.load(plane + above + left, inside, 0.0),
        tl.load(plane + above + x, inside, 0.0),
        tl.load(plane + above + right, inside, 0.0),
        tl.load(plane + here + left, inside, 0.0),
        tl.load(plane + here + x, inside, 0.0),
        tl.load(plane + here + right, inside, 0.0),
        tl.load(plane + below + left, inside, 0.0),
        tl.load(plane + below + x, inside, 0.0),
        tl.load(plane + below + right, inside, 0.0),
    )


@triton.jit
def _cubic(t, TAP: tl.constexpr):
    """Return the weight of one of the four taps of cubic interpolation (Keys' kernel, a = -3/4)."""
    s = 1 - t
    if TAP == 0:
        return -0.75 * t * s * s
    elif TAP == 1:
        return (1.25 * t - 2.25) * t * t + 1
    elif TAP == 2:
        return (1.25 * s - 2.25) * s * s + 1
    else:
        return -0.75 * s * t * t


@triton.jit(**ANY)
def _linearise(
    pairs, flow, filtered, first, second, data, height, width, weight,
    MEDIAN: tl.constexpr, BLOCK_H: tl.constexpr, BLOCK_W: tl.constexpr,
):  # fmt: skip
    """Median-filter the flow, warp the second picture and linearise the data term, as batched.py does."""
    columns = tl.cdiv(width, BLOCK_W)
    tiles = columns * tl.cdiv(height, BLOCK_H)
    program = tl.program_id(0)
    pair = tl.load(pairs + program // tiles).to(tl.int64)
    tile = program % tiles
    x = tile % columns * BLOCK_W + tl.arange(0, BLOCK_W)[None, :]
    y = tile // columns * BLOCK_H + tl.arange(0, BLOCK_H)[:, None]
    inside = (x < width) & (y < height)
    plane = height * width
    offset = y * width + x
    flow += pair * 2 * plane
    filtered += pair * 2 * plane
    first += pair * plane
    second += pair * 3 * plane
    data += pair * 4 * plane
    if MEDIAN:
        u = _filtered(flow, x, y, height, width, inside)
        v = _filtered(flow + plane, x, y, height, width, inside)
    else:
        u = tl.load(flow + offset, inside, 0.0)
        v = tl.load(flow + plane + offset, inside, 0.0)
    tl.store(filtered + offset, u, inside)
    tl.store(filtered + plane + offset, v, inside)
    to_x = tl.minimum(tl.maximum(x + u, -2.0), width + 1.0)
    to_y = tl.minimum(tl.maximum(y + v, -2.0), height + 1.0)
    column = tl.floor(to_x)
    row = tl.floor(to_y)
    s = to_x - column
    t = to_y - row
    column = column.to(tl.int32)
    row = row.to(tl.int32)
    value = tl.zeros((BLOCK_H, BLOCK_W), tl.float32)
    gx = tl.zeros((BLOCK_H, BLOCK_W), tl.float32)
    gy = tl.zeros((BLOCK_H, BLOCK_W), tl.float32)
    for j in tl.static_range(4):
        start = tl.minimum(tl.maximum(row + (j - 1), 0), height - 1) * width
        for i in tl.static_range(4):
            pixel = start + tl.minimum(tl.maximum(column + (i - 1), 0), width - 1)
            tap_weight = _cubic(s, i) * _cubic(t, j)
            value += tl.load(second + pixel, inside, 0.0) * tap_weight
            gx += tl.load(second + plane + pixel, inside, 0.0) * tap_weight
            gy += tl.load(second + 2 * plane + pixel, inside, 0.0) * tap_weight
    square = gx * gx + gy * gy
    inverse = 1 / tl.sqrt(tl.maximum(square, 1e-6))
    nx = gx * inverse
    ny = gy * inverse
    rho = (value - tl.load(first + offset, inside, 0.0)) * inverse - (nx * u + ny * v)
    tl.store(data + offset, tl.minimum(tl.maximum(rho, -_LARGEST), _LARGEST), inside)
    tl.store(data + plane + offset, nx, inside)
    tl.store(data + 2 * plane + offset, ny, inside)
    tl.store(data + 3 * plane + offset, weight * square * inverse, inside)


def linearise(
    pairs: Tensor, flow: Tensor, filtered: Tensor, first: Tensor, second: Tensor, data: Tensor,
    weight: float, median: bool,
) -> None:  # fmt: skip
    """Median-filter the flow into ``filtered``, and write the linearised data term into ``data``.

    Args:
        pairs: ``int32``, the pairs to work on.
        flow: (B, 2, H, W), px.
        filtered: receives the flow's 3 × 3 median, or a copy of the flow without ``median``.
        first: (B, 1, H, W), the first pictures.
        second: (B, 3, H, W), the second ones and their gradients.
        data: receives rho, nx, ny and the bound, (B, 4, H, W).
        weight: lambda · theta.
        median: whether to filter.
    """
    height, width = flow.shape[2:]
    tiles = triton.cdiv(height, _TILE["BLOCK_H"]) * triton.cdiv(width, _TILE["BLOCK_W"])
    grid = (tiles * len(pairs),)
    _linearise[grid](
        pairs, flow, filtered, first, second, data, height, width, weight, MEDIAN=median,
        num_warps=4, **_TILE, **FUSED,
    )  # fmt: skip
