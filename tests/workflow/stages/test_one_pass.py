"""Videos are decoded once for all views, and the shards are the same as without that."""

import re
import shutil
from pathlib import Path

import pytest

from cocon.shards import shard_of
from cocon.shards.reader import verify
from cocon.workflow.project import Project
from cocon.workflow.stages.one_pass import choose_views
from cocon.workflow.stages.resources import Gpus
from tests import tiny
from tests.tiny_published import tiny_model
from tests.video_files import moving, write
from tests.workflow.conftest import FEW_VIDEOS, MINE, VIEWS, Workflow, config_with, document_with, jobs_in

RULE = "extract_in_one_pass"
RECIPE = FEW_VIDEOS | {
    "clip": tiny.RECIPE["clip"],
    "extraction": tiny.RECIPE["extraction"] | {"fps": 10, "brighten": True},
}


def write_videos(folder: Path) -> None:
    (folder / "videos").mkdir(parents=True)
    for name, frames in (("a", 4), ("b", 6)):
        write(folder / "videos" / f"{name}.mp4", moving(frames, 96, 128))
    (folder / "videos" / "0.mp4").write_text("no video")
    (folder / "table.csv").write_text("video,label,split\n0.mp4,x,train\na.mp4,x,train\nb.mp4,x,test\n")


@pytest.mark.thorough
def test_the_shards_are_those_of_separate_jobs(tmp_path: Path) -> None:
    models = {"published_models": [str(tiny_model(tmp_path / "tiny"))]}
    write_videos(tmp_path)
    workflow, jobs = Workflow(tmp_path), {"extract": {"max_failed_fraction": 0.5}}
    workflow.configure(document_with(RECIPE, models, jobs=jobs, results="apart"))
    assert RULE not in workflow.run("extract_mine", "--until", "extract", "extract_persons")
    workflow.configure(document_with(RECIPE, models, jobs=jobs))
    assert RULE in workflow.run("extract_mine")

    assert [row.frames for row in verify(tmp_path / "results/mine/shards/tiny/00000.h5")] == [0, 2, 3]
    for view in (*VIEWS, "tiny"):
        together, apart = (
            verify(tmp_path / f"{r}/mine/shards/{view}/00000.h5") for r in ("results", "apart")
        )
        assert together == apart
        assert [row.status for row in together] == ["skipped", "ok", "ok"]
    logs = tmp_path / "results/mine/logs/extract"
    decoded = [log.name for log in logs.glob("*.log") if "frames, ok" in log.read_text()]
    assert decoded == ["all_00000.log"]
    assert workflow.plan("extract_mine") == {}

    workflow.lose(tmp_path / "results/mine/shards/flow/00000.h5")
    alone = workflow.run("--dry-run", "extract_mine")
    assert jobs_in(alone) == {"extract": 1, "extract_mine": 1}
    assert RULE not in alone


@pytest.mark.thorough
def test_added_videos_of_several_shards_share_a_pass_that_decodes_only_them(tmp_path: Path) -> None:
    write_videos(tmp_path)
    workflow = Workflow(tmp_path)
    keys = {"jobs": {"extract": {"max_failed_fraction": 1}}, "views": ["rgb", "flow"]}
    workflow.configure(document_with(RECIPE, {"shards": 2}, **keys))
    workflow.run("extract_mine")
    added = {"c": 5, "d": 7}
    assert {shard_of(name, 2) for name in added} == {0, 1}
    with (tmp_path / "table.csv").open("a") as table:
        for name, frames in added.items():
            write(tmp_path / "videos" / f"{name}.mp4", moving(frames, 96, 128))
            table.write(f"{name}.mp4,x,train\n")
    logs = tmp_path / "results/mine/logs/extract"
    shutil.rmtree(logs)

    workflow.run("extract_mine", "--cores", "1")

    decoded = {log.name: re.findall(r"(\w+): \d+ frames, ok", log.read_text()) for log in logs.glob("*.log")}
    assert sorted(decoded.pop("all_00000.log")) == ["c", "d"]
    assert not any(decoded.values())
    assert not list(tmp_path.glob("results/mine/shards/*/.*.work"))
    workflow.configure(document_with(RECIPE, {"shards": 2}, results="apart", **keys))
    workflow.run("extract_mine", "--until", "extract")
    for shard in ("rgb/00000.h5", "rgb/00001.h5", "flow/00000.h5", "flow/00001.h5"):
        assert verify(tmp_path / "results/mine/shards" / shard) == verify(
            tmp_path / "apart/mine/shards" / shard
        )


def test_a_target_of_one_view_extracts_no_other(workflow: Workflow) -> None:
    write_videos(workflow.folder)
    workflow.configure(document_with(RECIPE))
    alone = workflow.run("--dry-run", "results/mine/shards/flow/00000.h5")
    assert jobs_in(alone) == {"extract": 1}
    assert RULE not in alone


@pytest.mark.parametrize(
    ("keys", "gpus", "expected"),
    [
        ({}, 0, VIEWS),
        ({}, 1, ("rgb", "mask", "pose")),
        ({"interpreters": {"tvl1": "other/python"}}, 0, ("rgb", "mask", "pose")),
        ({"views": ["rgb", "flow"]}, 1, ()),
    ],
)
def test_which_views_share_the_pass(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, keys: dict, gpus: int, expected: tuple
) -> None:
    monkeypatch.chdir(tmp_path)
    write_videos(tmp_path)
    config = config_with(RECIPE, **keys)
    machine = Gpus(config, gpus, lambda: False)
    assert choose_views(Project(config), machine, "mine", config.views, "00000") == list(expected)


def test_videos_that_are_only_pretrained_on_get_a_pass_without_their_frozen_views(workflow: Workflow) -> None:
    write_videos(workflow.folder)
    document = document_with(RECIPE, {"pretrain_on": "large"})
    document["datasets"]["large"] = MINE | {"published_models": ["dinov2"]}
    workflow.configure(document)
    shown = workflow.shown("model_mine")
    assert "Extracting all views of large in one pass" in shown
    assert "shards/dinov2" not in shown


def test_a_run_can_stop_after_the_pass(workflow: Workflow) -> None:
    write_videos(workflow.folder)
    workflow.configure(document_with(RECIPE))
    assert re.search(rf"{RULE} +1\ntotal +1\n", workflow.run("--dry-run", "extract_mine", "--until", RULE))
