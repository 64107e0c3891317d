"""Codecs: frames to bytes and back. The first byte of a coded picture identifies its codec.

``jpeg``: most compatible. ``dct``: JPEG's transform without JPEG's slow entropy coding. ``delta``: lossless.
``docs/shard_format.md`` specifies them.

``delta`` stores every row of the picture (its pixels with their channels side by side) as the difference from
the row above, modulo 256, packed by LZ4. It is read several times faster than JPEG. Flow, masks and other
smooth pictures become about as small as JPEG of quality 95 makes them, photographs do not.
"""

import struct
from collections.abc import Sequence
from typing import Literal

import lz4.block
import numpy as np

from cocon.shards import dct
from cocon.shards.format import KEYPOINT_SHAPE

PictureCodec = Literal["jpeg", "dct", "delta"]

_KINDS: dict[PictureCodec, int] = {"jpeg": 0xFF, "dct": ord("T"), "delta": ord("D")}
#: begins a frame of dct or delta: kind, channels, quality (0: it has no meaning), reserved, height, width
_HEADER = struct.Struct("<3Bx2H")
#: a coefficient of dct that needs more than 8 bits: its index and value
_WIDE = np.dtype([("index", "<u4"), ("value", "<i2")])
#: LZ4-HC's effort: 9 saves 8 % more of a flow field in four times the time, reading is the same
_LEVEL = 6
_decompress = lz4.block.decompress  # looked up once: small frames take a microsecond


def encode(frame_HWC: np.ndarray, quality: int) -> bytes:
    """Encode one ``uint8`` frame (H, W, C) as JPEG.

    Three channels become a colour image, one a grey image; any other number of channels is stacked from
    top to bottom in one grey image of size (C * H, W).
    """
    import cv2

    _check(frame_HWC)
    if frame_HWC.shape[2] == 3:
        image = frame_HWC[:, :, ::-1]
    else:
        image = frame_HWC.transpose(2, 0, 1).reshape(-1, frame_HWC.shape[1])
    ok, data = cv2.imencode(".jpg", np.ascontiguousarray(image), [cv2.IMWRITE_JPEG_QUALITY, quality])
    if not ok:
        raise ValueError(f"JPEG cannot hold a frame of size {frame_HWC.shape}")
    return bytes(data.tobytes())


def encode_as(codec: PictureCodec, frame_HWC: np.ndarray, quality: int) -> bytes:
    """Encode one ``uint8`` frame (H, W, C).

    Args:
        codec: which codec.
        frame_HWC: the frame; three channels for ``dct``.
        quality: JPEG's scale, 1 to 100; without meaning for ``delta``.
    """
    if codec == "delta":
        _check(frame_HWC)
        difference_HWC = frame_HWC.copy()
        difference_HWC[1:] -= frame_HWC[:-1]
        body, quality = _pack(difference_HWC), 0
    elif codec == "dct":
        values = dct.transform(frame_HWC, quality).reshape(-1)
        index = np.flatnonzero(np.abs(values) > 127)
        wide = np.empty(len(index), _WIDE)
        wide["index"], wide["value"] = index, values[index]
        values[index] = 0
        body = len(wide).to_bytes(4, "little") + wide.tobytes() + _pack(values.astype(np.int8))
    else:
        return encode(frame_HWC, quality)
    height, width, channels = frame_HWC.shape
    return _HEADER.pack(_KINDS[codec], channels, quality, height, width) + body


def _check(frame_HWC: np.ndarray) -> None:
    if frame_HWC.dtype != np.uint8 or frame_HWC.ndim != 3:
        raise ValueError(f"expected uint8 (H, W, C), got {frame_HWC.dtype} {frame_HWC.shape}")


def _pack(values: np.ndarray) -> bytes:
    return bytes(lz4.block.compress(values, mode="high_compression", compression=_LEVEL, store_size=False))


def _unpack(data: bytes | memoryview, position: int, size: int) -> bytes:
    """The ``size`` bytes that the LZ4 block behind ``position`` holds.

    Raises:
        ValueError: when it is damaged or holds another number of bytes.
    """
    try:
        unpacked: bytes = _decompress(data[position:], size)
    except lz4.block.LZ4BlockError as error:
        raise ValueError("the LZ4 block is damaged") from error
    if len(unpacked) != size:
        raise ValueError(f"the LZ4 block holds {len(unpacked)} bytes, not {size}")
    return unpacked


def is_of(codec: PictureCodec, data: bytes | memoryview) -> bool:
    """Whether ``data`` begins as this codec's frames begin."""
    return len(data) > 0 and data[0] == _KINDS[codec]


def decode(data: bytes, channels: int) -> np.ndarray:
    """Decode a frame of any codec; returns ``uint8`` (H, W, channels).

    Raises:
        ValueError: when ``data`` is no such frame.
    """
    if is_of("jpeg", data):
        return _decode_jpeg(data, channels)
    *_, height, width = _header(data)
    out_HWC = np.empty((height, width, channels), np.uint8)
    decode_into([data], out_HWC[None])
    return out_HWC


def decode_into(frames: Sequence[bytes | memoryview], out_THWC: np.ndarray) -> None:
    """Decode frames of one video into an array: ``uint8`` (T, H, W, C), C-contiguous.

    Raises:
        ValueError: when one is not a coded frame, or has another size or coding than the others.
    """
    if len(frames) == 0:
        return
    heads = {bytes(data[: _HEADER.size]) for data in frames}
    if len({head[:1] for head in heads}) > 1 or b"" in heads:
        raise ValueError("not a coded picture")
    if frames[0][0] not in (_KINDS["dct"], _KINDS["delta"]):
        for data, out_HWC in zip(frames, out_THWC, strict=True):
            picture = _decode_jpeg(data, out_HWC.shape[2])
            if picture.shape != out_HWC.shape:
                raise ValueError(f"a picture of size {picture.shape}, not {out_HWC.shape}")
            out_HWC[:] = picture
        return
    kind, channels, quality, height, width = _header(frames[0])
    if (height, width, channels) != out_THWC.shape[1:]:
        raise ValueError(f"a picture of size {(height, width, channels)}, not {out_THWC.shape[1:]}")
    if len(heads) > 1:
        raise ValueError("its frames differ in size or quality")
    from cocon.shards.kernels import integrate

    # Frame by frame, so that what one step writes is still in the cache when the next one reads it.
    if kind == _KINDS["delta"]:
        for data, rows_HX in zip(frames, out_THWC.reshape(len(out_THWC), height, -1), strict=True):
            integrate(np.frombuffer(_unpack(data, _HEADER.size, rows_HX.size), np.uint8), rows_HX)
    elif channels != 3:
        raise ValueError(f"a picture of dct has 3 channels, not {channels}")
    else:
        _decode_dct(frames, quality, out_THWC)


def _header(data: bytes | memoryview) -> tuple[int, ...]:
    """The fields of ``_HEADER``; raises ValueError when there are fewer than eight bytes."""
    if len(data) < _HEADER.size:
        raise ValueError("the frame is truncated")
    return _HEADER.unpack_from(data)


def _decode_dct(frames: Sequence[bytes | memoryview], quality: int, out_THW3: np.ndarray) -> None:
    """Raises ValueError for damaged data."""
    from cocon.shards.kernels import decode_dct

    luma, chroma = dct.blocks_of(*out_THW3.shape[1:3])
    size, begin = 64 * (luma + 2 * chroma), _HEADER.size + 4
    ends = [begin + int.from_bytes(data[_HEADER.size : begin], "little") * _WIDE.itemsize for data in frames]
    if any(end > len(data) for data, end in zip(frames, ends, strict=True)):
        raise ValueError("the frame is truncated")
    wide = np.frombuffer(b"".join([data[begin:end] for data, end in zip(frames, ends, strict=True)]), _WIDE)
    if len(wide) and wide["index"].max() >= size:
        raise ValueError("a coefficient lies outside of the frame")
    index, value, last = wide["index"].astype(np.int64), wide["value"].astype(np.int16), 0
    for data, end, out_HW3 in zip(frames, ends, out_THW3, strict=True):
        first, last = last, last + (end - begin) // _WIDE.itemsize
        low_N = np.frombuffer(_unpack(data, end, size), np.int8)
        decode_dct(low_N, first, last, index, value, dct.scales(quality), out_HW3)


def _decode_jpeg(data: bytes | memoryview, channels: int) -> np.ndarray:
    import cv2

    flag = cv2.IMREAD_COLOR_RGB if channels == 3 else cv2.IMREAD_GRAYSCALE
    try:
        image = cv2.imdecode(np.frombuffer(data, np.uint8), flag | cv2.IMREAD_IGNORE_ORIENTATION)
    except cv2.error as error:
        raise ValueError("not a JPEG image") from error
    if image is None:
        raise ValueError("not a JPEG image")
    if channels == 3:
        return np.asarray(image)
    if image.shape[0] % channels:
        raise ValueError(f"a picture of {image.shape[0]} rows does not hold {channels} channels")
    stacked_CHW = image.reshape(channels, -1, image.shape[1])
    return np.ascontiguousarray(stacked_CHW.transpose(1, 2, 0))


def render_heatmaps(
    points_NJ3: np.ndarray, counts_T: Sequence[int], height: int, width: int, sigma: float
) -> np.ndarray:
    """Draw the keypoints of T frames as Gaussians; ``uint8`` (T, height, width, J).

    A pixel's value is the largest over the persons of 255 * score * exp(-d^2 / 2 sigma^2), d being its
    distance from the keypoint; pixel centres lie at half-integers. No person gives an empty map. Only the
    pixels in which a Gaussian rounds to more than zero are computed.

    Args:
        points_NJ3: ``float32``, the persons of all frames: x and y as fractions of the picture, score.
        counts_T: persons per frame.
        height: px.
        width: px.
        sigma: of the Gaussians, px.
    """
    from cocon.shards.kernels import draw_gaussians

    heat_THWJ = np.zeros((len(counts_T), height, width, KEYPOINT_SHAPE[0]), np.uint8)
    if len(points_NJ3):
        draw_gaussians(points_NJ3, np.cumsum([0, *counts_T]), float(sigma), heat_THWJ)
    return heat_THWJ
