"""Ranges against a decode from the beginning, the choice of instants, and rotation beside EXIF."""

import io
import itertools
import math
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image

from cocon.datasets.manifest import Video
from cocon.own.tables.ranges import with_ranges
from cocon.own.tables.time_columns import RangeColumns
from cocon.video import (
    Span,
    VideoError,
    VideoReader,
    browser_offset,
    decode,
    duration,
    frame_times,
    open_video,
    picture_delay,
    picture_start,
)
from tests.video_files import moving, silence, turn, write

FILES = Path(__file__).parent / "files"


def read(path, span=None):
    with open_video(path, span) as video:
        return list(video.instants()), video.reason


def assert_ranges_equal_the_whole(path):
    whole, _ = read(path)
    times = [instant.time for instant in whole] + [math.inf]
    for first in {*range(0, len(whole), max(3, len(whole) // 8)), min(1, len(whole) - 1), len(whole) - 1}:
        last = min(first + 4, len(whole))
        part, reason = read(path, Span(times[first], times[last]))
        assert ([instant.time for instant in part], reason) == (pytest.approx(times[first:last]), "")
        np.testing.assert_array_equal([i.frame for i in part], [i.frame for i in whole[first:last]])


@pytest.mark.parametrize(
    ("name", "codec", "options"),
    [
        ("a.mp4", "libx264", {}),
        ("open.mp4", "libx264", {"x264-params": "open-gop=1:scenecut=0:b-adapt=0"}),
        ("a.mkv", "libx264", {}),
        ("a.ts", "libx264", {}),
        ("a.h264", "libx264", {}),
        ("a.avi", "mpeg4", {"bf": "2"}),
        ("a.mpg", "mpeg2video", {"bf": "2"}),
    ],
)
def test_a_range_equals_that_part_of_the_whole(tmp_path, name, codec, options):
    path = write(tmp_path / name, moving(40, 32, 32), codec, options=options)
    assert_ranges_equal_the_whole(path)
    np.testing.assert_allclose(frame_times(path), np.arange(41) / 25, atol=1e-3)
    assert [instant.time for instant in read(path)[0]] == pytest.approx(np.arange(40) / 25, abs=1e-3)


@pytest.mark.parametrize(
    "name",
    [
        "h264_open_gop_cut.mkv",
        "hevc_open_gop_cut.mkv",
        "intra_refresh_joined_late.ts",
        "joined_open_gop_hevc.ts",
        "joined_segments.ts",
        "starts_at_10_h.mkv",
        "starts_at_10_h.ts",
        "trimmed_open_gop.mkv",
        "trimmed_open_gop_all_lost.mp4",
        "trimmed_open_gop_part_lost.mp4",
    ],
)
def test_a_range_of_an_unusual_file_equals_that_part_of_the_whole(name):
    assert_ranges_equal_the_whole(FILES / name)


def test_a_range_beyond_the_end_is_reported(tmp_path):
    path = write(tmp_path / "a.mp4", moving(25, 32, 32))
    part, reason = read(path, Span(0.8, 3))
    assert (len(part), reason) == (5, "ends after 1.00 s, before the range does")
    with pytest.raises(VideoError, match="before the range does"):
        read(path, Span(2, 3))


class Shown:
    """A source of frames of 25 a second, with gaps; frame ``n`` has the grey level ``5 n``."""

    rate, aspect, size, lost, delay, end = 25.0, 1.0, None, 0, 0.0, 0.0

    def __init__(self, slots):
        self.slots = slots

    def __iter__(self):
        for number, slot in enumerate(self.slots):
            frame = av.VideoFrame.from_ndarray(np.full((8, 8, 3), 5 * number, np.uint8), format="rgb24")
            frame.pts = slot
            yield frame, slot / 25

    def pts(self, frame):
        return frame.pts / 25


@given(st.lists(st.sampled_from([1, 1, 1, 2, 3, 50]), max_size=20), st.integers(1, 40), st.integers(0, 30))
def test_instants_are_the_first_frame_of_each_period(gaps, fps, reference_fps):
    slots = list(itertools.accumulate(gaps, initial=0))
    kept = [next(group) for _, group in itertools.groupby(slots, lambda slot: slot * fps // 25)]
    for pairs in (False, True):
        video = VideoReader(Path(), Shown(slots))
        found = list(video.instants(fps, pairs=pairs, reference_fps=reference_fps))
        assert [(slots[i.frame[0, 0, 0] // 5], i.time) for i in found] == [(s, s / 25) for s in kept]
    for instant, slot in zip(found, kept, strict=True):
        first, second = (slots[frame[0, 0, 0] // 5] for frame in instant.pair)
        assert first < second or not gaps
        assert first == slot or second == slots[-1]
        if not reference_fps or not gaps:
            assert instant.scale == 1
        else:
            assert instant.scale == pytest.approx(25 / (second - first) / reference_fps, rel=1e-3)


@pytest.mark.parametrize("matrix", [(0, 1, -1, 0), (-1, 0, 0, -1), (0, -1, 1, 0)])
def test_frames_with_exif_are_turned_like_others(tmp_path, matrix):
    def turned(name, **keys):
        with av.open(str(tmp_path / name), "w") as output:
            stream = output.add_stream("mjpeg", 25)
            stream.height, stream.width, stream.pix_fmt = 32, 64, "yuvj420p"
            for number, picture in enumerate(moving(2, 32, 64)):
                Image.fromarray(picture).save(data := io.BytesIO(), "JPEG", **keys)
                packet = av.Packet(data.getvalue())
                packet.stream, packet.time_base, packet.is_keyframe = stream, Fraction(1, 25), True
                packet.pts = packet.dts = number
                output.mux(packet)
        return list(decode(turn(tmp_path / name, *matrix)))

    exif = Image.Exif()
    exif[0x010F] = "Camera"
    frames = turned("exif.mov", exif=exif)
    assert frames[0].shape == ((32, 64, 3) if matrix[0] else (64, 32, 3))
    np.testing.assert_array_equal(frames, turned("plain.mov"))


def late(path, delay):
    """40 frames that begin ``delay`` ms after the sound."""
    plain = write(path.with_stem("plain"), moving(40, 32, 32))
    quiet = silence(path.with_suffix(".mp2"), "mp2")
    with av.open(str(plain)) as source, av.open(str(quiet)) as sound, av.open(str(path), "w") as output:
        stream = output.add_stream_from_template(source.streams.video[0])
        packets = [packet for packet in sound.demux() if packet.size]
        copy = output.add_stream_from_template(sound.streams.audio[0])
        for packet in packets:
            packet.stream = copy
        shift = round(delay / 1000 / source.streams.video[0].time_base) - source.streams.video[0].start_time
        for packet in source.demux():
            if packet.size:
                packet.pts += shift
                packet.dts = None if packet.dts is None else packet.dts + shift
                packet.stream = stream
                packets.append(packet)
        output.mux(packets)
    return path


@pytest.mark.parametrize("name", ["a.mp4", "a.mkv", "a.ts"])
def test_times_are_the_players_where_the_picture_begins_after_the_sound(tmp_path, name):
    path = late(tmp_path / name, 2000)
    times = 2 + np.arange(41) / 25
    assert [instant.time for instant in read(path)[0]] == pytest.approx(times[:-1], abs=1e-3)
    np.testing.assert_allclose(frame_times(path), times, atol=1e-3)
    assert (picture_start(path), picture_delay(path), duration(path)) == pytest.approx((2, 2, 3.6), abs=1e-3)
    assert_ranges_equal_the_whole(path)
    with open_video(path, Span(0, 2.4)) as video:
        assert (video.expected_frames, len(list(video)), video.reason) == (10, 10, "")
    assert read(path, Span(3, math.inf))[1] == ""
    with pytest.raises(VideoError, match="none is shown in the range"):
        read(path, Span(0, 2))


def test_rows_count_as_a_player_does_and_frame_numbers_stay(tmp_path):
    path = late(tmp_path / "a.mp4", 2000)
    frames = list(decode(path))[10:20]
    for start, end, unit in [("2.4", "2.8", "seconds"), ("10", "20", "frames")]:
        columns, row = RangeColumns("start", "end", False, (unit, unit)), {"start": start, "end": end}
        [video] = with_ranges([Video("a", path, "", "a", {})], [row], columns)
        np.testing.assert_array_equal([instant.frame for instant in read(path, video.span)[0]], frames)


def test_a_delay_that_nobody_sees_does_not_count(tmp_path):
    path = late(tmp_path / "a.mkv", 80)
    assert (picture_start(path), picture_delay(path), duration(path)) == pytest.approx((0, 0, 1.6))


def test_browsers_count_on_the_clock_of_the_file(tmp_path):
    path = FILES / "starts_at_10_h.mkv"
    assert (picture_start(path), browser_offset(path)) == pytest.approx((0, 36001.4))
    assert browser_offset(late(tmp_path / "a.mp4", 2000)) == browser_offset(tmp_path / "missing.mp4") == 0
