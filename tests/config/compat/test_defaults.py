"""Changed defaults: a project keeps those of the release that it was made with."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config import PROGRAM, flat
from cocon.config.compat.defaults import frozen_recipes, kept_keys, recipe_of_release, unrecorded
from cocon.config.compat.releases import keep_release
from cocon.config.keys_read import defaults_of
from cocon.errors import ConfigError
from cocon.versions import __version__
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


TODAY, MARKED = (PROGRAM / "config.yaml").read_text(), Path(__file__).with_name("marked.yaml").read_text()


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=[TODAY, MARKED], ids=["today", "marked"])
def shipped(request: pytest.FixtureRequest) -> str:
    """A copy of config.yaml."""
    return request.param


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


def test_large_has_our_loss_in_new_projects_unless_the_recipe_is_a_users_copy(shipped: str) -> None:
    keep_release(Path("results/later"), "0.3.0")
    keep_release(Path("results/recent"), "0.4.0")
    recipes = [kept(name, shipped, recipe="large") for name in ("old", "later", "recent", "new")]
    of_new_project = SYNC if shipped == TODAY else CMC
    assert [recipe["evaluation.pretrainings"] for recipe in recipes] == [SYNC, CMC, CMC, of_new_project]


@pytest.mark.parametrize(("release", "score"), [("0.1.0", 0.2), ("0.2.0", 0.2), ("0.3.0", 0.08)])
def test_a_default_of_all_recipes_is_kept_where_it_is_not_set(release: str, score: float) -> None:
    assert [defaults_of(recipe_of_release(release))[key] for key in SCORES] == [score, score]
    keep_release(Path("results/mine"), release)
    found = kept("mine", "recipes: {small: {extraction: {pose: {movenet: {score: 0.5}}}}}")
    assert [found[key] for key in SCORES] == [score, 0.5]


@pytest.mark.parametrize("release", [f"0.{minor}.0" for minor in range(1, 8)])
def test_the_frozen_recipes_are_what_the_marks_say(release: str) -> None:
    names = frozen_recipes(release).keys() & yaml.safe_load(MARKED)["recipes"]
    for name in names:
        keep_release(Path(f"results/of_{name}"), release)
    datasets = json.dumps({"datasets": {f"of_{name}": MINE | {"recipe": name} for name in names}})
    today, marked = load(TODAY, datasets), load(MARKED, datasets)
    for name in names:
        assert defaults_of(today.recipe_of(f"of_{name}")) == defaults_of(marked.recipe_of(f"of_{name}"))


@pytest.mark.parametrize("recipe", ["small", "own"])
def test_a_recipe_may_gain_lose_and_change_keys(recipe: str, monkeypatch: pytest.MonkeyPatch) -> None:
    frozen = {"0.7.0": {"blocks": 6, "stride": 2}, __version__: {"blocks": 7, "frames_per_block": 1}}
    monkeypatch.setattr(
        "cocon.config.compat.defaults.frozen_recipes",
        lambda release: {"small": flat({"clip": frozen[release]})},
    )
    keep_release(Path("results/mine"), "0.7.0")
    config = load(
        f"release: {__version__}\nrecipes:\n  small: &s {{clip: {frozen[__version__]}}}\n  own: {{<<: *s}}",
        json.dumps({"datasets": {"mine": MINE | {"recipe": recipe}}}),
    )
    assert kept_keys(config, "mine") == {
        "clip.blocks": (6, 7),
        "clip.stride": (2, 3),
        "clip.frames_per_block": (5, 1),
        "pretraining.stage1.global_batch_size": (None, 64),
        "pretraining.stage2.global_batch_size": (None, 64),
        "evaluation.finetune.as_authors": (False, True),
        "evaluation.finetune.milestones": ([0.5, 0.7, 0.9], [0.5, 0.7]),
    }


def test_no_comment_steers_the_program() -> None:
    assert kept("old", yaml.safe_dump(yaml.safe_load(TODAY))) == kept("old", TODAY)


def test_a_value_that_does_not_fit_the_kept_ones_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(frozen_recipes("0.2.0")["small"], "clip.blocks", 4)
    with pytest.raises(ConfigError, match=r"(?s)small, with the defaults of 0.2.0.*predicted_blocks"):
        kept("old", TODAY, "recipes: {small: {clip: {predicted_blocks: 5}}}")


def test_what_a_user_set_counts_though_it_is_the_default_of_today(shipped: str) -> None:
    own = "recipes: {small: {pretraining: {loss: {cooperation: 1}}}}"
    assert kept("old", shipped, own)[COOPERATION] == kept("old", own)[COOPERATION] == 1


def test_an_edited_value_is_the_users(shipped: str) -> None:
    """Also where it equals a later default, here that of the recipe demo."""
    keep_release(Path("results/recent"), "0.4.0")
    edited = shipped.replace("fps: 10 ", "fps: 5 ")
    assert kept("old", edited)["extraction.fps"] == kept("recent", edited)["extraction.fps"] == 5


def test_a_recipe_that_is_made_of_ours_keeps_its_values(shipped: str) -> None:
    assert kept("old", shipped + "  own: {<<: *small}", recipe="own")[COOPERATION] == 10


@pytest.mark.parametrize("link", ["shards_of", "pretrain_on"])
def test_a_new_data_set_follows_what_it_reads(shipped: str, link: str) -> None:
    assert kept("new", shipped, **{link: "old"})[COOPERATION] == 10


def test_a_project_keeps_its_fine_tuning_from_the_probe() -> None:
    keep_release(Path("results/recent"), "0.11.0")
    keys = [f"evaluation.finetune_probe.{key}" for key in ("optimiser", "learning_rate", "refit")]
    for dataset, expected in {"recent": ["adam", 1e-3, False], "new": ["muon", 5e-3, True]}.items():
        recipe = kept(dataset, TODAY)
        assert [recipe[key] for key in keys] == expected


@pytest.mark.parametrize(
    "text", [TODAY, "release: 0.12.0\ninclude: [config/paper.yaml]"], ids=["clone", "copy"]
)
def test_only_new_projects_of_the_paper_follow_its_authors(text: str) -> None:
    own = "recipes: {r18_128: {evaluation: {own: {brief: {like: finetune}}}}}"
    expected = {
        "extraction.flow.bound": (20, 11.7),
        "extraction.mask.detectron2.frame_short_side": (480, 192),
        "extraction.pose.short_side": (75, 80),
        "evaluation.finetune.batch_size": (16, 8),
        "evaluation.finetune.as_authors": (False, True),
        "evaluation.own.brief.as_authors": (False, True),
        "evaluation.own.brief.milestones": ([0.5, 0.7, 0.9], [0.5, 0.7]),
    }
    for dataset in ("ucf101", "hmdb51_224"):
        keep_release(Path("results", dataset), "0.12.0")
    config = load(text, own)
    changed = kept_keys(config, "hmdb51")
    assert {key: changed[key] for key in expected} == expected
    assert config.recipe_of("hmdb51_224").evaluation.finetune.milestones == (0.3, 0.6, 0.9)
    assert config.recipe_of("ucf101_224").evaluation.finetune.milestones == (0.3, 0.6)
    assert defaults_of(load(text).recipe_of("ucf101")) == defaults_of(recipe_of_release("0.12.0"))
    assert not unrecorded(__version__)["evaluation.finetune.as_authors"], "--new-defaults fine-tunes again"
