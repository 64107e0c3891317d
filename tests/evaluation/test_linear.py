from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Linear
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import Video
from cocon.evaluation import linear
from cocon.evaluation.scores import OF_ALL_CLIPS, ClassScores, write_result
from cocon.features.clips.table import Features
from cocon.files import read_json
from tests.evaluation.conftest import TASK, make_features, make_videos, run

VIDEOS = make_videos(6, 4)
APART_CD = 5 * np.eye(3, 8)


def probe(features: Features, videos: list[Video] = VIDEOS, **settings: float) -> ClassScores:
    return linear.evaluate(TASK, labelled_split(videos, "1"), features, Linear(**settings))


def test_separable_classes_are_told_apart() -> None:
    scores = probe(make_features(VIDEOS, APART_CD, 0.3))
    assert scores.hits().all()
    assert scores.probabilities.shape == (12, 3)
    np.testing.assert_allclose(scores.probabilities.sum(1), 1, rtol=1e-5)


def test_features_without_information_give_chance() -> None:
    videos = make_videos(20, 100)
    scores = probe(make_features(videos, np.zeros((3, 6)), 1.0), videos)
    # 300 fair guesses among three classes: a standard deviation is 0.027.
    assert scores.hits().mean() == pytest.approx(1 / 3, abs=0.1)
    assert scores.chance == pytest.approx(1 / 3)


def test_context_alone_suffices() -> None:
    features = make_features(VIDEOS, APART_CD, 0.3)
    features.encoder[:] = 0
    features.encoder_max[:] = 0
    scores = probe(features)
    assert scores.hits().all()


def test_weaker_regularisation_gives_surer_answers() -> None:
    features = make_features(VIDEOS, APART_CD, 0.3)
    shy, sure = (probe(features, inverse_regularisation=c).probabilities for c in (1e-3, 10.0))
    assert shy.max() < 0.6 < sure.max(1).min()


def test_too_few_iterations_are_reported(caplog: pytest.LogCaptureFixture) -> None:
    videos = make_videos(20, 1)
    features = make_features(videos, np.zeros((3, 6)), 1.0)
    probe(features, videos, max_iterations=1)
    assert "did not converge in 1 iterations" in caplog.text


def test_missing_videos_lower_the_coverage_not_the_accuracy(tmp_path: Path) -> None:
    present = [video for video in VIDEOS if video.id not in ("run/test0", "walk/test1", "walk/test2")]
    scores = probe(make_features(present, APART_CD, 0.3))
    result = write_result(scores, tmp_path / "linear_split1.json", groups={})
    assert (result.top1, result.n, result.coverage, result.chance) == (1.0, 9, 0.75, 1 / 3)
    assert read_json(tmp_path / "linear_split1.json") == result.row() | {"note": OF_ALL_CLIPS}


def test_class_without_training_video_counts_as_wrong() -> None:
    videos = [video for video in VIDEOS if not video.id.startswith("run/train")]
    scores = probe(make_features(videos, APART_CD, 0.3), videos)
    assert scores.hits().mean() == pytest.approx(2 / 3)
    np.testing.assert_array_equal(scores.probabilities[:, 1], 0)


def test_class_with_one_training_video() -> None:
    videos = [video for video in VIDEOS if video.id not in {f"run/train{i}" for i in range(1, 6)}]
    scores = probe(make_features(videos, APART_CD, 0.1), videos)
    assert scores.hits().all()


@pytest.mark.parametrize("scale", [0.0, 1.0, 3e38])
def test_a_collapsed_encoder_gives_chance(scale: float) -> None:
    scores = probe(make_features(VIDEOS, np.full((3, 5), scale), 0.0))
    np.testing.assert_allclose(scores.probabilities, 1 / 3, rtol=1e-3)
    assert scores.hits().mean() == pytest.approx(1 / 3)


@pytest.mark.parametrize(
    ("of_classes", "different", "top1"),
    [
        pytest.param([(320, 240), (240, 320), (1280, 960)], 3, 1.0, id="each class has its own"),
        pytest.param([(240, 320), (320, 240), (320, 240)], 2, 4 / 6, id="two classes are taken for one"),
        pytest.param([(160, 160)] * 3, 1, 1 / 3, id="one for all is chance"),
    ],
)
def test_what_sizes_tell(of_classes: list[tuple[int, int]], different: int, top1: float) -> None:
    split = labelled_split(VIDEOS, "1")
    sizes = {video: of_classes[label] for video, label in (*split.train.items(), *split.test.items())}
    assert linear.classes_by_size(split, sizes) == linear.FrameSize("1", different, top1, 12)


def test_videos_without_frames_are_left_out(striped: Path, capsys: pytest.CaptureFixture[str]) -> None:
    given = ["--manifest", striped / "manifest.csv", "--shards", striped / "shards", "--view", "mask"]
    assert run("sizes", *given, "--split", 1, "--output", striped / "sizes.json") == 0
    assert read_json(striped / "sizes.json") == {"split": "1", "sizes": 1, "top1": 0.4, "n": 5}, (
        "no run/test1"
    )
    assert (
        capsys.readouterr().out == "1 sizes; 40.0 % of 5 test videos are classified correctly by size alone\n"
    )


def test_the_probe_of_the_last_stage_does_not_read_inner_stages() -> None:
    videos = make_videos(6, 4)
    split = labelled_split(videos, "1")
    noise = make_features(videos, np.zeros((3, 8)), 1.0)
    telling = make_features(videos, 5 * np.eye(3), 0.1).encoder
    last = replace(noise, temporal=np.hstack([noise.encoder, noise.context]))
    whole = replace(last, temporal=np.hstack([last.temporal, *[telling] * 20]))
    assert linear.evaluate(TASK, split, whole, Linear()).hits().all()
    scores = linear.evaluate_last_stage(TASK, split, whole, Linear())
    np.testing.assert_allclose(
        scores.probabilities, linear.evaluate(TASK, split, last, Linear()).probabilities
    )
    assert not scores.hits().all()
