from pathlib import Path

import pytest

from cocon.config.schema.protocols import SECTIONS
from cocon.evaluation.convergence import has_converged
from cocon.evaluation.summary import read_summary
from tests.evaluation.conftest import on_masks, run


@pytest.mark.parametrize(
    ("protocol", "accuracy", "labels", "expected"),
    [
        ("finetune", 0.2, range(21), False),
        ("finetune", 0.4, range(21), True),
        ("finetune", 0.6, [0, 1], False),
        ("finetune", 0.9, [0] * 9 + [1], False),
        ("finetune_probe", 0.2, range(21), True),
        ("linear_sgd", 0.2, range(21), True),
    ],
)
def test_a_whole_network_must_get_well_beyond_a_guess(
    protocol: str, accuracy: float, labels: list[int], expected: bool
) -> None:
    assert has_converged(SECTIONS[protocol](), accuracy, labels) == expected


@pytest.mark.parametrize(("epochs", "rate", "is_warned"), [(2, 1e-9, True), (24, 0.01, False)])
def test_the_summary_warns_of_it(striped: Path, epochs: int, rate: float, is_warned: bool) -> None:
    settings = (
        f'{{"finetune": {{"epochs": {epochs}, "learning_rate": {rate}, "batch_size": 6, "dropout": 0.3}}}}'
    )
    options = ["--split", 1, "--state", striped / "state", "--settings", settings, "--seed", 3]
    assert on_masks(striped, "finetune", "a.json", *options) == 0
    files = ["--output", striped / "summary.json", "--csv", striped / "summary.csv"]
    assert run("summary", "--metrics", striped / "a.json", *files) == 0
    warnings = " ".join(read_summary(striped / "summary.json").warnings)
    assert ("finetune has not converged for mask of random: it ends with at most" in warnings) == is_warned
