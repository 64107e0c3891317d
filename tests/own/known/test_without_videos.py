"""A machine that has a project's results, but not its videos, lists what the first machine has listed."""

import csv
import json
import re
import shutil
from pathlib import Path

import pytest

from cocon.datasets.identity import recorded_fingerprints
from cocon.files import measurements
from tests.own.known.projects import KINDS, OWN_TABLE, RECORDINGS, SmallProject


def leave_the_videos_behind(project: SmallProject) -> None:
    """Delete the videos of both cameras, and all that this process knows about them."""
    for folder in ("videos", "side"):
        shutil.rmtree(project.root / folder)
    measurements.answers.clear()
    recorded_fingerprints.clear()


def edit_row(project: SmallProject, video: str, **cells: str) -> None:
    with project.table.open(newline="", encoding="utf-8-sig") as file:
        rows = [row | cells if row["video"] == video else row for row in csv.DictReader(file)]
    with project.table.open("w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)


def table_of_files(project: SmallProject) -> list[dict[str, str]]:
    with (project.root / "results/mine/known_files.csv").open(newline="") as file:
        return list(csv.DictReader(file))


def forget_readings_and_families(ledger: Path) -> None:
    """Leave the ledger that 0.21.0 has written."""
    stored = json.loads(ledger.read_text())
    for known in stored["files"]["last"]:
        del known["family"], known["use"][4:]
    ledger.write_text(json.dumps(stored))
    ledger.with_suffix(".csv").unlink()


@pytest.mark.parametrize("is_of_today", [True, False], ids=["today", "earlier release"])
@pytest.mark.parametrize("kind", KINDS)
def test_the_lists_stay_the_same(tmp_path: Path, kind: str, is_of_today: bool) -> None:
    project = SmallProject(tmp_path, kind)
    then = project.run()
    states = project.project.lists.files("mine")
    table = table_of_files(project)
    leave_the_videos_behind(project)
    if not is_of_today:
        forget_readings_and_families(tmp_path / "results/mine/known_files.json")

    for _ in range(2):
        now = project.run()
        assert now.videos == then.videos
        assert now.stored == then.stored
        assert now.pretrained == then.pretrained
        assert now.second_videos == then.second_videos
        assert now.observed["imu"].files == then.observed["imu"].files
        assert project.project.lists.files("mine") == states
        assert table_of_files(project) == table


def test_the_ledger_may_lie_outside_the_results(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE, known_files=str(tmp_path / "mine.json"))
    videos = project.run().videos
    leave_the_videos_behind(project)
    assert project.run().videos == videos


@pytest.mark.parametrize("kind", KINDS)
def test_an_edited_label_counts(tmp_path: Path, kind: str) -> None:
    project = SmallProject(tmp_path, kind)
    leave_the_videos_behind(project)
    edit_row(project, "run/1.mp4", label="walk")
    assert [row.label for row in project.run().rows if row.path.match("run/1.mp4")] == ["walk"]


def test_paths_that_begin_with_a_slash_still_start_from_the_folder(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    project.table.write_text(re.sub(r"(?m)^(?=run|walk)", "/", project.table.read_text()))
    videos = project.run().videos
    leave_the_videos_behind(project)
    assert project.run().videos == videos


def test_an_edited_split_counts(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, OWN_TABLE)
    leave_the_videos_behind(project)
    edit_row(project, "run/1.mp4", split="test")
    tested = [video.id for video in project.run().videos if video.splits["1"] == "test"]
    assert tested == ["run/1", "run/4", "walk/4"]


def test_an_edited_event_counts(tmp_path: Path) -> None:
    project = SmallProject(tmp_path, RECORDINGS)
    leave_the_videos_behind(project)
    edit_row(project, "run/1.mp4", end="0.6")
    assert [row.span for row in project.run().rows if row.path.match("run/1.mp4")] == [(0.2, 0.6)]
