"""Which stored frames are encoded for the time steps."""

import numpy as np

from cocon.registry.protocols import STEP


def step_frames(times: np.ndarray, step: float = STEP) -> np.ndarray:
    """The numbers of the first frame of every ``step`` s that has one, from the F + 1 times of a video."""
    # Where frames were stored for a fine step, rounded timestamps must not put two into one.
    if step < STEP and np.median(np.diff(times)) > 0.75 * step:
        return np.unique(times[:-1], return_index=True)[1]
    return np.unique(np.floor(times[:-1] / step + 0.01), return_index=True)[1]


def step_times(times: np.ndarray, step: float = STEP) -> np.ndarray:
    """When these frames are shown, and last when the video ends, (T + 1,), s."""
    return np.append(times[step_frames(times, step)], times[-1])
