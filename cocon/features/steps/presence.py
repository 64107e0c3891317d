"""Whether anybody is there at a time step, from what is stored: no further network runs for it."""

from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from cocon.features.steps.frames import step_frames
from cocon.registry.views import VIEWS, view_named
from cocon.shards import ShardSet

#: the picture has not changed and nobody is found in it; somebody is; it has changed
ABSENT, SEEN, MOVING = range(3)
#: s at the start of a chunk that are stored anew in any case: the first frame counts as a change
_SETTLING = 0.8


def presence_of(shards: ShardSet, video_id: str, step: float) -> np.ndarray | None:
    """What one view shows at time steps so many seconds apart, int8 (T,); None of a pretrained model.

    With ``extraction.skip_unchanged``, a frame that shows nothing new but noise, flicker or a clock has the
    stored bytes of the one before. The presence in several views is the maximum of theirs.
    """
    frames_T, settled = step_frames(shards.times(video_id), step), round(_SETTLING / step)
    if view_named(shards.view).content == "numbers" or len(frames_T) < 2:
        return None
    moving_T = changes(list(shards.stored(video_id, frames_T)))
    moving_T[:settled] = moving_T[min(settled, len(moving_T) - 1) :][: settled + 1].all()
    presence_T = np.where(moving_T, MOVING, ABSENT)
    if VIEWS[shards.view].content == "heatmaps":
        found_T = np.array([len(points_PJ3) > 0 for points_PJ3 in shards.keypoints(video_id, frames_T)])
        presence_T = np.maximum(presence_T, SEEN * found_T)
    return presence_T.astype(np.int8)


def in_any_view(presences: Sequence[np.ndarray | None], steps: int) -> np.ndarray:
    """The presence (T,) from that in several views; if none can tell, something moves."""
    known = [presence_T for presence_T in presences if presence_T is not None]
    return np.asarray(np.max(known, axis=0)) if known else np.full(steps, MOVING, np.int8)


def changes(inputs: Sequence[bytes]) -> np.ndarray:
    """Whether each differs from the one before, bool; the first does."""
    return np.array([True, *(before != after for before, after in pairwise(inputs))])
