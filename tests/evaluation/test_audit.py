"""From stored frames and features to the terminal and the report."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from cocon.classifiers.clips.logistic import softmax
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.audit import read_audit
from cocon.evaluation.label_quality import check_labels, label_issues
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import write_features
from cocon.files import read_json, write_json, write_text
from cocon.report.inputs import Inputs
from cocon.report.sections import accuracy, confusion, duplicates, feature_space, labels, nearest_videos
from cocon.shards import ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from tests.datasets.test_copies import recoded, scene
from tests.evaluation.conftest import features_of, make_features, make_videos, run
from tests.report.page import shown

Clips = dict[str, tuple[str, str, list[np.ndarray]]]
METRICS = "evaluation/cocon/rgb/linear_split1.json"


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def evaluated(clips: Clips, rows: np.ndarray, capsys: pytest.CaptureFixture[str]) -> str:
    """The words of the summary of clips (label, role, frames) with these features."""
    videos = [Video(name, f"{name}.mp4", label, "", {"1": role}) for name, (label, role, _) in clips.items()]
    write_manifest(Path("manifest.csv"), videos)
    shard = Path("shards/rgb/00000.h5")
    with ShardWriter(shard, view="rgb", video_ids=list(clips), parameters={}, codec="jpeg") as writer:
        for name, (*_, frames) in clips.items():
            writer.add(VideoRecord(name, 96, 96, 96, 96, 10.0, frames=[encode(f, 92) for f in frames]))
        writer.finish(0.0)
    write_features(Path("rgb.h5"), features_of(list(clips), rows))
    common = ("--manifest", "manifest.csv", "--features")
    assert run("evaluate", "--protocol", "linear", "--split", 1, *common, "rgb.h5", "--output", METRICS) == 0
    assert run("audit", "--shards", "shards", *common, "rgb=rgb.h5", "--output", "audit.json") == 0
    return summarised(capsys, METRICS)


def summarised(capsys: pytest.CaptureFixture[str], *metrics: object) -> str:
    capsys.readouterr()
    outputs = ("--output", "summary.json", "--csv", "summary.csv")
    assert run("summary", "--metrics", *metrics, "--audit", "audit.json", *outputs) == 0
    return " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("change", [np.copy, recoded])
def test_copies_of_all_training_videos_leave_no_accuracy(
    change: Callable[[np.ndarray], np.ndarray], capsys: pytest.CaptureFixture[str]
) -> None:
    clips = {f"{n}": ("ab"[n % 2], "train", scene(n, n, 12)) for n in range(1, 17)}
    clips |= {f"<b>{n}@0.000-1.200": (c, "test", list(map(change, f))) for n, (c, _, f) in clips.items()}
    text = evaluated(clips, np.vstack([np.eye(16)] * 2), capsys)
    assert text.startswith("There is no accuracy. Left out of all figures: 16 test clips")
    assert "%" not in text
    copies = read_audit(Path("audit.json")).duplicates["1"].copies
    assert copies == {f"<b>{n}@0.000-1.200": f"{n}" for n in range(1, 17)}
    page = shown(duplicates, Inputs(Path()))
    assert (len(page.all("img")), len(page.rows())) == (6 * 2 * 4, 16)
    assert page.rows()[0][0].startswith("<b>")


def test_a_copy_of_an_unlabelled_training_clip_is_left_out(capsys: pytest.CaptureFixture[str]) -> None:
    clips = {f"{n}": ("ab"[n % 2], "train" if n < 4 else "test", scene(n, n, 12)) for n in range(8)}
    clips["backup"] = ("", "train", list(map(recoded, clips["6"][2])))
    assert "Left out of all figures: 1 test clip" in evaluated(clips, np.eye(2)[np.arange(9) % 2], capsys)
    assert read_audit(Path("audit.json")).copies == {"1": ["6"]}
    assert shown(duplicates, Inputs(Path())).all("img")


def test_the_accuracy_without_copies_and_without_the_same_scenes(capsys: pytest.CaptureFixture[str]) -> None:
    clips = {f"{n}": ("ab"[n % 2], "train" if n < 8 else "test", scene(n, n, 12)) for n in range(12)}
    clips["8"] = ("a", "test", scene(0, 0, 12))
    rows = np.eye(2)[[0, 1] * 4 + [0, 1, 1, 0]]  # the last two are classified wrongly
    text = evaluated(clips, rows, capsys)
    assert "pretraining cocon: 33.3 %" in text
    assert "Left out of all figures: 1 test clip" in text
    assert "Left out of all figures: 1 test clip" in shown(accuracy, Inputs(Path())).texts(".origin")[0]
    assert Inputs(Path()).scores("cocon", "rgb", "linear")[1]["ids"].tolist() == ["9", "10", "11"]
    assert ",left_out," in Path("summary.csv").read_text()
    official = "{kind: hmdb51, pretrained_on: ucf101, layers: [1, 1, 1, 1], pixels: 64, views: 1}"
    whole = summarised(capsys, METRICS, "--setting", official)
    assert "pretraining cocon: 50.0 %" in whole
    assert "1 of 4 test videos is a copy of a training video. On the other test videos" in whole
    for video, warned in (("9", True), ("10", False)):  # only a scene that raises the accuracy
        write_json(Path("audit.json"), {"duplicates": {"1": {"same_scene": {video: "1"}}}})
        assert ("1 of 4 test videos probably shows the same scene" in summarised(capsys, METRICS)) == warned
        assert shown(duplicates, Inputs(Path())).texts("h3") == ["Possibly the same recording 1 test video"]
    write_json(Path("audit.json"), {"duplicates": {"1": {"same_scene": {"9": "1"}, "confirmed": ["9"]}}})
    assert shown(duplicates, Inputs(Path())).texts("h3") == ["Same scene 1 test video"]


@pytest.mark.parametrize(("test_clips", "is_too_small"), [(2, True), (12, False)])
def test_a_perfect_result_on_two_clips_blames_the_size_of_the_test_set(
    test_clips: int, is_too_small: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    numbers = range(8 + test_clips)
    clips = {f"{n}": ("ab"[n % 2], "train" if n < 8 else "test", scene(n, 4, 8)) for n in numbers}
    text = evaluated(clips, np.eye(2)[[n % 2 for n in numbers]], capsys)
    warning = "The test set is too small to show that 100.0 % is better than chance (50.0 %)."
    assert (warning in text) == is_too_small
    assert "not clearly better" not in text


def test_unequal_classes_have_the_most_frequent_one_as_baseline(capsys: pytest.CaptureFixture[str]) -> None:
    clips = {
        f"{n}": ("normal" if n % 10 else "fault", "train" if n < 30 else "test", scene(n, 4, 8))
        for n in range(40)
    }
    text = evaluated(clips, np.ones((40, 2)), capsys)
    assert "Mean accuracy per class: 50.0 % Baselines: most frequent class 90.0" in text
    assert "not clearly better than always predicting the most frequent class (90.0 %)" in text
    audit = read_audit(Path("audit.json"))
    assert (audit.label_issues, audit.duplicates["1"].copies) == ([], {})
    row = read_json(Path(METRICS))
    assert (row["top1"], row["chance"], row.pop("mean_class")) == (0.9, 0.9, 0.5)
    write_json(Path(METRICS), row | {"chance": 0.5})  # as 0.4.0 wrote it
    assert summarised(capsys, METRICS) == text


@pytest.mark.parametrize("method", ["weighted", "all"])
def test_wrong_labels_are_found_and_more_labels_help(method: str) -> None:
    videos = make_videos(30, 5)
    clear = {"rgb": make_features(videos, np.eye(3), noise=0.1)}
    noisy = {"rgb": make_features(videos, np.eye(3, 40), noise=0.3)}
    wrong = {"jump/train3": "run", "walk/test1": "jump"}
    for video in videos:
        video.label = wrong.get(video.id, video.label)
    settings = EnsembleSettings(ensemble_views=method)
    issues = check_labels(labelled_split(videos, "1"), {}, clear, settings).label_issues
    audit = check_labels(labelled_split(videos, "1"), {}, noisy, settings)
    curve = audit.learning_curve
    assert {issue.video: issue.given_label for issue in issues[:2]} == wrong
    assert all(issue.video.startswith(issue.predicted_label) for issue in issues[:2])
    assert audit.training_videos == (90, 90)
    if method == "weighted":
        assert [point.videos for point in curve] == pytest.approx([9, 18, 36, 72], abs=2)
        assert curve[0].accuracy < 0.8 < 0.9 < curve[-1].accuracy
    else:
        assert not curve, "the paper's ensemble is no ridge regression"


@pytest.mark.parametrize("swapped", [0, 30])
def test_a_classifiers_own_mistakes_are_no_label_errors(swapped: int) -> None:
    """The true classes are drawn from the probabilities, so the classifier is calibrated, and often wrong."""
    random = np.random.default_rng(0)
    logits_NC = 5 * random.normal(size=(300, 10))
    labels_N = (logits_NC + random.gumbel(size=logits_NC.shape)).argmax(1)
    assert (labels_N != logits_NC.argmax(1)).sum() > 40
    labels_N[:swapped] = (labels_N[:swapped] + random.integers(1, 10, swapped)) % 10
    ids = list(map(str, range(300)))
    split = Split("1", tuple("abcdefghij"), dict(zip(ids, labels_N.tolist(), strict=True)), {})
    issues = label_issues(split, dict(zip(ids, softmax(logits_NC), strict=True)))
    doubted = [int(issue.video) for issue in issues]
    assert sum(number < swapped for number in doubted) >= swapped / 2
    assert sum(number >= swapped for number in doubted) <= swapped / 5


@pytest.mark.thorough
def test_the_report_shows_disputed_labels_and_frozen_views(capsys: pytest.CaptureFixture[str]) -> None:
    clips = {f"{n}": ("ab"[n % 2], "train" if n < 30 else "test", scene(n, n, 4)) for n in range(36)}
    clips["0"] = ("b", *clips["0"][1:])
    rows = np.tile(np.eye(2), (18, 4)) + np.random.default_rng(0).normal(0, 0.1, (36, 8))
    evaluated(clips, rows, capsys)
    assert read_json(Path("summary.json"))["label_issues"] == 1
    page = shown(labels, Inputs(Path()))
    assert page.texts(".caption")[0].startswith("labelled b, predicted a")
    assert len(page.all("img")) == 4

    files = {view: Path(f"features/cocon/{view}.h5") for view in ("rgb", "skeleton", "xclip")}
    for view, path in files.items():
        write_features(path, features_of(list(clips), rows, view))
    for protocol in ("linear", "retrieval"):
        common = ("--protocol", protocol, "--manifest", "manifest.csv", "--split", 1, "--output")
        output = f"evaluation/cocon/{{}}/{protocol}_split1.json"
        for view, path in files.items():
            assert run("evaluate", *common, output.format(view), "--features", path) == 0
        inputs = (
            "--inputs",
            *(f"{v}={p}" for v, p in files.items()),
            "--settings",
            "{ensemble_views: weighted}",
        )
        assert run("ensemble", *common, output.format("ensemble"), *inputs) == 0
    summarised(capsys, *Path().glob("evaluation/*/*/*.json"))
    pages = {one: shown(one, Inputs(Path())) for one in (accuracy, confusion, nearest_videos, feature_space)}
    assert not [text for page in pages.values() for text in page.texts(".missing")]
    assert "Pretrained models" in pages[accuracy].texts(".group")
    assert "Kinetics-400" in pages[accuracy].texts(".origin")[0]
    assert pages[confusion].all(".tabs")[0].texts("button") == ["ensemble", *files]
    assert pages[nearest_videos].all(".tabs")[0].texts("button") == ["ensemble", *files]
    assert pages[feature_space].texts("strong") == [*files, "ensemble"] * 2


def test_a_damaged_audit_gets_a_sentence() -> None:
    write_text(Path("audit.json"), '{"duplicates": 3}')
    assert "audit.json is not a file of an audit" in shown(duplicates, Inputs(Path())).texts(".missing")[0]
