"""A plugin under plain Snakemake. tests/workflow/test_anywhere.py runs the example from a wheel."""

import json
import shutil
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from tests import tiny
from tests.plugins.conftest import MORE_PARTS
from tests.workflow.conftest import REPOSITORY, Workflow, jobs_in, with_keys

pytestmark = [pytest.mark.e2e, pytest.mark.thorough]

FAULTY_TERM = """
from cocon import plugins
@plugins.term("t", between="views")
def term(a, b):
    return a - b
plugins.pretraining("p", terms=["t"])
"""
EVALUATION = {"pretrainings": ["correlated"], "protocols": ["knn"]}
DOCUMENT = {
    "plugins": ["more_parts.py"],
    "views": ["rgb"],
    "datasets": {
        "mine": {
            "kind": "numbered",
            "numbered": {"first_test": 10},
            "recipe": "r",
            "shards": 1,
            "videos": "videos",
        }
    },
    "recipes": {"r": tiny.RECIPE | {"network": {"encoder": "flat", "features": 8}, "evaluation": EVALUATION}},
}


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    workflow = Workflow(tmp_path_factory.mktemp("plugin"))
    tiny.own_videos(workflow.folder)
    shutil.copy(MORE_PARTS, workflow.folder)
    workflow.configure(DOCUMENT)
    workflow.run("eval_mine")
    return workflow.folder


@pytest.fixture
def project(finished: Path, tmp_path: Path) -> Workflow:
    return Workflow(shutil.copytree(finished, tmp_path / "copy", symlinks=True))


def test_the_protocol_evaluates_the_data_set(finished: Path) -> None:
    (row,) = json.loads((finished / "results/mine/summary.json").read_text())["rows"]
    assert (row["pretraining"], row["protocol"], row["n"]) == ("correlated", "knn", 10)
    assert "Vote of neighbours" in (finished / "results/mine/report.html").read_text()


def test_an_edit_of_a_term_repeats_its_training_and_a_further_constant_does_not(project: Workflow) -> None:
    file = project.folder / "more_parts.py"
    file.write_text(file.read_text() + "\nMARGIN = 0.2\n")
    said = project.run("--dry-run", "eval_mine")
    assert "Nothing to be done" in said
    assert "the term" not in said
    file.write_text(file.read_text().replace(".sum(1).mean()", ".mean()"))
    said = project.run("--dry-run", "eval_mine")
    assert "encoders by correlated of mine: a term of its loss was edited" in said
    assert (jobs_in(said)["pretrain_stage2"], "extract" in jobs_in(said)) == (1, False)


def test_a_faulty_term_is_refused_before_a_download(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(FAULTY_TERM)
    ablation = {"dataset": "hmdb51", "pretrainings": ["p"]}
    (tmp_path / "mine.yaml").write_text(json.dumps({"plugins": ["mine.py"], "ablations": {"mine": ablation}}))
    files = str(REPOSITORY / "config/miniature.yaml"), "mine.yaml"
    said = Workflow(tmp_path).fail("--dry-run", "ablation_mine", "--configfile", *files)
    assert "must return a scalar" in said


def test_a_sweep_shares_what_a_setting_does_not_change(project: Workflow) -> None:
    sweep = {"pretraining.loss.of_clips.weight": [1, 2], "evaluation.knn.k": [5, 1]}
    project.configure(
        DOCUMENT | {"ablations": {"a": {"dataset": "mine", "seeds": 1, "sweep": sweep, **EVALUATION}}}
    )
    jobs = project.plan("ablation_a")
    assert (jobs.get("pretrain_stage1"), jobs["pretrain_stage2"], jobs["evaluate_features"]) == (None, 1, 3)


def test_a_wrong_input_size_stops_the_run_before_any_job(project: Workflow) -> None:
    project.configure(with_keys(DOCUMENT, {"recipes.r.network.flat.size": 24}))
    said = project.fail("eval_mine")
    assert "fails on blocks of rgb with the shape (3, 3, 4, 32, 32) (more_parts.py, line" in said
    assert "Job stats" not in said
    assert "Traceback" not in said


def test_pretraining_continues_from_given_encoders(project: Workflow) -> None:
    trainings = project.folder / "results/mine/pretrain"
    given = trainings.rename(project.folder / "theirs") / "correlated/rgb.safetensors"
    keys = {
        "datasets.mine.start_from": "theirs/correlated",
        "recipes.r.pretraining.stage2.learning_rate": 1e-5,
    }
    project.configure(with_keys(DOCUMENT, keys))
    assert project.run("pretrain_mine").count("never computes 'of_views'") == 1
    assert not (trainings / "stage1").exists()
    name = "encoder.module.layers.0.weight"
    change = load_file(trainings / "correlated/rgb.safetensors")[name] - load_file(given)[name]
    assert 0 < torch.max(change.abs()) < 1e-4

    given.touch()
    assert project.plan("pretrain_mine") == {}
    shutil.copy(project.folder / "theirs/stage1/rgb.safetensors", given)
    assert "other encoders" in project.run("--dry-run", "pretrain_mine")
    project.configure(with_keys(DOCUMENT, keys | {"recipes.r.network.features": 4}))
    assert "is a different network: network.features 8 (here 4)" in project.fail("--dry-run", "pretrain_mine")
