from pathlib import Path

import pytest

from cocon.files import write_json, write_text
from cocon.report.inputs import Inputs
from cocon.report.sections import truth
from tests.report.conftest import VIEWS
from tests.report.page import shown


def test_this_run_and_every_backend_also_on_videos_of_two_persons(tmp_path: Path) -> None:
    errors = {"end-point error": 0.1, "end-point error on the person": 0.2}
    still = {f"{key}, still": 10 * value for key, value in errors.items()}
    write_json(tmp_path / "scores.json", {"flow": errors | still})
    several = {"IoU": 0.5, "persons covered": 0.25, "persons covered, the smaller": 0.1}
    ran = {"ms_per_frame": 4.0, "absent": ""}
    backends = [
        {"view": "flow", "backend": "dis", "figures": errors, **ran},
        {"view": "mask", "backend": "selfie", "figures": {"IoU": 0.9}, "several": several, **ran},
        {"view": "pose", "backend": "mmpose", "ms_per_frame": 0.0, "figures": {}, "absent": "not here"},
    ]
    write_json(tmp_path / "backends.json", {"videos": [], "backends": backends})
    page = shown(truth, Inputs(tmp_path, views=VIEWS))
    assert page.texts("h3") == ["flow", "mask", "mask, two persons in a frame", "pose"]
    flow = ["no flow at all 1.000 2.000 –", "this run 0.100 0.200 –", "dis 0.100 0.200 4.0"]
    assert [" ".join(row) for row in page.rows(0)] == flow
    assert page.rows(1) + page.rows(2) == [["selfie", "0.900", "4.0"], ["selfie", "0.500", "0.250", "0.100"]]
    assert page.texts(".note")[1:] == ["mmpose: not here"]


@pytest.mark.parametrize(
    "scores",
    [
        {"flow": 3},
        {"flow": {"end-point error": "small"}},
        {"flow": {"end-point error": None, "end-point error on the person": 1}},
        {"mask": {}},
        {"pose": []},
    ],
)
def test_figures_of_another_kind_are_a_sentence(tmp_path: Path, scores: dict[str, object]) -> None:
    inputs = Inputs(tmp_path, views=VIEWS)
    write_json(tmp_path / "scores.json", scores)
    assert f"The figures of {next(iter(scores))} cannot be shown" in shown(truth, inputs).texts(".missing")[0]
    write_text(tmp_path / "scores.json", "[" * 100_000)
    write_json(tmp_path / "backends.json", {"backends": [{"view": "flow"}]})
    assert "scores.json cannot be read" in shown(truth, inputs).texts(".missing")[0]
