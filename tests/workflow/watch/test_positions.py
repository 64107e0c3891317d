"""Trainings, extractions and the renderer keep their positions in the file that their rule names."""

from pathlib import Path

import pytest

from cocon.text.progress import POSITION, RENDERING, progress_of
from cocon.training.log import Reporter
from cocon.workflow.watch.job_logs import position_file, position_in, progress_in
from view_extractors.pipeline.progress import ConsoleProgress

ROW = {"epoch": 2, "data_seconds": 1, "compute_seconds": 3, "data_share": 0.25, "clips_per_second": 50}


@pytest.fixture
def log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv(POSITION, str(position_file(tmp_path / "job.log")))
    return tmp_path / "job.log"


def test_the_first_process_of_a_training_notes_its_epoch_and_its_speed(log: Path) -> None:
    Reporter("rgb", silent=True).epoch(ROW, 9)
    assert position_in(log) is None
    Reporter("rgb").epoch(ROW, 9)
    assert position_in(log) == ("epoch", 2, 9)
    assert [progress_in(log)[key] for key in ("seconds", "clips_per_second", "waiting")] == [4, 50, 0.25]


def test_an_extraction_notes_its_videos(log: Path) -> None:
    progress = ConsoleProgress()
    progress.start(3)
    progress.video("a", 10, "")
    assert position_in(log) == ("video", 1, 3)


def test_the_renderer_notes_its_clips_and_leaves_no_file(log: Path) -> None:
    positions = [position_in(log) for _ in progress_of("ab", 5, RENDERING, done_before=3)]
    assert positions == [("clip", 4, 5), None]
    assert not list(log.parent.iterdir())
