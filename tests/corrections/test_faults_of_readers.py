"""A former reader's result is made again if today's reading of its files differs, and only then."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest

from cocon.cli import main
from cocon.config.load import load_settings
from cocon.corrections import faults_of_readers
from cocon.corrections.correction import StoredResult
from cocon.datasets.manifest import write_manifest
from cocon.datasets.registry import listing_of
from cocon.migrations.answers import corrected_answers
from cocon.migrations.models import upgraded_model
from cocon.own import corrections as of_own_data
from cocon.shards.signals import write_signals
from cocon.signals.formats import ntu
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.video import Span
from tests.own.partners.test_layouts import IMU, record
from tests.own.partners.test_marks import film
from tests.releases.archives import unpacked
from tests.signals.test_skeletons import UPRIGHT, WIDE, write_bodies
from tests.video.test_ranges import late
from tests.video.test_reading import write_series
from view_extractors.cli import main as extract

RESULTS = Path("results/old")
SIDE = {"side": {"files": "side"}}


@pytest.fixture(autouse=True)
def in_scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def shard(view: str, release: str, **keys: Any) -> StoredResult:
    """The shard of a project whose last run has listed today's clips."""
    section = {"kind": "folder", "recipe": "observed", "shards": 1, "videos": "clips", **keys}
    config = load_settings(changes={"datasets": {"old": section}})
    write_manifest(RESULTS / "manifest.csv", listing_of(config.datasets["old"]).videos)
    made_with = {} if view.endswith(".signal") else {"videos.rows": "any"}
    return StoredResult(config, "old", f"shards/{view}/00000.h5", made_with, release)


def reasons(result: StoredResult) -> str:
    corrections = (*faults_of_readers.CORRECTIONS, *of_own_data.CORRECTIONS)
    return "; ".join(correction.reason for correction in corrections if correction.touches(result))


def store(result: StoredResult, signals: dict[str, Signal]) -> None:
    files = dict.fromkeys(signals, RESULTS / "manifest.csv")
    measures = Measures.fit(list(signals.values()), 0.1)
    write_signals(result.path, result.path.parent.name, measures, files, signals.__getitem__)


def stretched(result: StoredResult) -> dict[str, Signal]:
    """The samples of each clip's sensor, as 0.12.0 has read them."""
    files = listing_of(result.section).observed["imu"].files
    return {clip: file.all_samples() for clip, file in files.items()}


@pytest.mark.parametrize(
    ("end", "release", "is_touched"), [(2, "0.12.0", 0), (1, "0.12.0", 1), (1, "0.13.0", 0)]
)
def test_a_sensor_that_stopped_early_was_stretched(end: int, release: str, is_touched: int) -> None:
    record("1.mp4 2.mp4", "1.csv 2.csv", end=end)
    result = shard("imu.signal", release, observed=IMU)
    store(result, stretched(result))
    assert ("aligned wrongly" in reasons(result)) == is_touched


def test_a_clip_had_the_sensor_of_another_person() -> None:
    record("ann/day1/1.mp4 ann/day1/2.mp4", "ann/day1/1.csv ben/day1/2.csv")
    result = shard("imu.signal", "0.12.0", observed=IMU)
    signals = stretched(result)
    store(result, signals)
    assert not reasons(result)
    store(result, signals | {"ann/day1/2": signals["ann/day1/1"]})
    assert "paired" in reasons(result)


def test_a_clip_that_has_come_since_is_no_fault() -> None:
    record("1.mp4 2.mp4", "1.csv 2.csv")
    result = shard("imu.signal", "0.12.0", observed=IMU)
    store(result, stretched(result))
    record("3.mp4", "3.csv")
    assert not reasons(result)


@pytest.mark.parametrize(("second_body", "is_touched"), [(WIDE, True), (UPRIGHT, False)])
def test_furniture_was_an_actor(second_body, is_touched: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("clips").mkdir()
    write_bodies(Path("clips/a.skeleton"), [{1: UPRIGHT, 2: UPRIGHT}] * 10)
    write_bodies(Path("clips/b.skeleton"), [{1: UPRIGHT, 2: second_body}] * 10)
    result = shard("ntu.signal", "0.13.0", observed={"ntu": {"rate": 30}})
    with monkeypatch.context() as patch:
        patch.setattr(ntu, "_without_furniture", lambda frames: frames)
        signals = {name: ntu.read_skeleton(Path(f"clips/{name}.skeleton")) for name in "ab"}
    store(result, {name: replace(signal, times_N=np.arange(10) / 30) for name, signal in signals.items()})
    assert (
        reasons(result) == "its skeletons had furniture as an actor, or hands at the wrong depth" * is_touched
    )


@pytest.mark.parametrize(("frames", "is_touched"), [(20, False), (22, False), (90, True)])
def test_a_far_longer_second_video_was_stretched(frames: int, is_touched: bool) -> None:
    record("a.mp4")
    film(Path("side/a.mp4"), np.zeros(frames))
    assert bool(reasons(shard("side.video", "0.12.0", observed=SIDE))) == is_touched
    assert not reasons(shard("rgb", "0.12.0", observed=SIDE))


def test_a_clip_had_another_second_video() -> None:
    record("a.mp4")
    film(Path("side/a.mp4"), np.zeros(20))
    result = shard("side.video", "0.12.0", observed=SIDE)
    settings = result.section.model_dump_json(exclude_defaults=True)
    assert main(["index", "--settings", settings, "--second-video", "side", "--output", "side.csv"]) == 0
    assert extract(["rgb", "--manifest", "side.csv", "--output", str(result.path)]) == 0
    assert not reasons(result)
    film(Path("side/a.mp4"), np.arange(20) * 10)
    assert reasons(result) == "its second videos were paired or aligned wrongly"


@pytest.mark.parametrize(
    ("beside", "release", "is_touched"),
    [("depth_", "0.11.0", True), ("thermal_", "0.11.0", False), ("depth_", "0.12.0", False)],
)
def test_the_first_series_was_read(beside: str, release: str, is_touched: bool) -> None:
    for prefix in ("rgb_", beside):
        write_series(Path("clips/a"), prefix, range(4))
    assert ("another series" in reasons(shard("rgb", release))) == is_touched


@pytest.mark.parametrize(("times", "is_touched"), [("1.0 1.25 1.5 1.75", True), ("1.0 1.5 2.0 2.5", False)])
def test_pictures_were_sorted_by_the_digits_of_their_times(times: str, is_touched: bool) -> None:
    Path("clips/a").mkdir(parents=True)
    for time in times.split():
        cv2.imwrite(f"clips/a/{time}.png", np.zeros((8, 8), np.uint8))
    assert ("wrong order" in reasons(shard("rgb", "0.12.0"))) == is_touched


@pytest.mark.parametrize(("side_of_depth", "is_touched"), [(32, True), (8, False)])
def test_the_largest_track_was_read(side_of_depth: int, is_touched: bool) -> None:
    Path("clips").mkdir()
    with av.open("clips/a.mkv", "w") as file:
        for side, pixels in ((16, "yuv420p"), (side_of_depth, "gray16le")):
            file.add_stream("ffv1", 15, width=side, height=side, pix_fmt=pixels)
        for stream in file.streams:
            for frame in [*(av.VideoFrame(16, 16) for _ in range(3)), None]:
                file.mux(stream.encode(frame))
    assert ("or track" in reasons(shard("rgb", "0.12.0"))) == is_touched


@pytest.mark.parametrize(("numbers", "is_touched"), [(range(20), False), (range(5, 12), True)])
def test_masks_of_some_frames_were_spread_over_all(numbers: range, is_touched: bool) -> None:
    record("a.mp4")
    Path("masks/a").mkdir(parents=True)
    for number in numbers:
        cv2.imwrite(f"masks/a/{number}.png", np.zeros((32, 32), np.uint8))
    assert bool(reasons(shard("mask", "0.12.0", precomputed={"mask": "masks"}))) == is_touched


@pytest.mark.parametrize("delay", [0, 2])
def test_times_were_counted_from_the_first_picture(delay: int) -> None:
    Path("clips").mkdir()
    late(Path("clips/a.mp4"), 1000 * delay)
    Path("table.csv").write_text("video,label,split,start,end\na.mp4,x,train,0.4,0.8\n")
    result = shard("rgb", "0.5.0", table="table.csv")
    (video,) = listing_of(result.section).videos
    write_manifest(RESULTS / "manifest.csv", [replace(video, span=Span(0.4 + delay, 0.8 + delay))])
    for name in (result.name, "manifest.csv"):
        assert ("first picture" in reasons(replace(result, name=name))) == bool(delay)


@pytest.mark.parametrize(
    ("release", "dataset", "count"),
    [("0.9.0", "clips", 1), ("0.12.0", "clips", 0), ("0.12.0", "paired", 1), ("0.19.0", "paired", 0)],
)
def test_which_stored_models_may_answer_differently(release: str, dataset: str, count: int) -> None:
    folder = unpacked(release, Path("project"))
    model = json.loads((folder / "results" / dataset / "model/model.json").read_text())
    assert len(corrected_answers(model)) == count


@pytest.mark.parametrize(
    ("options", "is_touched"),
    [([[], False, None], True), ([[], False, None, True], False), ([[], None], False)],
)
def test_a_model_of_hands_at_the_wrong_depth(options: list[Any], is_touched: bool) -> None:
    layout = [[["", "pose_0"], ["", "left_hand_0"]], 3]
    model = {
        "dataset": "signs",
        "made_with": {"cocon": "0.19.0"},
        "extraction": {"signs.signal": {"layout": layout, "options": options}},
    }
    assert bool(corrected_answers(model)) == is_touched
    assert upgraded_model(model)["misread"] == ["signs.signal"] * is_touched
