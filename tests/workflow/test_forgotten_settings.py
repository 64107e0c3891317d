"""A command that lacks earlier settings stops if, and only if, it would replace costly results for that."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from cocon.config.advised_commands import CALLED_BY_FIT
from cocon.shards.writer import work_folder
from tests.slurm.cluster import COMMANDS
from tests.workflow.conftest import (
    FEW_VIDEOS,
    REPOSITORY,
    Workflow,
    document_with,
    jobs_in,
    with_keys,
    write_table,
)

TARGET = "results/mine/evaluation/cocon/flow/linear_split1.json"
DOCUMENT = document_with(FEW_VIDEOS, views=["rgb", "flow"], device="cpu")
FILES = {
    "long.yaml": "recipes: {r: {pretraining: {stage2: {epochs: 7}}}}",
    "flow.yaml": "recipes: {r: {extraction: {flow: {bound: 4}}}}",
    "cheap.yaml": "recipes: {r: {evaluation: {linear: {max_iterations: 30}}}}",
}
STOP = "the command lacks"


def given(*left_out: str) -> list[str]:
    return [TARGET, "--configfile", *(name for name in FILES if name not in left_out)]


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    project = Workflow(tmp_path_factory.mktemp("finished"))
    write_table(project.folder, ["a,x,train", "b,y,train", "c,x,test", "d,y,test"])
    project.configure(DOCUMENT)
    for name, text in FILES.items():
        (project.folder / name).write_text(text)
    project.finish(*given())
    return project


@pytest.fixture
def project(finished: Workflow, tmp_path: Path) -> Workflow:
    """A copy, beside which the original and its files still exist."""
    return Workflow(shutil.copytree(finished.folder, tmp_path / "copy", symlinks=True))


@pytest.mark.parametrize(
    ("file", "result", "to_force"),
    [
        ("long.yaml", "encoders by cocon of mine", "pretrain_stage2"),
        ("flow.yaml", "flow of mine", "results/mine/shards/flow/00000.h5"),
    ],
)
def test_it_stops_and_both_ways_of_its_hint_go_on(project: Workflow, file: str, result: str, to_force: str):
    output = project.fail(*given(file, "cheap.yaml"))
    assert re.search(f"{STOP} {file} of an earlier run, .*{result}", output)
    assert "Job stats" not in output
    keep, replace = map(shlex.split, re.findall("`(--.*?)`", output))
    assert keep == ["--configfile", "long.yaml", "flow.yaml"]
    assert "pretrain_stage2" not in project.plan(TARGET, *keep)
    assert replace == ["--forcerun", to_force]
    assert STOP not in project.run("-n", *given(file), *replace)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ("seed=1", "--config seed"),
        ("datasets={mine: {frame_rate: 5}}", "--rate"),
        ("recipes={r: {pretraining: {stage2: {epochs: 3}}}}", "--config recipes.r.pretraining.stage2.epochs"),
    ],
)
def test_a_forgotten_config_stops_too(project: Workflow, changes: str, named: str):
    project.run(*given(), "--touch", "--config", changes)
    output = project.fail(*given(), "--config", "jobs={extract: {trial: false}}")
    assert f"{STOP} {named} of an earlier run" in output
    keep, replace = map(shlex.split, re.findall("`(--.*?)`", output))
    assert "jobs=" in " ".join(keep), "Snakemake takes only one --config"
    assert "Nothing to be done" in project.run(*given(), *keep)
    assert STOP not in project.run("-n", *given(), *replace)


def test_a_key_of_config_may_get_another_value_or_move_into_a_file(project: Workflow):
    project.run(*given(), "--touch", "--config", "seed=1")
    assert STOP not in project.run("-n", *given(), "--config", "seed=2")
    project.configure(with_keys(DOCUMENT, {"seed": 1}))
    assert "Nothing to be done" in project.run(*given())
    project.configure(with_keys(DOCUMENT, {"seed": 2}))
    assert STOP not in project.run("-n", *given())


def test_forcing_a_training_does_not_give_up_the_extraction_before_it(project: Workflow):
    assert f"{STOP} flow.yaml" in project.fail(*given("flow.yaml"), "--forcerun", "pretrain_stage2")


def test_a_dry_run_says_so_and_shows_the_plan(project: Workflow):
    output = project.run("-n", TARGET)
    assert f"A run would stop: {STOP} long.yaml, flow.yaml " in output
    assert jobs_in(output)["pretrain_stage2"] == 1


@pytest.mark.parametrize("part", [["extract_mine"], [TARGET, "--until", "extract"]])
def test_a_run_that_does_not_need_the_training_leaves_it_guarded(project: Workflow, part: list[str]):
    assert STOP not in project.run(*part, "--configfile", "flow.yaml")
    assert f"{STOP} long.yaml" in project.fail(*given("long.yaml"))


def test_a_half_done_extraction_is_guarded(project: Workflow):
    shard = project.folder / "results/mine/shards/flow/00000.h5"
    shard.unlink()
    (project.folder / "results/mine/made/shards/flow/00000.h5.json").unlink()
    assert STOP not in project.run("-n", "extract_mine")
    work_folder(shard).mkdir()
    assert f"{STOP} flow.yaml" in project.fail("extract_mine")


@pytest.mark.parametrize("text", ["recipes: {r: {pretraining: {stage2: {epochs: 9}}}}", "seed: 0"])
def test_an_edit_of_the_file_goes_on(project: Workflow, text: str):
    (project.folder / "long.yaml").write_text(text)
    output = project.run("-n", *given())
    assert STOP not in output
    assert "pretrain_stage2" in jobs_in(output)


def test_another_cause_of_the_rerun_is_not_laid_on_the_file(project: Workflow):
    output = project.run("-n", *given("cheap.yaml"), "--config", "seed=1")
    assert STOP not in output
    assert "pretrain_stage2" in jobs_in(output)


def test_a_new_file_may_set_the_same_key(project: Workflow):
    (project.folder / "longer.yaml").write_text(FILES["long.yaml"].replace("7", "9"))
    assert STOP not in project.run("-n", *given("long.yaml"), "longer.yaml")


def test_keys_that_have_moved_can_be_edited_in_their_new_place(project: Workflow):
    key = "recipes.r.pretraining.stage2.epochs"
    project.configure(with_keys(DOCUMENT, {key: 7}))
    assert "Nothing to be done" in project.run(*given("long.yaml"))
    project.configure(with_keys(DOCUMENT, {key: 9}))
    assert STOP not in project.run("-n", *given("long.yaml"))


def test_a_key_may_change_while_it_moves_into_another_file(project: Workflow):
    project.configure(with_keys(DOCUMENT, {"recipes.r.pretraining.stage2.epochs": 9}))
    assert STOP not in project.run("-n", *given("long.yaml"))
    assert f"{STOP} flow.yaml of" in project.fail(*given("long.yaml", "flow.yaml"))


def test_a_value_that_the_file_has_overridden_does_not_stand_for_it(project: Workflow):
    project.configure(with_keys(DOCUMENT, {"recipes.r.pretraining.stage2.epochs": 9}))
    assert "Nothing to be done" in project.run(*given())
    assert f"{STOP} long.yaml" in project.fail(*given("long.yaml"))


def test_a_file_is_followed_into_a_subfolder(project: Workflow):
    (project.folder / "settings").mkdir()
    (project.folder / "long.yaml").rename(project.folder / "settings/long.yaml")
    assert "`--configfile settings/long.yaml flow.yaml cheap.yaml`" in project.fail(*given("long.yaml"))


@pytest.mark.thorough
def test_touch_does_not_forget_a_file(project: Workflow):
    output = project.fail(*given("long.yaml"), "--touch")
    assert f"{STOP} long.yaml of an earlier run, and so would record other settings for" in output
    assert project.plan(*given()) == {}
    project.run(*given("long.yaml"), "--touch", *shlex.split(re.findall("`(--.*?)`", output)[1]))
    assert project.plan(*given("long.yaml")) == {}


def test_a_result_without_a_note_is_guarded_by_its_values_also_after_a_partial_run(project: Workflow):
    (project.folder / "results/mine/.given_settings.json").unlink()
    project.run("extract_mine", "--configfile", *FILES)
    output = project.fail(*given("long.yaml"))
    assert f"{STOP} settings with which mine was made (pretraining.stage2.epochs: 7)" in output
    assert "results/mine/defaults.yaml" in output


def test_a_renamed_file_is_asked_for_by_its_new_name(project: Workflow):
    (project.folder / "long.yaml").rename(project.folder / "my long.yaml")
    assert STOP not in project.run("-n", *given("long.yaml"))
    assert "Nothing to be done" in project.run(*given("long.yaml"), "my long.yaml")
    assert "cheap.yaml 'my long.yaml'`" in project.fail(*given("long.yaml"))


def test_a_retired_key_is_named_once_with_its_file(project: Workflow):
    (project.folder / "cheap.yaml").write_text("recipes: {r: {evaluation: {bootstrap: 9}}}")
    notice = "cheap.yaml: recipes.r.evaluation.bootstrap is of an earlier release"
    assert project.run("-n", *given()).count(notice) == 1


def test_fit_goes_on(project: Workflow, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv(CALLED_BY_FIT, "1")
    assert STOP not in project.run("-n", TARGET)


def test_triggers_that_are_meant_to_keep_a_training_do_not_replace_it(project: Workflow):
    refusal = (
        "--rerun-triggers cannot ignore changed settings, which replace these results: encoders by cocon"
    )
    (project.folder / "cheap.yaml").write_text("seed: 0")
    assert refusal not in project.run("-n", *given(), "--rerun-triggers", "mtime")
    (project.folder / "long.yaml").write_text("seed: 0")
    assert refusal in project.fail(*given(), "--rerun-triggers", "mtime")
    assert refusal not in project.run("-n", *given(), "--rerun-triggers", "mtime", "params")


@pytest.mark.slurm
def test_on_a_cluster_it_stops_before_any_submission(
    project: Workflow, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    calls = tmp_path / "calls.txt"
    calls.touch()
    for name in COMMANDS:
        (tmp_path / name).write_text(f"#!/bin/sh\necho {name} >> {calls}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    output = project.fail("--workflow-profile", str(REPOSITORY / "profiles/slurm"), *given("long.yaml"))
    assert f"{STOP} long.yaml" in output
    assert "sbatch" not in calls.read_text()


@pytest.mark.thorough
def test_an_edited_table_is_no_forgotten_setting_of_a_kept_run(project: Workflow):
    project.run("results/mine/manifest.csv", "--force", "--configfile", *FILES)
    kept = max(project.folder.glob("results/mine/runs/*/settings.yaml"))
    project.run(TARGET, "--touch", "--configfile", str(kept))
    write_table(project.folder, ["a,x,test", "b,y,test", "c,x,train", "d,y,train"])
    output = project.run("-n", *given())
    assert jobs_in(output)["pretrain_stage2"] == 1
    assert STOP not in output
    assert STOP in project.run("-n", *given("long.yaml"))
