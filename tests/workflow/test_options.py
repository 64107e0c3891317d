"""The commands of docs/reruns.md, before the download of a data set and after it."""

import re
from pathlib import Path

import pytest

from tests.tiny import HMDB51, RECIPE
from tests.workflow.conftest import (
    FEW_VIDEOS,
    REPOSITORY,
    Workflow,
    jobs_in,
    shipped_with_few_shards,
    with_keys,
)
from tests.workflow.test_hmdb51 import archives

FORCERUN, UNTIL, ONE_FILE, TOUCH = (
    line.split()
    for line in re.findall(r"^snakemake --cores \d (.*)#", (REPOSITORY / "docs/reruns.md").read_text(), re.M)
)


@pytest.fixture
def fresh(workflow: Workflow, tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    """A clone whose HMDB51 comes from small archives."""
    given = tmp_path_factory.mktemp("given")
    for name, content in zip(HMDB51["from_archives"], archives(given), strict=True):
        (given / name).write_bytes(content)
    places = {"videos": "data/hmdb51/videos", "lists": "data/hmdb51/lists", "from_archives": [str(given)]}
    recipe = with_keys(RECIPE, FEW_VIDEOS | {"extraction.flow.backend": "dis"})
    datasets = {"hmdb51": HMDB51 | places}
    workflow.configure({"views": ["rgb", "flow"], "datasets": datasets, "recipes": {"tiny": recipe}})
    return workflow


def shard_files(workflow: Workflow) -> list[Path]:
    return [path for path in workflow.folder.glob("results/hmdb51/shards/*/*") if path.stat().st_size]


def test_a_sweep_is_planned_before_the_download(fresh: Workflow) -> None:
    ablation = "{dataset: hmdb51, pretrainings: [cocon], sweep: {pretraining.loss.centred: [false, true]}}"
    (fresh.folder / "sweep.yaml").write_text(f"ablations: {{centring: {ablation}}}")
    for target in ("eval_hmdb51", "ablation_centring"):
        assert fresh.plan(target, "--configfile", str(fresh.folder / "sweep.yaml"))["get"] == 1


@pytest.mark.thorough
def test_an_ablation_is_estimated_after_its_download(fresh: Workflow) -> None:
    (fresh.folder / "study.yaml").write_text("ablations: {a: {dataset: hmdb51, seeds: 2, splits: ['1']}}")
    short = ["--config", "jobs={extract: {trial: false}}", "--until", "pretrain_stage1"]
    output = fresh.run("ablation_a", "--configfile", "study.yaml", *short)
    assert output.count("this run has 4 trainings; expect roughly") == 1


def test_a_sweep_without_its_videos_stops_no_other_target(fresh: Workflow) -> None:
    dataset = "{kind: folder, recipe: tiny, shards: 1, videos: unplugged}"
    ablation = "{dataset: mine, pretrainings: [cocon], sweep: {pretraining.loss.centred: [false, true]}}"
    settings = fresh.folder / "sweep.yaml"
    settings.write_text(f"datasets: {{mine: {dataset}}}\nablations: {{centring: {ablation}}}")
    assert fresh.plan("eval_hmdb51", "--configfile", str(settings))["get"] == 1
    assert "there is no folder unplugged" in fresh.fail("ablation_centring", "--configfile", str(settings))


@pytest.mark.thorough
def test_each_command_before_the_download_and_after_it(fresh: Workflow) -> None:
    assert fresh.plan(*FORCERUN)["get"] == fresh.plan(*UNTIL)["get"] == 1
    assert re.search("`cocon run get_hmdb51 .*--cores .*` gets them", fresh.fail(*TOUCH))
    assert jobs_in(fresh.run(*ONE_FILE)) == {"get": 1, "extract": 1, "get_hmdb51": 1}

    assert fresh.plan(*ONE_FILE) == {"extract": 1}
    trial = {"try_extract": 1, "try_pretrain_stage1": 1, "trial": 1}
    assert fresh.plan(*UNTIL) == {"extract": 1, "index_for_pretraining": 1, "pretrain_stage1": 2, **trial}
    assert {"pretrain_stage2", "page"} < set(fresh.plan(*FORCERUN))
    next(fresh.folder.glob("data/hmdb51/videos/*/*")).write_bytes(b"changed")
    fresh.run(*TOUCH)
    assert fresh.plan(ONE_FILE[0]) == {}

    for option in ("--until", "--forcerun"):
        assert f"error: {option} finetune selects none" in fresh.fail(ONE_FILE[0], option, "finetune")

    assert {path.name for path in shard_files(fresh)} == {"00000.h5"}
    fresh.run("extract_hmdb51", "--delete-all-output")
    assert shard_files(fresh) == []


@pytest.mark.parametrize("options", ["--until index", "--omit-from extract initialise"])
@pytest.mark.thorough
def test_a_run_stops_at_a_stage_that_it_learns_of_by_the_download(fresh: Workflow, options: str) -> None:
    fresh.run("eval_hmdb51", *options.split())
    assert (fresh.folder / "results/hmdb51/manifest.csv").exists()
    assert shard_files(fresh) == []


def test_a_stage_that_the_download_does_not_bring_is_an_error(fresh: Workflow) -> None:
    assert "error: --until finetune selects none" in fresh.fail("extract_hmdb51", "--until", "finetune")


def test_the_papers_table_plans_its_downloads_and_names_what_it_does_not_download(workflow: Workflow) -> None:
    workflow.configure(shipped_with_few_shards())
    output = workflow.run("--dry-run", "reproduce_paper")
    assert jobs_in(output) == {"get": 2, "reproduce_paper": 1}
    assert "get_kinetics400" in output.partition("A run would stop before its downloads")[2]
    assert "cocon run reproduce_paper " in output, "the advice on backends keeps the target"
