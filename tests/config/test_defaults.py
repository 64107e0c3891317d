"""Changed defaults: a project keeps those of the release that it was made with."""

import json
from pathlib import Path
from typing import Any

import pytest

from cocon.config.defaults import FORMER, defaults_of, keep_release, recipe_of_release
from tests.config.written import load, write

MINE = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos", "table": "table.csv"}
SCORES = ("extraction.mask.selfie.movenet.score", "extraction.pose.movenet.score")
COOPERATION = "pretraining.loss.cooperation"
SYNC, CMC = ["random", "cmc_sync"], ["random", "cmc"]
#: of the recipe small, in 0.2.0, 0.3.0, 0.4.0 and 0.5.0
SMALL = {
    "extraction.fps": (0, 10, 10, 10),
    "extraction.rgb.codec": ("dct", "jpeg", "jpeg", "jpeg"),
    "clip.stride": (3, 1, 1, 1),
    COOPERATION: (10, 1, 1, 1),
    "pretraining.loss.earned": (0, 0, 20, 20),
    "pretraining.optimiser": ("adam", "adam", "muon", "muon"),
    "pretraining.stage2.steps": (500, 500, 350, 350),
    "evaluation.ensemble_views": ("all", "best", "best", "weighted"),
    "evaluation.pretrainings": (SYNC, CMC, SYNC, SYNC),
    **dict.fromkeys(SCORES, (0.2, 0.08, 0.08, 0.08)),
}
DEMO = SMALL | {
    "extraction.fps": (0, 10, 10, 5),
    "clip.blocks": (8, 8, 8, 4),
    "pretraining.stage2.steps": (500, 500, 350, 200),
}
LARGE = {key: SMALL[key] for key in (COOPERATION, "evaluation.ensemble_views", *SCORES)}
LARGE["evaluation.pretrainings"] = (SYNC, CMC, CMC, CMC)


@pytest.fixture
def shipped(repository: Path) -> str:
    return (repository / "config.yaml").read_text()


def kept(dataset: str, *texts: str, **keys: str) -> dict[str, Any]:
    """The recipe of a data set with these keys, in files that have a data set ``old`` of 0.2.0, too."""
    write("results/old/manifest.csv", "id,path,label,group,size,modified,split_1\n")  # as that wrote it
    datasets = json.dumps({"datasets": {"old": MINE, dataset: MINE | keys}})
    return defaults_of(load(*texts, datasets).recipe_of(dataset))


@pytest.mark.parametrize(("recipe", "expected"), [("small", SMALL), ("demo", DEMO), ("large", LARGE)])
def test_projects_keep_their_recipe(shipped: str, recipe: str, expected: dict) -> None:
    keep_release(Path("results/later"), "0.3.0")
    keep_release(Path("results/later"))  # as every run does
    keep_release(Path("results/recent"), "0.4.0")
    found = [kept(name, shipped, recipe=recipe) for name in ("old", "later", "recent", "new")]
    assert {key: tuple(each[key] for each in found) for key in expected} == expected


@pytest.mark.parametrize(("release", "score"), [("0.1.0", 0.2), ("0.2.0", 0.2), ("0.3.0", 0.08)])
def test_a_default_of_all_recipes_is_kept_where_it_is_not_set(release: str, score: float) -> None:
    assert [defaults_of(recipe_of_release(release))[key] for key in SCORES] == [score, score]
    keep_release(Path("results/mine"), release)
    found = kept("mine", "recipes: {small: {extraction: {pose: {movenet: {score: 0.5}}}}}")
    assert [found[key] for key in SCORES] == [score, 0.5]


def test_former_defaults_stand_in_the_order_of_their_releases() -> None:
    """Of a default that changed twice, a project would else get the later one."""
    releases = [tuple(map(int, former.until.split("."))) for former in FORMER]
    assert releases == sorted(releases)


def test_what_a_user_set_counts_though_it_is_the_default_of_today(shipped: str) -> None:
    own = "recipes: {small: {pretraining: {loss: {cooperation: 1}}}}"
    assert kept("old", shipped, own)[COOPERATION] == kept("old", own)[COOPERATION] == 1


def test_a_value_behind_an_older_mark_is_the_users(shipped: str) -> None:
    """Also where it equals a later default, here that of the recipe demo."""
    keep_release(Path("results/recent"), "0.4.0")
    edited = shipped.replace("fps: 10 ", "fps: 5 ")
    assert kept("old", edited)["extraction.fps"] == kept("recent", edited)["extraction.fps"] == 5


def test_a_recipe_that_is_made_of_ours_keeps_its_values(shipped: str) -> None:
    assert kept("old", shipped + "  own: {<<: *small}", recipe="own")[COOPERATION] == 10


@pytest.mark.parametrize("link", ["shards_of", "pretrain_on"])
def test_a_new_data_set_follows_what_it_reads(shipped: str, link: str) -> None:
    assert kept("new", shipped, **{link: "old"})[COOPERATION] == 10
