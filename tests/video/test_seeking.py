"""A range late in a long file is that part of a full decode, and does not cost the whole file."""

import io
import math
from pathlib import Path

import numpy as np
import pytest

from cocon.video import Span, duration, frame_times, index, open_video, source, whole
from tests.video_files import write

FRAMES = 1500


@pytest.fixture(scope="module")
def pictures():
    """Noise, which makes files of about 4 MB."""
    return list(np.random.default_rng(0).integers(0, 256, (FRAMES, 48, 48, 3), np.uint8))


@pytest.fixture
def costs(monkeypatch):
    """Counts the bytes that FFmpeg reads and the packets that it decodes; every file counts as large."""
    counts = {"bytes": 0, "packets": 0}

    class Counted(io.FileIO):
        def read(self, size=-1):
            data = super().read(size)
            counts["bytes"] += len(data)
            return data

    def decode(self, packet, original=whole.WholeFrames._decode):
        counts["packets"] += 1
        return original(self, packet)

    def opened(path, mode="r", *more, original=Path.open, **named):
        return Counted(path) if mode == "rb" else original(path, mode, *more, **named)

    monkeypatch.setattr(Path, "open", opened)
    monkeypatch.setattr(whole.WholeFrames, "_decode", decode)
    monkeypatch.setattr(index, "SMALL", 0)
    monkeypatch.setattr(index, "_PROBES", 4)
    monkeypatch.setattr(source, "SMALL", 0)
    return counts


def read(path, span=None):
    with open_video(path, span) as video:
        return list(video.instants()), video.reason


def assert_late_ranges_are_cheap(path, costs):
    """Returns the share of the file that the first one reads."""
    everything, _ = read(path)
    shares = []
    for first, last in [(-113, -100), (-7, None)]:
        costs.update(bytes=0, packets=0)
        expected = everything[first:last]
        part, reason = read(path, Span(expected[0].time, everything[last].time if last else math.inf))
        assert ([each.time for each in part], reason) == (pytest.approx([each.time for each in expected]), "")
        np.testing.assert_array_equal([each.frame for each in part], [each.frame for each in expected])
        assert costs["packets"] < 120
        shares.append(costs["bytes"] / path.stat().st_size)
    assert duration(path) == pytest.approx(len(everything) / 25, abs=0.05)
    return shares[0]


@pytest.mark.parametrize(("name", "container"), [("a.ts", {}), ("live.mkv", {"live": "1"})])
def test_files_without_an_index_are_searched(tmp_path, pictures, costs, name, container):
    path = write(tmp_path / name, pictures * 2, options={"preset": "ultrafast"}, container=container)
    assert assert_late_ranges_are_cheap(path, costs) < 0.5


@pytest.mark.parametrize("lengths", [(40, 400), (200, 150, 200)])
def test_joined_recordings_are_not_decoded_from_the_beginning(tmp_path, pictures, costs, lengths):
    parts = [write(tmp_path / "part.ts", pictures[length : 2 * length]).read_bytes() for length in lengths]
    (tmp_path / "joined.ts").write_bytes(b"".join(parts))
    assert_late_ranges_are_cheap(tmp_path / "joined.ts", costs)


def test_the_times_of_frames_at_a_constant_rate_come_from_the_index(tmp_path, pictures, costs):
    path = write(tmp_path / "a.mp4", pictures[:400])
    np.testing.assert_allclose(frame_times(path), np.arange(401) / 25)
    assert costs["bytes"] < path.stat().st_size / 4


def test_raw_h264_is_not_decoded_from_the_beginning(tmp_path, pictures, costs):
    assert_late_ranges_are_cheap(write(tmp_path / "a.h264", pictures[:400]), costs)
