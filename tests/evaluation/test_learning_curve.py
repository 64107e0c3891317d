"""The audit's curve, advice and answers are those of a classifier like the model, or are left out."""

from pathlib import Path

import pytest

from cocon.datasets.labelled_split import Split
from cocon.evaluation import label_quality
from cocon.evaluation.audit import Audit, write_audit
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features
from cocon.report.inputs import Inputs
from cocon.report.sections import labels
from tests.report.page import shown
from tests.simulated_clips import VIEW, Case, World


def audit_of(sizes: list[int], separation: float = 1, groups: str = "", labelled_one_in: int = 1) -> Audit:
    """Audit made-up clips, whose ids are their numbers. ``groups`` has a letter for each."""
    clips = World(Case(sizes, sizes, separation), seed=0).clips(sizes)
    ids = list(map(str, range(sum(sizes))))
    pairs = list(zip(ids, clips.labels_N.tolist(), strict=True))
    split = Split("1", tuple(map(str, range(len(sizes)))), dict(pairs[::labelled_one_in]), {})
    return label_quality.check_labels(
        split,
        dict(zip(ids, groups, strict=False)),
        {VIEW: Features.of_vectors(ids, clips.x_ND, VIEW, "cocon")},
        EnsembleSettings(ensemble_views="weighted"),
        [clip for clip in ids if clip not in split.train],
    )


@pytest.mark.parametrize(
    ("sizes", "separation", "advice"),
    [
        ([10] * 20, 0.35, "still rising"),
        ([60] * 3, 1, "levelled off"),
        ([10] * 2, 1, "do not tell"),
        ([4, *[20] * 10], 2, "do not tell"),
    ],
)
def test_advice_needs_a_clear_curve(tmp_path: Path, sizes: list[int], separation: float, advice: str) -> None:
    write_audit(audit_of(sizes, separation), tmp_path / "audit.json")
    page = shown(labels, Inputs(tmp_path))
    assert advice in page.texts(".advice")[0]
    assert int(page.rows()[3][0]) == round(0.8 * sum(sizes))


def test_a_model_that_learns_from_unlabelled_clips_is_not_judged_without_them() -> None:
    audit = audit_of([20, 20], labelled_one_in=2)
    assert not audit.learning_curve


def test_nor_is_a_model_judged_by_a_sample_of_its_clips(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(label_quality, "_MOST_VIDEOS", 20)
    audit = audit_of([20, 20])
    assert not audit.learning_curve
