"""The quick part of the simulation: what is printed about a classifier is true of it."""

import json

import pytest

from benchmarks.figures import main, measure
from tests.simulated_clips import CASES

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize("name", ["2, one rare", "5, two clips", "5, two labels"])
def test_figures_are_near_the_truth(name: str) -> None:
    figures = measure(CASES[name], range(16))
    assert figures["top-1"] >= 92
    assert figures.get("mean", 100) >= 92
    for column in ("score", "recall", "precision", "threshold"):
        assert abs(figures[column]) <= 10, column
    assert figures["seldom"] <= 5


@pytest.mark.parametrize("name", ["5, easy", "20, long tail"])
def test_clear_advice_is_given_and_right(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    main(["--cases", name, "--draws", "2"])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])[name]
    assert figures["advised"] > 0
    assert figures["ill advised"] == 0
