"""Chooses the stored frame that represents each time step.

``times`` always holds the timestamps of a video's F frames followed by its end, (F + 1,), in seconds.
"""

import numpy as np

from cocon.registry.protocols import STEP


def step_frames(times: np.ndarray, step: float = STEP) -> np.ndarray:
    """Return the index of the first frame in every interval of ``step`` seconds that has a frame."""
    # Where frames were stored for a fine step, rounded timestamps must not put two into one.
    if step < STEP and np.median(np.diff(times)) > 0.75 * step:
        return np.unique(times[:-1], return_index=True)[1]
    return np.unique(np.floor(times[:-1] / step + 0.01), return_index=True)[1]


def step_times(times: np.ndarray, step: float = STEP) -> np.ndarray:
    """Return the timestamps of :func:`step_frames` followed by the end of the video, (T + 1,)."""
    return np.append(times[step_frames(times, step)], times[-1])


def frames_per_step(times: np.ndarray, step: float = STEP) -> int:
    """Return the stored frames per time step: at least 1, and equal in all chunks of a recording."""
    # If 10 of 15 frames/s are stored, the gaps alternate between 1/15 and 2/15 s. A median could be either.
    seconds_F = np.diff(times)
    mean_gap = seconds_F[seconds_F <= 2.5 * np.median(seconds_F)].mean()
    return max(1, round(round(float(step / mean_gap), 1)))  # at 2.5, the last digits must not decide
