"""Folders that are replaced as a whole, what killed writers leave, and readers in between."""

import errno
import os
import subprocess
import sys
from pathlib import Path

import pytest

from cocon import system
from cocon.errors import CheckpointError
from cocon.files import leftovers
from cocon.files.folders import replaced_folder, unmixed
from cocon.files.held import HeldFiles
from cocon.files.ownership import LIST


def write(folder: Path, text: str) -> None:
    with replaced_folder(folder) as new:
        (new / "a").write_text(text)
        (new / "b").write_text(text)


def names_in(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()} - {LIST}


@pytest.fixture
def model(tmp_path: Path) -> Path:
    write(tmp_path / "model", "old")
    return tmp_path / "model"


@pytest.fixture(scope="module")
def ended_process() -> int:
    with subprocess.Popen([sys.executable, "-IS", "-c", ""]) as process:
        return process.pid


@pytest.mark.parametrize("can_exchange", [True, False])
def test_a_folder_is_replaced_whole(model: Path, can_exchange: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if not can_exchange:
        monkeypatch.setattr(system, "exchange", lambda first, second: False)
    (model / "notes").write_text("mine")
    with replaced_folder(model) as new:
        (new / "a").write_text("new")
    assert {name: (model / name).read_text() for name in names_in(model)} == {"a": "new", "notes": "mine"}
    assert names_in(model.parent) == {"model"}


@pytest.mark.skipif(sys.platform != "linux", reason="other systems may need two renames")
def test_a_folder_never_gives_up_its_name(model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(Path, "rename")
    write(model, "new")
    assert (model / "a").read_text() == "new"


def test_a_stop_between_two_renames_loses_nothing(model: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def rename(source: Path, target: Path) -> None:
        if source.suffix == ".tmp":
            raise KeyboardInterrupt
        os.rename(source, target)

    monkeypatch.setattr(system, "exchange", lambda first, second: False)
    monkeypatch.setattr(Path, "rename", rename)
    with pytest.raises(KeyboardInterrupt):
        write(model, "new")
    assert (model / "a").read_text() == "old"
    assert names_in(model.parent) == {"model"}


def test_a_full_disk_leaves_the_former_folder(model: Path) -> None:
    with pytest.raises(OSError, match=r"No space left on device: .*model"), replaced_folder(model):
        raise OSError(errno.ENOSPC, "full")
    assert (model / "a").read_text() == "old"
    assert names_in(model.parent) == {"model"}


def test_a_writer_clears_only_what_ended_writers_of_its_folder_left(model: Path, ended_process: int) -> None:
    staying = {f".model.{os.getppid()}.tmp", f".other.{ended_process}.tmp", ".model.onnx"}
    for name in (*staying, f".model.{ended_process}.tmp", f".model.{os.getpid()}.tmp"):
        (model.parent / name).mkdir()
    write(model, "new")
    assert names_in(model.parent) == {"model", *staying}


def test_leftovers_below_a_folder_are_cleared_or_put_back(model: Path, ended_process: int) -> None:
    results = model.parent
    (results / "features").mkdir()
    running = f".flow.{os.getpid()}.tmp.h5"
    for name in (running, f".rgb.{ended_process}.tmp.h5", "rgb.h5"):
        (results / "features" / name).touch()
    (results / f".model.{ended_process}.tmp").mkdir()
    model.rename(results / f".model.{ended_process}.old")
    leftovers.clear_below(results)
    assert names_in(results) == {"model", "features"}
    assert names_in(results / "features") == {running, "rgb.h5"}
    assert (model / "a").read_text() == "old"


@pytest.mark.parametrize("notices_mixture", [True, False])
def test_a_folder_that_is_replaced_while_it_is_read_is_read_again(model: Path, notices_mixture: bool) -> None:
    @unmixed
    def read(folder: Path) -> tuple[str, str]:
        first = (folder / "a").read_text()
        if first == "old":
            write(folder, "new")
        second = (folder / "b").read_text()
        if notices_mixture and first != second:
            raise CheckpointError("its checksum is wrong")
        return first, second

    assert read(model) == ("new", "new")


def test_the_fault_of_a_folder_that_stays_is_raised_at_once(model: Path) -> None:
    readings = []

    @unmixed
    def read(folder: Path) -> None:
        readings.append(folder)
        raise CheckpointError("damaged")

    with pytest.raises(CheckpointError, match="damaged"):
        read(model)
    assert readings == [model]


def test_a_reader_waits_for_a_folder_between_two_renames(
    model: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    replaced = model.rename(model.with_name(".model.1.old"))
    monkeypatch.setattr("time.sleep", lambda seconds: replaced.rename(model))
    assert unmixed(names_in)(model) == {"a", "b"}


@pytest.mark.skipif(not system.CAN_DELETE_OPEN_FILES, reason="nothing is held")
def test_held_files_outlast_their_folder(model: Path) -> None:
    paths = HeldFiles(model, ["a"]).paths({"first": "a"})
    assert dict(paths) == {"first": model / "a"}
    write(model, "new")
    copy = paths["first"]
    assert copy.read_text() == "old"
    del paths
    assert not copy.parent.exists()
