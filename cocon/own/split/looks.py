"""Reduces a video to the little by which its copies and its scene are recognised."""

import contextlib
import math
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.copies import (
    BEGINNING,
    COPY_SIMILARITY,
    FPS,
    has_motion,
    signature,
    similarity,
    sketch,
    small_frames,
)
from cocon.datasets.digests import DIGEST_LENGTH, digest, digest_frames
from cocon.datasets.scenes import colour_histogram
from cocon.video import Span, VideoError, duration
from cocon.video.blank import is_blank

#: The seconds of a window that is compared.
_WINDOW = BEGINNING / FPS
#: The number of frames in a video's colour histogram.
_COLOUR_FRAMES = 6

Windows = Callable[[str, float], np.ndarray]
"""Returns the :func:`window` of a file that begins at some second."""


class Look(NamedTuple):
    """What is kept of a video.

    Attributes:
        seconds: its duration if it is longer than two windows, and otherwise 0.
        colours_D: its :func:`~cocon.datasets.scenes.colour_histogram`.
        sketches_W2HW: the :func:`~cocon.datasets.copies.sketch` of its beginning and of its middle.
        digest_G: the :func:`~cocon.datasets.digests.digest` of its beginning; zeros if that is too short.
    """

    seconds: float
    colours_D: np.ndarray
    sketches_W2HW: np.ndarray
    digest_G: np.ndarray


def window(file: str, start: float) -> np.ndarray:
    """Return the :func:`~cocon.datasets.copies.signature` of a few seconds; empty if they cannot be read."""
    return signature(small_frames(Path(file), Span(start, math.inf) if start else None))


def look_of(file: str) -> tuple[Look | None, np.ndarray]:
    """Return the look of a video, which is None if it shows nothing, and its first :func:`window`."""
    frames = small_frames(Path(file))
    beginning_THW = middle_THW = signature(frames)
    coloured = frames[:: math.ceil(len(frames) / _COLOUR_FRAMES) or 1]
    seconds = _long_duration(file) if len(frames) == BEGINNING else 0.0
    if seconds:  # it may begin with a title, or with an empty room
        starts = (seconds * number / _COLOUR_FRAMES for number in range(1, _COLOUR_FRAMES))
        later = [frame for start in starts for frame in small_frames(Path(file), Span(start, math.inf), 1)]
        coloured = [frames[-1], *later]
        middle_THW = window(file, _starts(seconds)[2])
    if is_blank(np.concatenate([beginning_THW, signature(coloured)])):
        return None, beginning_THW
    sketches = [sketch(beginning_THW), sketch(middle_THW if len(middle_THW) else beginning_THW)]
    colours_D = colour_histogram(coloured).astype(np.float16)
    return Look(seconds, colours_D, np.array(sketches, np.float16), _digest(beginning_THW)), beginning_THW


def _digest(signature_THW: np.ndarray) -> np.ndarray:
    frames = digest_frames(len(signature_THW))
    return digest(signature_THW[frames], frames.step) if frames else np.zeros(DIGEST_LENGTH, np.float16)


def are_copies(first: str, second: str, seconds: float, windows: Windows, *, is_mirrored: bool) -> bool:
    """Return whether two videos show the same footage.

    All windows must match, and one must have motion: the recordings of a fixed camera begin alike.

    Args:
        first: the file of one video.
        second: that of the other.
        seconds: the smaller :attr:`Look.seconds` of the two.
        windows: reads their windows.
        is_mirrored: whether the first is compared as its mirror image.
    """
    moves = False
    for start in _starts(seconds):
        first_THW = windows(first, start)
        second_THW = windows(second, start)
        if not (len(first_THW) and len(second_THW)):
            continue
        if is_mirrored:
            first_THW = first_THW[..., ::-1]
        if similarity(first_THW, second_THW, exact_from=COPY_SIMILARITY) < COPY_SIMILARITY:
            return False
        moves = moves or has_motion(first_THW)
    return moves


def _starts(seconds: float) -> list[float]:
    """Return the beginnings of the windows of a video, in whole seconds."""
    return [float(seconds * quarter // 4) for quarter in range(4)] if seconds else [0.0]


def _long_duration(file: str) -> float:
    with contextlib.suppress(VideoError):
        seconds = duration(Path(file))
        return seconds if seconds > 2 * _WINDOW else 0.0
    return 0.0
