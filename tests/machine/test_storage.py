import contextlib
import os
import subprocess
from pathlib import Path

import pytest

from cocon.machine.storage import keep_cache_in_reach, why_no_room
from tests.full_disk import small_disk
from tests.workflow.conftest import Workflow


def test_a_full_disk_is_said_where_people_look(tmp_path: Path) -> None:
    """The log of the job, on the same disk, stays empty."""
    mine = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "videos", "table": "table.csv"}
    with small_disk(tmp_path / "disk") as disk:
        workflow = Workflow(tmp_path)
        workflow.configure({"results": str(disk), "datasets": {"mine": mine}, "recipes": {"r": {}}})
        assert why_no_room(disk) == ""
        with contextlib.suppress(OSError), (disk / "everything").open("wb", buffering=0) as file:
            while True:
                file.write(bytes(4096))
        output = workflow.fail(f"{disk}/mine/pretrain/random/rgb.safetensors")
        assert f"nothing can be written to {disk}: No space left on device" in output


@pytest.fixture
def project(tmp_path: Path) -> Workflow:
    """One whose table names a file that is not there."""
    (tmp_path / "table.csv").write_text("video,label,split\n\x1b[31mred.mp4,x,train\n")
    mine = {"kind": "folder", "recipe": "r", "shards": 1, "videos": ".", "table": "table.csv"}
    workflow = Workflow(tmp_path)
    workflow.configure({"datasets": {"mine": mine}, "recipes": {"r": {}}})
    return workflow


def test_names_in_errors_have_no_escape_sequences(project: Workflow) -> None:
    output = project.fail("--dry-run", "extract_mine")
    assert r"\x1b[31mred.mp4" in output
    assert "\x1b" not in output


def test_a_folder_that_belongs_to_another_user_is_said(project: Workflow) -> None:
    """Snakemake writes into it, even in a dry run, and would end with a traceback."""
    with small_disk(project.folder / ".snakemake") as theirs:
        subprocess.run(["mount", "-o", "remount,ro", theirs], check=True)
        output = project.fail("--dry-run", "extract_mine")
    assert f"{theirs} is not writable" in output
    assert "Traceback" not in output


def test_the_cache_leaves_a_home_that_cannot_be_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", "")
    monkeypatch.setenv("HOME", str(tmp_path))
    keep_cache_in_reach()
    assert os.environ["XDG_CACHE_HOME"] == ""
    monkeypatch.setenv("HOME", "/dev/null")
    keep_cache_in_reach()
    assert os.environ["XDG_CACHE_HOME"] == str(tmp_path / ".snakemake" / "cache")
