"""The ledger takes over the two files of earlier releases."""

import json
import shutil
from pathlib import Path

from cocon.datasets.known.ledger import read_known_files, read_ledger, read_notes
from cocon.datasets.known.recall import look_for_videos
from cocon.files.videos import videos_below
from tests.own.known.projects import OWN_TABLE, SmallProject
from tests.own.known.test_ledger import contents_of


def split_into_two_files(results: Path) -> None:
    """Leave what 0.18.0 has written."""
    stored = json.loads((results / "known_files.json").read_text())
    (results / "known_files.json").write_text(json.dumps(stored["files"]))
    (results / "fingerprints.json").write_text(json.dumps(stored["notes"]))


def test_the_files_of_an_earlier_release_stay_until_something_changes(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    results = tmp_path / "results/mine"
    ledger = read_ledger(results / "known_files.json")
    split_into_two_files(results)
    before = contents_of(results)
    assert read_ledger(results / "known_files.json") == ledger
    project.run()
    assert contents_of(results) == before

    project.path(project.takes[0]).touch()
    project.run()
    assert list(contents_of(results)) == ["known_files.json"]
    note = read_notes(results).videos[":run/0"]
    assert note.time != note.original_time == ledger.notes.videos[":run/0"].original_time
    assert len(read_known_files(project.section).last) == 10


def test_a_clip_that_had_left_does_not_stand_in_on_another_machine(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    results = tmp_path / "results/mine"
    stored = json.loads((results / "known_files.json").read_text())
    left, *stayed = stored["files"]["last"]
    stored["files"] |= {"last": stayed, "gone": [left]}
    (results / "known_files.json").write_text(json.dumps(stored))
    split_into_two_files(results)
    videos = project.section.videos
    shutil.rmtree(videos)
    look_for_videos(project.section)
    assert set(videos_below(videos)) == {videos / known["file"]["video"] for known in stayed}
