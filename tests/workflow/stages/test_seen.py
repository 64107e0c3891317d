"""The jobs that make figures are told which test clips the training has seen."""

import shutil
from pathlib import Path

import pytest

from cocon.workflow.project import Project
from cocon.workflow.stages import ablations
from tests.datasets.cases import film
from tests.workflow.conftest import FEW_VIDEOS, MINE, config_with, write_table


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_table(tmp_path, ["a,x,train", "b,y,train", "c,x,test", "d,y,test"])


def test_the_encoders_of_another_data_set_are_known_by_the_content_of_their_clips() -> None:
    write_table(Path("theirs"), ["other,,train"])
    shutil.copy(film(Path("videos/d.mp4"), "d"), "theirs/videos/other.mp4")
    theirs = MINE | {"videos": "theirs/videos", "table": "theirs/table.csv"}
    lists = Project(config_with(datasets={"mine": MINE | {"pretrain_on": "theirs"}, "theirs": theirs})).lists
    assert lists.seen_clips("mine", pretrained=True) == {"1": {"d"}}
    assert lists.seen_clips("mine", pretrained=False) == {"1": set()}


def test_all_jobs_of_an_ablation_leave_out_the_same_clips() -> None:
    shutil.copy(film(Path("videos/a.mp4"), "a"), "videos/c.mp4")
    few = {"dataset": "mine", "pretrainings": ["random", "cpc"]}
    project = Project(config_with(FEW_VIDEOS, ablations={"few": few}))
    jobs = [
        ablations.compare(project, "mine", "few"),
        ablations.relations(project, "mine", "", "cpc", "1"),
        ablations.neighbours(project, "mine", "", "cpc", "1"),
        ablations.frame_size(project, "mine", "1"),
    ]
    assert {job.options[job.options.index("--leave-out") + 1] for job in jobs} == {'{"1":"3"}'}
    copies = project.paths.copies("mine")
    assert {job.options[job.options.index("--audit") + 1] for job in jobs} == {copies}
    assert all(job.inputs["copies"] == [copies] for job in jobs), "whether or not there is a report"
