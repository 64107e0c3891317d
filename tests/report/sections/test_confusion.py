import shutil
from pathlib import Path

import numpy as np

from cocon.report.inputs import Inputs
from cocon.report.sections import confusion
from tests.report.page import shown


def test_counts_and_gains_by_hand(tmp_path: Path) -> None:
    inputs = Inputs(tmp_path, pretraining="cocon")
    truth = {"classes": np.array(["a", "b", "untested"]), "labels": np.array([0, 0, 1])}
    predicted = {"cocon": np.eye(3)[[0, 1, 1]], "random": np.eye(3)[[0, 0, 0]]}
    inputs.scores = lambda name, view, protocol: ("1", truth | {"probabilities": predicted[name]})
    page = shown(confusion, inputs)
    assert page.texts(".count") == ["1", "1", "1"]
    assert page.rows() == [
        ["b", "1", "100.0", "0.0", "+100.0", ""],
        ["a", "2", "50.0", "100.0", "−50.0", "b (1)"],
    ]
    del predicted["random"]
    assert shown(confusion, inputs).rows()[1] == ["a", "2", "50.0", "b (1)"]


def test_every_view_has_the_accuracy_of_the_summary(inputs: Inputs) -> None:
    results = inputs.summary.results
    top1 = {r.task.view: r.top1 for r in results if r.task.pretraining == "cocon" and not r.recall}
    assert shown(confusion, inputs).texts(".note") == [
        f"{view}, split 1: top-1 accuracy {100 * top1[view]:.1f} %." for view in ("ensemble", *inputs.views)
    ]


def test_damaged_scores_are_a_sentence(results: Path, tmp_path: Path) -> None:
    shutil.copytree(results / "evaluation", tmp_path / "evaluation")
    path = tmp_path / "evaluation/cocon/ensemble/linear_split1.npz"
    path.write_bytes(path.read_bytes()[:500])
    (sentence,) = shown(confusion, Inputs(tmp_path, pretraining="cocon"))
    assert "linear_split1.npz is not a file of scores" in sentence.text


def test_a_matrix_of_400_classes_stays_small() -> None:
    rng = np.random.default_rng(0)
    counts = np.eye(400, dtype=int) * 30
    np.add.at(counts, (rng.integers(0, 400, 8000), rng.integers(0, 400, 8000)), 1)
    assert len(confusion.draw(counts, [f"class {i}" for i in range(400)])) < 400_000
