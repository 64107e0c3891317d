import numpy as np
import pytest

from cocon.timelines.features.frames import frames_per_step


@pytest.mark.parametrize(
    ("rate", "stored", "expected"), [(12.5, 12.5, 2), (12.5, 10, 2), (15, 10, 2), (15, 5, 1)]
)
def test_all_chunks_have_the_same_frames_per_step(rate: float, stored: float, expected: int) -> None:
    times = np.arange(20_000) / rate
    times = times[np.unique((times * stored + 1e-6).astype(int), return_index=True)[1]]
    assert {frames_per_step(times[first : first + 480]) for first in range(0, 6000, 481)} == {expected}
