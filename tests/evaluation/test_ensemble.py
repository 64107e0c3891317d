from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Linear, Retrieval
from cocon.datasets.labelled_split import labelled_split
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation import retrieval
from cocon.evaluation.ensemble import best_views, fuse_probabilities, fusion_of, view_weights
from cocon.evaluation.scores import ClassScores, write_result
from cocon.features.clips.table import Features
from tests.evaluation.conftest import TASK, make_features, make_videos, run


def _scores(view: str, rows: dict[str, tuple[int, list[float]]]) -> ClassScores:
    """Scores from {id: (label, probabilities)}."""
    labels, probabilities = zip(*rows.values(), strict=True)
    arrays = np.array(labels), np.array(probabilities, np.float32)
    return ClassScores(replace(TASK, view=view), list(rows), ("a", "b", "c"), *arrays, 4, 1 / 3)


#: sure and right about the first two videos, unsure and wrong about the others; and the other way round
RGB = {
    "v0": (0, [0.90, 0.05, 0.05]),
    "v1": (1, [0.05, 0.90, 0.05]),
    "v2": (2, [0.40, 0.30, 0.30]),
    "v3": (0, [0.30, 0.40, 0.30]),
}
FLOW = {
    "v0": (0, [0.30, 0.40, 0.30]),
    "v1": (1, [0.30, 0.30, 0.40]),
    "v2": (2, [0.05, 0.05, 0.90]),
    "v3": (0, [0.90, 0.05, 0.05]),
}
EQUAL = {"rgb": 1.0, "flow": 1.0}


def test_views_that_complement_each_other_beat_both() -> None:
    rgb, flow = _scores("rgb", RGB), _scores("flow", FLOW)
    fused = fuse_probabilities({"rgb": rgb, "flow": flow}, {"rgb": 2.0, "flow": 2.0, "pose": 1.0})
    assert (rgb.hits().mean(), flow.hits().mean(), fused.hits().mean()) == (0.5, 0.5, 1.0)
    assert (fused.task.view, fused.task.pretraining) == ("ensemble", "cocon")
    np.testing.assert_allclose(fused.probabilities[0], [0.6, 0.225, 0.175], rtol=1e-6)


def test_weights_are_honoured() -> None:
    views = {"rgb": _scores("rgb", RGB), "flow": _scores("flow", FLOW)}
    fused = fuse_probabilities(views, {"rgb": 3.0, "flow": 1.0})
    np.testing.assert_allclose(fused.probabilities[2], [0.3125, 0.2375, 0.45], rtol=1e-6)
    alone = fuse_probabilities(views, {"rgb": 1.0, "flow": 0.0})
    np.testing.assert_allclose(alone.probabilities, views["rgb"].probabilities, rtol=1e-6)


@pytest.mark.parametrize(
    ("protocol", "mean"), [("finetune", [0.4, 0.15, 0.45]), ("finetune_probe", [0, 1 / 3, 2 / 3])]
)
def test_the_mean_is_geometric_after_fine_tuning_from_the_probe(
    protocol: str, mean: list[float], tmp_path: Path
) -> None:
    inputs = []
    for view, probabilities in {"rgb": [0.8, 0.1, 0.1], "flow": [0.0, 0.2, 0.8]}.items():
        write_result(_scores(view, {"v0": (2, probabilities)}), tmp_path / f"{view}.json", groups={})
        inputs.append(f"{view}={tmp_path / view}.npz")
    assert (
        run("ensemble", "--protocol", protocol, "--inputs", *inputs, "--output", tmp_path / "all.json") == 0
    )
    np.testing.assert_allclose(ClassScores.load(tmp_path / "all.npz").probabilities, [mean], atol=1e-6)


def test_videos_that_a_view_lacks_or_orders_otherwise(tmp_path: Path) -> None:
    shuffled = {video: FLOW[video] for video in ("v3", "v0", "v2")}
    fused = fuse_probabilities({"rgb": _scores("rgb", RGB), "flow": _scores("flow", shuffled)}, EQUAL)
    assert fused.ids == ["v0", "v2", "v3"]
    np.testing.assert_array_equal(fused.labels, [0, 2, 0])
    assert fused.hits().all()
    result = write_result(fused, tmp_path / "x.json", groups={})
    assert (result.n, result.coverage) == (3, 0.75)


def test_scores_that_do_not_belong_together_are_refused() -> None:
    rgb, flow = _scores("rgb", RGB), _scores("flow", FLOW)
    for other, message in (
        (replace(flow, task=replace(TASK, pretraining="cpc")), "the task of the views rgb and flow differ"),
        (replace(flow, classes=("a", "c", "b")), "the classes of"),
        (replace(flow, labels=flow.labels[::-1]), "the labels of"),
        (replace(flow, listed=5), "the test list of"),
        (_scores("flow", {"w0": (0, [1.0, 0.0, 0.0])}), "no test video has scores in all of: rgb, flow"),
    ):
        with pytest.raises(DatasetError, match=message):
            fuse_probabilities({"rgb": rgb, "flow": other}, EQUAL)


@pytest.mark.parametrize(
    ("weights", "message"),
    [
        ({"rgb": 1.0}, "no weight for: flow"),
        ({"rgb": 1.0, "flow": -1.0}, "not usable"),
        ({"rgb": 0.0, "flow": 0.0}, "not usable"),
        ({"rgb": 1.0, "flow": float("nan")}, r"not usable \(look at flow\)"),
        ({"rgb": float("inf"), "flow": 1.0}, r"not usable \(look at rgb\)"),
        ({"rgb": 1e308, "flow": 1e308}, "not usable"),
    ],
)
def test_weights_that_make_no_sense(weights: dict[str, float], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        view_weights(EQUAL, weights)


VIDEOS = make_videos(8, 20)
SPLIT = labelled_split(VIDEOS, "1")
#: rgb cannot tell jump from run, flow cannot tell run from walk
VIEWS = {
    "rgb": make_features(VIDEOS, np.array([[1.0, 0, 0], [1, 0, 0], [0, 1, 0]]), 0.15, seed=1, view="rgb"),
    "flow": make_features(VIDEOS, np.array([[1.0, 0, 0], [0, 1, 0], [0, 1, 0]]), 0.15, seed=2, view="flow"),
}


def test_retrieval_adds_cosines() -> None:
    fused = fusion_of("retrieval", TASK, SPLIT, VIEWS, {"rgb": 2.0, "flow": 2.0}, Retrieval())(list(VIEWS))
    alone = [
        retrieval.evaluate(TASK, SPLIT, features, Retrieval()).hits().mean() for features in VIEWS.values()
    ]
    assert max(alone) < 0.8
    assert fused.hits().all()

    def cosine(features: Features, a: str, b: str) -> float:
        x, y = features.select("encoder", [a, b]).astype(np.float64)
        return float(x @ y / np.linalg.norm(x) / np.linalg.norm(y))

    best = fused.gallery_ids[fused.neighbours[5, 0]]
    expected = np.mean([cosine(features, fused.ids[5], best) for features in VIEWS.values()])
    assert fused.similarity[5, 0] == pytest.approx(expected, rel=1e-5)


def test_retrieval_with_one_weight_is_that_view() -> None:
    fused = fusion_of("retrieval", TASK, SPLIT, VIEWS, {"rgb": 0.0, "flow": 1.0}, Retrieval())(list(VIEWS))
    alone = retrieval.evaluate(TASK, SPLIT, VIEWS["flow"], Retrieval())
    np.testing.assert_array_equal(fused.neighbours, alone.neighbours)


def test_a_view_without_weight_is_not_among_the_best() -> None:
    assert best_views("linear", TASK, SPLIT, {}, VIEWS, {"rgb": 1, "flow": 0}, Linear()) == ["rgb"]


def test_with_one_training_video_per_class_all_views_are_taken() -> None:
    split = labelled_split(make_videos(1, 2), "1")
    assert best_views("linear", TASK, split, {}, VIEWS, EQUAL, Linear()) == ["rgb", "flow"]
