"""Real runs of a recipe with CPC and a fine-tuning, and of another recipe on its shards."""

import json
from typing import Any

import pytest

from cocon.config import merged
from cocon.evaluation.ending import read_ending
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import Workflow, jobs_in, with_keys

EVALUATION = {
    "pretrainings": ["cpc", "cocon"],
    "protocols": ["linear", "finetune"],
    "finetune_pretrainings": ["cocon"],
    "finetune": {"epochs": 2, "batch_size": 4},
}
BETTER = {
    "pretraining": {"optimiser": "muon"},
    "evaluation": {"pretrainings": ["cmc_sync"], "protocols": ["linear"]},
}


def prepared(workflow: Workflow) -> dict[str, Any]:
    """Write clips of which four are for validation, and return the settings."""
    dataset = own_videos(workflow.folder) | {"shards": 1}
    table = workflow.folder / "table.csv"
    table.write_text(table.read_text().replace(",test", ",validation", 4))
    datasets = {"mine": dataset, "better": {"kind": "folder", "based_on": "mine", "recipe": "better"}}
    recipes = {"tiny": merged(RECIPE, {"evaluation": EVALUATION}), "better": BETTER}
    return {"views": ["rgb", "flow"], "datasets": datasets, "recipes": recipes}


@pytest.mark.thorough
def test_comparisons_and_other_tests_train_nothing_again(workflow: Workflow) -> None:
    document = prepared(workflow)
    results = workflow.folder / "results"
    workflow.configure(with_keys(document, {"datasets.mine.evaluate_on": "validation"}))
    together = workflow.plan("eval_mine", "eval_better")
    assert (together["extract"], together["summary"]) == (2, 2)

    workflow.run("eval_better")
    assert "Beside" not in read_ending(results / "better").tables
    assert not (results / "mine" / "pretrain").exists()

    workflow.run("eval_mine")
    assert "Beside cpc" in read_ending(results / "mine").tables
    log = results / "mine/evaluation/cocon/rgb/finetune_split1.log.jsonl"
    rows = [json.loads(line) for line in log.read_text().splitlines()]
    assert [4 * row["validation/accuracy"] % 1 for row in rows] == [0, 0], "the four validation clips"
    assert "Fine-tuning: cocon" in (results / "mine" / "report.html").read_text()

    said = workflow.run("eval_better")
    assert jobs_in(said) == {"summary": 1, "page": 1, "eval_better": 1}
    assert "Beside eval_mine, another recipe on the same frames" in read_ending(results / "better").tables
    assert "Beside eval_mine" in (results / "better" / "report.html").read_text()
    assert workflow.plan("eval_mine", "eval_better") == {}

    workflow.configure(with_keys(document, {"recipes.tiny.pretraining.stage2.epochs": 2}))
    assert "finetune" not in workflow.plan("eval_better"), "the other run is not brought up to date"

    workflow.configure(document)
    metrics = results / "mine/evaluation/cocon/rgb/finetune_split1.json"
    planned = jobs_in(workflow.run(str(metrics.relative_to(workflow.folder))))
    assert planned == {"index": 1, "evaluate_finetuned": 1}
    assert json.loads(metrics.read_text())["n"] == 6
    assert "finetune" not in workflow.plan("eval_mine")

    # With the new manifest, the training still follows its encoder, its labels and the command line.
    assert workflow.plan("eval_mine", "--forcerun", "pretrain_stage2")["finetune"] == 2
    assert workflow.plan("eval_mine", "--forcerun", "extract")["finetune"] == 2
    table = workflow.folder / "table.csv"
    table.write_text(table.read_text().replace("left,train", "right,train", 1))
    said = workflow.run("-n", "eval_mine")
    assert jobs_in(said)["finetune"] == 2
    assert "evaluation (finetune) of mine: other training videos or labels" in said
