"""`cocon plan` counts the long jobs that Snakemake would run."""

import contextlib
from collections import Counter
from dataclasses import replace
from itertools import chain

import pytest

from cocon.config.load import load_config
from cocon.planning.amount import roles_of
from tests.planning.test_stages import plan
from tests.workflow.conftest import DEMO, FEW_VIDEOS, VIEWS, document_with, write_table

LONG = {
    *("extract", "extract_persons", "pretrain_stage1", "pretrain_stage2"),
    *("features", "evaluate_features", "finetune"),
}
OWN = {"protocols": ["linear_sgd", "mine", "finetune_coclr"], "own": {"mine": {"like": "linear"}}}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("views", "keys", "evaluation"),
    [
        (list(VIEWS), {}, {}),
        (["rgb"], {}, {"protocols": ["finetune", "linear"], "finetune_pretrainings": ["cpc"]}),
        (["rgb", "flow"], {}, OWN),
        (["rgb", "pose"], {"published_models": ["xclip"]}, {"skeleton": True}),
        (["rgb", "flow"], {"folds": 3}, {}),
        (["rgb", "flow"], {"folds": 3, "pretrain_split": "all"}, {"protocols": ["finetune"]}),
        (
            ["rgb", "flow"],
            {"folds": 2, "splits": ["2"]},
            {"pretrainings": ["random"], "protocols": ["linear"]},
        ),
    ],
)
def test_as_many_jobs_as_the_workflow_has(two_videos, views: list[str], keys, evaluation) -> None:
    if "folds" in keys:
        write_table(two_videos.folder, [f"{name},x" for name in "abcdef"], "label")
    recipe = FEW_VIDEOS | {"evaluation": evaluation}
    two_videos.configure(document_with(recipe, {"shards": 3, **keys}, views=views))
    compare(two_videos, "mine")


def test_as_many_jobs_for_the_validation_people_of_a_demo(workflow) -> None:
    demo = DEMO | {"shards": 2, "root": "d", "validation_subjects": 2}
    chosen = demo | {"shards_of": "large", "pretrain_on": "large", "evaluate_on": "validation"}
    recipe = {"evaluation": {"protocols": ["linear"]}}
    workflow.configure(document_with(recipe, views=["rgb", "flow"], datasets={"large": demo, "mine": chosen}))
    # What belongs to the other data set is there, as its own plan counts it.
    compare(workflow, "mine", "large")


def compare(workflow, *datasets: str) -> None:
    """The jobs that ``cocon plan`` counts are Snakemake's, without rules whose jobs take seconds."""
    config = load_config(workflow.folder / "config.yaml")
    costs = replace(plan(config).measured, frames=240)  # most videos are shorter than a clip
    found: Counter[str] = Counter()
    for name in datasets:
        with contextlib.chdir(workflow.folder):
            roles, _ = roles_of(name, config.datasets[name])
        for jobs in chain(*replace(plan(config), dataset=name, roles=roles, measured=costs).stages()):
            found["extract_persons" if jobs.row == "extract pose mask" else jobs.row.split()[0]] += jobs.count
    planned = workflow.plan(*(f"eval_{name}" for name in datasets))
    assert found == {rule: count for rule, count in planned.items() if rule in LONG}
