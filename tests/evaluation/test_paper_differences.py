"""The list of differences between an experiment and the paper's."""

from pathlib import Path
from typing import Any

import pytest

from cocon import plugins
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.evaluation.paper_differences import paper_differences, splits_seen_in_pretraining
from tests.plugins.conftest import temporary_plugins
from tests.workflow.conftest import shipped_with_few_shards, with_keys

RECIPE = "recipes.r18_128"
AUTHORS_BACKENDS = {f"{RECIPE}.extraction.{view}.backend": "detectron2" for view in ("mask", "pose")}
DOCUMENT = with_keys(shipped_with_few_shards(), AUTHORS_BACKENDS)


def changed(keys: dict[str, Any]) -> Config:
    return Config.model_validate(with_keys(DOCUMENT, keys))


@pytest.mark.parametrize("gpus", [1, 2, 4])
def test_the_bundled_recipes_are_the_papers_on_any_number_of_gpus(gpus: int) -> None:
    config = changed({"jobs.pretrain_stage1.gpus": gpus, "jobs.pretrain_stage2.gpus": gpus})
    for dataset in config.paper:
        assert paper_differences(config, dataset, {"ucf101": 13320, "kinetics400": 230_000}) == []


@pytest.mark.parametrize(
    ("key", "value", "paper"),
    [
        ("extraction.pose.backend", "mmpose", "detectron2"),
        ("extraction.flow.backend", "raft", "tvl1"),
        ("extraction.flow.reference_fps", 30.0, 0.0),
        ("extraction.mask.detectron2.score", 0.5, 0.8),
        ("clip.stride", 2, 3),
        ("network.views.flow.width", 32, 64),
        ("pretraining.stage1.epochs", 5, 100),
        ("pretraining.loss.cooperation", 1.0, 10.0),
        ("pretraining.schedule", "cosine", "plateau"),
        ("evaluation.finetune.dropout", 0.5, 0.7),
        ("evaluation.ensemble.pose", 3.0, 1.0),
    ],
)
def test_a_changed_key_of_the_recipe_is_one_line(key: str, value: Any, paper: Any) -> None:
    config = changed({f"{RECIPE}.{key}": value})
    assert paper_differences(config, "hmdb51", {}) == [f"{key}: {value} (paper: {paper})"]


@pytest.mark.parametrize(
    ("key", "value", "line"),
    [
        (
            f"{RECIPE}.pretraining.stage2.batch_size",
            16,
            "pretraining.stage2.global_batch_size: 16 (paper: 64)",
        ),
        ("jobs.pretrain_stage1.gpus", 8, "pretraining.stage1.global_batch_size: 128 (paper: 64)"),
        (f"{RECIPE}.evaluation.finetune.steps", 9, "evaluation.finetune.epochs: 9 steps (paper: 100)"),
        ("datasets.hmdb51.pretrain_on", "", "pretrain_on: hmdb51 (paper: ucf101)"),
        ("datasets.hmdb51.splits", ["1"], "splits: [1] (paper: [1, 2, 3])"),
        ("views", ["rgb", "flow"], "views: [flow, rgb] (paper: [flow, mask, pose, rgb])"),
    ],
)
def test_the_batch_and_the_data_count_too(key: str, value: Any, line: str) -> None:
    assert paper_differences(changed({key: value}), "hmdb51", {}) == [line]


@pytest.mark.parametrize("views", [["rgb", "flow", "mask", "pose", "edges"], ["rgb", "edges"], ["edges"]])
def test_a_plugins_view_is_a_difference_and_its_keys_have_no_value_in_the_paper(views: list[str]) -> None:
    keys = ("clip.crop.edges", "network.views.edges.width", "evaluation.ensemble.edges")
    with temporary_plugins():
        plugins.view("edges", backend="canny")(lambda frame: frame[..., 0])
        for own_keys in ({}, {f"{RECIPE}.{key}": 32 for key in keys if len(views) > 1}):
            lines = paper_differences(changed({"views": views, **own_keys}), "hmdb51", {})
            assert lines == [f"views: [{', '.join(sorted(views))}] (paper: [flow, mask, pose, rgb])"]


def test_a_subset_of_the_videos_is_a_difference() -> None:
    assert paper_differences(changed({}), "hmdb51", {"hmdb51": 928}) == [
        "videos of HMDB51: 928 (paper: 6,766)"
    ]


@pytest.mark.parametrize(
    ("pretrain_split", "seen"), [("1", "23"), ("all", "123"), ("each", ""), ("common", "")]
)
def test_splits_whose_test_videos_are_pretrained_on(pretrain_split: str, seen: str) -> None:
    config = changed({"datasets.ucf101.pretrain_split": pretrain_split})
    assert splits_seen_in_pretraining(config, "ucf101") == list(seen)
    assert splits_seen_in_pretraining(config, "hmdb51") == []


def test_the_miniature_differs_from_the_paper_only_in_size(repository: Path) -> None:
    config = load_config(repository / "config.yaml", repository / "config" / "miniature.yaml")
    assert (
        config.views_of("hmdb51").of_video
        == config.views_of("ucf101").of_video
        == ["rgb", "flow", "mask", "pose"]
    )
    keys = {line.partition(":")[0] for line in paper_differences(config, "hmdb51", {})}
    assert {key for key in keys if key.startswith(("pretraining.", "evaluation."))} == {
        "pretraining.stage1.epochs",
        "pretraining.stage2.epochs",
        "pretraining.stage1.global_batch_size",
        "pretraining.stage2.global_batch_size",
        "evaluation.finetune.epochs",
        "evaluation.finetune.dropout",
    }
    ucf101 = config.recipe_of("ucf101")
    assert ucf101.clip.stride * 25 / ucf101.extraction.fps == pytest.approx(3, abs=1e-3)
    assert (ucf101.clip.blocks, ucf101.clip.frames_per_block) == (8, 5)
