from itertools import pairwise
from pathlib import Path

import numpy as np
import pytest

from cocon.timelines.recordings.time_step import frame_seconds
from cocon.video import Span, open_video
from tests.video_files import write


def shown(path: Path, span: Span | None, fill_gaps: bool = True) -> list[tuple[float, float]]:
    """Time and brightness of five frames a second."""
    with open_video(path, span, fill_gaps=fill_gaps) as video:
        return [(each.time, each.frame.mean()) for each in video.instants(5, pairs=True, reference_fps=5)]


@pytest.mark.parametrize("suffix", ["mp4", "mkv"])
def test_a_camera_that_drops_unchanged_frames_gives_the_frames_of_one_that_does_not(
    tmp_path: Path, suffix: str
) -> None:
    levels = [*range(20, 120, 4), *[120] * 200, *range(124, 224, 4)]
    frames, kept = (
        [np.full((32, 32, 3), level, np.uint8) for level in levels],
        np.unique(levels, return_index=True)[1],
    )
    every = write(tmp_path / f"every.{suffix}", frames, times=range(0, 10_000, 40))
    sparse = write(tmp_path / f"sparse.{suffix}", [frames[n] for n in kept], times=(40 * kept).tolist())
    assert len(shown(sparse, None, fill_gaps=False)) < 12
    assert frame_seconds([sparse]) == pytest.approx(0.04)
    for span in (None, *(Span(*ends) for ends in pairwise([0, 3, 6, np.inf]))):
        assert (np.abs(np.subtract(shown(sparse, span), shown(every, span))) < [0.01, 3]).all()


def test_a_slow_camera_drops_nothing(tmp_path: Path) -> None:
    path = write(tmp_path / "slow.mp4", [np.zeros((32, 32, 3), np.uint8)] * 6, times=range(0, 6000, 1000))
    assert [time for time, _ in shown(path, None)] == pytest.approx(range(6))


@pytest.mark.parametrize("close", [[10], [2010], [2010, 2020, 2030]])
def test_close_timestamps_do_not_make_a_slow_camera_one_that_drops_frames(
    tmp_path: Path, close: list[int]
) -> None:
    times = sorted([*range(0, 8000, 200), *close])
    path = write(tmp_path / "slow.mp4", [np.zeros((32, 32, 3), np.uint8)] * len(times), times=times)
    with open_video(path, fill_gaps=True) as video:
        assert [round(1000 * each.time) for each in video.instants()] == times
