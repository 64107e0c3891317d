from pathlib import Path

import numpy as np
import pytest
from sklearn.metrics.pairwise import cosine_similarity
from sklearn.preprocessing import StandardScaler

from cocon.config.schema import Retrieval
from cocon.datasets.labelled_split import labelled_split
from cocon.evaluation import retrieval
from cocon.evaluation.scores import write_result
from cocon.features.clips.table import Features
from cocon.training.class_similarity import unit_rows
from tests.evaluation.conftest import TASK, make_features, make_videos

VIDEOS = make_videos(6, 4)
SPLIT = labelled_split(VIDEOS, "1")


def _slow_ranking(features: Features, query: str, gallery: list[str]) -> list[str]:
    def cosine(a: np.ndarray, b: np.ndarray) -> float:
        return float(a @ b / np.sqrt((a @ a) * (b @ b)))

    q = features.encoder[features.rows[query]].astype(np.float64)
    values = [cosine(q, features.encoder[features.rows[video]].astype(np.float64)) for video in gallery]
    return [gallery[i] for i in sorted(range(len(gallery)), key=lambda i: -values[i])]


def test_agrees_with_a_slow_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retrieval, "_QUERIES_AT_ONCE", 7)
    videos = make_videos(15, 8)
    features = make_features(videos, np.eye(3, 5), 0.8)
    features.encoder[:] *= np.random.default_rng(0).uniform(0.1, 10, (len(features.ids), 1))
    split = labelled_split(videos, "1")
    scores = retrieval.evaluate(TASK, split, features, Retrieval(ranks=(1, 3, 20)))
    assert scores.gallery_ids == list(split.train)
    assert scores.neighbours.shape == scores.similarity.shape == (24, 20)
    found = {1: 0, 3: 0, 20: 0}
    for row, query in enumerate(scores.ids):
        ranking = _slow_ranking(features, query, list(split.train))
        assert [scores.gallery_ids[i] for i in scores.neighbours[row]] == ranking[:20]
        for k in found:
            found[k] += any(split.train[video] == split.test[query] for video in ranking[:k])
    assert scores.hits().sum() == found[1]
    assert scores.recall() == {3: found[3] / 24, 20: found[20] / 24}


def test_ties_go_to_the_earlier_video_and_zeros_are_harmless() -> None:
    indices, values = retrieval.nearest(np.ones((1, 2)), np.array([[0, 0], [1, 1], [2, 0], [1, 1]]), 3)
    np.testing.assert_array_equal(indices, [[1, 2, 3]])
    np.testing.assert_array_equal(values, [[2, 2, 2]])
    np.testing.assert_array_equal(unit_rows(np.zeros((1, 3))), np.zeros((1, 3)))


def test_scores_on_disk_with_a_gallery_smaller_than_k(tmp_path: Path) -> None:
    videos = make_videos(2, 4)
    present = [video for video in videos if video.id != "walk/test3"]
    features = make_features(present, 5 * np.eye(3, 8), 0.1)
    scores = retrieval.evaluate(TASK, labelled_split(videos, "1"), features, Retrieval())
    result = write_result(scores, tmp_path / "retrieval_split1.json", groups={})
    assert (result.top1, result.coverage) == (1.0, 11 / 12)
    assert result.recall == dict.fromkeys((5, 10, 20, 50), 1.0)
    with np.load(tmp_path / "retrieval_split1.npz") as arrays:
        assert arrays["neighbours"].shape == (11, 6)
        assert (np.diff(arrays["similarity"], axis=1) <= 0).all()
        nearest = arrays["gallery_ids"][arrays["neighbours"][:, 0]]
        assert [video.split("/")[0] for video in nearest] == [video.split("/")[0] for video in arrays["ids"]]


@pytest.mark.parametrize("scale", [0.0, 1.0])
def test_a_collapsed_encoder_gives_chance(scale: float) -> None:
    scores = retrieval.evaluate(TASK, SPLIT, make_features(VIDEOS, np.full((3, 5), scale), 0.0), Retrieval())
    assert scores.hits().mean() == pytest.approx(1 / 3)
    np.testing.assert_allclose(scores.similarity, min(scale, 1.0), rtol=1e-6)


def test_standardised_on_the_training_videos_alone() -> None:
    features = make_features(VIDEOS, 3 + np.eye(3, 5), 0.8)
    scores = retrieval.evaluate(TASK, SPLIT, features, Retrieval(standardise=True))
    x_ND = np.hstack([features.encoder, features.encoder_max])
    train, test = ([features.rows[video] for video in ids] for ids in (SPLIT.train, SPLIT.test))
    x_ND = StandardScaler().fit(x_ND[train]).transform(x_ND)
    assert scores.similarity == pytest.approx(-np.sort(-cosine_similarity(x_ND[test], x_ND[train])), abs=1e-5)


def test_a_standardised_view_without_any_difference_has_no_say() -> None:
    settings = Retrieval(standardise=True)
    rgb = make_features(VIDEOS, np.eye(3, 5), 0.8)
    empty = make_features(VIDEOS, np.full((3, 5), 0.1), 1e-8, 1)
    both = retrieval.evaluate_views(TASK, SPLIT, {"rgb": rgb, "pose": empty}, {"rgb": 1, "pose": 1}, settings)
    assert (both.neighbours == retrieval.evaluate(TASK, SPLIT, rgb, settings).neighbours).all()
