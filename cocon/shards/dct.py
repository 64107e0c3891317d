"""The transform of the codec ``dct``, which gives the same picture as JPEG.

JPEG's colour space, chroma at half resolution, 8 x 8 cosine transform and quantisation (ITU-T T.81, with the
tables of annex K), but the coefficients are packed by LZ4, frequency by frequency, instead of by a Huffman
code: 45 % more bytes, and no bit-by-bit decoding.
"""

import math
from functools import cache

import numpy as np

_ANNEX_K_LUMA = """
    16 11 10 16  24  40  51  61   12 12 14 19  26  58  60  55   14 13 16 24  40  57  69  56
    14 17 22 29  51  87  80  62   18 22 37 56  68 109 103  77   24 35 55 64  81 104 113  92
    49 64 78 87 103 121 120 101   72 92 95 98 112 100 103  99"""
_ANNEX_K_CHROMA = """
    17 18 24 47 99 99 99 99   18 21 26 66 99 99 99 99   24 26 56 99 99 99 99 99
    47 66 99 99 99 99 99 99   99 99 99 99 99 99 99 99   99 99 99 99 99 99 99 99
    99 99 99 99 99 99 99 99   99 99 99 99 99 99 99 99"""

_TO_YCC = np.array(
    [[0.299, 0.587, 0.114], [-0.168736, -0.331264, 0.5], [0.5, -0.418688, -0.081312]], np.float32
)


def quantisation(quality: int) -> np.ndarray:
    """The steps of luma and chroma on JPEG's scale of qualities, 1 to 100; ``float32`` (2, 64).

    Column 8 v + u belongs to the vertical frequency v and the horizontal frequency u.
    """
    if not 1 <= quality <= 100:
        raise ValueError(f"quality must be from 1 to 100, not {quality}")
    percent = 5000 // quality if quality < 50 else 200 - 2 * quality
    tables = np.array([_ANNEX_K_LUMA.split(), _ANNEX_K_CHROMA.split()], int)
    return ((tables * percent + 50) // 100).clip(1, 255).astype(np.float32)


@cache
def scales(quality: int) -> np.ndarray:
    """The decoder's scale per coefficient: the steps times the norm of the cosines; (2, 64)."""
    norm_8 = np.full(8, 0.5)
    norm_8[[0, 4]] = math.sqrt(1 / 8)  # frequency 4 has cos(pi / 4) in it
    return (quantisation(quality) * np.outer(norm_8, norm_8).reshape(-1)).astype(np.float32)


@cache
def _basis() -> np.ndarray:
    """The orthonormal cosine basis, (frequency, sample)."""
    frequency, sample = np.mgrid[:8, :8]
    basis = np.cos((2 * sample + 1) * frequency * math.pi / 16) / 2
    basis[0] /= math.sqrt(2)
    result: np.ndarray = basis.astype(np.float32)
    return result


def blocks_of(height: int, width: int) -> tuple[int, int]:
    """Blocks of the luma plane, and of each chroma plane."""
    return -(-height // 8) * -(-width // 8), -(-height // 16) * -(-width // 16)


def transform(frame_HW3: np.ndarray, quality: int) -> np.ndarray:
    """The coefficients of a ``uint8`` rgb frame, ``int32`` (64, blocks); ``quality`` is on JPEG's scale."""
    import cv2

    if frame_HW3.dtype != np.uint8 or frame_HW3.ndim != 3 or frame_HW3.shape[2] != 3:
        raise ValueError(f"expected uint8 (H, W, 3), got {frame_HW3.dtype} {frame_HW3.shape}")
    height, width = frame_HW3.shape[:2]
    ycc_HW3 = cv2.transform(frame_HW3.astype(np.float32), _TO_YCC)
    luma_step, chroma_step = quantisation(quality)
    planes = [_coefficients(ycc_HW3[..., 0] - 128, luma_step)]
    even_HW3 = cv2.copyMakeBorder(ycc_HW3, 0, height % 2, 0, width % 2, cv2.BORDER_REPLICATE)
    half = (even_HW3.shape[1] // 2, even_HW3.shape[0] // 2)
    half_HW3 = cv2.resize(even_HW3, half, interpolation=cv2.INTER_AREA)
    planes += [_coefficients(half_HW3[..., channel], chroma_step) for channel in (1, 2)]
    return np.concatenate(planes, axis=1)


def _coefficients(plane_HW: np.ndarray, step_K: np.ndarray) -> np.ndarray:
    """Quantised coefficients of one plane, ``int32`` (64, blocks); the first row holds differences."""
    import cv2

    height, width = plane_HW.shape
    padded = cv2.copyMakeBorder(plane_HW, 0, -height % 8, 0, -width % 8, cv2.BORDER_REPLICATE)
    down, across = padded.shape[0] // 8, padded.shape[1] // 8
    rows = (padded.reshape(-1, 8) @ _basis().T).reshape(down, 8, 8 * across)
    transformed = (_basis() @ rows).reshape(down, 8, across, 8)  # block row, v, block column, u
    exact_KB = transformed.transpose(1, 3, 0, 2).reshape(64, -1) / step_K[:, None]
    values_KB: np.ndarray = np.rint(exact_KB).astype(np.int32)
    values_KB[0] = np.diff(values_KB[0], prepend=0)
    return values_KB
