"""What the trial of a public data set plans. tests/journeys/ runs it."""

import shutil

import pytest

from tests.workflow.conftest import (
    FEW_VIDEOS,
    Workflow,
    official_lists,
    runs,
    shipped_with_few_shards,
    stand_in_videos,
    with_keys,
)

RECIPE = FEW_VIDEOS | {"evaluation": {"protocols": ["finetune"], "finetune_pretrainings": ["cocon"]}}
DOCUMENT = with_keys(shipped_with_few_shards(), {"views": ["rgb", "flow"], "recipes.r18_128": RECIPE})
PRETRAINING = {"pretrain_stage1": 1, "pretrain_stage2": 1}


@pytest.fixture
def paper(workflow: Workflow) -> Workflow:
    workflow.configure(DOCUMENT)
    official_lists(workflow.folder, "data/{}/lists")
    stand_in_videos(workflow.folder, ["hmdb51", "ucf101"])
    return workflow


def tried(plan: dict[str, int]) -> dict[str, int]:
    return {rule.removeprefix("try_"): count for rule, count in plan.items() if rule.startswith("try_")}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("eval_hmdb51", {"extract": 4, **PRETRAINING, "finetune": 1}),
        ("pretrain_ucf101", {"extract": 2, **PRETRAINING}),
        ("eval_hmdb51 --until extract", {"extract": 4}),
        ('eval_hmdb51 --config jobs={"extract":{"trial":false}}', {}),
    ],
)
def test_only_planned_stages_are_tried(paper: Workflow, command: str, expected: dict[str, int]) -> None:
    assert tried(paper.plan(*command.split())) == expected


@pytest.mark.thorough
def test_finished_work_is_neither_tried_nor_repeated(paper: Workflow) -> None:
    paper.finish("pretrain_ucf101")
    shutil.rmtree(paper.folder / "results/ucf101/trial")  # as in a project of an earlier release
    plan = paper.plan("eval_hmdb51")
    assert tried(plan) == {"extract": 2, "finetune": 1}
    assert plan["extract"] == 2
    assert not plan.keys() & PRETRAINING


def test_with_a_gpu_no_long_job_falls_back_to_the_cpu(paper: Workflow, monkeypatch) -> None:
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "0")
    output = paper.shown("eval_hmdb51", "--cores", "8")
    for command in ("view_extractors flow", "cocon pretrain", "cocon finetune", "cocon trial train"):
        assert runs(output, command, "--device cuda")
        assert not runs(output, command, "--device auto")
    assert runs(output, "cocon launch", "--threads 8", "--stage stage1")


def test_a_second_camera_and_a_sensor_are_tried_too(paper: Workflow) -> None:
    side = paper.folder / "side"
    imu = paper.folder / "imu"
    side.mkdir()
    imu.mkdir()
    for video in (paper.folder / "data/ucf101").rglob("*.avi"):
        (side / video.name).write_text("video")
        (imu / f"{video.stem}.csv").write_text("time,force\n0,1.5\n0.1,2.5\n")
    observed = {"side": {"files": "side"}, "imu": {"files": "imu"}}
    keys = {f"datasets.{name}.observed": observed for name in ("hmdb51", "ucf101")}
    paper.configure(with_keys(DOCUMENT, keys))
    output = paper.shown("pretrain_ucf101")
    assert runs(output, "view_extractors rgb", "--second-video side", "--speeds")
    assert runs(output, "cocon trial train", "--views rgb flow side.video imu.signal")
