"""Changed defaults: a project keeps those of the release that it was made with."""

import json
from pathlib import Path

import pytest

from cocon.config.defaults import keep_release, recipe_of_release, with_kept_defaults
from cocon.config.load import load_config
from cocon.config.schema import Config, Recipe

MINE = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "videos", "table": "table.csv"}


def scores(recipe: Recipe) -> tuple[float, float]:
    """From which score on persons count, in the views mask and pose."""
    return recipe.extraction.mask.selfie.movenet.score, recipe.extraction.pose.movenet.score


@pytest.mark.parametrize(
    ("release", "expected"), [("0.1.0", (0.2, 0.2)), ("0.2.0", (0.2, 0.2)), ("0.3.0", (0.08, 0.08))]
)
def test_persons_keep_their_score(tmp_path: Path, release: str, expected: tuple[float, float]) -> None:
    assert scores(recipe_of_release(release)) == expected
    keep_release(tmp_path / "mine", release)
    for set_by_user, found in (({}, expected), ({"score": 0.5}, (expected[0], 0.5))):
        recipe = {"extraction": {"pose": {"movenet": {"frame_long_side": 192, **set_by_user}}}}
        config = Config.model_validate(
            {"results": str(tmp_path), "datasets": {"mine": MINE}, "recipes": {"r": recipe}}
        )
        assert scores(with_kept_defaults(config).recipe_of("mine")) == found


@pytest.mark.parametrize("recipe", ["small", "demo", "large"])
def test_earlier_projects_keep_their_loss_and_ensembles(
    recipe: str, repository: Path, tmp_path: Path
) -> None:
    table = tmp_path / "results" / "old" / "manifest.csv"
    table.parent.mkdir(parents=True)
    table.write_text("id,path,label,group,size,modified,split_1\n")  # as 0.2.0 wrote it
    datasets = dict.fromkeys(("old", "new"), MINE | {"recipe": recipe})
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
    assert found == [("random", "cmc_sync"), ("random", "cmc" if recipe == "large" else "cmc_sync")]


@pytest.mark.parametrize("recipe", ["small", "demo"])
@pytest.mark.parametrize(
    ("release", "expected"),
    [
        ("0.2.0", ("cmc_sync", 0, "adam", 500)),
        ("0.3.0", ("cmc", 0, "adam", 500)),
        ("0.4.0", ("cmc_sync", 20, "muon", 350)),
    ],
)
def test_projects_keep_their_training(
    repository: Path, tmp_path: Path, recipe: str, release: str, expected: tuple
) -> None:
    keep_release(tmp_path / "mine", release)
    mine = tmp_path / "mine.yaml"
    mine.write_text(json.dumps({"results": str(tmp_path), "datasets": {"mine": MINE | {"recipe": recipe}}}))
    kept = load_config(repository / "config.yaml", mine).recipe_of("mine")
    training = kept.pretraining
    assert (
        kept.evaluation.chosen,
        training.loss.earned,
        training.optimiser,
        training.stage2.steps,
    ) == expected


def cooperation(folder: Path, below: str, recipe: str = "small", own: str = "", **link: str) -> float:
    """λ of a data set of 0.2.0, or of a new one with a link to it, by the text of two files."""
    keep_release(folder / "old", "0.2.0")
    old = MINE | {"recipe": recipe}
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
