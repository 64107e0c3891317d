import base64
import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.report.inputs import Inputs
from cocon.report.sections import observed, sheets, status
from cocon.shards import ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from cocon.shards.signals import write_signals
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from tests.report.page import Node, parsed, shown
from tests.signals.animals import sensor, wandering


def inputs_of(results: Path, signals: dict[str, Signal], *views: str) -> Inputs:
    write_manifest(results / "manifest.csv", [Video(name, f"{name}.mp4", "", "", {}) for name in "ab"])
    measures, files = Measures.fit([signals["a"]], 0.2), dict.fromkeys(signals, Path(__file__))
    write_signals(results / "shards/own/00000.h5", "own", measures, files, signals.__getitem__)
    return Inputs(results, views=[*views, "own.static"])


def drawing(uri: str) -> Node:
    return parsed(base64.b64decode(uri.partition(",")[2]).decode())


def points(uri: str) -> np.ndarray:
    return np.array(re.findall(r"([\d.]+) ([\d.]+)", drawing(uri).all("path")[-1].attrib["d"]), float)


def test_points_are_drawn_at_their_pixels_of_the_frame_of_their_time(tmp_path: Path) -> None:
    frames, signal = [encode(np.zeros((24, 32, 3), np.uint8), 90)] * 80, wandering()
    path = tmp_path / "shards/rgb/00000.h5"
    with ShardWriter(path, view="rgb", video_ids=["a", "b"], parameters={}, codec="jpeg") as writer:
        for name in "ab":
            writer.add(VideoRecord(name, 24, 32, 600, 800, 2.0, frames=frames))
        writer.finish()
    page = shown(observed, inputs_of(tmp_path, {"a": signal}, "rgb"))
    assert "absent from 1 recording" in page.texts(".prose")[0]
    seconds = float(page.texts("small")[1].split()[1])
    assert points(page.all("img")[0].attrib["src"]) == pytest.approx(
        signal.values_NPD[round(20 * seconds)] / 2, abs=0.5
    )


def test_without_videos_skeletons_are_drawn_and_nothing_is_missed(tmp_path: Path) -> None:
    signal = wandering()
    inputs = inputs_of(tmp_path, {"a": signal, "b": replace(signal, values_NPD=signal.values_NPD * np.nan)})
    assert shown(observed, inputs).rows()[1] == ["rat0: nose", "50.0"]
    assert not any(shown(section, inputs).texts(".missing") for section in (observed, sheets, status))
    assert [len(points(uri)) for uri in inputs.filmstrip("a@1.000-2.000")] == [3] * 4


def test_curves_keep_a_peak_of_one_sample_and_names_stay_text(tmp_path: Path) -> None:
    signal = replace(sensor(np.arange(8001) == 2001, 100), names=("<b>&",))
    uri = shown(observed, inputs_of(tmp_path, {"a": signal})).all("img")[0].attrib["src"]
    assert drawing(uri).texts("text") == ["<b>&"]
    assert min(points(uri).tolist(), key=lambda point: point[1]) == [100, 0]
