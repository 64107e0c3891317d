"""Recognises copies of videos by a digest of their signatures, without the videos themselves.

A digest holds random projections of the motion and the texture that :mod:`~cocon.datasets.copies`
compares. They keep the correlations, and are too few to give a picture back. It is made of eight frames from
the middle half of a signature, so a copy may lack up to a quarter at either end.
"""

from collections.abc import Sequence
from functools import cache

import numpy as np

from cocon.datasets.copies import (
    COPY_SIMILARITY,
    FRAMES,
    SKETCH_FRAMES,
    details_of,
    signature,
    texture_of,
)

_MOTION = 48  # projections of each frame
_TEXTURE = 128  # projections of the mean of the frames
#: The numbers in a digest: the step between its frames, and all projections.
DIGEST_LENGTH = 1 + SKETCH_FRAMES * _MOTION + _TEXTURE
#: The frames of a trimmed copy lie between those of its original.
_BETWEEN = (0.0, 0.25, 0.5, 0.75)
#: Grey levels: less motion than this is the noise of compression, which tells no two videos apart.
_FAINTEST = 0.1


def digest_frames(frames: int) -> range:
    """Return which of a video's frames its digest is made of; none if it has too few."""
    frames = min(frames, FRAMES)
    step = max(1, frames // 2 // (SKETCH_FRAMES - 1))
    first = (frames - 1 - step * (SKETCH_FRAMES - 1)) // 2
    return range(first, first + step * SKETCH_FRAMES, step) if first >= 0 else range(0)


def digest(frames_THWC: np.ndarray, step: int) -> np.ndarray:
    """Return the digest of the :func:`digest_frames`, which are ``step`` apart: ``float16`` (513,)."""
    motion_TM, texture_TX = _projected(signature(frames_THWC))
    return np.concatenate([[step], *_units(motion_TM, texture_TX)]).astype(np.float16)


class Digests:
    """The digests of many videos, (N, 513), of which a copy is looked for."""

    def __init__(self, digests_ND: Sequence[np.ndarray]) -> None:
        stacked_ND = np.array(digests_ND, np.float32)
        steps_N = stacked_ND[:, 0].astype(int)
        self._by_step = {step: stacked_ND[steps_N == step, 1:] for step in set(steps_N.tolist())}

    def has_original_of(self, signature_THW: np.ndarray) -> bool:
        """Return whether a signature matches one of them at any time, as it is or mirrored."""
        return self._matches(signature_THW) or self._matches(signature_THW[..., ::-1])

    def _matches(self, signature_THW: np.ndarray) -> bool:
        x_THW = signature_THW.astype(np.float32)
        following_THW = np.concatenate([x_THW[1:], x_THW[-1:]])
        for part in _BETWEEN:
            motion_TM, texture_TX = _projected((1 - part) * x_THW + part * following_THW)
            for step, digests_ND in self._by_step.items():
                starts_S = np.arange(len(x_THW) - step * (SKETCH_FRAMES - 1))
                rows_SF = starts_S[:, None] + step * np.arange(SKETCH_FRAMES)
                motion_SD, texture_SX = _units(motion_TM[rows_SF], texture_TX[rows_SF])
                starts, videos = np.nonzero(motion_SD @ digests_ND[:, :-_TEXTURE].T >= COPY_SIMILARITY)
                if np.any(np.sum(texture_SX[starts] * digests_ND[videos, -_TEXTURE:], 1) >= COPY_SIMILARITY):
                    return True
        return False


def _projected(x_THW: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the projections of each frame's details, and of its texture."""
    details_THW = details_of(x_THW.astype(np.float32))
    axes_PD = _axes(details_THW[0].size)
    motion_TM = details_THW.reshape(len(x_THW), -1) @ axes_PD[:, :_MOTION]
    return motion_TM, texture_of(details_THW).reshape(len(x_THW), -1) @ axes_PD[:, _MOTION:]


def _units(motion_FM: np.ndarray, texture_FX: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the motion and the mean texture of F frames, of length 1 or less; leading axes stay."""
    centred_FM = motion_FM - motion_FM.mean(-2, keepdims=True)
    motion_D = centred_FM.reshape(*centred_FM.shape[:-2], SKETCH_FRAMES * _MOTION)
    texture_X = texture_FX.mean(-2)
    motion_length = np.sqrt(np.sum(motion_D**2 + _FAINTEST**2, -1, keepdims=True))
    return motion_D / motion_length, texture_X / (np.linalg.norm(texture_X, axis=-1, keepdims=True) + 1e-6)


@cache
def _axes(pixels: int) -> np.ndarray:
    """Return axes that keep the mean square. Stored digests need the same ones, as RandomState promises."""
    axes_PD = np.random.RandomState(0).standard_normal((pixels, _MOTION + _TEXTURE)) / np.sqrt(pixels)
    return np.asarray(axes_PD, np.float32)
