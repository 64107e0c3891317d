from pathlib import Path

import pytest

from cocon.evaluation.audit import Audit, CurvePoint, write_audit
from cocon.report.inputs import Inputs
from cocon.report.sections import labels
from tests.report.page import shown


@pytest.mark.parametrize(
    ("videos", "gain", "advice"),
    [
        (20, 0.1, "It is still rising"),
        (20, 0.0, "too few videos to tell"),
        (200, 0.1, "It is still rising"),
        (200, 0.0, "It has levelled off"),
    ],
)
def test_only_a_flat_curve_of_many_videos_has_levelled_off(
    inputs: Inputs, tmp_path: Path, videos: int, gain: float, advice: str
) -> None:
    half = CurvePoint(per_class=videos // 4, videos=videos // 2, accuracy=0.6)
    whole = CurvePoint(per_class=videos // 2, videos=videos, accuracy=0.6 + gain)
    audit = Audit({}, learning_curve=[half, whole], training_videos=(videos, videos))
    write_audit(audit, tmp_path / "audit.json")
    inputs.results = tmp_path
    (text,) = shown(labels, inputs).texts(".advice")
    assert advice in text
