"""What FFmpeg shows without a complaint is a whole video, frame for frame."""

from collections.abc import Iterator
from pathlib import Path

import av
import numpy as np
import pytest

from cocon.video import open_video
from tests.video.odd_videos import CASES, Case

FILES = Path(__file__).parent / "files"
#: frames that FFmpeg gives of each file, all equal to those of the test pattern that was coded
EXPECTED = {
    "browser_length_100_ms_too_long.webm": 60,
    "browser_still_at_end.webm": 60,
    "h264_header_samples.mkv": 100,
    "h264_one_byte_samples.mkv": 50,
    "h264_open_gop_cut.mkv": 56,
    "h264_samples_without_picture.mp4": 100,
    "h264_sei_too_long.mp4": 50,
    "h264_sei_too_long_after_picture.mp4": 50,
    "hevc_open_gop_cut.mkv": 56,
    "intra_refresh_joined_late.ts": 46,
    "joined_open_gop_hevc.ts": 50,
    "joined_segments.ts": 100,
    "larger_still_is_default.mkv": 25,
    "mpeg2_zeros_behind_picture.mkv": 50,
    "small_preview_track_first.mp4": 50,
    "starts_at_10_h.mkv": 25,
    "starts_at_10_h.ts": 25,
    "still_in_the_middle.webm": 30,
    "still_track_first.mp4": 50,
    "trimmed_open_gop.mkv": 75,
    "trimmed_open_gop_all_lost.mp4": 52,
    "trimmed_open_gop_part_lost.mp4": 62,
}


def plain(path: Path) -> Iterator[np.ndarray]:
    """The frames that FFmpeg gives with its defaults, of the last track, as coded."""
    with path.open("rb") as file, av.open(file, metadata_errors="ignore") as container:
        stream = container.streams.video[-1]
        stream.codec_context.thread_count = 1
        for packet in container.demux(stream):
            try:
                frames = packet.decode()
            except av.InvalidDataError:
                continue
            for frame in frames:
                assert not frame.is_corrupt
                yield frame.to_ndarray(format="rgb24")


def check(path: Path) -> int:
    with open_video(path) as video:
        for frame, right in zip(video, plain(path), strict=True):
            assert np.array_equal(frame, right)
    assert video.reason == ""
    return video.frames


@pytest.mark.parametrize("path", sorted(FILES.iterdir()), ids=lambda path: path.name)
def test_intact_files_of_cameras_and_cutters(path: Path) -> None:
    assert check(path) == EXPECTED[path.name]
    with open_video(path) as video:
        assert video.expected_frames == pytest.approx(EXPECTED[path.name], rel=0.7)


@pytest.mark.thorough
def test_real_clips(shared_data: Path) -> None:
    paths = [path for path in (shared_data / "clips").rglob("*") if path.suffix in (".avi", ".mkv", ".mp4")]
    assert sum(check(path) > 0 for path in paths if path.stat().st_size < 300_000) > 10


@pytest.mark.parametrize("case", [case for case in CASES if case.outcome == "ok"], ids=lambda case: case.name)
def test_odd_videos(case: Case, tmp_path: Path) -> None:
    """Turned frames have the same pixels in other places."""
    path = case.make(tmp_path)
    with open_video(path) as video:
        for frame, right in zip(video, plain(path), strict=True):
            assert np.array_equal(np.bincount(frame.ravel()), np.bincount(right.ravel()))
