"""When the frames and windows of a stored video are, in seconds from the beginning of its file."""

import numpy as np

from cocon.config.schema import Clip
from cocon.data.windows import eval_windows

#: a frame that lasts longer than both, in seconds and in usual frames, stands before a gap in the recording
_GAP_SECONDS, _GAP_FRAMES = 1.0, 5


def frame_times(times: np.ndarray) -> np.ndarray:
    """Begin and end of every frame, (F, 2), from the F + 1 times of a shard; a gap belongs to no frame."""
    durations_F = np.diff(times)
    usual = np.quantile(durations_F, 0.5, method="lower")
    before_gap_F = durations_F > max(_GAP_SECONDS, _GAP_FRAMES * usual)
    return np.stack([times[:-1], np.where(before_gap_F, times[:-1] + usual, times[1:])], axis=1)


def window_times(frames_F2: np.ndarray, clip: Clip) -> np.ndarray:
    """Begin and end of the evaluation windows, (W, 2), from the result of :func:`frame_times`."""
    windows = eval_windows(len(frames_F2), clip)
    return np.array([(frames_F2[window[0], 0], frames_F2[window[-1], 1]) for window in windows])
