"""Encodes and decodes the frames of shards, as ``docs/outputs.md`` specifies.

The first byte of an encoded picture identifies its codec.

- ``jpeg`` is the most compatible.
- ``delta`` is lossless. It stores each row as its difference from the row above, modulo 256, compressed by
  LZ4. It is read several times faster than JPEG. Flow, masks and other smooth pictures become about as small
  as in JPEG of quality 95, but photographs do not.
- ``keypoints`` are stored as coordinates, and drawn as heatmaps when they are read.
- ``dct`` can only be read. A request to write it gives JPEG.
"""

import contextlib
import math
import struct
from collections.abc import Callable, Iterator, Sequence
from contextvars import ContextVar
from dataclasses import replace
from functools import cache
from itertools import pairwise
from typing import Literal

import lz4.block
import numpy as np
from xxhash import xxh64_intdigest

from cocon.registry.views import view_named
from cocon.shards.format import KEYPOINT_SHAPE, VideoInfo

PictureCodec = Literal["jpeg", "dct", "delta"]

_FIRST_BYTES = {b"\xff": "jpeg", b"T": "dct", b"D": "delta"}
#: The header of a dct or delta frame: codec, channels, quality (0 if unused), reserved, height, width.
_HEADER = struct.Struct("<c2Bx2H")
#: Level 9 would make flow 8 % smaller in four times the time. Reading is equally fast.
_LZ4_LEVEL = 6
_packing = "high_compression"
_WITH_NUMBA = ContextVar("with_numba", default=True)


def pack_lightly() -> None:
    """Make this process compress ``delta`` faster but less, which suits temporary shards."""
    global _packing
    _packing = "default"


@contextlib.contextmanager
def without_numba() -> Iterator[None]:
    """Decode with numpy within the block. It is slower, but saves numba's start-up for a few frames."""
    token = _WITH_NUMBA.set(False)
    try:
        yield
    finally:
        _WITH_NUMBA.reset(token)


def codec_of(data: bytes) -> str | None:
    """Return the codec of an encoded picture, or None if its first byte is unknown."""
    return _FIRST_BYTES.get(data[:1])


def encode(frame_HWC: np.ndarray, quality: int) -> bytes:
    """Encode one ``uint8`` frame (H, W, C) as JPEG."""
    return encode_as("jpeg", frame_HWC, quality)


def encode_as(codec: PictureCodec, frame_HWC: np.ndarray, quality: int) -> bytes:
    """Encode one ``uint8`` frame (H, W, C).

    Args:
        codec: which codec; ``dct`` stands for ``jpeg``.
        frame_HWC: the frame. In JPEG three channels become a colour image; any other number is stacked from
            top to bottom in one grey image of size (C * H, W).
        quality: JPEG's scale, 1 to 100; without meaning for ``delta``.
    """
    if frame_HWC.dtype != np.uint8 or frame_HWC.ndim != 3:
        raise ValueError(f"expected uint8 (H, W, C), got {frame_HWC.dtype} {frame_HWC.shape}")
    height, width, channels = frame_HWC.shape
    if codec == "delta":
        difference_HWC = frame_HWC.copy()
        difference_HWC[1:] -= frame_HWC[:-1]
        body = lz4.block.compress(difference_HWC, _packing, compression=_LZ4_LEVEL, store_size=False)
        return _HEADER.pack(b"D", channels, 0, height, width) + bytes(body)
    import cv2

    if channels == 3:
        image = cv2.cvtColor(np.ascontiguousarray(frame_HWC), cv2.COLOR_RGB2BGR)  # far faster than numpy
    else:
        image = frame_HWC.transpose(2, 0, 1).reshape(-1, width)
    ok, data = cv2.imencode(".jpg", np.ascontiguousarray(image), [cv2.IMWRITE_JPEG_QUALITY, quality])
    if not ok:
        raise ValueError(f"JPEG cannot hold a frame of size {frame_HWC.shape}")
    return bytes(data.tobytes())


def decode(data: bytes, channels: int) -> np.ndarray:
    """Decode a picture of any codec; returns ``uint8`` (H, W, channels).

    Raises:
        ValueError: when ``data`` is no such picture.
    """
    if codec_of(data) == "jpeg":
        return np.ascontiguousarray(_decode_jpeg(data, channels))
    *_, height, width = _header(data)
    out_HWC = np.empty((height, width, channels), np.uint8)
    decode_into([data], out_HWC[None])
    return out_HWC


def decode_into(frames: Sequence[bytes], out_THWC: np.ndarray) -> None:
    """Decode pictures of one video into an array: ``uint8`` (T, H, W, C), C-contiguous.

    Raises:
        ValueError: when one is not a coded picture, or has another size or coding than the others.
    """
    if not frames:
        return
    if (codec := codec_of(frames[0])) == "jpeg":
        for data, out_HWC in zip(frames, out_THWC, strict=True):
            picture_HWC = _decode_jpeg(data, out_HWC.shape[2])
            if picture_HWC.shape != out_HWC.shape:
                raise ValueError(f"an image of size {picture_HWC.shape}, not {out_HWC.shape}")
            out_HWC[:] = picture_HWC
        return
    _, channels, quality, height, width = _header(frames[0])
    if (height, width, channels) != out_THWC.shape[1:]:
        raise ValueError(f"an image of size {(height, width, channels)}, not {out_THWC.shape[1:]}")
    if len({data[: _HEADER.size] for data in frames}) > 1:
        raise ValueError("its frames differ in size or quality")
    bodies = (data[_HEADER.size :] for data in frames)
    try:
        if codec == "dct":
            from cocon.migrations import dct

            return dct.decode(bodies, quality, out_THWC)
        _decode_delta(bodies, out_THWC.reshape(len(frames), height, -1))
    except lz4.block.LZ4BlockError as error:
        raise ValueError("the LZ4 block is damaged") from error


def _decode_delta(bodies: Iterator[bytes], out_THX: np.ndarray) -> None:
    add_up = compiled(_accumulate_rows) if _WITH_NUMBA.get() else None
    size = out_THX[0].size
    # Frame by frame, so that what one step writes is still in the cache when the next one reads it.
    for body, rows_HX in zip(bodies, out_THX, strict=True):
        if len(differences := lz4.block.decompress(body, size)) != size:
            raise ValueError(f"the LZ4 block holds {len(differences)} bytes, not {size}")
        if add_up:
            add_up(np.frombuffer(differences, np.uint8), rows_HX)
        else:
            rows_HX[:] = np.frombuffer(differences, np.uint8).reshape(rows_HX.shape)
    if not add_up:
        for above_TX, row_TX in pairwise(out_THX.swapaxes(0, 1)):  # several times as fast as cumsum
            row_TX += above_TX


def _header(data: bytes) -> tuple[int, ...]:
    if len(data) < _HEADER.size or not codec_of(data):
        raise ValueError("not an encoded image")
    return _HEADER.unpack_from(data)


def _decode_jpeg(data: bytes, channels: int) -> np.ndarray:
    import cv2

    flag = cv2.IMREAD_COLOR_RGB if channels == 3 else cv2.IMREAD_GRAYSCALE
    try:
        image = cv2.imdecode(np.frombuffer(data, np.uint8), flag | cv2.IMREAD_IGNORE_ORIENTATION)
    except cv2.error as error:
        raise ValueError("not a JPEG image") from error
    if image is None:
        raise ValueError("not a JPEG image")
    if channels == 3:
        return image
    if image.shape[0] % channels:
        raise ValueError(f"an image of {image.shape[0]} rows does not hold {channels} channels")
    return image.reshape(channels, -1, image.shape[1]).transpose(1, 2, 0)


@cache
def compiled(loop: Callable[..., None]) -> Callable[..., None]:
    """Compile an inner loop with numba on first use, since importing numba takes half a second."""
    from numba import njit

    kernel: Callable[..., None] = njit(cache=True, nogil=True, error_model="numpy")(loop)
    return kernel


def _accumulate_rows(difference_N: np.ndarray, out_HX: np.ndarray) -> None:
    """Write the cumulative sum over the rows of differences, modulo 256. Both arrays are ``uint8``."""
    height, width = out_HX.shape
    total_X = np.zeros(width, np.uint8)
    for y in range(height):
        source_X = difference_N[y * width : (y + 1) * width]
        out_X = out_HX[y]
        for x in range(width):
            value = np.uint8(total_X[x] + source_X[x])
            total_X[x] = value
            out_X[x] = value


def render_heatmaps(
    points_NJ3: np.ndarray, counts_T: Sequence[int], height: int, width: int, sigma: float
) -> np.ndarray:
    """Draw the keypoints of T frames as Gaussians; ``uint8`` (T, height, width, J).

    A pixel's value is the largest over the persons of 255 * score * exp(-d^2 / 2 sigma^2), d being its
    distance from the keypoint; pixel centres lie at half-integers. No person gives an empty map. Only the
    pixels in which a Gaussian rounds to more than zero are computed.

    Args:
        points_NJ3: the persons of all frames: x and y as fractions of the picture, score.
        counts_T: persons per frame.
        height: the height of the heatmaps, px.
        width: their width, px.
        sigma: the standard deviation of the Gaussians, px.
    """
    heat_THWJ = np.zeros((len(counts_T), height, width, KEYPOINT_SHAPE[0]), np.uint8)
    if len(points_NJ3):
        draw = compiled(_draw_gaussians) if _WITH_NUMBA.get() else _draw_with_numpy
        draw(points_NJ3, np.cumsum([0, *counts_T]), float(sigma), heat_THWJ.transpose(0, 3, 1, 2))
    return heat_THWJ


def summed_heatmaps(
    points_NJ3: np.ndarray, counts_T: Sequence[int], height: int, width: int, sigma: float
) -> np.ndarray:
    """Return the sum of :func:`render_heatmaps` over frames and joints, (height, width), in less time."""
    frame_1JHW = np.empty((1, KEYPOINT_SHAPE[0], height, width), np.uint8)
    total_HW = np.zeros((height, width), np.uint32)
    compiled(_draw_gaussians)(points_NJ3, np.cumsum([0, *counts_T]), float(sigma), frame_1JHW, total_HW)
    return total_HW


def _draw_with_numpy(points_NJ3: np.ndarray, first_T: np.ndarray, sigma: float, out_TJHW: np.ndarray) -> None:
    """Draw the same heatmaps as :func:`_draw_gaussians`, with the same rounding, without numba."""
    out_THWJ = out_TJHW.transpose(0, 2, 3, 1)
    scale = np.float32(-0.5 / (sigma * sigma))
    height, width = out_THWJ.shape[1:3]

    def gaussians_along_axis(fractions_NJ: np.ndarray, size: int) -> np.ndarray:
        distances_NSJ = np.arange(size)[:, None] - (fractions_NJ[:, None].astype(float) * size - 0.5)
        return np.asarray(np.fmax(np.exp(scale * distances_NSJ * distances_NSJ), 0), np.float32)  # NaN is 0

    peaks_NJ = 255 * np.fmax(points_NJ3[:, :, 2], 0).clip(max=1).astype(np.float32)
    across_NWJ = gaussians_along_axis(points_NJ3[:, :, 0], width)
    down_NHJ = peaks_NJ[:, None] * gaussians_along_axis(points_NJ3[:, :, 1], height)
    for out_HWJ, (first, stop) in zip(out_THWJ, pairwise(first_T), strict=True):
        for down_HJ, across_WJ in zip(down_NHJ[first:stop], across_NWJ[first:stop], strict=True):
            person_HWJ = (down_HJ[:, None] * across_WJ + np.float32(0.5)).astype(np.uint8)
            np.maximum(out_HWJ, person_HWJ, out=out_HWJ)


def _draw_gaussians(
    points_NJ3: np.ndarray,
    first_T: np.ndarray,
    sigma: float,
    out_TJHW: np.ndarray,
    total_HW: np.ndarray | None = None,
) -> None:
    """Draw persons ``first_T[t]`` to ``first_T[t + 1]`` into frame t.

    With ``total_HW``, all frames take turns in the first one, and what is drawn is added up there.
    """
    _, joints, height, width = out_TJHW.shape
    scale = np.float32(-0.5 / (sigma * sigma))
    radius = math.ceil(sigma * math.sqrt(2 * math.log(510.0)))  # 255 exp(-r^2 / 2 sigma^2) = 0.5
    across = np.empty(width, np.float32)
    for t in range(len(first_T) - 1):
        out_JHW = out_TJHW[t if total_HW is None else 0]
        if total_HW is not None:
            out_JHW.fill(0)
        for n in range(first_T[t], first_T[t + 1]):
            for j in range(joints):
                peak = np.float32(255) * np.float32(min(max(points_NJ3[n, j, 2], 0), 1))
                x = points_NJ3[n, j, 0] * width - np.float32(0.5)
                y = points_NJ3[n, j, 1] * height - np.float32(0.5)
                near = -radius - 1 < x < width + radius and -radius - 1 < y < height + radius
                if not (peak > 0 and near):  # false for NaN, too
                    continue
                # Unsigned, so that numba tests no index for its sign.
                left = np.uint64(max(0, round(x) - radius))
                right = np.uint64(max(0, min(width, round(x) + radius + 1)))
                for u in range(left, right):
                    distance = np.float32(u) - x
                    across[u] = math.exp(scale * distance * distance)
                for v in range(max(0, round(y) - radius), min(height, round(y) + radius + 1)):
                    distance = np.float32(v) - y
                    down = peak * np.float32(math.exp(scale * distance * distance))
                    for u in range(left, right):
                        before = out_JHW[j, v, u]
                        after = max(before, np.uint8(down * across[u] + np.float32(0.5)))
                        out_JHW[j, v, u] = after
                        if total_HW is not None:
                            total_HW[v, u] += np.uint8(after - before)


def with_nobody_counted(
    rows: Sequence[VideoInfo], view: str, codec: str, offsets: np.ndarray, checksums: np.ndarray | None
) -> list[VideoInfo]:
    """Return the rows with ``nobody`` set to the number of frames without a detected person.

    Rows of views that show no persons are returned unchanged. No frame is decoded: a frame without keypoints
    has no bytes, and all empty masks of one size have the same checksum.

    Args:
        rows: the rows of all videos of a shard.
        view: the name of the view.
        codec: the codec of its frames.
        offsets: ``int64`` (frames + 1), where each frame begins and where the last one ends.
        checksums: ``uint64`` (frames), the XXH64 of each frame, or None if unknown.
    """
    frames_V = np.array([row.frames for row in rows], np.int64)
    if codec == "keypoints":
        empty_F = np.diff(offsets) == 0
    elif codec == "delta" and view_named(view).content == "silhouette" and checksums is not None:
        sizes = {(row.height, row.width) for row in rows if row.usable}
        empty_checksums = {
            size: xxh64_intdigest(encode_as("delta", np.zeros((*size, 1), "u1"), 0)) for size in sizes
        }
        expected_V = np.array([empty_checksums.get((row.height, row.width), 0) for row in rows], np.uint64)
        empty_F = checksums == np.repeat(expected_V, frames_V)
    else:
        return list(rows)
    empty_per_video = np.split(empty_F, np.cumsum(frames_V))
    return [replace(row, nobody=int(empty.sum())) for row, empty in zip(rows, empty_per_video, strict=False)]
