from dataclasses import replace
from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.evaluation.audit import Audit, CurvePoint, write_audit
from cocon.files import read_json, write_json
from cocon.report.build import with_code
from cocon.report.inputs import Inputs
from cocon.report.sections import labels
from tests.report.page import shown


@pytest.mark.parametrize(
    ("measured_on", "protocol", "is_shown"),
    [("folds", "", True), ("folds", "finetune_probe", False), ("unlabelled", "", False), ("test", "", False)],
)
def test_only_a_curve_of_the_models_classifier_is_shown(
    inputs: Inputs, tmp_path: Path, measured_on: str, protocol: str, is_shown: bool
) -> None:
    curve = [CurvePoint(50, 100, 0.6), CurvePoint(100, 200, 0.7)]
    path = tmp_path / "audit.json"
    write_audit(Audit({}, learning_curve=curve, training_videos=(250, 250)), path)
    stored = read_json(path)
    for point in stored["learning_curve"]:
        point["on"] = measured_on  # as earlier releases have stored it
    write_json(path, stored)
    inputs.summary = replace(inputs.summary, protocol=protocol)
    inputs.results = tmp_path
    assert bool(shown(labels, inputs).texts(".advice")) == is_shown


@pytest.mark.parametrize(("classes", "verdict"), [("aabbcde", "Too few"), ("aaaaabbbbbc", "✓ No likely")])
def test_few_labels_get_no_tick(inputs: Inputs, tmp_path: Path, classes: str, verdict: str) -> None:
    write_audit(Audit({}, training_videos=(len(classes), len(classes))), tmp_path / "audit.json")
    inputs.results = tmp_path
    inputs.videos = {str(n): Video(str(n), "", label, "", {"1": "train"}) for n, label in enumerate(classes)}
    assert shown(labels, inputs).texts("p")[0].startswith(verdict)


def test_backticks_become_code() -> None:
    assert with_code("run `cocon <x>` & wait") == "run <code>cocon &lt;x&gt;</code> &amp; wait"
