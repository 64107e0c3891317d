"""The figure of an ablation: which logs it is made from, and when it is made."""

from typing import Any

import pytest

from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.text.brace_paths import expanded
from cocon.workflow.project import Project
from cocon.workflow.stages import ablations
from tests.workflow.conftest import DEMO, MINE, REPOSITORY, Workflow, document_with, jobs_in, with_keys

FEW = {"dataset": "demo", "seeds": 2, "pretrainings": ["random", "cmc", "cpc"], "protocols": ["linear"]}
DOCUMENT = document_with(
    views=["rgb", "flow"],
    jobs={"pretrain_stage2": {"probe_every": 5}},
    datasets={"demo": DEMO | {"frames": 20}},
    ablations={"few": FEW},
)
PICTURE = "results/demo/ablation_few.svg"


def logs(keys: dict[str, Any], splits: list[str]) -> set[str]:
    """With these keys changed, where data sets have these splits and good labels."""
    project = Project(Config.model_validate(with_keys(DOCUMENT, keys)))
    project.lists.check_labels = lambda dataset: None
    project.lists.compared_splits = lambda ablation: tuple(splits)
    found = ablations.curves(project, project.config.ablations["few"].dataset, "few").inputs["logs"]
    assert len(found) == len(set(found)), "a log twice"
    return set(found)


def in_both(folder: str, *names: str) -> set[str]:
    """Logs of both seeds."""
    return {f"results/{folder.format(seed)}pretrain/{name}" for seed in ("", "seed1/") for name in names}


STAGE1 = ("stage1/rgb.log.jsonl", "stage1/flow.log.jsonl")


def test_the_logs_of_all_seeds_and_of_the_stage_1_that_is_gone_on_from() -> None:
    together = ("cmc/log.jsonl", "cpc/log.jsonl")
    assert logs({}, ["1"]) == in_both("demo/{}", *together, *STAGE1)
    cmc = {"ablations.few.pretrainings": ["random", "cmc"]}
    assert logs(cmc, ["1"]) == in_both("demo/{}", "cmc/log.jsonl")
    assert logs({"ablations.few.pretrainings": ["stage1"]}, ["1"]) == in_both("demo/{}", *STAGE1)


def test_splits_with_encoders_of_their_own_have_logs_of_their_own() -> None:
    keys = {"datasets.mine": MINE, "ablations.few.dataset": "mine"}
    names = ("cmc/log.jsonl", "cpc/log.jsonl", *STAGE1)
    assert logs(keys, ["1", "2"]) == in_both("mine/{}", *names) | in_both("mine/{}split2/", *names)
    assert logs(keys | {"datasets.mine.pretrain_split": "all"}, ["1", "2"]) == in_both("mine/{}", *names)


def test_encoders_of_another_data_set_have_their_logs_there() -> None:
    keys = {"datasets.other": DEMO | {"frames": 20, "pretrain_on": "demo"}, "ablations.few.dataset": "other"}
    assert logs(keys, ["1"]) == logs({}, ["1"])


@pytest.mark.parametrize(
    ("keys", "drawn"),
    [
        ({}, True),
        ({"jobs.pretrain_stage2.probe_every": 0}, False),
        ({"jobs.pretrain_stage2.probe_every": 0, "jobs.pretrain_stage1.probe_every": 5}, False),
        ({"ablations.few.pretrainings": ["random"]}, False),
    ],
)
def test_there_is_a_figure_where_trainings_are_measured(keys: dict[str, Any], drawn: bool) -> None:
    assert ("few" in ablations.with_curves(Config.model_validate(with_keys(DOCUMENT, keys)))) == drawn


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Workflow:
    """Finished, with its figure."""
    project = Workflow(tmp_path_factory.mktemp("project"))
    project.configure(DOCUMENT)
    project.finish("ablation_few")
    return project


@pytest.mark.parametrize(
    ("path", "value", "planned"),
    [
        ("jobs.pretrain_stage2.probe_every", 7, {}),
        ("jobs.pretrain_stage2.probe_every", 0, {}),
        ("recipes.r.evaluation.linear.max_iterations", 9, {"compare": 1}),
        (
            "recipes.r.pretraining.stage2.learning_rate",
            0.5,
            {"pretrain_stage2": 4, "curves": 1, "compare": 1},
        ),
    ],
)
@pytest.mark.thorough
def test_what_draws_the_figure_again(project: Workflow, path: str, value: Any, planned: Any) -> None:
    project.configure(with_keys(DOCUMENT, {path: value}))
    plan = project.plan("ablation_few")
    of_interest = ("pretrain_stage1", "pretrain_stage2", "curves", "compare")
    assert {rule: plan[rule] for rule in of_interest if rule in plan} == planned


@pytest.mark.parametrize(
    ("keys", "figures"),
    [
        ({"jobs.pretrain_stage2.probe_every": 0}, ["training"]),
        ({"ablations.few.pretrainings": ["random"]}, []),
        ({"ablations.few.sweep": {"labels": [1, "all"]}}, ["training", "linear"]),
        ({"ablations.few.sweep": {"pretraining.loss.margin": ["1e-1", 0.5]}}, ["training", "linear"]),
        ({"ablations.few.sweep": {"pretraining.loss.centred": [False, True]}}, ["training"]),
    ],
)
def test_trainings_and_swept_numbers_are_drawn(keys: dict[str, Any], figures: list[str]) -> None:
    assert ablations.figures_of(Config.model_validate(with_keys(DOCUMENT, keys)), "few") == figures


@pytest.mark.thorough
def test_of_trainings_that_are_there_only_the_figure_is_made(project: Workflow) -> None:
    """As when probe_every is set after the trainings."""
    project.configure(DOCUMENT)
    project.lose(project.folder / PICTURE)
    shown = project.shown("ablation_few")
    assert jobs_in(shown) == {"curves": 1, "ablation_few": 1}
    given = shown.split("cocon curves --logs ")[1].split(" --output ")[0]
    assert "results/demo/seed1/pretrain/{cmc,cpc}/log.jsonl" in given
    assert set(expanded(given.replace("'", "").split())) == logs({}, ["1"])


def test_the_stored_recipe_is_that_of_the_tested_data_set() -> None:
    config = load_config(REPOSITORY / "config.yaml", REPOSITORY / "config/miniature.yaml")
    stored = ablations._settings(config, "hmdb51_improved")["recipes"]["improved"]
    tested, source = map(config.recipe_of, ("hmdb51_improved", "ucf101_improved"))
    assert stored["clip"]["stride"] == tested.clip.stride != source.clip.stride
