from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.evaluation.intervals import wilson_interval
from cocon.inference.metrics import classification_metrics, describe, true_groups
from cocon.own.labels.folders import true_labels


@pytest.mark.parametrize(
    ("paths", "groups"),
    [
        ("new/a/Ann/1.mp4 new/b/Ann/1.mp4 new/b/Bob/day/1.mp4", ["Ann", "Ann", "Bob"]),
        ("new/a/clips/Ann/1.mp4 new/b/clips/Bob/1.mp4", ["Ann", "Bob"]),
        ("new/a/1.mp4 new/b/1.mp4", ["", ""]),
    ],
)
def test_a_folder_below_the_class_is_a_group(paths: str, groups: list[str]) -> None:
    videos = [Video(path, Path(path), "", "", {}) for path in paths.split()]
    assert true_groups(videos, true_labels(videos, ["a", "b"])) == groups


def test_errors_that_come_by_groups_widen_the_interval() -> None:
    true, predicted = ["a"] * 40, ["a"] * 20 + ["b"] * 20
    assert classification_metrics(true, predicted, "ab")["interval"] == pytest.approx(wilson_interval(20, 40))
    grouped = classification_metrics(true, predicted, "ab", groups=["Ann"] * 20 + ["Bob"] * 20)
    assert grouped["interval"] == pytest.approx(wilson_interval(1, 2))
    assert "of 40 videos from 2 groups" in describe(grouped)
    assert "The videos are of only two groups" in describe(grouped)
