"""Dry runs: the whole plan of every data set, and the sentence that a mistake gets."""

import re
import shutil
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config.load import load_config
from cocon.datasets.manifest import read_manifest
from cocon.datasets.registry import list_videos
from cocon.registry.pretrainings import PRESETS
from tests.workflow.conftest import (
    DEMO,
    FEW_VIDEOS,
    MINE,
    REPOSITORY,
    document_with,
    jobs_in,
    official_lists,
    runs,
    shipped_with_few_shards,
    stand_in_videos,
    with_keys,
    write_table,
)

#: the jobs that give encoders of two views
TRAINED = {"index_for_pretraining": 1, "extract": 2, "pretrain_stage1": 2, "pretrain_stage2": 1, "encoder": 2}
TRIAL = {"try_extract": 3, "try_pretrain_stage1": 1, "try_pretrain_stage2": 1, "try_finetune": 1, "trial": 1}
#: a recipe without training
RANDOM = {"evaluation": {"pretrainings": ["random"], "protocols": ["linear"]}}
PUBLIC = {
    name: {
        "kind": name,
        "recipe": "r",
        "videos": f"videos/{name}",
        "lists": name,
        "shards": n,
        "splits": splits,
    }
    for name, n, splits in (("ucf101", 3, list("123")), ("hmdb51", 2, list("123")), ("kinetics400", 2, ["1"]))
}


def whole_plan(dataset: str, shards: int, splits: int) -> dict[str, int]:
    """Jobs from videos to report: 3 encoders, 2 of them fine-tuned, 4 views and their ensemble."""
    return {
        "index": 1,
        "index_for_pretraining": 1,
        "extract": 2 * shards,  # rgb and flow
        "extract_persons": shards,  # mask and pose in one pass
        "initialise": 4,
        "pretrain_stage1": 4,
        "pretrain_stage2": 1,
        "encoder": 4,
        "features": 3 * 4,
        "evaluate_features": 2 * 3 * 4 * splits,  # linear probe and retrieval
        "finetune": 2 * 4 * splits,
        "evaluate_finetuned": 2 * 4 * splits,
        "ensemble": (2 * 3 + 2) * splits,
        "audit": 1,
        "summary": 1,
        "page": 1,
        f"eval_{dataset}": 1,
        **(TRIAL if dataset in PUBLIC else {}),
    }


@pytest.fixture
def public(workflow):
    """The three public data sets with tiny lists and empty stand-ins for their videos."""
    official_lists(workflow.folder)
    with_videos(workflow, PUBLIC)
    return workflow


def with_videos(workflow, datasets: dict[str, Any]) -> None:
    """Configure data sets, and put empty files where their lists name videos."""
    workflow.configure(document_with(FEW_VIDEOS, datasets=datasets))
    stand_in_videos(workflow.folder, datasets)


@pytest.mark.thorough
@pytest.mark.parametrize("name", PUBLIC)
def test_public_data_sets_are_planned_from_their_lists(public, name: str) -> None:
    section = PUBLIC[name]
    assert public.plan(f"eval_{name}") == whole_plan(name, section["shards"], len(section["splits"]))


@pytest.mark.parametrize("dataset", PUBLIC)
def test_without_videos_the_error_says_which_files_to_put_where(public, dataset: str) -> None:
    shutil.rmtree(public.folder / "videos" / dataset)
    output = public.fail("--dry-run", f"eval_{dataset}")
    assert "4 of 4 videos are missing" in output
    assert f"videos/{dataset}/" in output
    assert "hint: get" in output


def test_without_lists_the_error_names_the_list(public) -> None:
    (public.folder / "ucf101" / "trainlist03.txt").unlink()
    output = public.fail("--dry-run", "eval_ucf101")
    assert "the split list ucf101/trainlist03.txt is missing" in output


def test_what_is_odd_about_lists_and_tables_is_said_once(public) -> None:
    common = {"recipe": "r", "shards": 1, "videos": "videos/ucf101"}
    datasets = {"ucf101": common | {"kind": "ucf101", "lists": "ucf101"}, "mine": common | {"kind": "folder"}}
    public.configure({"datasets": datasets, "recipes": {"r": {}}})
    output = public.run("--dry-run", "extract_mine", "extract_ucf101")
    assert output.count("dataset 'ucf101': the lists have 2 classes, but the published number is 101") == 1
    assert output.count("videos/ucf101: 4 videos; 2 folders are classes") == 1


@pytest.mark.thorough
def test_encoders_of_another_data_set(public) -> None:
    with_videos(public, with_keys(PUBLIC, {"hmdb51.pretrain_on": "ucf101"}))
    expected = whole_plan("hmdb51", 2, 3) | {"index": 1, "extract": 4 + 6, "extract_persons": 2 + 3}
    assert public.plan("eval_hmdb51") == expected | {"try_extract": 6}


@pytest.mark.parametrize("dataset", ["ucf101", "hmdb51"])
@pytest.mark.thorough
def test_the_official_lists_give_the_whole_plan(workflow, shared_data: Path, dataset: str) -> None:
    lists = shared_data / "splits" / dataset
    with_videos(workflow, {dataset: PUBLIC[dataset] | {"lists": str(lists), "shards": 40}})
    assert workflow.plan(f"eval_{dataset}") == whole_plan(dataset, 40, 3)


@pytest.mark.thorough
def test_a_folder_of_the_users_own(workflow, tmp_path: Path) -> None:
    rows = [f"{c}/{n},{c},{'test' if n == 2 else 'train'}" for c in ("a", "b c") for n in range(3)]
    write_table(tmp_path, rows)
    (tmp_path / "videos").rename(tmp_path / "my videos")
    workflow.configure(document_with(FEW_VIDEOS, {"videos": "my videos"}))
    assert workflow.plan("eval_mine") == whole_plan("mine", 1, 1)
    assert workflow.plan("extract_mine") == {"extract": 2, "extract_persons": 1, "extract_mine": 1}
    assert workflow.plan("results/mine/shards/flow/00000.h5") == {"extract": 1}
    assert workflow.plan("results/mine/shards/pose/00000.h5") == {"extract_persons": 1}

    workflow.configure(document_with(FEW_VIDEOS, {"videos": "my videos"}, views=["rgb"]))
    one_view = workflow.plan("eval_mine")
    assert one_view["extract"] == 1
    assert "ensemble" not in one_view
    assert "extract_persons" not in one_view


def test_only_evaluations_need_labels(workflow, tmp_path: Path) -> None:
    (tmp_path / "table.csv").write_text("video,label,split\na.mp4,,train\nb.mp4,,train\n")
    for name in ("a.mp4", "b.mp4"):
        (tmp_path / name).touch()
    datasets = {"my-own.2": MINE | {"videos": "."}}
    workflow.configure(document_with(FEW_VIDEOS, views=["rgb", "flow"], datasets=datasets))
    assert workflow.plan("pretrain_my-own.2") == TRAINED | {"pretrain_my-own.2": 1}
    output = workflow.fail("--dry-run", "eval_my-own.2")
    assert "dataset 'my-own.2': split '1' has no labelled train video" in output


def test_a_batch_that_no_data_set_fills_ends_the_run_before_it_begins(two_videos) -> None:
    two_videos.configure(
        document_with({"pretraining": {"validation_fraction": 0, "stage1": {"global_batch_size": 16}}})
    )
    output = two_videos.fail("-n", "eval_mine")
    assert "dataset 'mine': 1 training videos do not fill one batch of 16" in output
    assert two_videos.plan("extract_mine")["extract"] == 2, "which needs no batch"


def test_names_with_characters_of_snakemake(workflow, tmp_path: Path) -> None:
    """Braces are wildcards to it, and words in angle brackets variables; neither reaches it."""
    names = ("<a>.mp4", "{b}.mp4", "c d'e\".mp4", "$(touch f).mp4")
    rows = [f'"{name.replace(chr(34), chr(34) * 2)}",x,train' for name in names]
    (tmp_path / "{my} <table>.csv").write_text("video,label,split\n" + "\n".join(rows))
    (tmp_path / "<my> {videos}").mkdir()
    for name in names:
        (tmp_path / "<my> {videos}" / name).touch()
    workflow.configure(document_with(FEW_VIDEOS, {"videos": "<my> {videos}", "table": "{my} <table>.csv"}))
    assert workflow.plan("pretrain_mine")["extract"] == 2
    workflow.run("results/mine/manifest.csv")
    listed = [video.path.name for video in read_manifest(tmp_path / "results" / "mine" / "manifest.csv")]
    assert sorted(listed) == sorted(names)


@pytest.mark.parametrize("results", ["my results; touch seen", "it's $(touch seen) `touch seen`"])
@pytest.mark.thorough
def test_results_are_quoted(workflow, tmp_path: Path, results: str) -> None:
    demo = {"kind": "demo", "recipe": "r", "shards": 1, "train_subjects": 1, "test_subjects": 1, "takes": 1}
    workflow.configure({"results": results, "datasets": {"demo": demo}, "recipes": {"r": {}}})
    workflow.run(f"{results}/demo/pretrain/random/mask.safetensors")
    assert (tmp_path / results / "demo" / "pretrain" / "random" / "mask.safetensors").is_file()
    assert not (tmp_path / "seen").exists()


@pytest.mark.parametrize("results", ["{a}", "<a>", "-rf", "a\nb", ""])
def test_results_that_snakemake_or_a_shell_would_misread(workflow, results: str) -> None:
    workflow.configure({"results": results, "datasets": {}, "recipes": {}})
    assert "'results': " in workflow.fail("-n", "extract_demo")


def test_a_config_typo_is_named(workflow) -> None:
    workflow.configure({"datasets": {}, "recipes": {}, "sede": 3})
    output = workflow.fail("--dry-run", "eval_demo")
    assert "unknown key 'sede'; did you mean 'seed'?" in output
    assert "line 3" in output
    output = workflow.fail("--dry-run", "eval_demo", "--configfile", "config.yaml")
    assert "unknown key 'sede'" in output
    assert "config.yaml + " not in output, "it is one file, not two"


@pytest.fixture
def shipped(workflow, repository: Path):
    shutil.copy(repository / "config.yaml", workflow.folder)
    return workflow


def test_the_shipped_demo(shipped) -> None:
    plan = shipped.plan("eval_demo")
    # Random and trained encoders of four views; the skeleton joins each in a further ensemble.
    two_encoders = {"features": 8 + 1, "evaluate_features": 2 * (8 + 1), "ensemble": 2 * 4}
    expected = whole_plan("demo", 2, 1) | two_encoders | {"render": 1, "score_shards": 1}
    # It trains cmc_sync, and has no fine-tuning.
    for unused in ("pretrain_stage1", "finetune", "evaluate_finetuned"):
        del expected[unused]
    assert plan == expected
    del plan["eval_demo"]
    assert shipped.plan() == plan | {"all": 1}, "the demo is what runs without a target"


@pytest.mark.parametrize("name", ["ucf101", "hmdb51"])
def test_the_public_data_sets_need_no_other_file_than_config_yaml(shipped, name: str) -> None:
    assert shipped.plan(f"eval_{name}") == {"get": 1 + (name == "hmdb51"), f"eval_{name}": 1}


def test_kinetics_is_known_but_not_downloaded_unasked(shipped) -> None:
    assert "data/kinetics400/lists" in shipped.fail("--dry-run", "eval_kinetics400")


YOUR_FILE = """\
datasets:
  mine:
    kind: folder
    recipe: demo
    shards: 1
    videos: videos
    table: table.csv
"""


@pytest.mark.thorough
def test_your_own_file_on_top_of_the_shipped_configuration(shipped, tmp_path: Path) -> None:
    write_table(tmp_path, [f"{c}{n},{c},{'test' if n == 15 else 'train'}" for c in "ab" for n in range(16)])
    mine = tmp_path / "mine.yaml"
    mine.write_text(YOUR_FILE)
    plan = shipped.plan("eval_mine", "--configfile", "mine.yaml")
    assert {"extract": 2, "extract_persons": 1, "eval_mine": 1}.items() <= plan.items()
    assert "all" in shipped.plan("--configfile", "mine.yaml"), "the demo still is what runs without a target"
    mine.write_text(YOUR_FILE.replace("table:", "tabel:"))
    output = shipped.fail("--dry-run", "eval_mine", "--configfile", "mine.yaml")
    assert "mine.yaml, line 7: unknown key 'datasets.mine.tabel'; did you mean 'table'?" in output


def test_the_command_line_can_replace_config_yaml(workflow) -> None:
    workflow.configure({"datasets": {"old": DEMO}, "recipes": {"r": {}}, "sede": 3})
    (workflow.folder / "new.yaml").write_text(yaml.safe_dump(document_with(datasets={"new": DEMO})))
    options = ["--configfile", "new.yaml", "--replace-workflow-config"]
    assert "extract" in workflow.plan("extract_new", *options)
    assert "unknown key 'sede'" in workflow.fail("--dry-run", "extract_new", *options[:2])


def test_keys_that_nothing_reads_are_named_once(workflow) -> None:
    recipe = {"pretraining": {"schedule": "cosine", "plateau_patience": 3}}
    workflow.configure({"datasets": {"demo": DEMO}, "recipes": {"r": recipe}})
    output = workflow.run("--dry-run", "eval_demo")
    line = "config: recipes.r.pretraining.plateau_patience is not read: schedule is cosine"
    assert output.count(line) == 1


@pytest.mark.thorough
def test_the_shipped_ablation_shares_the_encoders_and_renders_its_own_people_once(shipped) -> None:
    plan = shipped.plan("ablation_demo", "ablation_demo_validation")
    assert (plan["render"], plan["render_demo_large"]) == (1, 1)
    assert "render_demo_validation" not in plan
    assert (plan["extract"], plan["extract_persons"]) == (2 * 2 + 2 * 8, 2 + 8)
    losses = PRESETS.keys() - {"cocon_centred"}  # finished ablations would train it unasked
    assert (plan["pretrain_stage1"], plan["pretrain_stage2"]) == (3 * 4, 3 * len(losses))
    assert plan["features"] == 2 * 3 * (1 + len(losses)) * 4
    config = load_config(REPOSITORY / "config.yaml")
    tested = {
        name: {v.group for v in list_videos(config.datasets[name]) if v.splits["1"] == "test"}
        for name in ("demo_large", "demo_validation")
    }
    assert not tested["demo_large"] & tested["demo_validation"]
    videos = list_videos(config.datasets["demo_large"])
    assert sum(video.splits["1"] == "test" for video in videos) >= 400
    trained = {video.id for video in list_videos(config.datasets["demo"]) if video.splits["1"] == "train"}
    assert trained <= {video.id for video in videos if video.splits["1"] == "train"}


@pytest.mark.thorough
def test_exports(two_videos, tmp_path: Path) -> None:
    two_videos.configure(document_with(FEW_VIDEOS, views=["rgb", "flow"]))
    exported = TRAINED | {"export": 1, "export_mine": 1}
    assert two_videos.plan("export_mine") == exported
    random = "results/mine/export/random"
    assert two_videos.plan(random) == {"extract": 2, "initialise": 2, "export": 1}
    options = "--dataset mine", "--shards results/mine/shards", "--shard-count 1", f"--output {random}"
    assert runs(two_videos.shown(random), "cocon export", *options)
    # What lies in the folder by chance changes no plan.
    (tmp_path / "results" / "mine").mkdir(parents=True)
    (tmp_path / "results" / "mine" / "summary.json").write_text("{}")
    assert two_videos.plan("export_mine") == exported
    two_videos.configure(document_with(FEW_VIDEOS, {"card_accuracies": True}, views=["rgb"]))
    commands = two_videos.shown("export_mine")
    assert jobs_in(commands)["summary"] == 1
    assert "--summary results/mine/summary.json --output results/mine/export/cocon" in commands


def test_the_report_of_the_demo_compares_backends_where_it_is_asked_to(workflow, tmp_path: Path) -> None:
    workflow.configure(document_with(RANDOM, datasets={"demo": DEMO}))
    (tmp_path / "results" / "demo").mkdir(parents=True)
    (tmp_path / "results" / "demo" / "backends.json").write_text("{}")
    assert "score_backends" not in workflow.plan("eval_demo")
    workflow.configure(document_with(RANDOM, datasets={"demo": DEMO | {"compare_backends": True}}))
    (tmp_path / "results" / "demo" / "backends.json").unlink()
    assert workflow.plan("eval_demo")["score_backends"] == 1


def test_backends_are_compared_on_two_persons_as_well(workflow) -> None:
    workflow.configure(document_with(RANDOM, datasets={"demo": DEMO | {"root": "else where"}}))
    assert "render_pairs" not in workflow.plan("eval_demo")
    commands = workflow.shown("score_demo")
    assert jobs_in(commands)["render_pairs"] == 1
    assert runs(commands, "cocon render", "--persons 2", "--root 'else where/two_persons'")
    assert "--two-persons 'else where/two_persons'" in commands


def test_ablations(two_videos) -> None:
    few = {"dataset": "mine", "seeds": 2, "pretrainings": ["random", "cpc", "cmc"]}
    two_videos.configure(document_with(FEW_VIDEOS, seed=5, views=["rgb", "flow"], ablations={"few": few}))
    runs = 3 * 2
    assert two_videos.plan("ablation_few") == {
        "index": 1,
        "index_for_pretraining": 1,
        "extract": 2,
        "initialise": 2 * 2,
        "pretrain_stage1": 2 * 2,
        "pretrain_stage2": 2 * 2,
        "encoder": 2 * 2 * 2,
        "features": 2 * runs,
        "evaluate_features": 2 * 2 * runs,
        "ensemble": 2 * runs,
        "neighbours": runs,  # and no relations, which need more classes
        "frame_size": 1,
        "copies": 1,
        "compare": 1,
        "figure": 1,
        "ablation_few": 1,
    }
    # The first seed is the configuration's, in the usual place; cmc does not start from L_cpc.
    for run, name, start, seed in (("", "cmc", "random", 5), ("seed6/", "cpc", "stage1", 6)):
        commands = two_videos.shown(f"results/mine/{run}pretrain/{name}/rgb.safetensors")
        assert f"--init results/mine/{run}pretrain/{start} " in commands
        assert commands.count(f"--seed {seed} ") == 3


def test_the_results_of_an_ablation_lie_with_its_data_set(two_videos) -> None:
    ablations = {"a": {"dataset": "mine", "seeds": 1, "pretrainings": ["random"]}}
    two_videos.configure(document_with(datasets={"mine": MINE, "demo": DEMO}, ablations=ablations))
    assert two_videos.plan("results/mine/ablation_a.csv")["compare"] == 1
    assert "No rule to produce" in two_videos.fail("-n", "results/demo/ablation_a.csv")


@pytest.mark.thorough
def test_the_paper_s_table_is_one_plan(workflow) -> None:
    workflow.configure(shipped_with_few_shards())
    official_lists(workflow.folder, "data/{}/lists", takes=20)
    stand_in_videos(workflow.folder, PUBLIC)
    assert workflow.plan("reproduce_paper") == {
        "try_extract": 6 * 2 + 2,
        "try_pretrain_stage1": 3,
        "try_pretrain_stage2": 3,
        "try_finetune": 6,
        "trial": 6,
        "index": 6,
        "index_for_pretraining": 3,  # UCF101, and Kinetics-400 at 128 and at 224 px
        "extract": 6 * 2,  # UCF101 and HMDB51 at 128 px once for both pretrainings
        "extract_persons": 2,
        "initialise": 1,
        "pretrain_stage1": 4 + 2 + 2,
        "pretrain_stage2": 3,
        "encoder": 4 + 2 + 2,
        # Per split, cocon in all views; random networks twice; stage 1 wherever DPC's figure is published.
        **dict.fromkeys(("finetune", "evaluate_finetuned"), 3 * ((4 + 2) + (4 + 1) + 4 * (2 + 1))),
        "ensemble": 3 * 6,
        "paper_cells": 6,
        "reproduce_paper": 1,
    }
    commands = workflow.shown("results/ucf101_by_kinetics/paper.json")
    assert runs(commands, "cocon", "--shards results/ucf101/shards", "--shard-count 1", "--view flow")
    assert "--checkpoint results/kinetics400/pretrain/cocon/flow.safetensors" in commands
    assert '"kind":"ucf101"' in commands
    assert '"pretrained_on":"kinetics400"' in commands
    assert '"pixels":128' in commands
    assert '"views":2}' in commands


def test_protocols_of_the_users_own(two_videos) -> None:
    evaluation = {
        "pretrainings": ["random", "cocon"],
        "finetune_pretrainings": ["cocon"],
        "protocols": ["retrieval", "near", "linear_sgd", "short"],
        "own": {"near": {"like": "retrieval", "ranks": [1]}, "short": {"like": "finetune_dpc", "epochs": 3}},
    }
    two_videos.configure(document_with(FEW_VIDEOS | {"evaluation": evaluation}, views=["rgb", "flow"]))
    plan = two_videos.plan("eval_mine")
    assert (plan["evaluate_features"], plan["finetune"], plan["ensemble"]) == (2 * 2 * 2, 2 * 2, 4 + 2)
    names = ("ensemble/short", "ensemble/near", "rgb/near")
    commands = two_videos.shown(*(f"results/mine/evaluation/cocon/{name}_split1.json" for name in names))
    assert "--protocol finetune_dpc --name short" in commands
    assert '"epochs":3' in commands
    assert runs(commands, "cocon evaluate", "--protocol retrieval", "--manifest results/mine/manifest.csv")
    of_scores, of_features = sorted(re.findall(r"cocon ensemble [^>]*", commands))
    assert "--protocol finetune_dpc " in of_scores
    assert "--inputs rgb=results/mine/evaluation/" in of_scores
    assert "--manifest" not in of_scores
    assert "--inputs rgb=results/mine/features/" in of_features
    assert "--manifest results/mine/manifest.csv" in of_features
    assert "--name near" in of_features
    assert two_videos.plan("results/mine/evaluation/cocon/rgb/short_split1.safetensors")["finetune"] == 1


@pytest.mark.parametrize(
    ("devices", "options", "expected"),
    [
        ("", [], (0, 0)),
        ("0", [], (1, 1)),
        ("GPU-a,GPU-b,GPU-c", [], (1, 2)),
        ("0,1,2,3", ["--resources=gpu=1"], (1, 1)),
        # of a cluster: the machine that plans says nothing, and no profile limits anything
        pytest.param("", ["--profile", "profiles/slurm"], (1, 2), marks=pytest.mark.slurm),
        pytest.param("0", ["--workflow-profile", "profiles/slurm"], (1, 2), marks=pytest.mark.slurm),
    ],
)
def test_gpus_of_the_machine_or_of_a_cluster(
    workflow,
    repository: Path,
    monkeypatch: pytest.MonkeyPatch,
    devices: str,
    options: list[str],
    expected: tuple[int, int],
) -> None:
    """What training may have: a stage of one process, and one of two."""
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", devices)
    config = yaml.safe_load((repository / "config.yaml").read_text())
    config["recipes"] = {"demo": {"evaluation": {"pretrainings": ["random", "cocon"]}}}  # with both stages
    workflow.configure(config | {"views": ["rgb"], "jobs": {"pretrain_stage2": {"gpus": 2}}})
    options = [str(repository / option) if "/" in option else option for option in options]
    output = workflow.shown(*options, "--", "pretrain_demo")
    found = re.findall(r"cocon launch .*? --gpus (\d+) .*? --stage stage(\d) ", output)
    assert {stage: int(gpus) for gpus, stage in found} == dict(zip("12", expected, strict=True))
