"""The scratch folders of a killed command do not stay in $TMPDIR."""

import os
import tempfile
from pathlib import Path

import pytest

from cocon.files import leftovers


def test_only_those_of_ended_processes_of_this_machine_go(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def scratch_of(process: int, host: str) -> Path:
        with monkeypatch.context() as patch:
            patch.setattr(os, "getpid", lambda: process)
            patch.setattr("platform.node", lambda: host)
            folder = Path(tempfile.mkdtemp(prefix=leftovers.scratch_prefix("extract")))
        (folder / "00000.h5").touch()
        return folder

    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr("platform.node", lambda: "here")
    monkeypatch.setattr("cocon.system.is_running", lambda process: process == 8)
    scratch_of(7, "here")
    others = {scratch_of(8, "here"), scratch_of(7, "there"), Path(tempfile.mkdtemp(prefix="cocon-mine-"))}
    leftovers.clear_scratch()
    assert set(tmp_path.iterdir()) == others
