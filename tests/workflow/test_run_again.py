"""Hints to run again are true: after a change during the planning, and for damaged results of timelines."""

import os
import re
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from cocon.cli import main
from cocon.datasets.manifest import read_manifest
from cocon.errors import DatasetError
from cocon.timelines.evaluation.result import read_evaluation
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.motifs.result import read_motifs
from cocon.timelines.recordings.events import read_events
from tests.releases.test_projects import project_of
from tests.workflow.conftest import Workflow, document_with, started_jobs, write_table


def test_a_list_that_has_changed_since_the_planning_is_planned_anew(
    two_videos: Workflow, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(two_videos.folder)
    two_videos.configure(document_with({}))
    manifest = "results/mine/manifest.csv"
    (planned_command,) = re.findall(r"cocon (index .*?) > ", two_videos.shown(manifest))
    write_table(two_videos.folder, ["a,x,train", "b,x,test", "c,x,train"])
    assert main(shlex.split(planned_command)) == 2
    assert "run the same command again" in capsys.readouterr().err
    two_videos.run(manifest)
    assert [video.id for video in read_manifest(Path(manifest))] == ["a", "b", "c"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("result", "read"),
    [
        ("tracks/instants/tracks.static.npz", StepFeatures.read),
        ("tracks/events/events.json", read_evaluation),
        ("tracks/events.csv", read_events),
        ("unmarked/motifs/motifs.json", read_motifs),
    ],
)
def test_a_damaged_result_of_timelines_is_deleted_and_made_again(
    tmp_path: Path, result: str, read: Callable[[Path], object]
) -> None:
    project = project_of("0.10.0", tmp_path)
    dataset = result.partition("/")[0]
    project.run(f"{dataset}/")  # the upgrade sets time aside for the test, and pretrains without it
    file = project.folder / "results" / result
    os.truncate(file, file.stat().st_size // 2)
    with pytest.raises(DatasetError) as error:
        read(file)
    deletion, _, rerun = error.value.hint.partition(", and ")
    if deletion == "delete its folder":
        shutil.rmtree(file.parent)
    else:
        assert deletion == "delete it"
        file.unlink()
    assert "`cocon run`" in rerun
    project.run(f"{dataset}/")
    assert "Pretraining" not in started_jobs(project.folder)
    assert read(file)
