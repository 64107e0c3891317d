"""From a table with several labels to its report and to every kind of prediction."""

import csv
import pickle
import shutil
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from sklearn.metrics import get_scorer

import cocon
from cocon.datasets.label_sets import NONE
from cocon.errors import ConfigError
from cocon.files import read_json
from cocon.inference.outputs.labelled_video.captions import Captions
from cocon.inference.outputs.remarks import log_warnings
from cocon.inference.outputs.result import UNFAMILIAR
from cocon.inference.views.extraction import Extractor
from tests.inference.persons.test_per_person import bright_tiles
from tests.inference.project import cocon as command
from tests.inference.project import write_video
from tests.own.labels.forms import PRINTED, TABLES

#: The labels of red, green and blue clips.
CELLS = ("<red>;warm", "warm", NONE)
SETTINGS = {
    "views": ["rgb"],
    "jobs": {"extract": {"trial": False}},
    "recipes": {
        "small": {
            "clip": {"framing": "whole"},
            "network": {"width": 4, "features": 16},
            "evaluation": {"pretrainings": ["random"]},
        }
    },
}


@pytest.fixture(scope="module")
def fitted(tmp_path_factory: pytest.TempPathFactory) -> Iterator[cocon.VideoClassifier]:
    folder = tmp_path_factory.mktemp("several")
    rows = ["video,label,group"]  # the clips of one colour would pass for a scene
    for number in range(24):
        write_video(folder / "videos" / f"{number}.mp4", [number % 3] * 10, number)
        rows.append(f"{number}.mp4,{CELLS[number % 3]},{number}")
    (folder / "labels.csv").write_text("\n".join(rows))
    with cocon.VideoClassifier(folder / "run", published_models=[], settings=SETTINGS, n_jobs=1) as model:
        yield model.fit(folder / "videos", table=folder / "labels.csv")


@pytest.fixture(autouse=True)
def new_videos(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for colour in range(3):
        write_video(Path(f"new/{colour}.mp4"), [colour] * 10, 100 + colour)


def rows_of(path: Path, *columns: str) -> list[tuple[str, ...]]:
    rows = csv.DictReader(path.read_text("utf-8-sig").splitlines())
    return sorted(tuple(row[column] for column in columns) for row in rows)


def test_the_run_reports_each_label(fitted: cocon.VideoClassifier) -> None:
    results = fitted.folder_.parent
    assert rows_of(results / "summary.csv", "label", "n", "f1") == [
        ("<red>", "2", "1.0"),
        ("warm", "4", "1.0"),
    ]
    assert set(rows_of(results / "test_predictions.csv", "label", "correct")) == {
        (cell, "1") for cell in CELLS
    }
    report = (results / "report.html").read_text()
    assert "mAP on 6 clips: 100.0\xa0% (95\xa0% interval 61.0 to 100.0)" in report
    tested = read_json(next(results.glob("evaluation/random/ensemble/*.json")))
    for threshold in tested["thresholds"].values():
        assert f'<td class="number">{threshold:.3f}</td></tr>' in report
    assert "<red>" not in report
    assert "cannot be" not in report
    assert fitted.metrics_[0]["map"]["value"] == 1


def test_a_bundle_gives_a_row_per_label_also_from_kept_scores(fitted: cocon.VideoClassifier) -> None:
    assert command("model", "--bundle", fitted.folder_, "--output", "bundle") == 0
    assert command("predict", "new", "--model", "bundle", "--output", "a.npz") == 0
    assert command("predict", "a.npz", "--output", "a.csv") == 0
    assert [label for _, label in rows_of(Path("a.csv"), "video", "label")] == ["<red>", "warm", "warm", NONE]
    everything = cocon.Results.load("a.npz").decode(threshold=0)
    assert (len(everything.rows()), len(everything.decode().rows())) == (6, 4)
    assert {caption.label for caption in Captions(everything[:1]).at(0.5)} == {"", "<red>", "warm"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "table",
    [
        "video,label\n0.mp4,Warm;<red>\n1.mp4,warm\n2.mp4,warm",
        "video,label\n0.mp4,warm\n1.mp4,warm\n2.mp4,warm\n0.mp4,<red>",
        "video,warm,<red>\n0.mp4,1,1\n1.mp4,1,0\n2.mp4,1,0",
    ],
)
def test_evaluation(fitted: cocon.VideoClassifier, table: str, capsys: pytest.CaptureFixture[str]) -> None:
    Path("new.csv").write_text(table)
    assert fitted.evaluate("new.csv")["classes"]["warm"]["recall"] == pytest.approx(2 / 3)
    assert command("predict", "new.csv", "--model", fitted.folder_, "--evaluate") == 0
    assert "(macro): 90.0 %" in capsys.readouterr().out


@pytest.mark.thorough
@pytest.mark.parametrize("form", sorted(TABLES | PRINTED))
def test_evaluate_reads_every_table(fitted: cocon.VideoClassifier, form: str) -> None:
    labels = {"new/0.mp4": ["<red>", "warm"], "new/1.mp4": ["warm"], "new/2.mp4": []}
    table, columns = (TABLES | PRINTED)[form](labels)
    metrics = fitted.evaluate(table, columns=columns)
    assert (metrics["n"], metrics["micro_f1"]["value"], metrics["map_without_none"]) == (3, 1, 1)


def test_the_output_of_a_prediction_is_the_truth_only_once_it_is_checked(
    fitted: cocon.VideoClassifier, capsys: pytest.CaptureFixture[str]
) -> None:
    assert command("predict", "new", "--model", fitted.folder_, "--output", "a.csv") == 0
    assert command("predict", "a.csv", "--model", fitted.folder_, "--evaluate") == 2
    assert "a.csv has only predictions, which nobody has corrected" in capsys.readouterr().err
    with Path("a.csv").open("a") as checked:
        checked.write("\n")
    assert command("predict", "a.csv", "--model", fitted.folder_, "--evaluate") == 0
    assert "mAP on 3 clips: 100.0 %" in capsys.readouterr().out


def test_scores_of_scikit_learn(fitted: cocon.VideoClassifier) -> None:
    assert fitted.score("new", [{"<RED>", "Warm"}, {"WARM"}, set()]) == 1
    y_3C = np.array([[1, 1], [0, 1], [0, 0]])
    np.testing.assert_array_equal(fitted.decision_function("new") >= 0, y_3C)
    assert get_scorer("roc_auc")(fitted, "new", y_3C) == 1  # it takes two labels for a binary task


def test_a_label_that_no_video_has_is_named(
    fitted: cocon.VideoClassifier, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("new.csv").write_text("video,label\n1.mp4,warm\n2.mp4,none")
    assert command("predict", "new.csv", "--model", fitted.folder_, "--evaluate") == 0
    assert "No test clip has '<red>', which the means leave out." in capsys.readouterr().out


def test_the_segments_of_labels_overlap(fitted: cocon.VideoClassifier) -> None:
    video = write_video(Path("long.mp4"), [1] * 30 + [0] * 30 + [2] * 30)
    results = fitted.annotate(video, timeline=True)
    for suffix in ("npz", "html", "vtt", "eaf"):
        results.save(f"long.{suffix}")
    segments = cocon.Results.load("long.npz")[0].segments
    assert [segment.label for segment in segments] == ["warm", "<red>", None]
    np.testing.assert_allclose([segment[:2] for segment in segments], [(0, 6), (3, 6), (6, 9)], atol=0.5)


def test_streams_and_persons(fitted: cocon.VideoClassifier, monkeypatch: pytest.MonkeyPatch) -> None:
    assert set(list(fitted.watch("new/0.mp4"))[-1].labels) == {"<red>", "warm"}
    monkeypatch.setattr(Extractor, "detect_persons", bright_tiles)
    (result,) = fitted.annotate("new/0.mp4", per_person=True)
    assert result.person
    assert set(result.labels) == {"<red>", "warm"}


def test_each_label_is_explained_against_its_threshold(fitted: cocon.VideoClassifier) -> None:
    (result,) = fitted.annotate("new/0.mp4")
    explanations = fitted.explain("new/0.mp4")
    assert [one.label for one in explanations] == result.labels
    for one in explanations:
        assert one.threshold == result.label_thresholds[one.label]
        odds_ratio = one.score / (1 - one.score) / (one.threshold / (1 - one.threshold))
        assert sum(one.views.values()) == pytest.approx(np.log(odds_ratio), abs=1e-4)


def test_a_threshold_of_zero_is_no_rival(
    fitted: cocon.VideoClassifier, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.inference.explanation.explain._MAX_SECONDS", 0)
    (result,) = fitted.annotate("new/0.mp4")
    options = ["--model", str(fitted.folder_), "--explain", "--threshold", "0"]
    assert command("predict", "new/0.mp4", *options) == 0
    page = Path("explanation.html").read_text()
    assert page.count("a threshold of 0 has no log-odds") == len(result.scores)
    for threshold in result.label_thresholds.values():
        assert f"the threshold of {threshold:.3f}" in page


def test_what_needs_one_label_says_so(
    fitted: cocon.VideoClassifier, caplog: pytest.LogCaptureFixture
) -> None:
    log_warnings([replace(fitted.annotate("new/0.mp4")[0], reason=UNFAMILIAR)])
    assert caplog.messages[-1].endswith("even a high score may be wrong")
    with pytest.raises(ConfigError, match="several labels per clip cannot be adapted"):
        fitted.adapt("new")
    with pytest.raises(ConfigError, match="no clips are suggested"):
        cocon.suggest(fitted.folder_.parent)


@pytest.mark.thorough
def test_an_indicator_matrix_keeps_its_columns(fitted: cocon.VideoClassifier) -> None:
    workdir = shutil.copytree(fitted.workdir, "run")
    paths = [Path(fitted.workdir).parent / "videos" / f"{number}.mp4" for number in range(24)]
    y_3C = np.zeros((3, 11), int)
    y_3C[[0, 0, 1], [2, 10, 10]] = 1
    estimator = cocon.VideoClassifier(**fitted.get_params() | {"workdir": workdir})
    estimator.fit(paths, np.tile(y_3C, (8, 1)))
    with pickle.loads(pickle.dumps(cocon.load(estimator.folder_))) as model:
        assert model.classes_.tolist() == list(range(11))
        np.testing.assert_array_equal(model.predict("new"), y_3C)
        np.testing.assert_array_equal(model.predict_proba("new").round(), y_3C)
        assert model.score("new", y_3C[[0, 0, 2]]) == pytest.approx(2 / 3)
        assert model.evaluate("new", y_3C)["map"]["value"] == 1
