"""A replaced folder loses only the files that we wrote."""

import os
import tarfile
from pathlib import Path

import pytest

from cocon import system
from cocon.errors import ConfigError, OutputError
from cocon.files import leftovers, ownership
from cocon.files.folders import check_foreign_folders, replaced_folder
from cocon.files.videos import videos_below
from cocon.inference.saved_model.config import FOLDER
from cocon.workflow.records.outputs import members_of

OURS = ("README.md", "weights", "networks/a/weights")


def put(folder: Path, names: tuple[str, ...], text: str) -> dict[str, str]:
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return dict.fromkeys(names, text)


def write(folder: Path, names: tuple[str, ...], text: str) -> dict[str, str]:
    with replaced_folder(folder) as new:
        return put(new, names, text)


def contents(folder: Path) -> dict[str, str]:
    files = [path for path in folder.rglob("*") if path.is_file() and path.name != ownership.LIST]
    return {path.relative_to(folder).as_posix(): path.read_text() for path in files}


@pytest.fixture
def model(tmp_path: Path) -> Path:
    write(tmp_path / "model", OURS, "old")
    return tmp_path / "model"


def test_foreign_files_stay_at_any_depth_and_ours_go(model: Path) -> None:
    foreign = put(model, ("networks/a/notes", "networks/b/notes", "clips/day/weights"), "mine")
    (model / "empty").mkdir()
    new = write(model, ("networks/b/weights",), "new")
    assert contents(model) == foreign | new
    assert (model / "empty").is_dir()
    assert os.listdir(model.parent) == ["model"]


@pytest.mark.parametrize("name", [".DS_Store", "._weights", "desktop.ini", "Thumbs.db"])
def test_the_files_of_a_file_manager_are_nobody_s_work(model: Path, name: str) -> None:
    put(model, (name, f"networks/a/{name}"), "the look")
    ownership.remove_own_files(model)
    assert not model.exists()

    put(model, (name,), "the look")
    FOLDER.check_replaceable(model)
    assert members_of(str(model)) == []
    left_out: list[Path] = []
    assert list(videos_below(model, left_out=left_out)) == left_out == []

    put(model, (".notes",), "mine")
    with pytest.raises(ConfigError, match=r"is not a model: it holds \.notes"):
        FOLDER.check_replaceable(model)
    ownership.remove_own_files(model)
    assert contents(model) == {name: "the look", ".notes": "mine"}


def test_a_file_whose_name_is_needed_and_an_edited_card_get_other_names(model: Path) -> None:
    put(model, ("README.md", "README.old.md", "added"), "mine")
    new = write(model, (*OURS, "added"), "new")
    assert sorted(contents(model).values()) == ["mine"] * 3 + ["new"] * 4
    assert contents(model).items() > new.items()
    assert (model / "README.old2.md").is_file()


def test_links_are_kept_and_not_followed(model: Path, tmp_path: Path) -> None:
    (model / "networks").rename(tmp_path / "shared")
    (model / "networks").symlink_to("../shared")
    (model / "dangling").symlink_to("nothing")
    (tmp_path / "latest").symlink_to("model")
    write(tmp_path / "latest", OURS, "new")
    assert contents(tmp_path / "shared") == {"a/weights": "old"}
    assert (model / "networks/a/weights").read_text() == "new"
    assert all(
        path.is_symlink() for path in (model / "networks.old", model / "dangling", tmp_path / "latest")
    )


@pytest.mark.parametrize("can_exchange", [True, False])
def test_the_next_run_finishes_a_replacement_that_was_killed(
    model: Path, can_exchange: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    foreign = put(model, ("notes", "networks/notes"), "mine")
    with monkeypatch.context() as killed:
        if not can_exchange:
            killed.setattr(system, "exchange", lambda first, second: False)
        killed.setattr(leftovers, "clear_beside", lambda final: None)
        new = write(model, OURS, "new")
    assert contents(model) == new
    monkeypatch.setattr(system, "is_running", lambda process: False)
    leftovers.clear_below(model.parent)
    assert contents(model) == foreign | new
    assert os.listdir(model.parent) == ["model"]


def test_the_working_folder_can_be_replaced(model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(model)
    foreign = put(model, ("notes",), "mine")
    new = write(Path(), OURS, "new")
    assert contents(Path()) == foreign | new


def test_a_folder_that_cannot_be_moved_is_refused(model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (model / "camera").mkdir()
    check_foreign_folders(model)
    monkeypatch.setattr(os.path, "ismount", lambda path: path.name == "camera")
    with pytest.raises(OutputError, match="camera in it is read-only or on another disk"):
        check_foreign_folders(model)


@pytest.mark.parametrize("archive", ["0.5.0.tar.gz", "0.9.0.tar.xz", "0.14.0.tar.xz"])
def test_all_files_of_earlier_releases_are_recognised(archive: str, repository: Path, tmp_path: Path) -> None:
    with tarfile.open(repository / "tests/releases" / archive) as file:
        file.extractall(tmp_path, filter="data")
    folders = [path.parent for path in tmp_path.rglob(ownership.TIMESTAMP)]
    assert folders
    for folder in folders:
        put(folder, ("mine.safetensors",), "mine")
        cards = list(folder.glob("README.md"))  # nothing tells whether they were edited
        assert ownership.foreign_entries(folder) == [*cards, folder / "mine.safetensors"]
