"""Whether a still scene shows its subject, without a detector: an animal may freeze, or leave.

While something moves it is in ever other places, so the median of those pictures is the empty scene.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from cocon.features.steps.frames import step_frames, step_times
from cocon.features.steps.presence import ABSENT, MOVING, SEEN
from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet

#: px, at which an animal of a twentieth of the picture's width fills two; and s between two thumbnails
SIDE, _SECONDS = 40, 1.0
#: thumbnails with motion before and after a still one that make its empty scene, and the fewest that can
_AROUND, _FEWEST = 90, 3
#: grey levels of noise
_NOISE = 12
#: a still subject stands out by this share of what it usually does while it moves, at least
_STANDS_OUT = 0.4


def thumbnail_rows(times: np.ndarray) -> np.ndarray:
    """Which of a chunk's T time steps have a thumbnail, from its T + 1 times."""
    return step_frames(times, _SECONDS)


def thumbnails_of(shards: ShardSet, video_id: str, step: float) -> np.ndarray | None:
    """Grey pictures of a chunk, uint8 (S, SIDE, SIDE); None of a view that shows no subject."""
    if shards.view not in (PHOTOGRAPH, "mask"):
        return None
    times = shards.times(video_id)
    frames_SHWC = shards.read(video_id, step_frames(times, step)[thumbnail_rows(step_times(times, step))])
    small = [cv2.resize(frame, (SIDE, SIDE), interpolation=cv2.INTER_AREA) for frame in frames_SHWC]
    return np.asarray(np.reshape(small, (len(small), SIDE, SIDE, -1)).mean(3), np.uint8)


def with_still_subjects(
    presence_T: np.ndarray, rows_S: np.ndarray, thumbnails: Sequence[np.ndarray]
) -> np.ndarray:
    """The presence of a recording, with ``SEEN`` where the thumbnails of these steps show a still subject."""
    moving_M, presence_T = np.flatnonzero(presence_T[rows_S] == MOVING), presence_T.copy()
    if len(moving_M) < _FEWEST:
        return presence_T
    for first, stop in np.flatnonzero(np.diff(np.r_[False, presence_T == ABSENT, False])).reshape(-1, 2):
        still = np.searchsorted(rows_S, first)
        if still < len(rows_S) and rows_S[still] < stop:
            middle = int(np.searchsorted(moving_M, still))
            near_M = moving_M[max(0, middle - _AROUND) : middle + _AROUND]
            moving_MHW = np.array([thumbnails[row] for row in near_M[:: 1 + len(near_M) // 48]])
            if _shows_subject(thumbnails[still], moving_MHW):
                presence_T[first:stop] = SEEN
    return presence_T


def _shows_subject(still_HW: np.ndarray, moving_MHW: np.ndarray) -> bool:
    scene_HW = np.median(moving_MHW, axis=0).astype(np.float32)
    differences_NHW = np.concatenate([still_HW[None], moving_MHW]) - scene_HW
    differences_NHW -= np.median(differences_NHW[:, ::3, ::3], axis=(1, 2), keepdims=True)  # of the light
    excess_NHW = (np.abs(differences_NHW) - _NOISE).clip(0)
    if excess_NHW[0].sum() <= _STANDS_OUT * np.median(excess_NHW[1:].sum((1, 2))):
        return False
    # A subject that keeps its place is part of the median. It is in the picture that has its outline.
    outline_HW, in_still_HW, in_scene_HW = (
        cv2.morphologyEx(each, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
        for each in (excess_NHW[0], still_HW, scene_HW)
    )
    return bool((outline_HW * (in_still_HW - in_scene_HW)).sum() > 0)
