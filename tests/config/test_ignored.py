"""Keys that are set and that nothing reads are named, and no others."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.ignored import ignored_keys
from cocon.config.keys_read import RUNNING
from cocon.config.load import load_config
from cocon.config.schema import Config, Jobs, Recipe, Section
from cocon.registry.pretrainings import PRESETS
from cocon.registry.views import VIEWS
from cocon.workflow.project import Project
from cocon.workflow.stages import ablations, evaluation
from tests.workflow.conftest import DEMO, document_with, with_keys
from tests.workflow.test_changes import RECIPE_KEYS, depends

#: every protocol is used, so that none of their sections is idle
PROTOCOLS = ["linear", "retrieval", "finetune", "linear_sgd"]
BASE = document_with({"evaluation": {"protocols": PROTOCOLS}}, datasets={"mine": DEMO})


def ignored(keys: dict[str, Any], base: dict[str, Any] = BASE) -> list[str]:
    return list(ignored_keys(Config.model_validate(with_keys(base, keys))))


#: by section of a recipe: keys that are set, and why some of them are not read
CASES = {
    "pretraining": [
        ({"schedule": "step", "milestones": [0.5]}, {}),
        (
            {"schedule": "cosine", "plateau_patience": 3, "milestones": [0.5]},
            {"milestones": "schedule is cosine", "plateau_patience": "schedule is cosine"},
        ),
        (
            {"schedule": "constant", "minimum_learning_rate": 0},
            {"minimum_learning_rate": "schedule is constant"},
        ),
        (
            {"validation_fraction": 0, "plateau_factor": 0.5, "schedule": "plateau"},
            {
                "schedule": "validation_fraction is 0, so the learning rate stays the same",
                "plateau_factor": "validation_fraction is 0",
            },
        ),
        ({"best_by": "probe"}, {"best_by": "result is last"}),
        ({"result": "best", "best_every": 3}, {"best_every": "best_by is validation_loss"}),
        ({"loss": {"sim": "infonce", "margin": 0.5}}, {"loss.margin": "sim is infonce"}),
        ({"sync_batch_norm": True}, {"sync_batch_norm": "one process trains (jobs: gpus, nodes)"}),
        (
            {"augmentation": {"crop_area": [0.5, 1], "shared_crop": True, "crop_candidates": 2}},
            {
                "augmentation.crop_area": "resized_crop is empty",
                "augmentation.crop_candidates": "shared_crop is true",
            },
        ),
    ],
    "extraction": [
        ({"flow": {"tvl1": {"preset": "fast"}}}, {}),
        (
            {"flow": {"backend": "dis", "tvl1": {"scales": 3}, "dis": {"preset": "fast"}}},
            {"flow.tvl1": "backend is dis"},
        ),
        (
            {"pose": {"one_euro": {"beta": 3}}, "mask": {"torchvision": {"score": 0.5}}},
            {"mask.torchvision": "backend is selfie", "pose.one_euro": "smoothing is none"},
        ),
    ],
    "evaluation": [
        ({}, {}),
        ({"finetune": {"refit": True}}, {"finetune.refit": "head is context"}),
        ({"learn_direction": True}, {"learn_direction": "clip.pooling is plain, which mirrors nothing"}),
        ({"learn_direction": True, "skeleton": True}, {}),
        ({"finetune_probe": {"optimiser": "muon", "learning_rate": 5e-3, "refit": True}}, {}),  # of small
        ({"finetune_probe": {"refit": True}}, {"finetune_probe": "it is not among the protocols"}),
        ({"finetune": {"optimiser": "sgd", "momentum": 0.5}}, {}),
        (
            {"finetune": {"momentum": 0.5, "schedule": "cosine", "milestones": [0.5]}},
            {"finetune.milestones": "schedule is cosine", "finetune.momentum": "optimiser is adam"},
        ),
        (
            {"finetune_dpc": {"epochs": 3}, "own": {"mine": {"like": "linear"}}},
            {"finetune_dpc": "it is not among the protocols", "own.mine": "it is not among the protocols"},
        ),
        (
            {"protocols": ["linear"], "finetune_pretrainings": ["cocon"]},
            {"finetune_pretrainings": "no protocol trains on frames"},
        ),
        (
            {"protocols": ["finetune"], "pretrainings": ["cocon"]},
            {"pretrainings": "all protocols train on frames"},
        ),
        (
            {"protocols": ["linear", "mine"], "own": {"mine": {"like": "finetune", "momentum": 0.1}}},
            {"own.mine.momentum": "optimiser is adam"},
        ),
    ],
}


@pytest.mark.parametrize(("section", "keys", "reasons"), [(s, *case) for s in CASES for case in CASES[s]])
def test_a_key_that_nothing_reads_is_named_with_the_reason(section: str, keys: Any, reasons: Any) -> None:
    place = f"recipes.r.{section}"
    assert ignored({place: keys}) == [f"{place}.{key} is not read: {why}" for key, why in reasons.items()]


def test_ablations_and_the_paper_s_table_read_protocols() -> None:
    recipe = {"r": {"evaluation": {"protocols": ["linear"], "finetune": {"epochs": 3}}}}
    base: dict[str, Any] = {"datasets": {"demo": DEMO}, "recipes": recipe}
    assert len(ignored({}, base)) == 1
    assert ignored({"paper": ["demo"]}, base) == []
    ablation = {"dataset": "demo", "protocols": ["finetune"]}
    assert ignored({"ablations": {"a": ablation}}, base) == []
    assert len(ignored({"ablations": {"a": ablation | {"protocols": ["linear"]}}}, base)) == 1


def test_processes_share_their_statistics_where_there_are_several() -> None:
    recipes = {"r": {"pretraining": {"sync_batch_norm": True}}}
    assert ignored({"recipes": recipes, "jobs": {"pretrain_stage2": {"gpus": 2}}}) == []


def test_encoders_of_another_data_set_are_pretrained_by_its_recipe() -> None:
    other = {**DEMO, "recipe": "other", "pretrain_on": "mine", "pretrain_split": "2"}
    recipes = {"other": {"pretraining": {"stage1": {"epochs": 3}}}}
    assert ignored({"datasets": {"other": other}, "recipes": recipes}) == [
        "datasets.other.pretrain_split is not read: pretrain_on is mine",
        "recipes.other.pretraining is not read: all its datasets have pretrain_on",
    ]
    assert ignored({"datasets": {"other": DEMO | {"recipe": "other"}}, "recipes": recipes}) == []


def test_settings_of_published_models_need_one() -> None:
    keys = {"recipes.r.extraction.published.precision": "float32"}
    assert ignored(keys) == [
        "recipes.r.extraction.published is not read: none of its datasets has published_models"
    ]
    assert ignored(keys | {"datasets.mine.published_models": ["xclip"]}) == []


def test_a_probe_that_is_off_measures_no_videos() -> None:
    assert ignored({"jobs": {"pretrain_stage1": {"probe_videos": 50, "probe_every": 0}}}) == [
        "jobs.pretrain_stage1.probe_videos is not read: probe_every is 0"
    ]
    assert ignored({"jobs": {"pretrain_stage1": {"probe_videos": 50, "probe_every": 2}}}) == []


def documents(keys: dict[str, Any]) -> list[Any]:
    """All that results depend on, with every preset and one process."""
    document = with_keys(BASE, keys)
    where = (Project(Config.model_validate(document)), "mine", "", "cocon")
    more = [evaluation.finetune(*where, view, "linear_sgd", "1") for view in VIEWS]
    return [*depends(document, PRESETS), *(job.depends for job in [*more, ablations.relations(*where, "1")])]


@pytest.mark.thorough
def test_named_keys_change_nothing_and_others_change_something() -> None:
    """Every key of a recipe in turn, with another value: what is named is what no result depends on."""
    before = documents({})
    wrong, named = [], set()
    for path, value in RECIPE_KEYS.items():
        moved = path.rpartition(".")[2] in {*RUNNING, "max_failed_fraction"}  # they say how something runs
        # The paper's recipes hold the only other value of `padding` ready for every backend.
        if moved or path.endswith("mmpose.padding") or path in ("evaluation.protocols", "evaluation.own"):
            continue
        keys = {f"recipes.r.{path}": value}
        lines, same = ignored(keys), documents(keys) == before
        if lines and not same:
            wrong.append(f"{path} is read, in spite of: {lines}")
        if same and not lines:
            wrong.append(f"{path} is not read, and nothing says so")
        named |= {path} if lines else set()
    assert wrong == []
    assert {"pretraining.milestones", "extraction.flow.dis.preset", "evaluation.finetune.momentum"} <= named


def sections(section: Section) -> list[Section]:
    inner = [part for _, value in section if isinstance(value, Section) for part in sections(value)]
    return [section, *inner]


def test_sections_name_keys_that_they_have() -> None:
    found = [*sections(Recipe()), *sections(Jobs())]
    assert len(found) > 30
    for section in found:
        assert set(section.idle) <= set(type(section).model_fields), section


def test_nothing_is_said_of_the_shipped_configuration(repository: Path) -> None:
    for name in ("config.yaml", "config/ut_interaction.yaml"):
        assert list(ignored_keys(load_config(repository / "config.yaml", repository / name))) == []


def test_given_encoders_are_not_passed_over_for_those_of_another_dataset() -> None:
    keys = {"datasets.other": DEMO | {"encoders": "theirs"}}
    assert ignored(keys) == []
    with pytest.raises(ValueError, match="takes the encoders of mine, so give the key to mine"):
        ignored(keys | {"datasets.other.pretrain_on": "mine"})


def test_none_is_not_the_name_of_a_pretrained_model() -> None:
    config = Config.model_validate(with_keys(BASE, {"datasets.mine.published_models": "none"}))
    assert config.datasets["mine"].published_models == ()
