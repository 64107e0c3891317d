"""Results that belong to somebody else can be read, though nothing can be noted about them."""

import os
from pathlib import Path

import pytest

from cocon.config.compat.releases import release_of
from cocon.workflow.compat.records import keep_former_release, take_over
from cocon.workflow.records.store import Records


def test_those_of_a_former_release_stay_as_they_are(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = tmp_path / "mine"
    folder.mkdir()
    (folder / "manifest.csv").write_text("id,path,label,group,split_1\n")
    monkeypatch.setattr(os, "access", lambda path, mode: False)
    assert take_over(Records(tmp_path), "mine", tmp_path / "metadata")
    keep_former_release(folder)
    assert os.listdir(folder) == ["manifest.csv"]
    assert release_of(folder) == "0.1.0"
