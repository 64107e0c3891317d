"""A stage that a person has typed keeps the files that it has not written itself."""

from pathlib import Path

import pytest

from cocon.cli import main
from cocon.commands.single_stage import IN_WORKFLOW
from cocon.files import write_text
from cocon.files.written import replacing_in

INIT = ["init", "--views", "rgb", "--output-dir", "out", "--settings", '{"network": {"width": 4}}']


@pytest.fixture(autouse=True)
def by_hand(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(IN_WORKFLOW, raising=False)
    Path("out").mkdir()


def visible_files() -> list[str]:
    return sorted(path.name for path in Path("out").glob("[!.]*"))


def test_a_file_of_the_user_is_kept_and_an_own_one_is_replaced() -> None:
    Path("out/rgb.safetensors").write_text("mine")
    for seed in "12":
        assert main([*INIT, "--seed", seed]) == 0
    assert visible_files() == ["rgb.old.safetensors", "rgb.safetensors"]
    assert Path("out/rgb.old.safetensors").read_text() == "mine"


def test_a_job_of_the_workflow_replaces_its_output(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(IN_WORKFLOW, "1")
    Path("out/rgb.safetensors").write_text("former")
    assert main(INIT) == 0
    assert [path.name for path in Path("out").iterdir()] == ["rgb.safetensors"]


def test_a_kept_file_stays_the_users_and_the_guard_ends_with_its_block() -> None:
    Path("out/a.npz").write_text("mine")
    with replacing_in([Path("out")]):
        write_text(Path("out/a.npz"), "scores")
        write_text(Path("out/a.old.npz"), "more scores")
    assert Path("out/a.old.old.npz").read_text() == "mine"
    Path("out/a.npz").write_text("edited")
    write_text(Path("out/a.npz"), "scores")
    assert visible_files() == ["a.npz", "a.old.npz", "a.old.old.npz"]
