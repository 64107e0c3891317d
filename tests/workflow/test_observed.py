"""From tracks and sensors to timelines: in the place of videos, beside them, and only in training."""

import contextlib
import csv
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
import yaml

import cocon
from cocon.cli import main
from cocon.training.class_similarity import unit_rows
from tests.commands.test_run import cocon_run
from tests.signals.animals import wandering
from tests.tables import read_csv
from tests.timelines.workflow.test_events import film

pytestmark = [pytest.mark.e2e, pytest.mark.thorough, pytest.mark.usefixtures("warm_python")]

SETTINGS = """
device: cpu
views: [rgb]
recipes:
  signals:
    pretraining: &short
      {warmup_steps: 1, stage1: {steps: 2, min_epochs: 0}, stage2: {steps: 2, min_epochs: 0}}
    evaluation: {pretrainings: [cocon]}
  recordings:
    extraction: {rgb: {short_side: 32}}
    clip: {crop: {rgb: 24}}
    network: {width: 8}
    pretraining: *short
    evaluation: {pretrainings: [cmc]}
"""
RUN = "tracks", "--table", "events.csv", "--configfile", "short.yaml", "--cores", "1"


def write_tracks(path: str, starts: list[int], order: int = 1, seconds: int = 60) -> None:
    """Two animals at 20 Hz, of which one shakes its head for 3 s from each start."""
    signal = wandering(seconds, animals=2)
    for start in starts:
        signal.values_NPD[20 * start : 20 * start + 60 : 2, 1] += 4
    names = [
        f"{who}_{part}_{axis}"
        for who in ("rat1", "rat2")[::order]
        for part in signal.names[:3]
        for axis in "xy"
    ]
    Path(path).parent.mkdir(exist_ok=True)
    rows = signal.values_NPD.reshape(-1, 12)[:, ::order]
    np.savetxt(path, rows, "%.2f", ",", header=",".join(names[::order]), comments="")


def found(segments: list, label: str) -> np.ndarray:
    return np.array([segment[:2] for segment in segments if segment.label == label])


@pytest.fixture(scope="module")
def trained(tmp_path_factory: pytest.TempPathFactory) -> Path:
    with contextlib.chdir(folder := tmp_path_factory.mktemp("tracks")):
        Path("short.yaml").write_text(SETTINGS)
        rows = ["video,start,end,label,split"]
        for day, split in enumerate(["train", "train", "test"]):
            starts = [5 + 3 * day, 25 + day, 46]
            write_tracks(f"tracks/day{day}DLC_resnet50_ratsMay1shuffle1_500.csv", starts)
            rows += [f"day{day}.mp4,{start},{start + 3},shake,{split}" for start in starts]
        Path("tracks/day0DLC_resnet50_ratsMay1shuffle1_500_labeled.mp4").touch()
        Path("events.csv").write_text("\n".join(rows))
        assert "View tracks: 6 2D points of 2 individuals at 20 Hz, in 3 files" in cocon_run(
            *RUN, "--rate", "20"
        )
    return folder


@pytest.fixture
def project(trained: Path, tmp_path: Path) -> Iterator[None]:
    with contextlib.chdir(shutil.copytree(trained, tmp_path / "copy")):
        yield


@pytest.mark.usefixtures("project")
def test_a_tremor_is_found_in_the_test_and_by_the_finished_model() -> None:
    evaluation = json.loads(Path("results/tracks/events/events.json").read_text())
    assert evaluation["delivered"]["figures"]["frame_f1"] > 0.9
    for file in Path("tracks").iterdir():  # the model is not scored on the files that it knows
        file.write_text(file.read_text() + "\n")
    assert cocon.load("results/tracks").evaluate("tracks", table="events.csv")["frame_f1"] > 0.9


@pytest.mark.usefixtures("project")
def test_new_files_need_neither_torch_nor_the_order_of_columns_and_animals() -> None:
    write_tracks("new/a.csv", [12, 95], order=-1, seconds=120)
    Path("new/b.csv").write_text(Path("new/a.csv").read_text().replace("nose", "snout"))
    code = "import sys; sys.modules.update(torch=None, safetensors=None)\n"
    code += "from cocon.cli import main; sys.exit(main(sys.argv[1:]))"
    command = "predict", "new", "--model", "results/tracks", "--timeline", "--output", "found.csv"
    done = subprocess.run(
        [Path(sys.prefix, "bin/python"), "-c", code, *command], capture_output=True, text=True
    )
    assert done.returncode == 3, done.stderr
    assert "1 of 2 recordings cannot be read" in done.stderr
    assert re.search("b.csv: it has different body parts from the model: it lacks .*nose.*snout", done.stderr)
    shakes = [
        line.split(",")[1:3] for line in Path("found.csv").read_text().splitlines() if ",shake," in line
    ]
    np.testing.assert_allclose(np.array(shakes, float), [[12, 15], [95, 98]], atol=0.9)


@pytest.mark.usefixtures("project")
def test_a_prediction_names_a_lost_point_and_obeys_roles_and_offsets() -> None:
    write_tracks("new/a.csv", [12])
    header, *rows = Path("new/a.csv").read_text().splitlines()
    rows = [f"{50 * number},,,{row.split(',', 2)[2]}" for number, row in enumerate(rows)]
    Path("new/a.csv").write_text("\n".join([f"stamp,{header}", *rows]))
    Path("new/layout.csv").write_text("video,tracks_offset\na,-20")
    options = "--timeline --read-as stamp=ms --rate 5 --summary bouts.csv"
    assert main(f"predict new --model results/tracks {options}".split()) == 0
    (row,) = csv.DictReader(Path("bouts.csv").read_text().splitlines())
    assert float(row["observed_duration"]) == pytest.approx(40)
    assert "'ear' of 'rat1' is missing or unsure 100 % of the time" in row["warnings"]


@pytest.mark.usefixtures("project")
def test_tracks_are_searched_embedded_and_exported() -> None:
    write_tracks("new/a.csv", [12, 40])
    shakes = {0: [5, 25, 46], 1: [8, 26, 46], 2: [11, 27, 46]}
    hits = cocon.search("new/a.csv@12-15", "results/tracks", k=4)
    assert len(hits) == 4
    for hit in hits:
        day = int(hit.video.removeprefix("tracks/day")[0])
        assert min(abs(hit.start - start) for start in shakes[day]) < 2

    Path("new/b.csv").write_text(Path("new/a.csv").read_text().replace("nose", "snout"))
    assert main(["embed", "new", "--model=results/tracks", "--per-window", "--output=new.h5"]) == 3
    starts = [hit.start for hit in cocon.search("new/a.csv@12-15", "new.h5", k=2)]
    assert starts == pytest.approx([12, 40], abs=1)

    cocon_run("export_tracks", "--configfile", "short.yaml", "--cores", "1")
    exported = cocon.load_encoder("results/tracks/export/cocon").embed("new/a.csv", per_window=True)
    x_WD = exported.views["tracks.dynamic"]
    similarities_W = x_WD @ x_WD[np.isclose(exported.start, 12)][0]
    assert exported.start[np.argmax(similarities_W * (exported.start > 20))] == pytest.approx(40, abs=2.1)


@pytest.mark.usefixtures("project")
def test_a_change_reruns_what_depends_on_it() -> None:
    def planned() -> set[str]:
        return set(
            re.findall(
                r"^(extract_signals|pretrain_stage2|instants|events) +\d", cocon_run(*RUN, "-np"), re.M
            )
        )

    Path("events.csv").write_text(Path("events.csv").read_text().replace(",5,8,", ",5,8.2,"))
    assert planned() == {"events"}
    training, _, test = sorted(Path("tracks").glob("*.csv"))
    write_tracks(str(test), [1])
    assert planned() == {"extract_signals", "instants", "events"}
    before = training.stat()
    write_tracks(str(training), [1])
    os.utime(training, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert planned() == {"extract_signals", "pretrain_stage2", "instants", "events"}


def assert_search_and_export_have_all_views(model: cocon.VideoClassifier, views: dict[str, str]) -> None:
    (from_shards,) = model.search("rec/day0.mp4@12-16", k=1)
    (from_files,) = model.search("rec/day0.mp4@12-16", k=1, views=views)
    assert from_shards[:3] == from_files[:3] == pytest.approx(("rec/day0.mp4", 12.1, 15.3))
    assert min(from_shards.score, from_files.score) > 0.7, "each of the three sources adds at most a third"
    assert [index.stem for index in Path("run/results/videos/search").glob("*.npz")] == ["example_observed"]

    options = "--model run/results/videos --view acc=acc --view side=side --per-window --output two.npz"
    assert main(["embed", "rec/day0.mp4", "rec/day2.mp4", *options.split()]) == 0
    with np.load("two.npz") as arrays:
        starts_W, _ = np.split(arrays["start"], 2)
        day0_WD, day2_WD = np.split(arrays["acc.measures"], 2)
        rgb_WD = unit_rows(arrays["rgb"])
    assert np.mean(rgb_WD @ rgb_WD.T) < 0.5, "unless it is standardised, a fixed camera has cosines near 1"
    hum_D = day0_WD[np.abs(starts_W - 13).argmin()]
    assert starts_W[np.argmax(day2_WD @ hum_D)] == pytest.approx(9, abs=1.5)

    with contextlib.chdir("run"):
        cocon_run("export_videos", "--configfile", "fit.yaml", "--cores", "1")
    encoder = cocon.load_encoder("run/results/videos/export/cmc")
    embeddings = encoder.embed(["rec/day2.mp4", "rec/day3.mp4"], observed=views, per_window=True)
    assert {view: x_WD.shape[1] for view, x_WD in embeddings.views.items()} == {
        view: encoder.config.width_of(view) for view in ("rgb", "acc.static", "acc.dynamic", "side.video")
    }
    has_files_W = np.array(embeddings.ids) == "rec/day2.mp4"
    np.testing.assert_array_equal(embeddings.views["acc.dynamic"].any(1), has_files_W)
    is_filmed_W = has_files_W & (embeddings.start > 0)  # the second camera begins after 2 s
    np.testing.assert_array_equal(embeddings.views["side.video"].any(1), is_filmed_W)


def test_sensors_and_a_camera_beside_videos_of_which_one_lacks_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The video shows the jumps, only the sensor the hum, and only the second camera the turns."""
    monkeypatch.chdir(tmp_path)
    rows, times_N = ["video,start,end,label"], np.arange(1200) / 50
    for folder in ("rec", "acc", "emg", "side"):
        Path(folder).mkdir()
    for day in range(4):
        film(f"rec/day{day}.mp4", 24, {2 + day: "jump", 19: "jump"}, day)
        rows += [f"day{day}.mp4,{start},{start + 3},jump" for start in (2 + day, 19)]
        if day < 3:
            rows.append(f"day{day}.mp4,{13 - 2 * day},{16 - 2 * day},hum")
            rows.append(f"day{day}.mp4,{7 + 4 * day},{10 + 4 * day},turn")
            film(f"side/day{day}_cam2.mp4", 30 - 2 * day, {11 + day: "jump"}, day)
            x_N2 = np.random.default_rng(day).normal(size=(1200, 2))
            np.savetxt(f"emg/day{day}.txt", x_N2[::5])  # a row per frame
            np.savetxt(
                f"acc/day{day}.txt", x_N2 * (1 + 9 * (np.abs(times_N - 14.5 + 2 * day) < 1.5))[:, None]
            )
    Path("events.csv").write_text("\n".join(rows))
    Path("rec/layout.csv").write_text("video,side_offset\nday0,-4\nday1,-1\nday2,2")
    views = {"acc": "acc", "side": "side"}
    with cocon.VideoClassifier("run", settings=yaml.safe_load(SETTINGS), n_jobs=1) as model:
        model.fit("rec", table="events.csv", views=views, training_views={"emg": "emg"}, rate={"acc": 50})
        both, alone = model.annotate(["rec/day0.mp4", "rec/day3.mp4"], timeline=True, views=views)
        assert_search_and_export_have_all_views(model, views)
    assert "the view acc has no file for 'rec/day3.mp4'" in caplog.text
    np.testing.assert_allclose(found(both.segments, "hum"), [[13, 16]], atol=0.9)
    np.testing.assert_allclose(found(alone.segments, "jump"), [[5, 8], [19, 22]], atol=0.9)
    np.testing.assert_allclose(found(both.segments, "turn"), [[7, 10]], atol=0.9)
    for view in views:
        assert f"view {view}" not in " ".join(both.warnings)
        assert f"it has no view {view}: " in " ".join(alone.warnings)
    results = Path("run/results/videos")
    assert "cmc/rgb-emg.dynamic" in (results / "pretrain/cmc/log.jsonl").read_text()
    assert (results / "model/side.video.onnx").exists()
    assert not list(results.glob("model/emg*"))
    assert [path.stem for path in results.glob("instants/*.sway.npz")] == ["acc.sway"]
    # The encoders have not seen the tested group, and so not its emg either.
    tested = {row["group"] for row in read_csv(results / "events.csv") if row["split"] == "test"}
    pretrained = {row["group"] for row in read_csv(results / "pretraining.csv") if row["split_1"] == "train"}
    assert tested
    assert pretrained
    assert tested.isdisjoint(pretrained)
    assert "inflated" not in (results / "report.html").read_text()


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("search shaking --in results/tracks", "a search by text needs videos"),
        ("search typo.csv@1-2 --in results/tracks", "typo.csv"),
        ("data check tracks --configfile tracks.yaml", "this checks videos"),
        ("predict tracks --in results/tracks --timeline --output a.json", "which needs videos"),
        ("shards show", "tracks, sensors and embeddings cannot be drawn"),
    ],
)
def test_what_needs_videos_says_so(command: str, message: str, capfd: pytest.CaptureFixture[str]) -> None:
    assert main(command.split()) == 2
    assert message in capfd.readouterr().err
