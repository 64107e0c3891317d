"""How plugins are found, what their settings are, and what stored files say without them."""

import re
import runpy
import shutil
import sys
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import yaml

from cocon import plugins
from cocon.cli import main
from cocon.config.ignored import ignored_keys
from cocon.config.keys_read import defaults_of, shown_in_report
from cocon.config.load import load_config, load_settings
from cocon.config.schema import Config, Recipe
from cocon.errors import CheckpointError, ConfigError
from cocon.registry import plugins as loader
from cocon.registry.parts import PARTS
from cocon.registry.pretrainings import PRESETS
from cocon.training.network_file import load_network
from cocon.training.source_code import edited_folders, plugin_code
from tests.plugins.conftest import EXAMPLE, MORE_PARTS, Load, temporary_plugins
from tests.workflow.conftest import with_keys


def configured(folder: Path, keys: dict[str, Any]) -> Config:
    document = {
        "plugins": [str(EXAMPLE), str(MORE_PARTS)],
        "datasets": {"mine": {"kind": "numbered", "recipe": "r", "shards": 1, "videos": "videos"}},
        "recipes": {"r": {}},
    }
    (folder / "mine.yaml").write_text(yaml.safe_dump(with_keys(document, keys)))
    return load_config(folder / "mine.yaml")


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("recipes.r.network.transformer.dept", 1, "did you mean 'depth'?"),
        ("recipes.r.network.transformr", {}, "did you mean 'transformer'?"),
        ("recipes.r.network.views.edges.flat.size", 0, "must be more than 0"),
        ("recipes.r.network.encoder", "vit", "'transformer' or 'flat'"),
        ("recipes.r.pretraining.loss.vicreg.wieght", 1, "did you mean 'weight'?"),
        ("recipes.r.pretraining.augmentation.edges_flip", 2, "must be 1 or less"),
        ("recipes.r.extraction.edges.canny.hihg", 1, "did you mean 'high'?"),
        ("recipes.r.evaluation.knn.k", "few", "must be a whole number"),
        ("datasets.mine.numbered.first", 1, "did you mean 'first_test'?"),
        ("datasets.mine.kind", "numbers", "folder, numbered"),
    ],
)
def test_a_wrong_setting_is_named_with_its_line(tmp_path: Path, key: str, value: Any, message: str) -> None:
    with pytest.raises(ConfigError, match=rf"1 problem:\s+line \d+: .*'{key}'.*{re.escape(message)}"):
        configured(tmp_path, {key: value})


def test_settings_of_a_part_that_is_not_used_are_reported(tmp_path: Path) -> None:
    config = configured(tmp_path, {"recipes.r.network.flat.size": 8, "recipes.r.evaluation.knn.k": 1})
    assert list(ignored_keys(config)) == [
        "recipes.r.network.flat is not read: encoder is resnet2d3d",
        "recipes.r.evaluation.knn is not read: it is not among the protocols",
    ]
    assert config.model_dump(mode="json")["datasets"]["mine"]["kind"] == "numbered"


def test_a_view_has_the_sizes_of_rgb_and_may_have_its_own_encoder() -> None:
    plugins.load(EXAMPLE, MORE_PARTS)
    network = {
        "encoder": "flat",
        "width": 4,
        "views": {"edges": {"flat": {"size": 8}}},
        "keypoint_encoder": True,
    }
    recipe = Recipe(extraction={"rgb": {"short_side": 50}}, clip={"crop": {"rgb": 40}}, network=network)
    recipe = Recipe.model_validate(recipe.document_with({"extraction.edges.canny.low": 1}))
    assert (recipe.extraction.edges.short_side, recipe.clip.crop_of("edges")) == (50, 40)
    assert [recipe.network.of(view).size for view in ("rgb", "edges", "pose")] == [
        "size 32",
        "size 8",
        "width 4",
    ]


def test_the_settings_of_the_manual_go_on_top_of_our_recipe(
    repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    blocks = re.findall(r"```\w+\n(.*?)```", (repository / "docs" / "plugins.md").read_text(), re.S)
    (tmp_path / "mine.py").write_text(blocks[0])
    (tmp_path / "mine.yaml").write_text(blocks[1])
    monkeypatch.setitem(sys.modules, "transformers", Mock())  # its import takes seconds, and nothing is built
    network = load_settings(tmp_path, [tmp_path / "mine.yaml"]).recipes["small"].network
    assert [network.of(view).encoder for view in ("rgb", "flow")] == ["resnet", "resnet2d3d"]


def test_loading_a_plugin_changes_nothing_that_results_depend_on() -> None:
    def recorded() -> list[Any]:
        recipe = Recipe(clip={"crop": {"rgb": 64}}, network={}, extraction={}, pretraining={"loss": {}})
        return [defaults_of(recipe), shown_in_report(recipe, ["rgb", "flow"]), recipe.network.of("rgb")]

    before = recorded()
    plugins.load(EXAMPLE, MORE_PARTS)
    assert recorded() == before


def test_a_checkpoint_names_its_missing_part_and_needs_no_other(tmp_path: Path) -> None:
    settings = (
        "{clip: {crop: {edges: 9}}, network: {width: 2, features: 4, views: {flow: {encoder: transformer}}}}"
    )
    options = ["--output-dir", str(tmp_path), "--settings", settings, "--plugin", str(EXAMPLE)]
    with temporary_plugins():
        assert main(["init", "--views", "rgb", "flow", "edges", *options]) == 0
    assert load_network(tmp_path / "rgb.safetensors")[1].network.width == 2
    for view, part in (("flow", "encoder 'transformer'"), ("edges", "view 'edges'")):
        with pytest.raises(CheckpointError, match=f"needs the {part}, which is not loaded"):
            load_network(tmp_path / f"{view}.safetensors")
    assert not PARTS


def test_an_installed_package_is_found(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "lab_parts.py").write_text(
        "from cocon import plugins\nplugins.pretraining('lab', terms=['nce'])"
    )
    installed = tmp_path / "lab-1.0.dist-info"
    installed.mkdir()
    (installed / "METADATA").write_text("Name: lab\nVersion: 1.0\n")
    (installed / "entry_points.txt").write_text("[cocon.plugins]\nlab = lab_parts\n")
    sys.path.append(str(tmp_path))
    monkeypatch.setattr(loader, "installed_plugins", loader.installed_plugins.__wrapped__)
    configured(tmp_path, {"recipes.r.evaluation.pretrainings": ["lab"]})
    assert (PRESETS["lab"].start, PRESETS["lab"].clips) == ("random", 2)


def test_only_the_same_file_may_register_a_name_again(load: Load) -> None:
    plugins.load(EXAMPLE)
    runpy.run_path(str(EXAMPLE))
    with pytest.raises(ConfigError, match=r"own_parts\.py has registered the term 'vicreg' already"):
        load("plugins.term('vicreg')(lambda a, b: 0)")


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("1 / 0", "(mine.py, line 2): ZeroDivisionError"),
        ("def", "(mine.py, line 2)"),
        ("@plugins.encoder\nclass Mine: pass", "a part needs a name"),
        ("plugins.term('my-loss')", "'my-loss' cannot be the name of a part"),
        ("plugins.term('cpc')(lambda a, b: 0)", "CoCon uses the name 'cpc' itself"),
        ("plugins.encoder('width')(lambda c, d: 0)", "CoCon uses the name 'width' itself"),
        ("plugins.term('t')(lambda a, b, *, margin=1: 0)", "'margin' of t needs a type and a default"),
        ("@plugins.term('t')\ndef t(a, b, *, x: torch.Tensor = 0): pass", "a type that no setting can have"),
        ("@plugins.term('t')\ndef t(a, b, *, x: int = 0.5): pass", "'x' must be a whole number"),
        ("plugins.pretraining('p', terms=['cpc', 'none'])", "a term cannot be 'none'"),
        (
            "plugins.backend('b', view='flow')(lambda frame: 0)",
            "a backend of flow is a subclass of Extractor",
        ),
        ("plugins.backend('b', view='mask', conda='none.yml')(lambda frame: 0)", "no conda environment"),
    ],
)
def test_a_faulty_plugin_gets_a_sentence(load: Load, source: str, message: str) -> None:
    with pytest.raises(ConfigError, match=re.escape(message)):
        load(source)


def test_another_environment_skips_a_plugin_whose_packages_it_lacks(tmp_path: Path) -> None:
    (tmp_path / "heavy.py").write_text("import package_of_another_environment")
    loader.load_plugins([tmp_path / "heavy.py", EXAMPLE], lenient=True)
    assert ("view", "edges") in PARTS
    with pytest.raises(ConfigError, match="No module named"):
        plugins.load(tmp_path / "heavy.py")


def code_of(file: Path) -> dict[str, str]:
    with temporary_plugins():
        plugins.load(file)
        return plugin_code(PARTS.values())


@pytest.mark.parametrize(
    ("old", "new", "edited"),
    [
        ("1e-4", "1e-3", ["the term 'vicreg' of own_parts.py"]),
        ("4 * width", "2 * width", ["the encoder 'transformer' of own_parts.py"]),
        ('["cpc", "vicreg"]', '["vicreg"]', ["the pretraining 'cpc_vicreg' of own_parts.py"]),
        ("# The position embedding", "#\n\n# It", []),
    ],
)
def test_an_edit_concerns_only_the_parts_that_run_it(
    tmp_path: Path, old: str, new: str, edited: list[str]
) -> None:
    file = Path(shutil.copy(EXAMPLE, tmp_path))
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))
    assert edited_folders(code_of(EXAMPLE), code_of(file)) == edited


def test_an_edit_of_an_imported_file_is_noticed(tmp_path: Path) -> None:
    file = tmp_path / "mine.py"
    file.write_text("import lab_losses\nfrom cocon import plugins\nplugins.term('t')(lab_losses.term)")
    (tmp_path / "lab_losses.py").write_text("def term(a, b): return a")
    before = code_of(file)
    (tmp_path / "lab_losses.py").write_text("def term(a, b): return b")
    assert edited_folders(before, code_of(file)) == ["the term 't' of mine.py"]
