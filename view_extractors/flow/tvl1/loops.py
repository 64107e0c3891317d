"""The compiled loops of TV-L1 on a CPU: the data term, and the iteration of Zach, Pock and Bischof (2007).

The data term samples the second picture and its gradient where the flow points to. ``PAD`` replicated pixels
surround a picture, and positions are held within two pixels of it, where an interpolation of up to 4 × 4
pixels gets the border's value and nothing else.

The iteration sweeps over a picture in blocks. All its planes are flat with a stride of W + 1: the last column
and the last row belong to no pixel. They hold what makes the differences at the border right, so that the
loops have no branches and vectorise.
"""
# mypy: allow-untyped-defs, no-check-untyped-defs

from collections.abc import Callable
from typing import Any

import numpy as np
from llvmlite import ir
from numba import njit, types
from numba.core import cgutils
from numba.extending import intrinsic

PAD = 4
# The pixels per block, and the iterations in progress at once. Their data fit a cache of 1 to 2 MiB.
_BLOCK = 8192
_DEPTH = 5
_float = np.float32
_OPTIONS: Any = {"fastmath": True, "nogil": True, "error_model": "numpy"}


def compiled(function: Callable[..., Any]) -> Any:
    """Compile a function with Numba, and cache its code on disk if a folder is writable.

    Numba writes to ``__pycache__`` next to the source, else to the user's cache folder, else to
    ``NUMBA_CACHE_DIR``, under a temporary name first, so that several processes may do so at once. Without a
    writable folder every process compiles for itself.
    """
    try:
        return njit(cache=True, **_OPTIONS)(function)
    except RuntimeError:
        return njit(**_OPTIONS)(function)


@intrinsic
def _weighted(typing: Any, pixels: Any, index: Any, stride: Any, x_weights: Any, y_weights: Any) -> Any:
    """Return the weighted sum of the n × n pixels from ``index`` on, for all channels at once.

    Numba does not vectorise over the 4 channels by itself; here a row of n pixels is one vector.

    Args:
        pixels: ``float32`` (4 · pixels,), 4 channels side by side.
        index: the position of the first pixel.
        stride: the number of pixels from one row to the next.
        x_weights, y_weights: tuples of n weights.

    Returns:
        The first 3 channels.
    """
    taps = len(x_weights)
    lane = ir.IntType(32)
    signature = types.UniTuple(types.float32, 3)(pixels, index, stride, x_weights, y_weights)

    def shuffled(builder: Any, vector: Any, lanes: list[int]) -> Any:
        mask = ir.Constant(ir.VectorType(lane, len(lanes)), lanes)
        return builder.shuffle_vector(vector, ir.Constant(vector.type, ir.Undefined), mask)

    def spread(builder: Any, weights: list[Any]) -> Any:
        """Return a vector that repeats each weight 4 · taps / len(weights) times."""
        vector = ir.Constant(ir.VectorType(ir.FloatType(), taps), ir.Undefined)
        for number, weight in enumerate(weights):
            vector = builder.insert_element(vector, weight, ir.Constant(lane, number))
        return shuffled(builder, vector, [i * len(weights) // (4 * taps) for i in range(4 * taps)])

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        data = context.make_array(signature.args[0])(context, builder, arguments[0]).data
        start = arguments[1]
        fast = ("fast",)
        # Types are passed wherever LLVM needs them: its pointers do not have any.
        pixel = ir.FloatType()
        row_type = ir.VectorType(ir.FloatType(), 4 * taps)
        total = None
        for weight in cgutils.unpack_tuple(builder, arguments[4]):
            offset = builder.shl(start, ir.Constant(start.type, 2))
            first = builder.gep(data, [offset], source_etype=pixel)
            row = builder.load(builder.bitcast(first, row_type.as_pointer()), align=4, typ=row_type)
            row = builder.fmul(row, spread(builder, [weight]), flags=fast)
            total = row if total is None else builder.fadd(total, row, flags=fast)
            start = builder.add(start, arguments[2])
        columns = spread(builder, cgutils.unpack_tuple(builder, arguments[3]))
        total = builder.fmul(total, columns, flags=fast)
        length = 4 * taps
        while length > 4:
            length //= 2
            low = list(range(length))
            high = list(range(length, 2 * length))
            total = builder.fadd(shuffled(builder, total, low), shuffled(builder, total, high), flags=fast)
        channels = [builder.extract_element(total, ir.Constant(lane, c)) for c in range(3)]
        return context.make_tuple(builder, signature.return_type, channels)

    return signature, generate


@compiled
def _cubic(t):
    """Return the four weights of cubic interpolation (Keys' kernel with a = -3/4, as in OpenCV)."""
    s = _float(1) - t
    one = _float(1)
    return (
        _float(-0.75) * t * s * s,
        (_float(1.25) * t - _float(2.25)) * t * t + one,
        (_float(1.25) * s - _float(2.25)) * s * s + one,
        _float(-0.75) * s * t * t,
    )


@compiled
def with_gradient(picture_HW):
    """Return the picture and its central differences in x and y, with replicated borders.

    Args:
        picture_HW: ``float32``.

    Returns:
        ``float32`` ((H + 2 PAD) · (W + 2 PAD) · 4,): value, d/dx, d/dy and 0 per pixel.
    """
    height, width = picture_HW.shape
    out = np.zeros((height + 2 * PAD, width + 2 * PAD, 4), np.float32)
    for row in range(height + 2 * PAD):
        y = min(max(row - PAD, 0), height - 1)
        above = max(y - 1, 0)
        below = min(y + 1, height - 1)
        for column in range(width + 2 * PAD):
            x = min(max(column - PAD, 0), width - 1)
            left = max(x - 1, 0)
            right = min(x + 1, width - 1)
            out[row, column, 0] = picture_HW[y, x]
            out[row, column, 1] = _float(0.5) * (picture_HW[y, right] - picture_HW[y, left])
            out[row, column, 2] = _float(0.5) * (picture_HW[below, x] - picture_HW[above, x])
    return out.ravel()


@compiled
def _sample_row(pixels, y, u, v, height, width, out):
    """Write the value and gradient at (x + u, y + v) for one row of pixels into ``out``, (3, W)."""
    stride = np.uint64(width + 2 * PAD)
    pad = _float(PAD)
    two = _float(2)
    for x in range(width):
        to_x = min(max(_float(x) + u[x], -two), _float(width + 1)) + pad
        to_y = min(max(_float(y) + v[x], -two), _float(height + 1)) + pad
        column = np.int32(to_x)
        row = np.int32(to_y)
        s = to_x - _float(column)
        t = to_y - _float(row)
        index = np.uint64(row - 1) * stride + np.uint64(column - 1)
        out[0, x], out[1, x], out[2, x] = _weighted(pixels, index, stride, _cubic(s), _cubic(t))


@compiled
def linearise(first, pixels, u, v, width, weight, rho, nx, ny, bound):
    """Linearise the residual around the flow (Zach et al., eq. 9), divided by the gradient's length.

    With g the gradient of the warped second picture and n = g / |g|, the residual at a flow w is
    |g| (rho + n · w).

    Args:
        first: ``float32`` (H, W), the first picture.
        pixels: the second picture, see :func:`with_gradient`.
        u, v: ``float32`` (H + 1, W + 1), the flow; the last row and column are not read.
        width: W.
        weight: lambda · theta.
        rho, nx, ny: ``float32`` (H, W + 1), overwritten but for the last column.
        bound: likewise, overwritten with weight · |g|.
    """
    height = first.shape[0]
    row = np.empty((3, width), np.float32)
    tiny = _float(1e-6)
    for y in range(height):
        _sample_row(pixels, y, u[y], v[y], height, width, row)
        first_y = first[y]
        u_y = u[y]
        v_y = v[y]
        rho_y = rho[y]
        nx_y = nx[y]
        ny_y = ny[y]
        bound_y = bound[y]
        for x in range(width):
            gx = row[1, x]
            gy = row[2, x]
            square = gx * gx + gy * gy
            inverse = _float(1) / np.sqrt(max(square, tiny))
            bound_y[x] = weight * square * inverse
            gx *= inverse
            gy *= inverse
            nx_y[x] = gx
            ny_y[x] = gy
            rho_y[x] = (row[0, x] - first_y[x]) * inverse - gx * u_y[x] - gy * v_y[x]


@compiled
def _primal(u, v, ux, ux_left, uy, uy_above, vx, vx_left, vy, vy_above, rho, nx, ny, bound, theta):
    """Update the flow in place, by thresholding (eq. 15) and u = v + theta div p (eq. 13)."""
    for i in range(rho.size):
        u_i = u[i]
        v_i = v[i]
        step = min(max(-(rho[i] + nx[i] * u_i + ny[i] * v_i), -bound[i]), bound[i])
        u[i] = u_i + step * nx[i] + theta * (ux[i] - ux_left[i] + uy[i] - uy_above[i])
        v[i] = v_i + step * ny[i] + theta * (vx[i] - vx_left[i] + vy[i] - vy_above[i])


@compiled
def _dual(u, u_right, u_below, px, py, rate):
    """Update the dual in place: p = (p + rate grad u) / (1 + rate |grad u|) (eq. 14)."""
    one = _float(1)
    for i in range(px.size):
        dx = u_right[i] - u[i]
        dy = u_below[i] - u[i]
        scale = one / (one + rate * np.sqrt(dx * dx + dy * dy))
        px[i] = (px[i] + rate * dx) * scale
        py[i] = (py[i] + rate * dy) * scale


@compiled
def _primal_rows(flow, dual, data, begin, end, height, width, theta):
    """Update the flow in the rows from ``begin`` to ``end``, and replicate it into the padding."""
    stride = width + 1
    # [a:b] are these rows of a flat plane, and [c:d] the same rows of the dual, which lies one row lower.
    a = begin * stride
    b = end * stride
    c = a + stride
    d = b + stride
    u = flow[0]
    v = flow[1]
    ux = dual[0]
    uy = dual[1]
    vx = dual[2]
    vy = dual[3]
    _primal(
        u[a:b], v[a:b],
        ux[c:d], ux[c - 1 : d - 1], uy[c:d], uy[a:b],
        vx[c:d], vx[c - 1 : d - 1], vy[c:d], vy[a:b],
        data[0, a:b], data[1, a:b], data[2, a:b], data[3, a:b], theta,
    )  # fmt: skip
    for y in range(begin, end):
        k = y * stride + width
        u[k] = u[k - 1]
        v[k] = v[k - 1]
    if end == height:
        for k in range(b, b + stride):
            u[k] = u[k - stride]
            v[k] = v[k - stride]


@compiled
def _dual_rows(flow, dual, begin, end, width, rate):
    """Update the dual in the rows from ``begin`` to ``end``, and reset its padding to zero."""
    stride = width + 1
    a = begin * stride
    b = end * stride
    c = a + stride
    d = b + stride
    for k in range(2):
        u = flow[k]
        px = dual[2 * k]
        py = dual[2 * k + 1]
        _dual(u[a:b], u[a + 1 : b + 1], u[c:d], px[c:d], py[c:d], rate)
        for y in range(begin, end):
            px[(y + 2) * stride - 1] = 0


@compiled
def iterate(flow, dual, data, height, width, theta, rate, iterations):
    """Run iterations of TV-L1, updating the flow and the dual in place.

    A block's iteration needs its own and the next row's flow, so each iteration follows the one before it
    one block behind, and its dual step one row behind.

    Args:
        flow: ``float32`` (2, (H + 1) (W + 1)): u, v.
        dual: ``float32`` (4, (H + 1) (W + 1)): dual of u in x, in y, and of v, a row lower than the flow.
        data: ``float32`` (4, H (W + 1)): what :func:`linearise` makes.
        height, width: H, W.
        theta: the coupling of the flow and its auxiliary copy.
        rate: tau / theta.
        iterations: the number of iterations.
    """
    rows = max(1, _BLOCK // (width + 1))
    blocks = (height + rows - 1) // rows
    done = 0
    while done < iterations:
        depth = min(_DEPTH, iterations - done)
        for wave in range(blocks + depth - 1):
            for lag in range(min(depth, wave + 1)):
                begin = (wave - lag) * rows
                if begin >= height:
                    continue
                end = min(begin + rows, height)
                _primal_rows(flow, dual, data, begin, end, height, width, theta)
                _dual_rows(flow, dual, max(begin - 1, 0), end if end == height else end - 1, width, rate)
        done += depth


@compiled
def mean_square_change(flow, before, height, width):
    """Return the mean squared difference (px²) of two flows (2, H + 1, W + 1), without their padding."""
    total = 0.0
    for k in range(2):
        for y in range(height):
            now = flow[k, y, :width]
            then = before[k, y, :width]
            row = _float(0)
            for x in range(width):
                row += (now[x] - then[x]) * (now[x] - then[x])
            total += row
    return total / (height * width)
