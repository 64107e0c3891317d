"""Settings that the targets of a run do not read are named, and no others."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.ignored import notices
from cocon.config.load import load_config, load_settings
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.config.unread import unread_files, unread_loss_keys


def config_with(repository: Path, changes: dict[str, Any]) -> Config:
    return load_settings(repository, changes=changes)


@pytest.mark.parametrize("name", ["light_backends.yaml", "detectron2_mmpose.yaml"])
def test_a_file_with_the_same_keys_for_several_recipes_is_read(repository: Path, name: str) -> None:
    file = repository / "config" / name
    config = load_config(repository / "config.yaml", file)
    assert list(unread_files(config, {name: as_snakemake_reads(file)}, ["hmdb51"])) == []


def test_weights_are_named_where_they_are_learned(repository: Path) -> None:
    weights = {"evaluation": {"ensemble": {"rgb": 90}}}
    config = config_with(repository, {"recipes": {"small": weights, "r18_128": weights}})
    (line,) = notices(config)
    assert line.startswith("recipes.small.evaluation.ensemble has no effect on linear")


def test_a_file_for_other_recipes_is_named(repository: Path) -> None:
    file = repository / "config/raft.yaml"
    config = load_config(repository / "config.yaml", file)
    given = {file.name: as_snakemake_reads(file)}
    assert list(unread_files(config, given, ["hmdb51"])) == []
    assert list(unread_files(config, given, ["hmdb51_small"])) == [
        "recipes.r18_128, recipes.r34_224 of raft.yaml: not read, since the target's recipe is small"
    ]


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"datasets": {"hmdb51": {"shards": 3}}}, "the target is for hmdb51_small"),
        ({"datasets": {"hmdb51": {"shards": 3}, "hmdb51_small": {"shards": 3}}}, ""),
        (
            {"views": ["rgb"], "recipes": {"small": {"extraction": {"flow": {}}}}},
            "flow is not among the views",
        ),
        ({"recipes": {"small": {"extraction": {"flow": {}}}}}, ""),
        ({"seed": 3}, ""),
        ({"seed": 3, "datasets": {"hmdb51": {"shards": 3}}}, "the target is for hmdb51_small"),
        (
            {"recipes": {"small": {"clip": {"stride": 2}}, "large": {"clip": {"blocks": 6}}}},
            "the target's recipe is small",
        ),
    ],
)
def test_other_data_sets_and_views_are_named(repository: Path, changes: dict[str, Any], line: str) -> None:
    lines = unread_files(config_with(repository, changes), {"--config": changes}, ["hmdb51_small"])
    assert [found.partition("since ")[2] for found in lines] == ([line] if line else [])


@pytest.mark.parametrize(
    ("pretrainings", "is_named"),
    [
        (["random", "cmc_sync"], True),
        (["cmc_sync", "cocon"], False),
        (["stage1"], False),
        (["random"], False),
    ],
)
def test_the_temperature_of_another_loss(repository: Path, pretrainings: list[str], is_named: bool) -> None:
    config = config_with(repository, {"recipes": {"small": {"pretraining": {"loss": {"temperature": 0.5}}}}})
    lines = list(unread_loss_keys(config, {"hmdb51_small": pretrainings}))
    assert len(lines) == is_named
    assert all("temperature is not read by cmc_sync" in line and "contrast_temp" in line for line in lines)


@pytest.mark.parametrize("file", ["paper.yaml", "ut_interaction.yaml"])
def test_nothing_is_said_of_the_shipped_losses(repository: Path, file: str) -> None:
    config = load_config(repository / "config.yaml", repository / "config" / file)
    trained = {name: config.recipe_of(name).evaluation.pretrainings for name in config.datasets}
    assert list(unread_loss_keys(config, trained)) == []
