"""A whole video below a threshold has none of the classes."""

from pathlib import Path

import pytest

from cocon.errors import ConfigError
from cocon.inference.metrics import describe_refusals
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from tests.evaluation.conftest import run
from tests.tables import read_csv

RESULTS = Results(
    [
        Result("sure", Path("sure"), scores={"fall": 0.75, "walk": 0.25}),
        Result("unsure", Path("unsure"), scores={"fall": 0.4, "walk": 0.6}),
        Result("broken", Path("broken"), "it is empty"),
    ],
    timeline=False,
)


def test_it_is_off_unless_asked_for_and_can_be_taken_back() -> None:
    refusing = RESULTS.decode(0.75)
    assert [result.label for result in refusing] == ["fall", None, None]
    assert [result.usable for result in refusing] == [True, True, False]
    assert [result.label for result in refusing.decode()] == ["fall", "walk", None]
    with pytest.raises(ConfigError, match="a minimum duration needs timelines"):
        RESULTS.decode(min_duration=1)


def test_kept_scores_take_any_threshold(tmp_path: Path) -> None:
    RESULTS.save(tmp_path / "scores.npz")
    output = tmp_path / "labels.csv"
    assert run("predict", tmp_path / "scores.npz", "--threshold", 0.7, "-k", 2, "--output", output) == 3
    assert [(row["video"], row["label"], row["score"]) for row in read_csv(output)] == [
        ("sure", "fall", "0.7500"),
        ("sure", "walk", "0.2500"),
        ("unsure", "none of the classes", "0.6000"),
        ("broken", "", ""),
    ]


def test_an_evaluation_counts_the_refusals_of_known_and_of_other_classes() -> None:
    classes = ["fall", "walk"]
    assert describe_refusals(["fall", "dance", "walk"], RESULTS.decode(0.7), classes).splitlines() == [
        "the threshold refuses 0 of 1 video of the model's classes",
        "it refuses 1 of 1 video of other classes; with these, 2 of all 2 get the right answer",
    ]
    text = describe_refusals(["fall", "walk", "walk"], RESULTS.decode(0.7), classes)
    assert text.endswith("counted as wrong above; the accuracy on the rest is 100.0 %")
