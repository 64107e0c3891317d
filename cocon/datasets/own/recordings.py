"""Splits a folder's videos so that copies, and clips of one recording, are not in both train and test."""

import contextlib
import math
from collections.abc import Sequence
from itertools import islice
from pathlib import Path

import numpy as np

from cocon.datasets.grouping import connected
from cocon.datasets.own.copies import find_copies, signature
from cocon.datasets.own.recording_names import joined_by_names
from cocon.datasets.own.scenes import colour_histogram, split_by_scenes
from cocon.signals.recordings import signal_at
from cocon.text.progress import READING, progress_of
from cocon.video import Span, VideoError, duration, open_video

#: Copies are recognised by their first frames at this rate.
_FPS = 10
_FRAMES = 30
#: The number of frames in a video's colour histogram.
_COLOUR_FRAMES = 6
_SIZE = (64, 48)  # px
#: Progress is logged rarely, since only the beginning of each video is decoded.
_MIN_PROGRESS_STEP = 100


def small_frames(path: Path, span: Span | None = None, count: int = _FRAMES) -> list[np.ndarray]:
    """Return the first ``count`` frames of a video or range at 10 frames/s, as RGB ``uint8`` (48, 64, 3).

    The list is empty if the video cannot be decoded.
    """
    import cv2

    with contextlib.suppress(VideoError), open_video(path, span) as video:
        instants = islice(video.instants(_FPS), count)
        return [cv2.resize(instant.frame, _SIZE, interpolation=cv2.INTER_AREA) for instant in instants]
    return []


def _colours_and_signature(path: Path) -> tuple[np.ndarray, np.ndarray]:
    """Return a video's colour histogram and its signature for finding copies."""
    frames = small_frames(path)
    chosen = frames[:: math.ceil(len(frames) / _COLOUR_FRAMES) or 1]
    with contextlib.suppress(VideoError):
        # A long video may begin with a title.
        if len(frames) == _FRAMES and (length := duration(path)) > 2 * _FRAMES / _FPS:
            starts = (length * (n + 1) / _COLOUR_FRAMES for n in range(_COLOUR_FRAMES - 1))
            later = [frame for start in starts for frame in small_frames(path, Span(start, math.inf), 1)]
            chosen = [frames[-1], *later]
    return colour_histogram(chosen), signature(frames)


def split_by_recordings(
    paths: Sequence[Path], labels: Sequence[str], groups: Sequence[str], share: float
) -> tuple[list[int], set[int]]:
    """Group videos by names and content, and choose whole groups to be tested.

    Files of tracks or sensors show no scene, so only their names count, and none is chosen.

    Args:
        paths: the videos, sorted by name.
        labels: their classes.
        groups: their known groups, which stay together in any case.
        share: the share of each class to test.

    Returns:
        For each video the number of the first one of its group, and the numbers of those to be tested.
    """
    if signal_at(paths[0]):
        return joined_by_names(paths, labels, groups), set()
    contents = progress_of(
        map(_colours_and_signature, paths), len(paths), READING, min_step=_MIN_PROGRESS_STEP
    )
    histograms, signatures = zip(*contents, strict=True)
    decoded = {str(video): frames for video, frames in enumerate(signatures) if len(frames)}
    copies = [(int(a), int(b)) for a, b, _ in find_copies(decoded, decoded)]
    roots = joined_by_names(paths, labels, groups, copies)
    roots, tested = split_by_scenes(np.stack(histograms), labels, roots, share)
    return connected([root] for root in roots), tested
