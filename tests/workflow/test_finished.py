"""Finished results stay while the jobs that replace them run, and if these are stopped or fail."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests import warm
from tests.machine.test_process_group import assert_they_end
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import FEW_VIDEOS, MINE, Workflow, document_with, jobs_in

TABLE = "results/mine/manifest.csv"
#: The shell of every job reads this. A matching command checks that a result is there, and then does harm.
SABOTEUR = """cocon() {
    if [[ "$*" != *"$STOP_AT"* ]]; then command cocon "$@"; return; fi
    test -e "$RESULT" && echo $$ > job
    eval "$HARM"
}"""
HARMS = {
    "Ctrl-C": "kill -INT $PPID; sleep 600",
    "kill": "kill -TERM $PPID; sleep 600",
    "kill -9": "kill -KILL $PPID; sleep 600",
    "full disk": "echo No space left on device; exit 2",
}


def sabotaged(
    folder: Path, command: list[str], stop_at: str, harm: str, result: str
) -> subprocess.CompletedProcess[str]:
    """Run a command that fails. The ``result`` must be there during the harmed job, and this must end."""
    script = folder / "saboteur.sh"
    script.write_text(SABOTEUR)
    variables = {"BASH_ENV": str(script), "STOP_AT": stop_at, "HARM": HARMS[harm], "RESULT": result}
    done = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, timeout=120
    )
    assert done.returncode != 0
    assert "Traceback" not in done.stderr
    assert_they_end([int((folder / "job").read_text())])
    (folder / "job").unlink()
    return done


def contents(path: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in (path, *path.rglob("*")) if file.is_file()}


@pytest.mark.thorough
def test_a_table_outlasts_a_failure_and_a_kill_and_is_then_made_again(two_videos: Workflow) -> None:
    workflow = two_videos
    workflow.configure(document_with(FEW_VIDEOS, views=["rgb"]))
    workflow.run(TABLE)
    table = workflow.folder / TABLE
    former_content = table.read_bytes()
    rows = workflow.folder / "table.csv"
    former_rows = rows.read_text()
    rows.write_text(former_rows.replace(",x,", ",y,"))

    for harm in ("full disk", "kill -9"):
        sabotaged(workflow.folder, workflow.command(TABLE), "index", harm, TABLE)
        assert table.read_bytes() == former_content
    run = [str(warm.folder() / "cocon"), "run", TABLE, "--cores", "1"]
    stopped = sabotaged(workflow.folder, run, "index", "kill", TABLE)
    assert (stopped.returncode, stopped.stderr.splitlines()[-1]) == (143, "stopped by SIGTERM")
    assert "FAILED" not in stopped.stderr
    assert table.read_bytes() == former_content

    rows.write_text(former_rows)  # a stopped job may have replaced some of its files
    leftover = table.with_name(".model.999999999.tmp")
    leftover.mkdir()
    output = workflow.run(TABLE)
    assert "a rerun was interrupted, and is continued" in output
    assert jobs_in(output) == {"index": 1}
    assert not leftover.exists()


#: by rule, a word of its command and its result
RESULTS = {
    "pretrain_stage1": ("--stage stage1", "pretrain/stage1/rgb.safetensors"),
    "summary": ("summary --", "summary.csv"),
    "page": ("report --", "report.html"),
    "model": ("cocon model", "model"),
    "export": ("export --", "export/cpc"),
}
TARGETS = ("eval_mine", "model_mine", "results/mine/export/cpc")


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    workflow = Workflow(tmp_path_factory.mktemp("finished"))
    own_videos(workflow.folder)
    recipe = RECIPE | {"evaluation": {"pretrainings": ["cpc"], "protocols": ["linear"]}}
    workflow.configure(
        {"device": "cpu", "views": ["rgb"], "datasets": {"mine": MINE}, "recipes": {"r": recipe}}
    )
    workflow.run(*TARGETS)
    return workflow.folder


@pytest.mark.thorough
@pytest.mark.parametrize("rule", RESULTS)
def test_a_result_stays_until_its_successor_is_whole(finished: Path, tmp_path: Path, rule: str) -> None:
    workflow = Workflow(shutil.copytree(finished, tmp_path / "copy", symlinks=True))
    word, name = RESULTS[rule]
    result = workflow.folder / "results/mine" / name
    before = contents(result)
    for harm in HARMS:
        sabotaged(workflow.folder, workflow.command(*TARGETS, "--forcerun", rule), word, harm, str(result))
        assert contents(result) == before, harm
    assert rule in jobs_in(workflow.run(*TARGETS))
    assert workflow.plan(*TARGETS) == {}


@pytest.mark.thorough
def test_a_damaged_model_is_made_again_when_forced(finished: Path, tmp_path: Path) -> None:
    workflow = Workflow(shutil.copytree(finished, tmp_path / "copy", symlinks=True))
    description = workflow.folder / "results/mine/model/model.json"
    description.unlink()
    notes = description.with_name("notes.txt")
    notes.touch()
    workflow.run("model_mine", "--forcerun", "model")
    assert description.exists()
    notes.unlink()
    assert workflow.plan("model_mine") == {}, "a user's file is no part of the result"


@pytest.mark.thorough
def test_a_users_files_outlast_all_that_removes_a_folder(finished: Path, tmp_path: Path) -> None:
    workflow = Workflow(shutil.copytree(finished, tmp_path / "copy", symlinks=True))
    folders = [
        workflow.folder / "results/mine" / name for name in ("model", "export/cpc", "pretrain/cpc/together")
    ]
    notes = [folder / "notes.txt" for folder in folders]
    for path in notes:
        path.write_text("mine")
    before = contents(folders[-1])
    again = workflow.command(*TARGETS, "--forcerun", "pretrain_stage2")
    sabotaged(workflow.folder, again, "--stage stage2", "full disk", str(notes[-1]))
    assert contents(folders[-1]).items() >= before.items()
    workflow.run(*TARGETS, "--delete-all-output")
    assert [path for folder in folders for path in folder.glob("[!.]*")] == notes
    workflow.run(*TARGETS)
    assert (folders[0] / "model.json").exists()
    assert all(path.exists() for path in notes)
    assert workflow.plan(*TARGETS) == {}
