"""What ``start_from`` says about a model that lacks an encoder."""

import pytest

from cocon.errors import CheckpointError
from cocon.files import write_json
from cocon.workflow.stages.given_encoders import check_start
from tests.workflow.stages.test_readings import project_with


@pytest.mark.parametrize("view", ["mobilenet", "xclip"])
def test_a_model_without_encoders_says_what_it_reads(tmp_path, monkeypatch, view):
    monkeypatch.chdir(tmp_path)
    write_json(tmp_path / "model.json", {"views": [view]})
    with pytest.raises(CheckpointError, match=f"it reads {view}, and has no encoder of rgb") as refusal:
        check_start(project_with(start_from=str(tmp_path)), "clips")
    assert "cocon adapt" in refusal.value.hint
