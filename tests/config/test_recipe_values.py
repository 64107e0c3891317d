"""Recipes that come with the program changed: earlier projects keep what they were made with."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cocon.config.defaults import keep_release
from cocon.config.load import load_config


@pytest.mark.parametrize("recipe", ["small", "demo", "large"])
def test_earlier_projects_keep_their_loss_and_ensembles(
    recipe: str, repository: Path, tmp_path: Path
) -> None:
    table = tmp_path / "results" / "old" / "manifest.csv"
    table.parent.mkdir(parents=True)
    table.write_text("id,path,label,group,size,modified,split_1\n")  # as 0.2.0 wrote it
    datasets = {
        name: {"kind": "folder", "recipe": recipe, "shards": 1, "videos": "v", "table": "t.csv"}
        for name in ("old", "new")
    }
    mine = tmp_path / "mine.yaml"
    mine.write_text(json.dumps({"results": str(tmp_path / "results"), "datasets": datasets}))
    config = load_config(repository / "config.yaml", mine)
    old, new = (config.recipe_of(name) for name in datasets)
    assert (old.evaluation.ensemble_views, new.evaluation.ensemble_views) == ("all", "best")
    assert (old.pretraining.loss.cooperation, new.pretraining.loss.cooperation) == (10, 1)
    if recipe != "large":
        stored = [(each.extraction.fps, each.extraction.rgb.codec, each.clip.stride) for each in (old, new)]
        assert stored == [(0, "dct", 3), (10, "jpeg", 1)]
    found = [recipe.evaluation.pretrainings for recipe in (old, new)]
    assert found == [("random", "cmc_sync"), ("random", "cmc")]


def cooperation(folder: Path, below: str, recipe: str = "small", own: str = "", **link: str) -> float:
    """λ of a data set of 0.2.0, or of a new one with a link to it, by the text of two files."""
    keep_release(folder / "old", "0.2.0")
    old = {"kind": "folder", "recipe": recipe, "shards": 1, "videos": "v", "table": "t.csv"}
    (folder / "config.yaml").write_text(below)
    datasets = json.dumps({"old": old, "new": old | link})
    (folder / "mine.yaml").write_text(f"results: {folder}\ndatasets: {datasets}\n{own}")
    config = load_config(folder / "config.yaml", folder / "mine.yaml")
    return config.recipe_of("new" if link else "old").pretraining.loss.cooperation


def test_what_a_user_set_counts_though_it_is_the_default_of_today(repository: Path, tmp_path: Path) -> None:
    own = "recipes: {small: {pretraining: {loss: {cooperation: 1}}}}"
    assert cooperation(tmp_path, (repository / "config.yaml").read_text(), own=own) == 1
    assert cooperation(tmp_path, own) == 1


def test_a_recipe_that_is_made_of_ours_keeps_its_values(repository: Path, tmp_path: Path) -> None:
    assert (
        cooperation(tmp_path, (repository / "config.yaml").read_text() + "  own: {<<: *small}", "own") == 10
    )


@pytest.mark.parametrize("link", ["shards_of", "pretrain_on"])
def test_a_new_data_set_follows_what_it_reads(repository: Path, tmp_path: Path, link: str) -> None:
    assert cooperation(tmp_path, (repository / "config.yaml").read_text(), **{link: "old"}) == 10
