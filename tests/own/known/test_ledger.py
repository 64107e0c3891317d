"""One file holds what runs know about the files of a data set."""

from pathlib import Path

import pytest

from cocon.datasets.known.ledger import read_known_files, read_ledger, read_notes
from tests.own.known.projects import OWN_TABLE, SmallProject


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


@pytest.mark.parametrize("content", [b"", b"[]", b'{"version": 2}', b'{"last": 5}', b"\xff\xfe\x00"])
def test_a_damaged_ledger_is_written_anew(tmp_path: Path, content: bytes) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    file = tmp_path / "results/mine/known_files.json"
    ledger = read_ledger(file)
    file.write_bytes(content)
    project.run()
    assert read_ledger(file) == ledger
