"""One file holds what runs know about the files of a data set."""

import re
from pathlib import Path

import pytest

from cocon.datasets.known.ledger import read_known_files, read_ledger, read_notes
from tests.own.known.projects import OWN_TABLE, WITHOUT_SPLIT, SmallProject


def contents_of(results: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in results.glob("*.json")}


def test_a_run_leaves_one_file_with_the_notes_and_the_uses(tmp_path: Path) -> None:
    SmallProject(tmp_path, OWN_TABLE)
    results = tmp_path / "results/mine"
    ledger = read_ledger(results / "known_files.json")
    assert list(contents_of(results)) == ["known_files.json"]
    assert ledger.files
    (known,) = (known for known in ledger.files.last if known.id == "walk/4")
    assert known.use.roles == ("test",)
    assert known.file.fingerprint == ledger.notes.videos[":walk/4"].fingerprint


def test_the_uses_go_where_the_settings_say(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE, known_files=str(tmp_path / "elsewhere.json"))
    results = tmp_path / "results/mine"
    assert ":run/0" in read_notes(results).videos
    (results / "known_files.json").unlink()
    assert len(read_known_files(project.section).last) == 10


def test_a_ledger_outside_the_results_leaves_the_files_beside_it_alone(tmp_path: Path) -> None:
    (tmp_path / "fingerprints.json").write_text("mine")
    SmallProject(tmp_path, OWN_TABLE, known_files=str(tmp_path / "elsewhere.json"))
    assert (tmp_path / "fingerprints.json").read_text() == "mine"


def test_a_spreadsheet_that_saves_the_table_of_files_changes_nothing(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, WITHOUT_SPLIT)
    videos = project.run().videos
    table = tmp_path / "results/mine/known_files.csv"
    written = table.read_text()
    table.write_text(re.sub(r"\d{19}", "1.6E+18", written).replace(",", ";"))
    assert project.run().videos == videos
    assert table.read_text() == written


@pytest.mark.parametrize("content", [b"", b"[]", b'{"version": 2}', b'{"last": 5}', b"\xff\xfe\x00"])
def test_a_damaged_ledger_is_written_anew(tmp_path: Path, content: bytes) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    file = tmp_path / "results/mine/known_files.json"
    ledger = read_ledger(file)
    file.write_bytes(content)
    project.run()
    assert read_ledger(file) == ledger
