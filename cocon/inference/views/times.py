"""The times of a stored video's frames and windows, in seconds from the beginning of its file."""

import numpy as np

from cocon.config.schema import Clip
from cocon.data.windows import eval_windows

#: A frame is followed by a gap if it lasts longer than both these seconds and this many usual frames.
_GAP_SECONDS = 1.0
_GAP_FRAMES = 5


def frame_times(times: np.ndarray) -> np.ndarray:
    """Return each frame's start and end, (F, 2), given a shard's F + 1 times. Gaps belong to no frame."""
    durations_F = np.diff(times)
    usual = np.quantile(durations_F, 0.5, method="lower")
    before_gap_F = durations_F > max(_GAP_SECONDS, _GAP_FRAMES * usual)
    return np.stack([times[:-1], np.where(before_gap_F, times[:-1] + usual, times[1:])], axis=1)


def window_times(frames_F2: np.ndarray, clip: Clip) -> np.ndarray:
    """Return the start and end of each evaluation window, (W, 2), given those of the frames."""
    windows = eval_windows(len(frames_F2), clip)
    return np.array([(frames_F2[window[0], 0], frames_F2[window[-1], 1]) for window in windows])
