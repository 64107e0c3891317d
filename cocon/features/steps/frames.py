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


def frames_per_step(times: np.ndarray, step: float = STEP) -> int:
    """Stored frames from one time step to the next, at least 1; the same in all chunks of a recording."""
    # Ten of 15 frames/s lie 1/15 and 2/15 s apart in turns, so their median is either.
    seconds_F = np.diff(times)
    usual = seconds_F[seconds_F <= 2.5 * np.median(seconds_F)].mean()
    return max(1, round(round(float(step / usual), 1)))  # at 2.5, the last digits must not decide
