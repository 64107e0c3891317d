"""The file that a run keeps gives its settings in any folder, whatever the defaults are there."""

import shutil
from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config import PROGRAM, kept, merged
from cocon.config.defaults import defaults_in_use, defaults_to_store, store_defaults
from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.config.schema.made import Made
from cocon.config.sweeps import add_variants
from cocon.errors import ConfigError
from cocon.workflow.backend_choice import choose_backends

MINE = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos", "table": "table.csv"}


@pytest.fixture(autouse=True)
def in_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("project", "empty", "kept"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "project")


def keep(config: Config, *datasets: str, **made: Any) -> Path:
    settings = kept.settings_of(config, datasets, ())
    defaults = {name: defaults_in_use(config, name) for name in settings["datasets"]}
    file = Path("../kept/settings.yaml").resolve()
    file.write_text(kept.as_text(settings, Made(defaults=defaults, **made)))
    return file


def store(config: Config, dataset: str, changes: dict[str, Any]) -> None:
    store_defaults(config.results / dataset, merged(defaults_to_store(config, dataset) or {}, changes))


@pytest.mark.parametrize("files", [[], [PROGRAM / "config/miniature.yaml"]])
def test_all_our_data_sets_and_variants_come_back(files: list[Path]) -> None:
    then = load_settings(files=files, changes={"seed": 4})
    add_variants(then)
    now = load_settings(files=[keep(then, *then.listed_datasets)])
    add_variants(now)
    assert (now.seed, now.results, now.paper) == (4, then.results, then.paper)
    assert (now.datasets, now.ablations) == (then.datasets, then.ablations)
    for name in then.datasets:
        assert now.recipe_of(name) == then.recipe_of(name)
        # Some keys mean something else once they are set.
        assert now.recipe_of(name).document_with({}) == then.recipe_of(name).document_with({})


def test_each_data_set_gets_its_stored_defaults_and_stores_them(monkeypatch: pytest.MonkeyPatch) -> None:
    changes = {"datasets": {"a": MINE, "b": MINE}, "recipes": {"small": {"clip": {"stride": 5}}}}
    older = {
        "recipes": {"small": {"network": {"width": 4}}},
        "recipe_keys": {"evaluation": {"linear": {"max_iterations": 2}}},
        "dataset_keys": {"max_hours": 3},
    }
    store(load_settings(changes=changes), "a", older)
    then = load_settings(changes=changes)
    file = keep(then, "a", "b")

    monkeypatch.chdir("../empty")
    now = load_settings(files=[file])
    assert list(now.datasets) == ["a", "b"]
    assert [now.recipe_of(name) for name in "ab"] == [then.recipe_of(name) for name in "ab"]
    recipe = now.recipe_of("a")
    assert (recipe.network.width, recipe.evaluation.linear.max_iterations, recipe.clip.stride) == (4, 2, 5)
    assert now.datasets["a"] == then.datasets["a"] != now.datasets["b"]
    store(now, "a", {})
    assert load_settings(changes=changes).recipe_of("a") == recipe


def test_its_defaults_count_in_a_project_that_has_others_and_leave_these_stored() -> None:
    changes = {"datasets": {"mine": MINE}}
    then = load_settings(changes=changes)
    file = keep(then, "mine")
    store(then, "mine", {"recipes": {"small": {"network": {"width": 4}}}})
    now = load_settings(files=[file])
    assert now.recipe_of("mine") == then.recipe_of("mine")
    assert defaults_to_store(now, "mine") is None


def test_it_replaces_earlier_files_and_later_settings_go_on_top() -> None:
    file = keep(load_settings(changes={"datasets": {"mine": MINE}}), "mine")
    Path("config.yaml").write_text(yaml.safe_dump({"datasets": {"mine": MINE | {"folds": 3}}}))
    Path("later.yaml").write_text("recipes: {small: {clip: {stride: 7}}}")
    now = load_settings(files=[file, Path("later.yaml")], changes={"seed": 2})
    assert now.datasets["mine"].model_dump()["folds"] is None
    assert (now.recipe_of("mine").clip.stride, now.seed) == (7, 2)


def test_chosen_backends_are_not_chosen_again() -> None:
    backends = {"ucf101": {"mask": "detectron2", "pose": "mmpose"}}
    now = load_settings(files=[keep(load_settings(), "ucf101", backends=backends)])
    choose_backends(now, has_gpu=False)
    assert now.recipe_of("ucf101").extraction.pose.backend == "mmpose"


@pytest.mark.parametrize("today", ["as it was", "edited", None])
def test_the_copy_of_a_table_is_read_once_the_table_has_changed(today: str | None) -> None:
    Path("../kept/table.csv").write_text("as it was")
    if today:
        Path("table.csv").write_text(today)
    then = load_settings(changes={"datasets": {"mine": MINE | {"follow_folders": True}}})
    now = load_settings(files=[keep(then, "mine", copies={"table.csv": "table.csv"})])
    keys = now.datasets["mine"].model_dump()
    assert keys["table"].read_text() == "as it was"
    assert not keys["follow_folders"], "that would rewrite the copy"
    assert list(now.made.replaced.values()) == ([] if today == "as it was" else ["table.csv"])


def test_a_plugin_has_changed_if_a_module_beside_it_has() -> None:
    for name in ("plugin.py", "helper.py"):
        Path(name).write_text("A = 1")
        shutil.copy(name, "../kept")
    made = Made(copies={"plugin.py": Path("plugin.py")}, file=Path("../kept/settings.yaml"))
    assert kept.completed({"plugins": ["plugin.py"]}, made, Path())["plugins"] == ["plugin.py"]
    Path("helper.py").write_text("A = 2")
    assert kept.completed({"plugins": ["plugin.py"]}, made, Path())["plugins"] == ["../kept/plugin.py"]


def test_a_secret_is_left_out_and_asked_for() -> None:
    public = ["https://example.org/weights.pt", "owner/name@main"]
    settings = {"container": "docker://a/b@sha256:1", "a": {"b": ["https://me:pw@example.org"], "c": public}}
    hidden = kept.hide_secrets(settings)
    assert hidden == {"a.b": "https://***@example.org"}
    assert settings == {"container": "docker://a/b@sha256:1", "a": {"b": [hidden["a.b"]], "c": public}}
    with pytest.raises(ConfigError, match=r"does not keep 'a\.b', which has a secret"):
        kept.completed(settings, Made(hidden=hidden), Path())
    assert kept.completed({"a": {"b": ["https://me:pw@example.org"]}}, Made(hidden=hidden), Path())


@pytest.mark.parametrize("entry", ["yesterday", "{defaults: {mine: {recipes: {}}}}"])
def test_a_damaged_entry_is_named(entry: str) -> None:
    Path("mine.yaml").write_text(f"made: {entry}")
    with pytest.raises(ConfigError, match=r"mine\.yaml: 'made' is damaged"):
        load_settings(files=[Path("mine.yaml")])
