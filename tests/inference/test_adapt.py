"""``cocon adapt`` and ``VideoClassifier.adapt``, for an overexposed camera."""

import pickle
import re
import shutil
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pytest

from cocon import load
from cocon.files.ownership import LIST
from cocon.inference.in_memory import write_losslessly
from cocon.inference.outputs.remarks import log_warnings
from cocon.inference.outputs.result import UNFAMILIAR, UNLIKE_ADAPTATION, Result
from cocon.inference.saved_model.config import read_config
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Extractor
from tests.inference.project import CLASSES, FPS, Project, cocon, write_video
from tests.tables import read_csv

Capture = pytest.CaptureFixture[str]


def film(path: str, colours: Sequence[int], seed: int = 0) -> None:
    """Write what ``write_video`` does, but pale and bright."""
    noise = np.random.default_rng(seed).integers(0, 30, (8, 10, 3), np.uint8).repeat(4, 0).repeat(4, 1)
    frames = np.array([np.roll(noise, (colour - 1) * number, 1) for number, colour in enumerate(colours)])
    frames[np.arange(len(colours)), :, :, colours] += 65
    frames += 160
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    write_losslessly(Path(path), frames, FPS)


@pytest.fixture(scope="module")
def trained(project: Project, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return project.model(tmp_path_factory.mktemp("trained") / "model", ["tiny"])


@pytest.fixture(autouse=True)
def here(trained: Path, model: Model, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working folder with ``model``, nine clips in ``ward`` and three in ``new``; one worker serves all."""
    monkeypatch.chdir(tmp_path)
    shutil.copytree(trained, "model")
    for number in range(12):
        film(f"{'new' if number < 3 else 'ward'}/{number:02}.mov", [number % 3] * 10, number)
    monkeypatch.setattr("cocon.inference.views.features.Extractor", lambda *_: model.features._extractor)
    monkeypatch.setattr(Extractor, "close", lambda self: None)


def adapt(*videos: str, model: str = "model", output: str = "adapted") -> int:
    return cocon("adapt", *videos, "--model", model, "--output", output)


def labels_by(model: str) -> tuple[str, ...]:
    return tuple(load(model).predict("new"))


def contents(folder: str) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in Path(folder).rglob("*.*")}


def test_a_folder_is_told_once_to_adapt_and_that_helps(capfd: Capture) -> None:
    first_model = contents("model")
    assert cocon("predict", "ward", "--model", "model", "--output", "before.csv") == 0
    assert all(UNFAMILIAR in row["reason"] for row in read_csv(Path("before.csv")))
    told = capfd.readouterr().err.splitlines()
    (line,) = [line for line in told if "unlike the training clips" in line]
    assert re.search(r"9 of 9 videos \(ward/\S+, .* and 4 more\) are unlike", line)
    counts = Counter(row["label"].removeprefix("'") for row in read_csv(Path("before.csv")))
    for label, count in counts.items():
        assert any(re.match(rf"{re.escape(label)} +{count} ", said) for said in told)
    assert "`cocon adapt" in line
    assert labels_by("model") != CLASSES

    assert adapt("ward") == 0
    results = load("adapted").annotate("new")
    assert [(result.label, result.reason) for result in results] == [(name, "") for name in CLASSES]
    assert contents("model") == first_model
    assert not list(Path().glob(".adapted*"))
    card = Path("adapted/README.md").read_text(encoding="utf-8")
    assert "## Adapted to ward\n\nThis model was adapted to 9 clips, none of them labelled." in card
    assert "All figures below are of another place" in card
    assert UNLIKE_ADAPTATION in load("adapted").annotate(write_video(Path("home.mp4"), [1] * 10))[0].reason


def test_adapting_again_forgets_the_former_adaptation_and_its_labels(capfd: Capture) -> None:
    rows = [f"new/{number:02}.mov,{CLASSES[number - 1]}\n" for number in range(3)]
    Path("wrong.csv").write_text("".join(["video,label\n", *rows]), encoding="utf-8")
    assert adapt("wrong.csv", output="misled") == 0
    assert "3 clips, 3 of them labelled" in capfd.readouterr().out
    assert np.isnan(load("misled").score("wrong.csv", CLASSES)), "it has learned them all"
    assert adapt("ward", model="misled", output="again") == 0
    assert adapt("ward", output="misled") == 0
    assert contents("again") == contents("misled")


def test_a_table_teaches_its_training_rows_and_is_scored_without_its_unused_ones(capfd: Capture) -> None:
    splits = 3 * ["train"] + 2 * ["test"] + 4 * ["none"]
    rows = [f"ward/{number:02}.mov,{CLASSES[number % 3]},{split}" for number, split in enumerate(splits, 3)]
    Path("ward.csv").write_text("\n".join(["video,label,split", *rows]), encoding="utf-8")
    assert adapt("ward.csv") == 0
    assert "3 clips, 3 of them labelled" in capfd.readouterr().out
    metrics = load("adapted").evaluate("ward.csv")
    assert (metrics["n"], metrics["learned"], metrics["others"]["n"]) == (2, 3, 2)


def test_footage_that_was_adapted_to_without_labels_does_not_count(capfd: Capture) -> None:
    assert adapt("ward") == 0
    paths = sorted([*Path("new").iterdir(), *Path("ward").iterdir()])
    rows = [f"{path},{CLASSES[int(path.stem) % 3]}" for path in paths]
    Path("all.csv").write_text("\n".join(["video,label", *rows]), encoding="utf-8")
    metrics = load("adapted").evaluate("all.csv")
    assert (metrics["n"], metrics["learned"]) == (3, 9)
    Path("ward.csv").write_text("\n".join(["video,label", *rows[3:]]), encoding="utf-8")
    assert cocon("predict", "ward.csv", "--model", "adapted", "--evaluate") != 0
    assert "neither trained on nor adapted to" in capfd.readouterr().err


def test_one_uncut_video_is_enough_for_timelines() -> None:
    film("day.mov", np.repeat([0, 1, 2, 1, 0, 2], 30))
    film("next.mov", np.repeat([2, 1, 0], 30))
    assert UNFAMILIAR in load("model").annotate("next.mov", timeline=True).rows()[0]["reason"]
    assert adapt("day.mov") == 0
    assert 15 <= read_config(Path("adapted")).adaptation.clips <= 21
    segments = load("adapted").timeline("next.mov", min_duration=1)
    assert tuple(segment.label for segment in segments) == CLASSES[::-1]


def test_a_difference_that_it_was_adapted_to_is_no_longer_remarked_on(folder: Path) -> None:
    Path("night").mkdir()
    for number in range(3):
        grey = np.random.default_rng(number).integers(180, 256, (10, 32, 40, 1), np.uint8)
        write_losslessly(Path(f"night/{number}.mov"), grey.repeat(3, 3) - 20 * number, FPS)
    model = load(folder)
    assert "the frames are grey" in model.annotate("night")[0].reason
    assert "the frames are grey" not in model.adapt("night", CLASSES).annotate("night")[0].reason


def test_at_home_the_answers_stay(project: Project, capfd: Capture) -> None:
    assert adapt(str(project.folder / "videos")) == 0
    assert "sees no clear difference from its training" in capfd.readouterr().err
    assert np.array_equal(load("adapted").predict_proba("new"), load("model").predict_proba("new"))


def test_a_refusal_writes_no_model_and_keeps_the_features(capfd: Capture) -> None:
    Path("new/broken.mp4").write_text("no video")
    assert adapt("new") not in (0, 3)
    assert "only 3 clips" in capfd.readouterr().err
    assert not Path("adapted").exists()
    assert adapt("new", "ward") == 3
    said = capfd.readouterr().err
    assert "resuming: 3 of 13" in said
    assert "new/broken.mp4: cannot be opened" in said
    assert labels_by("adapted") == (*CLASSES, None)


def test_much_footage_is_sampled_without_losing_a_label(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.inference.adaptation.clips.MAX_CLIPS", 8)
    adapted = load("model").adapt(["new", "ward"], [*CLASSES, *[None] * 9])
    adaptation = read_config(adapted.folder_).adaptation
    assert (adaptation.clips, adaptation.labelled_clips) == (8, 3)


@pytest.mark.parametrize("output", ["model", "model/inside", "other", "ward"])
def test_nothing_but_an_adaptation_is_replaced(output: str, capfd: Capture) -> None:
    shutil.copytree("model", "other")
    assert adapt("ward", output=output) != 0
    assert "give another --output" in capfd.readouterr().err
    assert contents("model") == contents("other")


def test_a_bundle_stays_a_bundle_and_an_adapted_model_becomes_one(capfd: Capture) -> None:
    assert cocon("model", "--bundle", "model", "--output", "bundle") == 0
    assert adapt("ward", model="bundle") == 0
    assert contents("adapted/networks") == contents("bundle/networks")
    assert cocon("model", "--bundle", "adapted", "--output", "shipped") == 0
    assert cocon("model", "--bundle", "model", "--output", "shipped") == 0
    assert "shipped has a model that was adapted to ward" in capfd.readouterr().err
    assert contents("shipped") == contents("bundle")
    assert labels_by("shipped.old") == CLASSES


@pytest.mark.thorough
def test_a_bundle_that_was_adapted_to_other_footage_is_kept() -> None:
    shutil.copytree("ward", "hall")
    for footage in ("ward", "ward", "hall"):
        assert not Path("shipped.old").exists()
        assert adapt(footage, output=f"for_{footage}") == 0
        assert cocon("model", "--bundle", f"for_{footage}", "--output", "shipped") == 0
    assert Path("shipped.old/model.json").read_text() == Path("for_ward/model.json").read_text()


@pytest.mark.thorough
@pytest.mark.parametrize("has_list", [True, False])
@pytest.mark.parametrize("kind", ["adaptation", "bundle", "model", "export"])
def test_foreign_files_and_the_own_input_stay_in_a_replaced_folder(
    kind: str, has_list: bool, project: Project, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without its list, a folder is as earlier releases wrote it."""
    monkeypatch.setattr("cocon.inference.saved_model.write._add_onnx", lambda *_: "")  # it takes seconds
    Path("encoders").mkdir()
    shutil.copy(project.folder / "rgb.safetensors", "encoders")
    shards = f"--shards {project.folder}/shards"
    features = f"--features {project.features(['rgb'])[0]} --manifest {project.folder}/manifest.csv"
    command, given = {
        "adaptation": ("adapt {} --model model", "ward"),
        "bundle": ("model --bundle {}", "model"),
        "model": (f"model --encoders {{}}/rgb.safetensors {shards} {features}", "encoders"),
        "export": (f"export --encoders {{}}/rgb.safetensors {shards}", "encoders"),
    }[kind]

    def files() -> set[Path]:
        return set(filter(Path.is_file, Path("out").rglob("*")))

    assert cocon(*command.format(given).split(), "--output", "out") == 0
    written = files()
    if not has_list:
        Path("out", LIST).unlink()
    shutil.move(given, "out/input")
    for name in ("notes.txt", "scores.npz", ".git/config", "networks/notes.txt", "networks/tiny/notes.txt"):
        Path("out", name).parent.mkdir(parents=True, exist_ok=True)
        Path("out", name).write_text(name)
    foreign = {path: path.read_bytes() for path in files() - written}
    assert cocon(*command.format("out/input").split(), "--output", "out") == 0
    former_card = set() if has_list else {Path("out/README.old.md")}  # nothing tells whether it was edited
    assert files() == {*written, *foreign, *former_card}
    assert {path: path.read_bytes() for path in foreign} == foreign
    assert not list(Path().glob(".out.*.*"))


def test_python_returns_another_model_that_needs_no_folder() -> None:
    model = load("model")
    adapted = model.adapt([path.read_bytes() for path in sorted(Path("ward").iterdir())])
    assert tuple(pickle.loads(pickle.dumps(adapted)).predict("new")) == CLASSES
    assert tuple(model.predict("new")) != CLASSES
    assert np.array_equal(adapted.embed("new"), model.embed("new"))
    assert read_config(adapted.folder_).adaptation.footage == "videos in memory"


def test_a_remark_that_many_videos_share_is_said_once(caplog: pytest.LogCaptureFixture) -> None:
    reasons = ["it is cut short; it is grey", *["it is grey"] * 8, UNFAMILIAR]
    log_warnings(Result(f"{number}.mp4", Path(), reason, {"a": 1.0}) for number, reason in enumerate(reasons))
    assert caplog.messages == [
        "0.mp4: it is cut short",
        "0.mp4 and 8 more: it is grey",
        "9.mp4 is unlike the training clips, so even a high score may be wrong",
    ]
