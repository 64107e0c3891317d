"""Each run keeps how it was made, and its file of settings makes the same bytes in an empty folder."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config import merged
from cocon.config.defaults import defaults_to_store, store_defaults
from cocon.config.kept import read_made
from cocon.config.load import load_settings
from cocon.training.provenance import provenance
from cocon.workflow.records.store import read, write_record
from tests import warm
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import Workflow, document_with, write_table

pytestmark = pytest.mark.thorough

TABLE = "results/mine/manifest.csv"
PLUGIN = """
from cocon import plugins
from distances import distance


@plugins.term("near", between="views")
def near(a, b, *, power: int = 2):
    return distance(a, b, power)


plugins.pretraining("cpc_near", terms=["cpc", "near"])
"""
HELPER = "def distance(a, b, power):\n    return (a - b).abs().pow(power).mean()\n"


def kept_files(workflow: Workflow, dataset: str = "mine") -> list[Path]:
    return sorted(workflow.folder.glob(f"results/{dataset}/runs/*/settings.yaml"))


def file_behind(workflow: Workflow, dataset: str, result: str) -> Path:
    results = workflow.folder / "results" / dataset
    return results / "runs" / read(results / "made" / f"{result}.json")["run"] / "settings.yaml"


def advised_command(file: Path) -> list[str]:
    return shlex.split(re.findall("^# +(cocon run .*)", file.read_text(), re.MULTILINE)[0])


def cocon(folder: Path, *arguments: str) -> str:
    command = [str(warm.folder() / "cocon"), *arguments]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_only_a_run_that_makes_something_keeps_a_file_and_no_later_run_changes_it(
    two_videos: Workflow, monkeypatch: pytest.MonkeyPatch
) -> None:
    two_videos.configure(document_with())
    two_videos.run("-n", TABLE)
    assert not kept_files(two_videos)

    secrets = ["--wrapper-prefix", "https://me:sesame@example.org/"]
    two_videos.run(TABLE, "--config", "seed=5", *secrets)
    (first,) = kept_files(two_videos)
    text = first.read_text()
    assert file_behind(two_videos, "mine", "manifest.csv") == first
    assert yaml.safe_load(text)["seed"] == 5
    made = read_made(first)
    assert made.finished
    assert made.versions["git"] == provenance()["git"]
    assert made.command.endswith(f"{TABLE} --config seed=5 --wrapper-prefix 'https://***@example.org/'")
    assert "sesame" not in text

    assert "Nothing to be done" in two_videos.run(TABLE, "--configfile", str(first))
    with monkeypatch.context() as patch:
        (two_videos.folder / "fail.sh").write_text("cocon() { return 1; }")
        patch.setenv("BASH_ENV", str(two_videos.folder / "fail.sh"))
        two_videos.fail(TABLE, "--forceall")
    assert kept_files(two_videos) == [first]

    write_table(two_videos.folder, ["a,y,train", "b,y,test"])
    two_videos.run(TABLE)
    second = file_behind(two_videos, "mine", "manifest.csv")
    assert set(kept_files(two_videos)) == {first, second}
    assert first.read_text() == text
    assert "a.mp4,x" in (first.parent / made.copies["table.csv"]).read_text()


def test_the_advised_command_leaves_results_outside_its_folder_alone(two_videos: Workflow) -> None:
    scratch = two_videos.folder / "scratch"
    two_videos.configure(document_with(results=str(scratch)))
    two_videos.run(f"{scratch}/mine/manifest.csv")
    (file,) = scratch.glob("mine/runs/*/settings.yaml")
    empty = two_videos.folder / "empty"
    shutil.copytree(two_videos.folder / "videos", empty / "videos")
    cocon(empty, *advised_command(file)[1:], "shard_storage=")
    assert (empty / TABLE).read_text() == (scratch / "mine/manifest.csv").read_text()


def test_a_split_that_grew_with_the_folder_comes_back(workflow: Workflow, tmp_path: Path) -> None:
    rows = [f"{number},{'xy'[number % 2]}" for number in range(16)]
    workflow.configure(document_with(mine={"auto_split": True, "use_unlabelled": True}))
    for count in (6, 16):
        write_table(workflow.folder, rows[:count], columns="label")
        workflow.run(TABLE)
    expected = (workflow.folder / TABLE).read_text()

    again = Workflow(tmp_path / "again")
    shutil.copytree(workflow.folder / "videos", again.folder / "videos")
    again.run(TABLE, "--configfile", str(file_behind(workflow, "mine", "manifest.csv")))
    assert (again.folder / TABLE).read_text() == expected

    shutil.rmtree(workflow.folder / "results")
    workflow.run(TABLE)
    assert (workflow.folder / TABLE).read_text() != expected, "without its history, it is another split"


def study(workflow: Workflow) -> list[str]:
    """Write a project with settings from every kind of source, and return the options that it needs."""
    folder = workflow.folder
    videos = own_videos(folder) | {"shards": 1}
    short = {"evaluation": {"pretrainings": ["cpc_near"]}, "extraction": {"flow": {"backend": "dis"}}}
    document: dict[str, Any] = {
        "views": ["rgb", "flow"],
        "device": "cpu",
        "datasets": {"mine": videos, "other": videos | {"shards_of": "mine", "pretrain_on": "mine"}},
        "recipes": {"tiny": RECIPE},
    }
    (folder / "study.yaml").write_text(yaml.safe_dump(document))
    config = load_settings(folder, [folder / "study.yaml"])
    older = {"recipe_keys": {"pretraining": {"stage2": {"learning_rate": 0.00137}}}}
    store_defaults(folder / "results/mine", merged(defaults_to_store(config, "mine") or {}, older))

    ablation = {"dataset": "other", "seeds": 1, "pretrainings": ["cpc_near"], "protocols": ["linear"]}
    own = {
        "plugins": ["near.py"],
        "recipes": {"tiny": short},
        "ablations": {"power": ablation | {"sweep": {"pretraining.loss.near.power": [1, 2]}}},
    }
    (folder / "study.yaml").write_text(yaml.safe_dump(merged(document, own)))
    (folder / "near.py").write_text(PLUGIN)
    (folder / "distances.py").write_text(HELPER)
    return ["--configfile", "study.yaml", "--config", "seed=3"]


def results_in(folder: Path) -> dict[str, bytes]:
    """The encoders, features, scores and tables. Logs, records and reports have times."""
    patterns = (
        "pretrain/*/*.safetensors",
        "features/*/*.h5",
        "evaluation/**/*.*",
        "*.csv",
        "ablation*",
        "summ*",
    )
    files = [file for pattern in patterns for file in folder.glob(f"results/*/{pattern}")]
    return {str(file.relative_to(folder)): file.read_bytes() for file in files}


@pytest.mark.e2e
def test_the_file_gives_the_same_bytes_in_an_empty_folder(tmp_path: Path) -> None:
    workflow = Workflow(tmp_path / "project")
    options = study(workflow)
    targets = ["eval_other", "ablation_power"]
    workflow.run("pretrain_mine", *options)
    trained = file_behind(workflow, "mine", "pretrain/cpc_near/log.jsonl")
    assert f"for --configfile, in {trained.relative_to(workflow.folder)}" in workflow.fail(
        "pretrain_mine", *options[:2]
    )

    # As if an earlier release had trained it.
    record = workflow.folder / "results/mine/made/pretrain/stage1/rgb.log.jsonl.json"
    write_record(record, {key: value for key, value in read(record).items() if key != "run"})
    assert "pretrain_stage1" not in workflow.run(*targets, *options)
    file = file_behind(workflow, "other", "summary.json")
    made = read_made(file)
    assert made.trained_by["mine/pretrain/stage1/rgb"] == "not recorded"
    assert made.trained_by["mine/pretrain/cpc_near"] == read_made(trained).code
    report = (workflow.folder / "results/other/report.html").read_text()
    for fact in ("stage1/rgb: not recorded", made.code, "0.00137", f"runs/{file.parent.name}/settings.yaml"):
        assert fact in report
    assert "Nothing to be done" in workflow.run(*targets, "--configfile", str(file))

    expected = results_in(workflow.folder)
    suffixes = {Path(name).suffix for name in expected}
    assert suffixes == {".safetensors", ".h5", ".npz", ".json", ".csv", ".tex", ".md", ".svg"}
    (workflow.folder / "distances.py").write_text(HELPER.replace("a - b", "a + b"))
    for name in ("near.py", "table.csv", "study.yaml"):
        (workflow.folder / name).unlink()
    for program in ("snakemake", "cocon"):
        empty = tmp_path / program
        empty.mkdir()
        os.symlink(workflow.folder / "videos", empty / "videos")
        if program == "cocon":
            said = cocon(empty, *advised_command(file)[1:])
        else:
            said = Workflow(empty).run(*targets, "--configfile", str(file))
        assert "near.py is missing or has changed, so its copy" in said
        repeated = results_in(empty)
        assert [name for name in expected | repeated if expected.get(name) != repeated.get(name)] == []
