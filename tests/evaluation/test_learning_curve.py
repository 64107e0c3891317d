"""The curve over the number of labels claims no accuracy from labels that may have been chosen."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.datasets.labelled_split import labelled_split
from cocon.evaluation.audit import write_audit
from cocon.evaluation.label_quality import check_labels
from cocon.evaluation.settings import EnsembleSettings
from cocon.report.inputs import Inputs
from cocon.report.sections import labels
from tests.evaluation.conftest import make_features, make_videos
from tests.report.page import Node, shown


def report_of(folder: Path, tested: int, noise: float) -> Node:
    """Of 30 labelled videos with little noise, 120 unlabelled ones, and test videos."""
    videos = make_videos(50, tested // 3)
    easy = np.array([video.id.partition("train")[2] in tuple("0123456789") for video in videos[:-1]])
    features = make_features(videos, np.tile(np.eye(3), 7), noise)
    calm = make_features(videos, np.tile(np.eye(3), 7), noise / 3)
    for name in features.arrays:
        getattr(features, name)[easy] = getattr(calm, name)[easy]
    videos = [
        replace(video, group="", label=video.label * bool(chosen or "test" in video.id))
        for video, chosen in zip(videos, easy, strict=False)
    ]
    split, settings = (
        labelled_split(videos, "1", need_test=False),
        EnsembleSettings(ensemble_views="weighted"),
    )
    audit = check_labels(split, {}, {"rgb": features}, settings, unlabelled_ids(videos, "1"))
    write_audit(audit, folder / "audit.json")
    return shown(labels, Inputs(folder))


def test_with_test_videos_the_curve_is_measured_on_them(tmp_path: Path) -> None:
    page = report_of(tmp_path, 90, noise=3)
    assert page.rows()[-1][:2] == ["all", "30"]
    assert 50 < float(page.rows()[-1][2]) < 85, "folds of the easy videos would say nearly 100"
    assert "measured on the test videos" in page.texts(".note")[0]


@pytest.mark.parametrize(("noise", "advice"), [(4, "have not settled"), (0.1, "have settled")])
def test_without_them_it_says_whether_the_predictions_have_settled(
    tmp_path: Path, noise: float, advice: str
) -> None:
    page = report_of(tmp_path, 0, noise)
    assert advice in page.texts(".advice")[0]
    assert "accuracy" not in " ".join(page.texts(".advice") + page.texts("th"))
