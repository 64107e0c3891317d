"""Tells from thumbnails, without a detector, whether a still scene shows a frozen animal or an empty cage.

A moving subject keeps changing its place, so the median of the pictures with motion shows the empty scene.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet
from cocon.timelines.features.frames import step_frames, step_times
from cocon.timelines.features.presence import ABSENT, MOVING, SEEN

#: The side of a thumbnail in pixels. An animal of a twentieth of the picture's width fills two of them.
SIDE = 40
#: Seconds between two thumbnails.
_SECONDS = 1.0
#: The empty scene is estimated from up to this many thumbnails with motion on either side of a still one.
_AROUND = 90
#: With fewer thumbnails with motion, the empty scene is unknown.
_FEWEST = 3
#: Differences of up to this many grey levels are noise.
_NOISE = 12
#: A still subject differs from the empty scene by at least this fraction of what a moving one usually does.
_STANDS_OUT = 0.4


def thumbnail_rows(times: np.ndarray) -> np.ndarray:
    """Return the indices of the time steps that have a thumbnail, given a chunk's T times and its end."""
    return step_frames(times, _SECONDS)


def thumbnails_of(shards: ShardSet, video_id: str, step: float) -> np.ndarray | None:
    """Return the grey thumbnails of a chunk, uint8 (S, SIDE, SIDE), or None unless the view is rgb or mask.

    Args:
        shards: one stored view.
        video_id: the chunk.
        step: seconds between the time steps.
    """
    if shards.view not in (PHOTOGRAPH, "mask"):
        return None
    times = shards.times(video_id)
    frames_SHWC = shards.read(video_id, step_frames(times, step)[thumbnail_rows(step_times(times, step))])
    small = [cv2.resize(frame, (SIDE, SIDE), interpolation=cv2.INTER_AREA) for frame in frames_SHWC]
    return np.asarray(np.reshape(small, (len(small), SIDE, SIDE, -1)).mean(3), np.uint8)


def with_still_subjects(
    presence_T: np.ndarray, rows_S: np.ndarray, thumbnails: Sequence[np.ndarray]
) -> np.ndarray:
    """Return a copy of the presence in which ``ABSENT`` becomes ``SEEN`` wherever a still subject is visible.

    Args:
        presence_T: the presence at each time step of a recording.
        rows_S: the time steps that have a thumbnail.
        thumbnails: their pictures.
    """
    moving_M = np.flatnonzero(presence_T[rows_S] == MOVING)
    presence_T = presence_T.copy()
    if len(moving_M) < _FEWEST:
        return presence_T
    absent_runs = np.flatnonzero(np.diff(np.r_[False, presence_T == ABSENT, False])).reshape(-1, 2)
    for first, stop in absent_runs:
        still = np.searchsorted(rows_S, first)
        if still < len(rows_S) and rows_S[still] < stop:
            middle = int(np.searchsorted(moving_M, still))
            near_M = moving_M[max(0, middle - _AROUND) : middle + _AROUND]
            moving_MHW = np.array([thumbnails[row] for row in near_M[:: 1 + len(near_M) // 48]])
            if _shows_subject(thumbnails[still], moving_MHW):
                presence_T[first:stop] = SEEN
    return presence_T


def _shows_subject(still_HW: np.ndarray, moving_MHW: np.ndarray) -> bool:
    """Return whether a still thumbnail shows the subject, given nearby thumbnails in which it moves."""
    scene_HW = np.median(moving_MHW, axis=0).astype(np.float32)
    differences_NHW = np.concatenate([still_HW[None], moving_MHW]) - scene_HW
    # Remove changes of the overall brightness.
    differences_NHW -= np.median(differences_NHW[:, ::3, ::3], axis=(1, 2), keepdims=True)
    excess_NHW = (np.abs(differences_NHW) - _NOISE).clip(0)
    if excess_NHW[0].sum() <= _STANDS_OUT * np.median(excess_NHW[1:].sum((1, 2))):
        return False
    # A subject that keeps its place is part of the median. It is in the picture that has its outline.
    outline_HW, in_still_HW, in_scene_HW = (
        cv2.morphologyEx(picture_HW, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
        for picture_HW in (excess_NHW[0], still_HW, scene_HW)
    )
    return bool((outline_HW * (in_still_HW - in_scene_HW)).sum() > 0)
