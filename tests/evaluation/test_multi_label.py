"""The classifier of several labels and its figures, on simulated features."""

from dataclasses import replace
from itertools import compress
from pathlib import Path

import numpy as np
import pytest
from sklearn.metrics import average_precision_score, f1_score, precision_score, recall_score

from cocon.datasets.label_sets import cell_of
from cocon.datasets.manifest import Video
from cocon.evaluation.intervals import jackknife_interval
from cocon.evaluation.metrics import Task
from cocon.evaluation.multi_label import LabelScores, MultiLabelResult
from cocon.evaluation.multi_label_metrics import MultiLabelMetrics
from cocon.features.clips.table import Features


def test_scores_and_thresholds_follow_each_label_s_frequency(tmp_path: Path) -> None:
    generator = np.random.default_rng(0)
    names = ["always", "common", "new", "rare"]
    y_NC = generator.random((800, 4)) < [1, 0.6, 0.1, 0.08]
    y_NC[:400, 2] = False
    videos = [
        Video(
            f"v{row}",
            "",
            cell_of(compress(names, y_C)),
            f"g{row // 40}",
            {"1": "train" if row < 400 else "test"},
        )
        for row, y_C in enumerate(y_NC)
    ]
    x = {view: generator.normal(size=(800, 30)) for view in ("flow", "mask")}
    x["flow"][:, :10] += 1.5 * y_NC[:, [1, 3]].repeat(5, axis=1)
    ids = [video.id for video in videos]
    features = {view: Features.of_vectors(ids, x_ND, view, "cpc", "plain") for view, x_ND in x.items()}
    LabelScores.of_split(Task("d", "cpc", "ensemble", "linear", "1", 0), features, videos).save(
        tmp_path / "a.json"
    )

    scores = LabelScores.load(tmp_path / "a.json")
    assert scores.weights == {"flow": 1}
    given_NC = scores.scores_NC >= list(scores.thresholds.values())
    for shares_C in (scores.scores_NC.mean(0), given_NC.mean(0)):
        np.testing.assert_allclose(shares_C, [1, 0.6, 0, 0.08], atol=0.05)
    f1 = [label.f1 for label in MultiLabelResult.of([scores], videos).metrics.classes.values()]
    assert f1 == [1, pytest.approx(0.95, abs=0.04), 0, pytest.approx(0.8, abs=0.12)]
    at_one = replace(scores, thresholds=dict.fromkeys(scores.thresholds, 1.0))
    halfway = {name: (threshold + 1) / 2 for name, threshold in scores.thresholds.items()}
    assert MultiLabelResult.of([scores, at_one], videos).thresholds == pytest.approx(halfway)


def test_the_figures_are_scikit_learn_s_of_the_labels_that_occur() -> None:
    generator = np.random.default_rng(0)
    true_NC = generator.random((60, 3)) < [0.5, 0.2, 0]
    scores_NC = true_NC + generator.normal(size=(60, 3))
    given_NC = scores_NC > 0.6
    metrics = MultiLabelMetrics.of("abc", true_NC, scores_NC, given_NC, 10 * list("uvwxyz"))
    assert metrics.map.value == pytest.approx(average_precision_score(true_NC[:, :2], scores_NC[:, :2]))
    assert metrics.macro_f1.value == pytest.approx(
        f1_score(true_NC, given_NC, labels=[0, 1], average="macro")
    )
    assert metrics.micro_f1.value == pytest.approx(f1_score(true_NC, given_NC, average="micro"))
    assert metrics.classes["b"].precision == precision_score(true_NC[:, 1], given_NC[:, 1])
    assert metrics.classes["b"].recall == recall_score(true_NC[:, 1], given_NC[:, 1])
    assert metrics.table()[-1] == ["c", "0", "", "0.0", "", "0.0"]
    assert MultiLabelResult(metrics, {}).warnings()[-1] == "No test clip has 'c', which the means leave out."


@pytest.mark.parametrize(("groups", "size"), [(5, 20), (80, 1)])
def test_the_interval_of_an_f1_covers_the_truth(groups: int, size: int) -> None:
    generator = np.random.default_rng(0)
    groups_N = np.arange(groups).repeat(size)

    def covers() -> bool:
        true_N = generator.random(len(groups_N)) < 0.5
        given_N = true_N ^ (generator.random(len(groups_N)) < generator.uniform(0, 0.4, groups)[groups_N])
        interval = jackknife_interval(
            lambda rows: 2 * (true_N & given_N)[rows].sum() / (true_N[rows].sum() + given_N[rows].sum()),
            groups_N,
        )
        return interval.low <= 0.8 <= interval.high

    assert 0.92 <= np.mean([covers() for _ in range(300)]) < 0.995
