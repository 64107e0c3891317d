"""The classifier gains from unlabelled videos, and loses nothing by them."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from sklearn.metrics import balanced_accuracy_score

from cocon.classifiers.clips.self_training import pseudo_labels, unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import unlabelled_weights
from cocon.datasets.manifest import Video, write_manifest
from cocon.features.clips.table import Features, write_features
from cocon.files import read_json
from tests.evaluation.conftest import make_features, make_videos, run
from tests.evaluation.test_fusion import IDS, LABELS, view_of

LABELLED, UNLABELLED, TESTED = 24, 300, 600


def accuracies(frequencies: list[float], seed: int, strangers: int = 0) -> tuple[float, float]:
    """The mean recall without and with the unlabelled videos; some are of three classes without a label."""
    rng, classes = np.random.default_rng(seed), len(frequencies)
    labels_N = rng.choice(classes, LABELLED + UNLABELLED + TESTED, p=np.divide(frequencies, sum(frequencies)))
    labels_N[:classes] = range(classes)
    labels_N[LABELLED : LABELLED + strangers] = classes + np.arange(strangers) % 3
    x_ND = rng.normal(size=(classes + 3, 100))[labels_N] + 2.8 * rng.normal(size=(len(labels_N), 100))
    ids = list(map(str, range(len(x_ND))))
    features = {"xclip": Features.of_vectors(ids, x_ND, "xclip", "cocon")}
    labels = dict(zip(ids[:LABELLED], labels_N.tolist(), strict=False))
    fits = (
        TrainingSet(features, labels, {}, more).classifier(classes) for more in ([], ids[LABELLED:-TESTED])
    )
    without, with_them = (fit.probabilities({"xclip": x_ND[-TESTED:]}).argmax(1) for fit in fits)
    true_N = labels_N[-TESTED:]
    return balanced_accuracy_score(true_N, without), balanced_accuracy_score(true_N, with_them)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("frequencies", "strangers", "gain"),
    [
        ([1] * 6, 0, 0.08),
        ([1] * 6, 150, 0.03),
        ([12, 6, 3, 2, 1, 1], 0, 0),
        ([9, 1], 0, -0.01),
        ([9, 1], 150, -0.01),
    ],
)
def test_unlabelled_videos_help_or_do_no_harm(frequencies: list[float], strangers: int, gain: float) -> None:
    without, with_them = np.mean([accuracies(frequencies, seed, strangers) for seed in range(12)], axis=0)
    assert with_them - without >= gain


def test_only_training_videos_outside_the_groups_of_the_test_are_learned_from() -> None:
    rows = [
        ("a", "x", "g1", "train"),
        ("b", "x", "g2", "test"),
        ("c", "", "g1", "train"),
        ("d", "", "g2", "train"),
    ]
    rows += [("e", "", "", "train"), ("f", "", "", "test"), ("g", "", "", "validation"), ("h", "", "", "")]
    videos = [Video(name, name, label, group, {"1": role}) for name, label, group, role in rows]
    assert unlabelled_ids(videos, "1") == ["c", "e"]


def test_the_ensemble_reads_unlabelled_videos_only_with_the_key(tmp_path: Path) -> None:
    videos = make_videos(60, 60)
    write_features(tmp_path / "rgb.h5", make_features(videos, np.eye(3, 40), noise=0.4))
    few = [v if "test" in v.id or v.group in ("g0", "g1") else replace(v, label="", group="") for v in videos]

    def top1(table: list[Video], settings: str) -> float:
        write_manifest(tmp_path / "manifest.csv", table)
        data = ["--inputs", f"rgb={tmp_path}/rgb.h5", "--manifest", tmp_path / "manifest.csv", "--split", 1]
        options = [
            "--settings",
            f"{{ensemble_views: weighted, {settings}}}",
            "--output",
            tmp_path / "row.json",
        ]
        assert run("ensemble", "--protocol", "linear", *data, *options) == 0
        return float(read_json(tmp_path / "row.json")["top1"])

    unused = [video if video.label else replace(video, splits={"1": ""}) for video in few]
    assert top1(few, "self_training: true") - 0.05 > top1(few, "") == top1(unused, "self_training: true")


def test_a_few_labels_among_many_videos_drop_no_view() -> None:
    features = {"flow": view_of("flow", LABELS, 1.0), "rgb": view_of("rgb", LABELS % 2, 1.0)}
    labels = dict(zip(IDS[:24], LABELS.tolist(), strict=False))
    assert TrainingSet(features, labels, {}).strong_shares() == {"flow": 1}
    assert 0.5 < TrainingSet(features, labels, {}, IDS[24:60]).strong_shares()["flow"] < 1


def test_views_of_the_scene_count_less_while_labels_are_few() -> None:
    features = dict.fromkeys(("flow", "rgb", "dinov2"), view_of("flow", LABELS, 1.0))
    shares = TrainingSet(features, dict(zip(IDS[:24], LABELS.tolist(), strict=False)), {}, IDS[24:60]).shares
    assert shares == pytest.approx({"flow": 1 / 1.8, "rgb": 0.4 / 1.8, "dinov2": 0.4 / 1.8})
    expected = {"xclip": 2 / 3.4, "flow_whole": 1 / 3.4, "rgb_whole": 0.4 / 3.4}
    assert unlabelled_weights(expected) == pytest.approx(expected)


@pytest.mark.parametrize(("telling", "of_scene"), [("pose", "xclip"), ("dinov2", "pose")])
@pytest.mark.thorough
def test_views_that_know_only_the_scene_do_not_outvote_one_that_knows_the_class(
    telling: str, of_scene: str
) -> None:
    rng = np.random.default_rng(0)
    labels_N = np.arange(240) % 6
    ids = list(map(str, range(240)))
    losses = []
    for _ in range(10):
        scene_N = rng.integers(5, size=240)
        x = {telling: rng.normal(size=(6, 100))[labels_N] + 2.5 * rng.normal(size=(240, 100))}
        for view in ("rgb", "mask", of_scene):
            x[view] = rng.normal(size=(5, 30))[scene_N] + 0.3 * rng.normal(size=(240, 30))
        labels = dict(zip(ids[:12], labels_N.tolist(), strict=False))
        top1 = []
        for views in ([telling], x):
            features = {view: Features.of_vectors(ids, x[view], view, "cocon") for view in views}
            classifier = TrainingSet(features, labels, {}, ids[12:120]).classifier(6)
            top1.append(np.mean(classifier.probabilities(x).argmax(1)[120:] == labels_N[120:]))
        losses.append(top1[0] - top1[1])
    assert np.median(losses) < 0.1


def test_a_video_of_no_class_gets_an_even_soft_label() -> None:
    x_ND = np.eye(3)[[0, 1, *[0, 1] * 10, 2]]
    soft_UK = pseudo_labels(x_ND @ x_ND.T, np.array([0, 1]))
    assert soft_UK[:-1] == pytest.approx(x_ND[2:-1, :2], abs=0.1)
    assert soft_UK[-1] == pytest.approx([0.5, 0.5], abs=0.1)
