"""What the sections make of their keys, and what must fit together between them."""

import pytest

from cocon.config.schema import Evaluation, FinetuneDpc, FirstStage, Pretraining
from cocon.evaluation.accuracy_table import ordered
from cocon.registry.pretrainings import main_of
from tests.config.written import VALID, load, problem

OTHER = "datasets: {other: {kind: demo, recipe: my, shards: 1}}"
LOW = "recipes: {low: {extraction: {rgb: {short_side: 100}}}}"


def test_views_that_a_table_by_view_does_not_name_have_their_defaults() -> None:
    crop = load(VALID, "recipes: {my: {clip: {crop: {pose: 48, rgb: 99}}}}").recipes["my"].clip.crop
    assert list(crop.items()) == [("rgb", 99), ("flow", 128), ("mask", 64), ("pose", 48)]


@pytest.mark.parametrize(
    ("of_all", "expected"),
    [(["rgb", "flow", "mask"], ["rgb", "flow"]), (["flow", "mask"], ["flow"]), (["mask"], ["mask"])],
)
def test_views_of_a_data_set_are_among_all_views_in_their_order(of_all: list, expected: list) -> None:
    config = load(VALID, OTHER, f"views: {of_all}", "datasets: {other: {views: [flow, rgb]}}")
    assert (config.views_of("demo").of_video, config.views_of("other").of_video) == (of_all, expected)


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("pretrain_on: demo", "datasets.other: its view mask is not pretrained on 'demo'"),
        ("pretrain_on: none", "datasets.other.pretrain_on: no dataset 'none'"),
        ("shards_of: none", "datasets.other.shards_of: no dataset 'none'"),
        ("shards_of: demo", "datasets.other.shards_of: 'demo' lacks the view mask"),
        ("shards_of: demo, kind: folder, videos: v", "'demo' must be of the kind folder"),
        (
            "shards_of: demo, validation_subjects: 3",
            "has a different validation_subjects, and so different videos",
        ),
    ],
)
def test_shards_and_encoders_of_others_must_fit(keys: str, expected: str) -> None:
    two = (VALID, OTHER, "datasets: {demo: {views: [flow, rgb]}}")
    assert expected in problem(*two, f"datasets: {{other: {{{keys}}}}}")
    load(
        *two, "datasets: {other: {shards_of: demo, pretrain_on: demo, views: flow, evaluate_on: validation}}"
    )


@pytest.mark.parametrize(("key", "expected"), [("each", "2"), ("1", "1"), ("common", "common")])
def test_what_the_encoders_of_a_split_are_pretrained_on(key: str, expected: str) -> None:
    dataset = load(VALID, f"datasets: {{demo: {{pretrain_split: {key}}}}}").datasets["demo"]
    assert dataset.pretrained_on("2") == expected


def test_crops_are_compared_with_the_shards_that_are_used() -> None:
    assert "frames of other" in problem(VALID, OTHER, LOW, "datasets: {other: {recipe: low}}")
    load(VALID, OTHER, LOW, "datasets: {other: {recipe: low, shards_of: demo}}")


def test_resized_crops_may_be_larger_than_the_frames() -> None:
    """In pretraining; an evaluation cuts crops out as they are."""
    resized = "recipes: {low: {pretraining: {augmentation: {resized_crop: [rgb]}, validation_fraction: 0}}}"
    files = [VALID, OTHER, LOW, resized, "datasets: {other: {recipe: low}}"]
    assert "frames of other" in problem(*files)
    files.append("datasets: {demo: {pretrain_on: other}}")
    load(*files)
    assert "frames of other" in problem(*files, "recipes: {low: {pretraining: {validation_fraction: 0.1}}}")


@pytest.mark.parametrize(
    "evaluated",
    ["    evaluation: {pretrainings: [cocon, nce]}", "ablations: {a: {dataset: demo, pretrainings: [nce]}}"],
)
def test_batches_hold_whole_videos(evaluated: str) -> None:
    odd = VALID + "    pretraining: {stage2: {batch_size: 5}}\n"
    load(odd + "ablations: {a: {dataset: demo}}")
    assert "my.pretraining.stage2.batch_size: nce compares 2 clips of each video" in problem(odd + evaluated)
    load(odd.replace("batch_size: 5", "batch_size: 6") + evaluated)


@pytest.mark.parametrize(
    "evaluated", ["    evaluation: {pretrainings: [cocon, cmc]}", "ablations: {a: {dataset: demo}}"]
)
def test_stages_of_one_sum_have_one_unit(evaluated: str) -> None:
    """Presets that have no stage 1 train for as long as both stages."""
    mixed = VALID + "    pretraining: {stage2: {steps: 400}}\n"
    load(mixed)
    assert "line 9: recipes.my.pretraining: cmc trains for as long as both" in problem(mixed + evaluated)
    load(mixed.replace("{stage2:", "{stage1: {steps: 700}, stage2:") + evaluated)


@pytest.mark.parametrize(
    ("stage", "epochs"),
    [({"steps": 40}, 2), ({"steps": 41}, 3), ({"epochs": 7}, 7), ({}, 100), ({"steps": None}, 100)],
)
def test_a_length_is_whole_epochs_and_is_dumped_as_it_was_given(stage: dict, epochs: int) -> None:
    section = FirstStage.model_validate(stage)
    assert section.whole_epochs(20) == epochs
    assert FirstStage.model_validate(section.model_dump()) == section
    given = {key: value for key, value in stage.items() if value} or {"epochs": 100}
    assert section.model_dump(include={"epochs", "steps"}) == given


def test_what_has_no_stage_1_has_the_epochs_of_both() -> None:
    pretraining = Pretraining.model_validate({"stage1": {"steps": 50}, "stage2": {"steps": 30}})
    lengths = [pretraining.whole_epochs("stage2", preset, 7) for preset in ("cocon", "cmc", "coclr")]
    assert lengths == [5, 5 + 8, 5 + 8]
    assert pretraining.whole_epochs("stage1", "cpc", 7) == 8


@pytest.mark.parametrize(
    ("listed", "chosen"), [("cocon, cmc", "cocon"), ("random, cmc_sync", "cmc_sync"), ("random", "cocon")]
)
def test_what_is_pretrained_and_exported_by_name(listed: str, chosen: str) -> None:
    assert Evaluation(pretrainings=listed).chosen == chosen


@pytest.mark.parametrize(
    ("listed", "main"),
    [("random, cmc_sync, cpc", "cmc_sync"), ("cmc_sync, cmc", "cmc_sync"), ("stage1, random", "stage1")],
)
def test_the_saved_model_has_the_pretraining_of_the_main_result(listed: str, main: str) -> None:
    evaluation = Evaluation(pretrainings=listed)
    assert evaluation.delivered == main
    assert main_of(ordered("pretraining", evaluation.pretrainings)) == main


def test_own_protocol_is_like_another_but_for_what_it_says() -> None:
    own = {"short": {"like": "finetune_dpc", "epochs": 30}, "near": {"like": "retrieval", "ranks": [1]}}
    evaluation = Evaluation(protocols=("linear", "short", "near"), own=own)
    assert [evaluation.kind(name) for name in evaluation.protocols] == ["linear", "finetune_dpc", "retrieval"]
    assert evaluation.section("short").model_dump(exclude={"like"}) == FinetuneDpc(epochs=30).model_dump()
    assert dict(evaluation.section("near")) == {"like": "retrieval", "ranks": (1,), "standardise": False}
    assert evaluation.section("linear") == evaluation.linear


def test_an_own_protocol_means_the_same_in_all_recipes() -> None:
    other = "  b: {evaluation: {own: {mine: {like: finetune}}}}"
    found = problem(f"{VALID}    evaluation: {{own: {{mine: {{like: linear}}}}}}\n{other}")
    assert "line 10: recipes.b.evaluation.own.mine is like finetune" in found
