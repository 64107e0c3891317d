import pytest

from cocon.evaluation.intervals import wilson_interval
from cocon.inference.metrics import classification_metrics, describe


def test_errors_that_come_by_groups_widen_the_interval() -> None:
    true, predicted = ["a"] * 40, ["a"] * 20 + ["b"] * 20
    assert classification_metrics(true, predicted, "ab")["interval"] == pytest.approx(wilson_interval(20, 40))
    grouped = classification_metrics(true, predicted, "ab", groups=["Ann"] * 20 + ["Bob"] * 20)
    assert grouped["interval"] == pytest.approx(wilson_interval(1, 2))
    assert "of 40 videos from 2 groups" in describe(grouped)
    assert "The videos are of only two groups" in describe(grouped)
