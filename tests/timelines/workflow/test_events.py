"""From recordings and a table of events to timelines, a correction in ELAN, and a second run."""

import csv
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import cocon
from cocon.cli import main
from cocon.evaluation.ablation import read_ablation
from cocon.features.clips.table import read_features
from cocon.inference.metrics import AllSeenError
from cocon.inference.retrieval import in_project
from cocon.inference.saved_model.config import encoder_file
from cocon.inference.saved_model.load import Model
from cocon.inference.views.features import FeatureExtractor
from cocon.own.known.set_aside import read_set_aside
from cocon.own.tables.inputs import videos_from
from tests.commands.test_run import cocon_run
from tests.tiny_published import tiny_model
from tests.video_files import write
from tests.workflow.conftest import started_jobs

pytestmark = [pytest.mark.e2e, pytest.mark.usefixtures("warm_python")]

SETTINGS = """
device: cpu
views: [rgb]
recipes:
  recordings:
    extraction: {rgb: {short_side: 32}}
    clip: {blocks: 12, stride: 1, crop: {rgb: 24}}
    network: {width: 8}
    pretraining: {warmup_steps: 1, stage1: {steps: 2, min_epochs: 0}, stage2: {steps: 2, min_epochs: 0}}
    evaluation: {pretrainings: [stage1]}
"""
RUN = "rec", "--configfile", "short.yaml", "--cores", "1"
MOVES = {"pace": (0, 1), "jump": (1, 0), "circle": (1, 1)}


def film(path: str, seconds: int, events: dict[float, str], seed: int) -> None:
    """A square that paces unless an event, of 3 s, says otherwise."""
    random, frames = np.random.default_rng(seed), []
    ground = random.integers(90, 130, (32, 32, 3), np.uint8)
    for time in np.arange(10 * seconds) / 10:
        down, across = MOVES[next((move for start, move in events.items() if 0 <= time - start < 3), "pace")]
        top, left = round(11 + 10 * down * np.sin(6 * time)), round(11 + 10 * across * np.cos(6 * time))
        frames.append(ground.copy())
        frames[-1][top : top + 10, left : left + 10] = 250
    write(Path(path), frames, times=range(0, 1000 * seconds, 100))


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, str]]:
    """Only the jumps are marked. The first one of day0 lies across two chunks, and day3 has no rows."""
    folder, before = tmp_path_factory.mktemp("events"), Path.cwd()
    os.chdir(folder)
    Path("rec").mkdir()
    Path("short.yaml").write_text(SETTINGS)
    days = [(64, {46.5: "jump", 20: "circle", 8: "jump", 58: "jump"})]
    days += [(24, {3 + day: "jump", 10: "circle", 18: "jump"}) for day in (1, 2, 3)]
    rows = ["video,start,end,label"]
    for day, (seconds, events) in enumerate(days):
        film(f"rec/day{day}.mp4", seconds, events, day)
        rows += [
            f"day{day}.mp4,{at},{at + 3},jump" for at, move in events.items() if move == "jump" and day < 3
        ]
    Path("events.csv").write_text("\n".join(rows))
    film("new.mp4", 110, {10: "jump", 30: "circle", 95: "jump"}, 9)
    yield folder, cocon_run(*RUN, "--table", "events.csv")
    os.chdir(before)


def jumps(segments: list) -> np.ndarray:
    return np.array([segment[:2] for segment in segments if segment.label == "jump"])


@pytest.mark.thorough
def test_one_behaviour_is_enough_and_unmarked_movement_is_background(project: tuple[Path, str]) -> None:
    _, output = project
    assert "7 events of 1 behaviour in 3 recordings; 1 min 30 s of unmarked time is background" in output
    assert "24 s is unknown, and no classifier learns from it (1 recording without labels)" in output
    assert "% on 2 events in 24 s of 1 recording, kept for the test" in " ".join(output.split())
    assert "day3@0.000-" in Path("results/rec/pretraining.csv").read_text()
    for page in ("report.html", "model/README.md"):
        assert "always background" in Path("results/rec", page).read_text()
    model = cocon.load("results/rec/model")
    segments = model.timeline("new.mp4")
    assert jumps(segments) == pytest.approx(np.array([(10, 13), (95, 98)]), abs=0.5)
    assert [segment.label for segment in segments] == [None, "jump", None, "jump", None]
    assert (segments[0].start, segments[-1].end) == pytest.approx((0, 110), abs=0.1)
    assert model.classes_.tolist() == ["jump"]
    assert model.metrics_[-1]["seconds"] == pytest.approx(24, abs=0.5)
    assert model.predict_proba("rec/day3.mp4")[0, 0] > 0.5


def test_a_finished_model_is_scored_on_annotated_recordings(
    project: tuple[Path, str], capfd: pytest.CaptureFixture[str]
) -> None:
    """Of the two jumps of day3 the table has one, and a class that the model lacks."""
    Path("new.csv").write_text(
        "video,start,end,label,split\nday3.mp4,6,9,jump,test\nday3.mp4,10,13,turn,test"
    )
    with pytest.raises(AllSeenError):  # it was pretrained on
        cocon.load("results/rec/model").evaluate("rec", table="new.csv")
    Path("one").mkdir()
    Path("one/day3.mp4").write_bytes(Path("rec/day3.mp4").read_bytes() + bytes(8))  # as if it were new
    figures = cocon.load("results/rec/model").evaluate("one", table="new.csv")
    counts = [(row["label"], row["events"], row["found"], row["recall"]) for row in figures["classes"]]
    assert counts == [("jump", 1, 2, 1), ("turn", 1, 0, 0)]
    assert (figures["learned"], figures["others"]["classes"]) == (0, figures["classes"])
    learned = Model("results/rec").learned
    names = ["rec/day0.mp4", "rec/day2.mp4", "one/day3.mp4"]
    assert learned.among(videos_from(names)) == [True, True, False]
    assert (
        main(["predict", "one", "--in", "results/rec", "--timeline", "--evaluate", "--table", "new.csv"]) == 0
    )
    output = capfd.readouterr().out
    assert "2 events in the annotated 24 s of 1 recording" in output
    assert output.splitlines()[-2].split()[2] == f"{100 * figures['frame_accuracy']:.1f}"
    assert float(output.splitlines()[-1].split()[2]) == pytest.approx(75, abs=0.2), "always background"


def test_recordings_get_one_learner_and_no_pretrained_model(project: tuple[Path, str]) -> None:
    assert "rec.yaml: new, with the recipe 'recordings'\n" in project[1]
    files = {path.name for path in Path("results/rec/model").glob("[!.]*")}
    further = {"rgb.safetensors", "rgb.onnx", "onnx.json", "learned.json"}
    assert files == {"README.md", "events.npz", "model.json", "reference.json", "similarity.npz", *further}
    assert not Path("results/rec/features").exists()
    (row,) = json.loads(Path("results/rec/summary.json").read_text())["rows"]
    assert row["chance"] == pytest.approx(18 / 24, abs=0.02)
    assert row["top1"] > 0.9
    page = Path("results/rec/report.html").read_text()
    assert "What more annotation would give" in page
    assert 'class="missing"' not in page


def test_a_wall_is_background_and_gets_a_warning(
    project: tuple[Path, str], caplog: pytest.LogCaptureFixture
) -> None:
    shading_W1 = np.linspace(50, 70, 32)[:, None]  # without it, the picture would be blank
    frames = (
        np.random.default_rng(0).normal(shading_W1, 1, (80, 32, 32, 1)).repeat(3, axis=3).astype(np.uint8)
    )
    write(Path("wall.mp4"), list(frames), times=range(0, 8000, 100))
    with cocon.load("results/rec/model") as model:
        model.timeline("rec/day3.mp4")
        assert "unlike" not in caplog.text
        assert [segment.label for segment in model.timeline("wall.mp4", threshold=0.001)] == [None]
    assert "wall.mp4: it is unlike the training recordings (in rgb)" in caplog.text


@pytest.mark.thorough
def test_an_ablation_compares_frames_by_recordings(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    section = {
        "dataset": "rec",
        "seeds": 1,
        "pretrainings": ["random", "stage1"],
        "protocols": ["segmentation"],
    }
    Path("ablation.yaml").write_text(json.dumps({"ablations": {"rec": section}}))
    cocon_run("ablation_rec", "--configfile", "short.yaml", "rec.yaml", "ablation.yaml", "--cores", "1")
    ablation = read_ablation(Path("results/rec/ablation_rec.json"))
    untrained, trained = ablation.cells
    (paired,) = trained.comparisons
    assert (paired.reference, paired.groups) == ("random", 1)
    assert paired.difference == pytest.approx(trained.mean - untrained.mean)


@pytest.mark.thorough
def test_events_that_the_encoders_have_seen_give_a_model_and_no_figure(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    (waiting,) = read_set_aside(Path("results/rec"))
    rows = Path("events.csv").read_text().splitlines()
    Path("events.csv").write_text("\n".join(row for row in rows if not row.startswith(waiting)))
    output = cocon_run(*RUN, "--table", "events.csv")
    assert f"annotate what was kept from them, '{waiting}'" in " ".join(output.split())
    assert "pretrained again" not in output
    for name in ("report.html", "model/README.md", "summary.json", "events/events.json"):
        text = Path("results/rec", name).read_text()
        assert "There is no accuracy" in text
        assert "frame accuracy" not in text.replace("_", " ")
    model = cocon.load("results/rec/model")
    assert not model.metrics_
    assert len(jumps(model.timeline("new.mp4"))) == 2


def test_search_sees_unmarked_time(project: tuple[Path, str]) -> None:
    assert (
        main(["search", "rec/day1.mp4@10-13", "--in", "results/rec", "-k", "3", "--output", "hits.csv"]) == 0
    )
    with Path("hits.csv").open(encoding="utf-8-sig") as file:
        hits = [
            (Path(row["video"]).stem, float(row["start"]), float(row["end"])) for row in csv.DictReader(file)
        ]
    assert len(hits) == 3
    assert all(
        start < (23 if day == "day0" else 13) and end > (20 if day == "day0" else 10)
        for day, start, end in hits
    )


@pytest.mark.thorough
def test_the_first_search_by_text_extracts_what_it_needs(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    monkeypatch.setattr(in_project, "DEFAULT_TEXT_MODEL", str(tiny_model(tmp_path / "tiny")))
    hits = cocon.search("a white square", "results/rec", k=200)
    assert {Path(hit.video).stem for hit in hits} == {"day0", "day1", "day2", "day3"}
    assert max(hit.end for hit in hits) > 60, "of the second chunk of day0"
    monkeypatch.setattr(FeatureExtractor, "of_videos", lambda *_: pytest.fail("extracted again"))
    assert list(cocon.search("a white square", "results/rec", k=200)) == list(hits)


def test_a_stopped_timeline_resumes_with_the_next_chunk(
    project: tuple[Path, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    encoded, of_steps = [], FeatureExtractor.of_steps

    def stopping(self: FeatureExtractor, view: str, shards: dict, video: str, *rest: object) -> np.ndarray:
        encoded.extend([video] * (view == "rgb"))
        if len(encoded) == 2:
            raise KeyboardInterrupt
        return of_steps(self, view, shards, video, *rest)

    monkeypatch.setattr(FeatureExtractor, "of_steps", stopping)
    command = ["predict", "new.mp4", "--model", "results/rec/model", "--timeline", "--output"]
    assert main([*command, "resumed.csv"]) == 130
    assert not Path("resumed.csv").exists()
    assert main([*command, "resumed.csv", "--output", "kept.npz"]) == 0
    assert [video.partition("@")[2] for video in encoded] == ["0-48", "48-96", "48-96", "96-end"]
    assert not list(Path().glob(".resumed.csv.kept/*/chunks"))
    assert (
        main([*command, "whole.csv"])
        == main(["predict", "kept.npz", "--timeline", "--output", "kept.csv"])
        == 0
    )
    assert Path("resumed.csv").read_text() == Path("whole.csv").read_text() == Path("kept.csv").read_text()


@pytest.mark.thorough
def test_a_deleted_evaluation_is_made_again(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    shutil.rmtree("results/rec/events")
    jobs = cocon_run(*RUN, "-n", "-p")
    assert "\nevents " in jobs
    assert "\ninstants " not in jobs


@pytest.mark.thorough
def test_a_timeline_is_corrected_in_elan_and_trains_again(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    Path("elan").mkdir()
    for day in range(4):
        command = ["predict", f"rec/day{day}.mp4", "--model", "results/rec/model", "--timeline"]
        assert main([*command, "--output", f"elan/day{day}.eaf"]) == 0
        file = Path(f"elan/day{day}.eaf")
        checked = file.read_text() + "\n"
        file.write_text(checked.replace("jump", "leap") if day > 1 else checked)  # the later ones were leaps
    costly = [
        path
        for folder in ("shards", "pretrain", "instants", ".model.onnx", ".model.features")
        for path in Path("results/rec", folder).rglob("*.*")
    ]
    before = [path.stat().st_mtime_ns for path in costly]
    assert "9 events of 2 behaviours in 4 recordings" in cocon_run(*RUN, "--table", "elan")
    assert [path.stat().st_mtime_ns for path in costly] == before
    assert cocon.load("results/rec/model").classes_.tolist() == ["jump", "leap"]
    rows = json.loads(Path("results/rec/summary.json").read_text())["rows"]
    assert [(row["view"], row["protocol"]) for row in rows] == [("rgb", "segmentation")]


@pytest.mark.thorough
def test_kept_features_give_way_to_other_settings_and_are_mended(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0] / "results/rec", tmp_path / "rec"))
    command = "model --manifest pretraining.csv --shards shards --events events/events.json --output new"
    encoder, kept = f"model/{encoder_file('rgb')}", Path(".new.features/rgb.h5")

    def written(sample: int) -> tuple[int, int]:
        assert (
            main([*command.split(), "--encoders", encoder, "--settings", json.dumps({"sample": sample})]) == 0
        )
        return len(read_features(kept).ids), kept.stat().st_mtime_ns

    assert written(3) == written(3)
    assert written(2)[0] == 2
    kept.write_bytes(kept.read_bytes()[:-9])
    assert written(2)[0] == 2


@pytest.mark.thorough
def test_after_a_correction_the_model_comes_before_the_probes_of_untrained_encoders(
    project: tuple[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(shutil.copytree(project[0], tmp_path / "copy"))
    Path("short.yaml").write_text(SETTINGS.replace("[stage1]", "[random, stage1]"))
    table, classifier = Path("events.csv").read_text(), Path("results/rec/model/events.npz")
    first = dict(np.load(classifier))
    for text in (table.replace(",8,11,", ",8,10,"), table):
        Path("events.csv").write_text(text)
        cocon_run(*RUN)
        said = started_jobs()
        assert said.index("Learning the timelines") < said.index("Evaluating random/rgb")
        assert said.index("Fitting the model") < said.index("Evaluating random/rgb")
        assert said.index("Fitting the model") < said.index("Writing the report")
        is_first = all(np.array_equal(array, first[name]) for name, array in np.load(classifier).items())
        assert is_first == (text == table), "the same table gives the same model"
    assert [row["protocol"] for row in cocon.load(classifier.parent).metrics_] == ["segmentation", "timeline"]
    assert "\nsegmentation " not in cocon_run(*RUN, "-n", "-p")
