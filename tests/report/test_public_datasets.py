"""A report advises to change a data set only if it is the user's."""

from pathlib import Path

import pytest

from cocon.evaluation.audit import Audit, CurvePoint, Duplicates, write_audit
from cocon.evaluation.summary_text import format_summary
from cocon.files import write_json
from cocon.report.build import render
from cocon.report.inputs import Inputs
from tests.report.page import ROW, parsed

#: As release 0.17.0 has stored them.
SHORTCUTS = [
    "The files have a shortcut: in held-out groups, the length alone gives away 'a'. The model may have "
    "learned how the clips were made, and the accuracy is then too high. Take all classes from the same "
    "sources, and cut them alike.",
    "8 clips of one camera or scene, such as x, all have the class 'a', so the model may give it to whatever "
    "that camera shows. Add clips of every class from there, or take these out and use `cocon adapt`.",
]
FAILURE = "cocon: L_cpc ends at 4.00, where chance is 4.16"
ADVICE = [
    "Take all classes",
    "Add clips",
    "Remove one video of each pair",
    "before you change the split",
    "what to do next",
    "Would more labels help?",
]


@pytest.mark.parametrize(
    ("kind", "title"),
    [("ucf101", "UCF101"), ("hmdb51", "HMDB51"), ("kinetics400", "Kinetics-400"), ("folder", ""), ("x", "")],
)
def test_facts_of_a_public_data_set_are_neither_warnings_nor_advice(
    kind: str, title: str, tmp_path: Path
) -> None:
    setting = {"kind": kind, "pretrained_on": kind, "layers": [1, 1, 1, 1], "pixels": 64, "views": 1}
    row = ROW | {"copies": 2, "top1_without_copies": 0.49}
    summary = {"rows": [row], "setting": setting, "notes": [FAILURE, *SHORTCUTS], "label_issues": 1}
    write_json(tmp_path / "summary.json", summary)
    duplicates = {"1": Duplicates({"a": "b"}, {"c": "d"})}
    curve = [CurvePoint(per_class=4, videos=8, accuracy=0.5)]
    write_audit(Audit(duplicates, learning_curve=curve, training_videos=(8, 8)), tmp_path / "audit.json")
    inputs = Inputs(tmp_path)
    page = parsed(render(inputs))
    terminal = " ".join(format_summary(inputs.summary).split())

    said = f"{page.texts('main')[0]} {terminal}"
    assert [advice for advice in ADVICE if advice in said] == ([] if title else ADVICE)
    assert len(page.texts(".warning")) == terminal.count("Warning:") == (1 if title else 4)
    assert f"Warning: {FAILURE}" in page.texts(".warning")
    assert (f"About {title}" in page.texts("h3")) == bool(title)
    for finding in ("2 of 80 test videos are copies", "length alone gives away", "8 clips of one camera"):
        assert said.count(finding) == 2
