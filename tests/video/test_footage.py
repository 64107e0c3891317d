import math
from pathlib import Path

import numpy as np
import pytest

from cocon.shards.format import FileState
from cocon.video import Footage, Region, Span, VideoError, decode, duration, frame_times, open_video
from tests.video_files import write

FRAMES = list(np.random.default_rng(0).integers(256, size=(75, 32, 48, 3), dtype=np.uint8))


def exact(path: Path, frames: list[np.ndarray]) -> Path:
    return write(path, frames, "png", "rgb24", container={"movflags": "faststart"})


@pytest.fixture
def files(tmp_path: Path) -> tuple[Path, ...]:
    return tuple(
        exact(tmp_path / f"{n}.mov", FRAMES[a:b]) for n, (a, b) in enumerate([(0, 40), (40, 53), (53, 75)])
    )


def test_any_names_pass_through_a_path(tmp_path: Path) -> None:
    files = tuple(tmp_path / name for name in ("cage #1/a#b.mp4", "card 2/100%, ä&b.mp4", "cage #1/%2F.mp4"))
    found = Footage.of(str(Footage(files, Region(1, 2, 30, 40)).path))
    assert (tuple(file.resolve() for file in found.files), found.region) == (files, (1, 2, 30, 40))
    (real := tmp_path / "a#then=b.mp4").touch()
    assert Footage.of(real).is_file
    assert Footage.of(files[0]).is_file


@pytest.mark.parametrize("span", [None, Span(0, 1.6), Span(1, 2.4), Span(1.6, 2), Span(2.5, math.inf)])
def test_a_region_of_divided_files_is_the_video_that_it_shows(
    tmp_path: Path, files: tuple[Path, ...], span: Span | None
) -> None:
    path = Footage(files, Region(5, 3, 21, 17)).path
    alone = exact(tmp_path / "alone.mov", [frame[3:20, 5:26].copy() for frame in FRAMES])
    with open_video(path, span, fill_gaps=True) as ours, open_video(alone, span) as theirs:
        for one, other in zip(ours.instants(10, pairs=True), theirs.instants(10, pairs=True), strict=True):
            assert one.time == pytest.approx(other.time)
            assert np.array_equal([one.frame, *one.pair], [other.frame, *other.pair])
        assert (ours.reason, ours.height, ours.width, ours.end) == ("", 17, 21, pytest.approx(theirs.end))
    assert duration(path) == pytest.approx(3)
    assert frame_times(path) == pytest.approx(frame_times(alone))


@pytest.mark.parametrize("span", [None, Span(0, 3)])
def test_half_a_file_leaves_a_gap_and_later_times_stay(files: tuple[Path, ...], span: Span | None) -> None:
    files[0].write_bytes(files[0].read_bytes()[: files[0].stat().st_size // 2])
    with open_video(Footage(files).path, span, fill_gaps=True) as video:
        times = [instant.time for instant in video.instants()]
    assert times[-36] < 0.9
    assert times[-35] == pytest.approx(1.6)
    assert ("frames left out" if span else "'0.mov': ") in video.reason


@pytest.mark.parametrize(("offset", "first"), [(0.6, 10), (-1, 50)])
def test_an_offset_moves_all_times(tmp_path: Path, offset: float, first: int) -> None:
    path = Footage((exact(tmp_path / "side.mov", FRAMES),), offset=offset).path
    with open_video(path, Span(1, 1.2)) as video:
        instants = list(video.instants())
    assert np.array_equal([instant.frame for instant in instants], FRAMES[first : first + 5])
    assert (instants[0].time, video.end, duration(path)) == pytest.approx((1, 1.2, 3 + offset))
    assert FileState.of(path).contradicts(FileState.of(tmp_path / "side.mov"))


def test_what_cannot_be_read_is_named(files: tuple[Path, ...]) -> None:
    with pytest.raises(VideoError, match="30x20 px at 20,0 reaches beyond the frame of 48x32 px"):
        next(decode(Footage(files, Region(20, 0, 30, 20)).path))
    files[1].unlink()
    with pytest.raises(VideoError, match=r"'1\.mov': file is missing"):
        duration(Footage(files).path)
    assert not FileState.of(Footage(files).path).known


def test_another_region_order_or_later_file_is_another_state(files: tuple[Path, ...]) -> None:
    every = [Footage(files), Footage(files[::-1]), *(Footage(files, Region(x, 0, 9, 9)) for x in (0, 1))]
    sizes = {FileState.of(each.path).size for each in every}
    exact(files[2], FRAMES[:9])
    assert len({*sizes, FileState.of(every[0].path).size}) == 5
