"""A run stops before it replaces a whole data set by a part, or days of work, unless that was asked for."""

import json
import re
import shlex
import shutil
from pathlib import Path

import pytest

from cocon.config.advised_commands import CALLED_BY_FIT
from tests.workflow.conftest import (
    FEW_VIDEOS,
    Workflow,
    document_with,
    jobs_in,
    official_lists,
    stand_in_videos,
    with_keys,
    write_table,
)

STOP = "would stop"
UCF = {"kind": "ucf101", "recipe": "r", "shards": 1, "videos": "ucf", "lists": "ucf101", "splits": ["1"]}
DOCUMENT = with_keys(document_with(FEW_VIDEOS, views=["rgb", "flow"], device="cpu"), {"datasets.ucf": UCF})
ROWS = ["a,x,train", "b,y,train", "c,x,test", "d,y,test"]
EPOCHS = "recipes.r.pretraining.stage2.epochs"
ADDED = ("--configfile", "added.yaml")


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    project = Workflow(tmp_path_factory.mktemp("finished"))
    write_table(project.folder, ROWS)
    official_lists(project.folder, takes=2)
    project.configure(DOCUMENT)
    stand_in_videos(project.folder, ["ucf"])
    (project.folder / "added.yaml").write_text("recipes: {r: {pretraining: {stage2: {epochs: 1}}}}")
    (project.folder / "part.yaml").write_text("datasets: {ucf: {classes: [Run]}}")
    project.finish("pretrain_mine", "pretrain_ucf")
    return project


@pytest.fixture
def project(finished: Workflow, tmp_path: Path) -> Workflow:
    return Workflow(shutil.copytree(finished.folder, tmp_path / "copy", symlinks=True))


def took(project: Workflow, hours: float, benchmark: str = "mine/benchmarks/pretrain/cocon.tsv") -> None:
    file = project.folder / "results" / benchmark
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"s\th:m:s\n{hours * 3600}\t-\n")


def forcerun_in(output: str) -> list[str]:
    return shlex.split(re.findall("`(--forcerun .*?)`", output)[0])


@pytest.mark.parametrize("options", [[], ["--touch"], ["--until", "extract"]])
def test_chosen_classes_do_not_replace_the_whole_data_set(project: Workflow, options: list[str]):
    command = ["pretrain_ucf", "--configfile", "part.yaml"]
    output = project.fail(*command, *options)
    assert "`classes` leaves out videos that ucf was made with" in output
    assert "setting `results` to a new folder" in output
    assert project.plan("pretrain_ucf") == {}
    if not options:
        assert STOP not in project.run("-n", *command, *forcerun_in(output))
        assert STOP not in project.run("-n", *command, "--config", "results=part")


@pytest.mark.thorough
def test_a_part_may_grow_but_not_shrink(project: Workflow):
    project.configure(with_keys(DOCUMENT, {"datasets.ucf.classes": ["Run"]}))
    kept = project.folder / "results/ucf/runs/then/settings.yaml"
    kept.parent.mkdir(parents=True)
    kept.write_text("datasets: {ucf: {classes: [Run]}}")
    project.run("pretrain_ucf", "--touch", *forcerun_in(project.fail("pretrain_ucf", "--touch")))
    for record in project.folder.glob("results/ucf/made/**/*.json"):
        record.write_text(json.dumps(json.loads(record.read_text()) | {"run": "then"}))
    for classes, stops in ((["Run", "Walk"], False), (["Walk"], True)):
        project.configure(with_keys(DOCUMENT, {"datasets.ucf.classes": classes}))
        assert (STOP in project.run("-n", "pretrain_ucf")) == stops


@pytest.mark.thorough
def test_an_added_setting_replaces_hours_but_not_days(project: Workflow, monkeypatch: pytest.MonkeyPatch):
    took(project, 3)
    assert STOP not in project.run("-n", "pretrain_mine", *ADDED)
    took(project, 72)
    project.run("extract_mine", *ADDED)  # it does not need the training, and so gives up nothing
    output = project.fail("pretrain_mine", *ADDED)
    assert re.search("took 3 days to compute: encoders by cocon of mine; .*stage2.epochs .* → 1", output)
    assert forcerun_in(output) == ["--forcerun", "pretrain_stage2"]
    assert STOP not in project.run("-n", "pretrain_mine", *ADDED, *forcerun_in(output))
    with monkeypatch.context() as patched:
        patched.setenv(CALLED_BY_FIT, "1")
        assert STOP not in project.run("-n", "pretrain_mine", *ADDED)
    project.run("pretrain_mine", *ADDED, "--touch")
    assert project.plan("pretrain_mine", *ADDED) == {}


def test_the_time_of_what_follows_counts_and_that_of_all_attempts(project: Workflow):
    epoch = json.dumps({"data_seconds": 3600, "compute_seconds": 23 * 3600})
    (project.folder / "results/mine/pretrain/cocon/log.jsonl").write_text(f"{epoch}\n" * 4)
    project.run("pretrain_mine", "--touch")
    took(project, 1)
    output = project.fail("pretrain_mine", "--config", "recipes={r: {pretraining: {stage1: {epochs: 1}}}}")
    assert "took 4 days" in output
    assert forcerun_in(output) == ["--forcerun", "pretrain_stage1"]


def test_a_stop_names_the_long_work_of_other_causes_and_data_sets(project: Workflow):
    took(project, 72)
    project.configure(with_keys(DOCUMENT, {"recipes.r.extraction.flow.short_side": 200}))
    output = project.fail("pretrain_mine", "pretrain_ucf", "--configfile", "part.yaml")
    (stop,) = re.findall("`classes` leaves out .* took 3 days to compute: (.*)", output)
    for title in ("flow", "encoders by stage1", "encoders by cocon"):
        assert f"{title} of mine" in stop
        assert f"{title} of ucf" in stop


@pytest.mark.thorough
def test_the_way_past_a_stop_replaces_no_encoders_that_have_outlasted_a_test_video(project: Workflow):
    (project.folder / "flow.yaml").write_text("recipes: {r: {extraction: {flow: {short_side: 200}}}}")
    project.run("extract_mine", "--touch", "--configfile", "flow.yaml")
    write_table(project.folder, [*ROWS, "e,x,test"])
    targets = ["pretrain_mine", "extract_mine"]
    stop = project.fail(*targets)
    assert "these results: flow of mine\n" in stop
    assert "pretrain_stage2" not in project.plan(*targets, *forcerun_in(stop))
    assert "pretrain_stage2" in project.plan(*targets, "--forcerun", "extract")


@pytest.mark.parametrize(("entries", "stops"), [({}, True), ({"pending": True}, False)])
def test_a_correction_of_days_asks_once(project: Workflow, entries: dict[str, bool], stops: bool):
    took(project, 72)
    record = project.folder / "results/mine/made/pretrain/cocon/log.jsonl.json"
    record.write_text(json.dumps(json.loads(record.read_text()) | {"fault": "it was wrong", **entries}))
    assert ("the cause: it was wrong" in project.run("-n", "pretrain_mine")) == stops


def test_a_changed_video_of_a_public_data_set_does_not_replace_days(project: Workflow):
    took(project, 72, "ucf/benchmarks/pretrain/cocon.tsv")
    (project.folder / "ucf/Run/v_Run_g50_c01.avi").write_bytes(b"other")
    assert "the cause: a file of its videos was changed" in project.fail("pretrain_ucf")


def test_an_edit_of_a_setting_or_of_ones_own_data_replaces_even_days(project: Workflow):
    took(project, 72)
    project.configure(with_keys(DOCUMENT, {EPOCHS: 1}))
    after_edit = project.run("-n", "pretrain_mine")
    project.configure(DOCUMENT)
    write_table(project.folder, [*ROWS, "e,x,train", "f,y,train"])
    (project.folder / "table.csv").rename(project.folder / "round2.csv")
    after_labels = project.run("-n", "pretrain_mine", "--config", "datasets={mine: {table: round2.csv}}")
    for output in (after_edit, after_labels):
        assert STOP not in output
        assert "pretrain_stage2" in jobs_in(output)


@pytest.mark.thorough
def test_read_only_results_are_named(project: Workflow):
    (project.folder / "results/mine/pretrain/cocon/log.jsonl").chmod(0o444)
    said = project.run_without_privilege("pretrain_mine", *ADDED).stderr
    assert "would replace results/mine/pretrain/cocon/log.jsonl, which is read-only\n  hint: work on" in said
