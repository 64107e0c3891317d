"""The workflow as a part of another one: docs/plugins.md, and what snakedeploy sets up."""

import csv
import re
import shutil
import subprocess
from pathlib import Path

import numpy as np
import pytest

from cocon.features.clips.table import read_features
from tests import tiny, warm
from tests.workflow.conftest import Workflow, jobs_in, with_keys

# What snakedeploy writes, with a path in place of a repository.
DEPLOYED = """
configfile: "config/config.yaml"

rule own:
    output: "own.txt"
    shell: "touch {{output}}"

module cocon:
    snakefile: "{snakefile}"
    config: config

use rule * from cocon

assert rules.own.rule.conda_env is None, "a rule of this workflow was changed"
"""


def test_a_module_plans_what_the_workflow_plans(repository: Path, tmp_path: Path) -> None:
    for folder in ("config", "profiles"):
        shutil.copytree(repository / folder, tmp_path / folder)
    assert not (tmp_path / "config" / "config.yaml").is_symlink()
    (tmp_path / "workflow").mkdir()
    text = DEPLOYED.format(snakefile=repository / "workflow" / "Snakefile")
    (tmp_path / "workflow" / "Snakefile").write_text(text)
    command = [warm.folder() / "snakemake", "--cores", "2", "--nocolor", "--dry-run", "eval_demo"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, result.stderr[-4000:]
    jobs = jobs_in(result.stdout + result.stderr)
    assert {"render", "extract", "pretrain_stage2", "evaluate_features", "page"} <= set(jobs)
    assert jobs["eval_demo"] == 1


OWN_RULE = """
include: "{snakefile}"

rule own:
    output: "own.txt"
    params: word="{word}"
    shell: "{program} {{params.word}} > {{output}}"
"""


@pytest.mark.thorough
def test_a_rule_of_one_s_own_reruns_as_in_plain_snakemake(workflow: Workflow, repository: Path) -> None:
    datasets = {"mine": tiny.own_videos(workflow.folder)}
    workflow.configure({"views": ["rgb"], "datasets": datasets, "recipes": {"tiny": tiny.RECIPE}})
    shutil.copytree(repository / "profiles", workflow.folder / "profiles")
    workflow.snakefile = workflow.folder / "Snakefile"
    targets = ("own.txt", "results/mine/manifest.csv")

    def write(program: str, word: str) -> None:
        text = OWN_RULE.format(snakefile=repository / "Snakefile", program=program, word=word)
        workflow.snakefile.write_text(text)

    write("echo", "first")
    workflow.run(*targets)
    for note in (workflow.folder / ".snakemake/metadata").iterdir():  # as after an upgrade
        note.write_text(note.read_text().replace("cocon index", "cocon former"))
    write("echo", "second")
    assert workflow.plan(*targets) == {"own": 1}
    write("printf", "first")
    assert workflow.plan(*targets) == {"own": 1}
    assert workflow.plan(*targets, "--rerun-triggers", "mtime") == {}


@pytest.mark.thorough
@pytest.mark.e2e
def test_the_manual_s_own_rules_and_its_renamed_module(workflow: Workflow, repository: Path) -> None:
    (module,) = re.findall(r"```snakemake\n(.*?)```", (repository / "docs/plugins.md").read_text(), re.S)
    datasets = {"mine": tiny.own_videos(workflow.folder)}
    recipe = with_keys(tiny.RECIPE, {"evaluation.pretrainings": ["random"]})
    workflow.configure({"views": ["rgb"], "datasets": datasets, "recipes": {"tiny": recipe}})
    results = workflow.folder / "results" / "mine"

    workflow.snakefile = repository / "examples" / "own_rules.smk"
    workflow.run("results/mine/lab/mean_rgb.csv", "results/mine/lab/features_random_rgb.csv")
    features = read_features(results / "features/random/rgb.h5")
    rows = list(csv.reader((results / "lab/features_random_rgb.csv").read_text().splitlines()))
    assert [row[0] for row in rows] == features.ids
    np.testing.assert_allclose(np.array([row[1:] for row in rows], np.float32), features.encoder)
    means = dict(csv.reader((results / "lab/mean_rgb.csv").read_text().splitlines()))
    assert means.keys() == set(features.ids)
    assert all(50 < float(mean) < 200 for mean in means.values())

    workflow.snakefile = workflow.folder / "Snakefile"
    workflow.snakefile.write_text(module.replace("path/to/cocon", str(repository)))
    output = workflow.run("cocon_eval_mine")
    assert {"cocon_extract", "cocon_features"}.isdisjoint(jobs_in(output))
    assert f"report: {results / 'report.html'}" in output
