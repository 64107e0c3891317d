"""The benchmark of the audit counts what was planted."""

import numpy as np

from benchmarks.audit import wrong_labels
from cocon.datasets.labelled_split import labelled_split
from tests.evaluation.conftest import make_features, make_videos


def test_all_exchanged_labels_of_clear_classes_are_found_and_no_others() -> None:
    videos = make_videos(30, 10)
    features = {"rgb": make_features(videos, np.eye(3), noise=0.05)}
    counts = wrong_labels(labelled_split(videos, "1"), {}, features, seeds=2)
    assert counts["labels, as given"].named == 0
    assert counts["labels, exchanged"].figures() == {
        "named": 12,
        "right": 12,
        "true": 12,
        "precision": 1,
        "recall": 1,
    }
