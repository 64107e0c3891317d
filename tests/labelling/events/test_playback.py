"""What the page plays of an excerpt."""

import base64
import io
from pathlib import Path

import av
import numpy as np
import pytest

from cocon.errors import ConfigError
from cocon.labelling.events.excerpts import Excerpt
from cocon.labelling.events.playback import Playback, prepare_playback
from cocon.shards.codecs import encode
from cocon.shards.signals import write_signals
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.video import Span
from tests.shards.written import write_shard
from tests.video_files import write


def play(folder: Path) -> Playback:
    """Return the seconds from 2 to 6 of the recording ``a``, with their context."""
    return prepare_playback([Excerpt("a", Span(2, 6), "typical")], {"a": folder / "a.mp4"}, folder)[0]


def first_picture(playback: Playback) -> np.ndarray:
    with av.open(io.BytesIO(base64.b64decode(playback.media["file"])), "r") as container:
        return next(container.decode(video=0)).to_ndarray(format="gray")


def test_a_small_subject_is_enlarged_and_stored_frames_replace_a_lost_file(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="cannot be shown"):
        play(tmp_path)
    frame_HW3 = np.full((120, 160, 3), 80, np.uint8)
    frame_HW3[20:30, 100:110] = 255
    video = write(tmp_path / "a.mp4", [frame_HW3] * 80, times=list(range(0, 8000, 100)))
    assert first_picture(play(tmp_path)).shape == (120, 160)

    masks = {"a": [encode(frame_HW3[..., :1].copy(), 95)] * 40}
    write_shard(tmp_path / "mask/00000.h5", "mask", "jpeg", masks, (120, 160), fps=5)
    playback = play(tmp_path)
    assert playback.times_F == pytest.approx(np.arange(10, 70) / 10)
    subject_HW = first_picture(playback) > 170
    assert subject_HW[:, :-160].sum() > 9 * subject_HW[:, -160:].sum() > 0

    video.unlink()
    assert play(tmp_path).times_F == pytest.approx(np.arange(5, 35) / 5)


def test_the_curve_of_a_fast_sensor_keeps_its_peaks_and_gaps(tmp_path: Path) -> None:
    values_N11 = np.zeros((8 * 600, 1, 1), np.float32)
    values_N11[3 * 600 + 2] = 1
    values_N11[4 * 600 : 5 * 600] = np.nan
    signal = Signal(values_N11, ("force",), ("",), np.arange(len(values_N11)) / 600)
    measures = Measures.fit([signal], 0.2)
    write_signals(tmp_path / "plate/00000.h5", "plate", measures, {"a": tmp_path / "a.csv"}, lambda _: signal)
    times_F, media = play(tmp_path)
    highest_F = np.array(media["extremes"], float)[:, 0, 1]
    assert media["rate"] == pytest.approx(120)
    assert times_F[np.nanargmax(highest_F)] == pytest.approx(3)
    assert times_F[np.isnan(highest_F)] == pytest.approx(4 + np.arange(120) / 120)


def test_a_skeleton_fills_the_drawing_and_its_ends_and_the_objects_are_named(tmp_path: Path) -> None:
    times_N = np.arange(600) / 10
    body_P2 = np.array([[0, 0], [5, 1], [-20, 0]])
    points_NP2 = (100 + body_P2 + 9 * times_N[:, None, None]).astype(np.float32)
    points_NP2 = np.insert(points_NP2, 3, 130, axis=1)
    signal = Signal(
        points_NP2, ("centre", "nose", "tail", "cup"), ("",) * 4, times_N, np.ones((600, 4), np.float32)
    )
    measures = Measures.fit([signal], 0.2)
    write_signals(tmp_path / "rat/00000.h5", "rat", measures, {"a": tmp_path / "a.csv"}, lambda _: signal)
    _, media = play(tmp_path)
    assert media["names"] == {1: "nose", 2: "tail", 3: "cup"}
    assert (np.min(media["points"]), np.max(media["points"])) == pytest.approx((100, 900), abs=10)
