"""Tells from the stored views, without running a network, whether anybody is there at a time step."""

from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.timelines.features.frames import step_frames

#: The picture has not changed, and nobody is detected in it.
ABSENT = 0
#: The picture has not changed, but somebody is detected.
SEEN = 1
#: The picture has changed.
MOVING = 2
#: The first seconds of a chunk are always stored as changed, so they say nothing about motion.
_SETTLING = 0.8


def presence_of(shards: ShardSet, video_id: str, step: float) -> np.ndarray | None:
    """Return ``ABSENT``, ``SEEN`` or ``MOVING`` for each time step, int8 (T,), or None if unknown.

    With ``extraction.skip_unchanged``, a frame that shows nothing new but noise, flicker or a clock has the
    stored bytes of the one before. The presence in several views is the maximum of theirs.

    Args:
        shards: one stored view. A view of numbers, such as a pretrained model's embeddings, cannot tell.
        video_id: the video.
        step: seconds between the time steps.
    """
    frames_T = step_frames(shards.times(video_id), step)
    settling_steps = round(_SETTLING / step)
    if view_named(shards.view).content == "numbers" or len(frames_T) < 2:
        return None
    moving_T = changes(list(shards.stored(video_id, frames_T)))
    first_settled = min(settling_steps, len(moving_T) - 1)
    moving_T[:settling_steps] = moving_T[first_settled : first_settled + settling_steps + 1].all()
    presence_T = np.where(moving_T, MOVING, ABSENT)
    if view_named(shards.view).content == "heatmaps":
        has_person_T = np.array([len(points_PJ3) > 0 for points_PJ3 in shards.keypoints(video_id, frames_T)])
        presence_T = np.maximum(presence_T, SEEN * has_person_T)
    return presence_T.astype(np.int8)


def in_any_view(presences: Sequence[np.ndarray | None], steps: int) -> np.ndarray:
    """Return the maximum presence over several views, (T,), or ``MOVING`` throughout if none can tell."""
    known = [presence_T for presence_T in presences if presence_T is not None]
    return np.asarray(np.max(known, axis=0)) if known else np.full(steps, MOVING, np.int8)


def changes(inputs: Sequence[bytes]) -> np.ndarray:
    """Return whether each input differs from the previous one. The first counts as different."""
    return np.array([True, *(before != after for before, after in pairwise(inputs))])
