"""A data set stores its defaults once, and the user's files go on top of them."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.config import PROGRAM, flat, merged
from cocon.config.bundled import bundled_recipes
from cocon.config.defaults import defaults_to_store, kept_keys, store_defaults, with_new_defaults
from cocon.config.load import load_settings
from cocon.config.migrations.former_defaults import recipe_of
from cocon.config.migrations.settings import notices_of_retired
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.files import fingerprint
from tests.releases.archives import begin_with

MINE = {"datasets": {"mine": {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos"}}}
RESULTS = Path("results/mine")
FILE = RESULTS / "defaults.yaml"
MINIATURE = PROGRAM / "config/miniature.yaml"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def settings(**small: Any) -> Config:
    Path("mine.yaml").write_text(yaml.safe_dump(merged(MINE, {"recipes": {"small": small}})))
    return load_settings(files=[Path("mine.yaml")])


def store(config: Config, dataset: str = "mine") -> None:
    document = defaults_to_store(config, dataset)
    assert document
    store_defaults(config.results / dataset, document)


def edit_stored(changes: dict[str, Any], file: Path = FILE) -> None:
    """As if the release that stored the file had had other defaults."""
    file.write_text(yaml.safe_dump(merged(yaml.safe_load(file.read_text()), changes)))


@pytest.mark.parametrize("files", [[], [MINIATURE]])
def test_storing_the_defaults_changes_no_setting_of_any_data_set(files: list[Path]) -> None:
    before = load_settings(files=files)
    for dataset in before.datasets:
        store(before, dataset)
    after = load_settings(files=files)
    for dataset in before.datasets:
        assert after.datasets[dataset] == before.datasets[dataset]
        assert after.recipe_of(dataset) == before.recipe_of(dataset)
        assert after.recipe_of(dataset).document_with({}) == before.recipe_of(dataset).document_with({})
        assert defaults_to_store(after, dataset) is None


def test_the_user_s_values_are_not_stored_so_taking_a_line_out_undoes_it() -> None:
    store(settings(network={"width": 4}, clip={"stride": 2}))
    recipe = settings(clip={"stride": 2}).recipe_of("mine")
    assert (recipe.network.width, recipe.clip.stride) == (16, 2)


def test_stored_defaults_outlast_those_of_the_program_and_yield_to_the_user() -> None:
    store(settings())
    edit_stored({"recipes": {"small": {"extraction": {"fps": 7}}}})
    edit_stored({"recipe_keys": {"pretraining": {"weight_decay": 0.5}}, "dataset_keys": {"max_hours": 3}})
    config = settings()
    assert kept_keys(config, "mine") == {"extraction.fps": (7, 10), "pretraining.weight_decay": (0.5, 1e-5)}
    assert config.datasets["mine"].max_hours == 3
    # A value counts as the user's even if it equals the current default.
    config = settings(extraction={"fps": 10}, pretraining={"weight_decay": 1e-5})
    assert kept_keys(config, "mine") == {}


def test_a_key_that_a_recipe_has_gained_since_keeps_its_default() -> None:
    store(settings())
    stored = yaml.safe_load(FILE.read_text())
    del stored["recipes"]["small"]["clip"]["framing"]
    FILE.write_text(yaml.safe_dump(stored))
    assert settings().recipe_of("mine").clip.framing == "centre"


def test_the_user_s_epochs_replace_stored_steps() -> None:
    store(settings())
    stages = {name: {"epochs": 3, "steps": None} for name in ("stage1", "stage2")}
    stage = settings(pretraining=stages).recipe_of("mine").pretraining.stage2
    assert (stage.epochs, stage.steps, stage.batch_size) == (3, None, 8)


@pytest.mark.parametrize("is_stored", [False, True])
def test_another_encoder_drops_our_layers_but_not_the_user_s(is_stored: bool) -> None:
    if is_stored:
        store(settings())
    network = settings(network={"encoder": "r3d_18"}).recipe_of("mine").network
    assert (network.of("rgb").encoder, network.of("rgb").width, network.of("flow").width) == (
        "r3d_18",
        24,
        16,
    )
    with pytest.raises(ConfigError, match="r3d_18 does not read 'layers'"):
        settings(network={"encoder": "r3d_18", "layers": [1, 1, 1, 1]})


def test_a_view_that_keeps_our_encoder_keeps_our_layers() -> None:
    network = {"encoder": "r3d_18", "views": {"flow": {"encoder": "resnet2d3d"}}}
    assert settings(network=network).recipe_of("mine").network.of("flow").layers == (1, 1, 1, 1)


@pytest.mark.parametrize("network", [{"encoder": "s3d"}, {"views": {"rgb": {"encoder": "s3d"}}}])
@pytest.mark.parametrize("recipe", ["r34_224", "improved"])
def test_another_encoder_drops_the_layers_of_a_view_and_of_a_base(recipe: str, network: Any) -> None:
    changes = {"datasets": {"ucf101": {"recipe": "r34_224"}}, "recipes": {recipe: {"network": network}}}
    config = load_settings(changes=changes, lenient=True)
    assert config.recipe_of("ucf101_improved").network.of("rgb").encoder == "s3d"


def test_new_defaults_count_in_memory_until_a_run_stores_them() -> None:
    begin_with(RESULTS, "0.16.0")
    with with_new_defaults(["mine"]):
        assert settings().recipe_of("mine").extraction.cut_borders
    assert not settings().recipe_of("mine").extraction.cut_borders
    with with_new_defaults(["mine"]):
        store(settings())
    assert settings().recipe_of("mine").extraction.cut_borders


def test_a_new_data_set_takes_the_defaults_of_the_encoders_that_it_reads() -> None:
    store(load_settings(), "ucf101")
    edit_stored({"recipes": {"r18_128": {"clip": {"stride": 2}}}}, Path("results/ucf101/defaults.yaml"))
    config = load_settings()
    assert [config.recipe_of(name).clip.stride for name in ("hmdb51", "ucf101_improved")] == [2, 2]
    assert config.recipe_of("kinetics400").clip.stride == 3


def test_our_recipe_frames_the_persons_unless_its_encoders_have_learned_otherwise() -> None:
    def framings() -> list[str]:
        config = load_settings()
        return [config.recipe_of(name).clip.framing for name in ("ucf101_improved", "hmdb51_improved")]

    begin_with(Path("results/ucf101"), "0.19.0")
    begin_with(Path("results/hmdb51"), "0.19.0")
    assert framings() == ["persons", "persons"]
    begin_with(Path("results/ucf101_improved"), "0.19.0")
    assert framings() == ["centre", "centre"]
    assert load_settings().recipe_of("hmdb51").clip.framing == "centre"


@pytest.mark.parametrize("recipe", ["improved", "large"])
def test_a_finished_project_keeps_its_learning_rate_of_stage_1(recipe: str) -> None:
    begin_with(RESULTS, "0.19.0")
    config = load_settings(changes=merged(MINE, {"datasets": {"mine": {"recipe": recipe}}}))
    assert kept_keys(config, "mine")["pretraining.stage1.learning_rate"] == (1e-3, 5e-3)


@pytest.mark.parametrize(
    "text", ["", "[", "release: new", "corrected_up_to: 1.0.0", "corrections: []", "- 1"]
)
def test_a_damaged_file_stops_only_its_data_set(text: str) -> None:
    RESULTS.mkdir(parents=True)
    FILE.write_text(text)
    with pytest.raises(ConfigError, match=r"defaults\.yaml is damaged"):
        settings()
    config = load_settings(files=[Path("mine.yaml")], lenient=True)
    assert config.faulty("datasets") == ["mine"]


def test_retired_keys_have_no_effect_and_are_named() -> None:
    small = {"evaluation": {"bootstrap": 100}, "pretraining": {"workers": 3}}
    config = settings(**small)
    assert (config.recipe_of("mine"), config.jobs) == (settings().recipe_of("mine"), settings().jobs)
    retired = "is of an earlier release, and has no effect"
    assert notices_of_retired({"release": "0.19.0", "recipes": {"small": small}}) == [
        f"release {retired}; delete it",
        f"recipes.small.evaluation.bootstrap {retired}; delete it",
        f"recipes.small.pretraining.workers {retired}; move it to jobs.pretrain_stage1 "
        "and jobs.pretrain_stage2",
    ]


def test_a_change_of_our_recipes_leaves_those_of_the_last_release_without_stored_defaults() -> None:
    """If this fails, add the former values to ``cocon/config/migrations/former_defaults.py``."""
    former = {name: flat(recipe_of("0.19.0", name, recipe)) for name, recipe in bundled_recipes().items()}
    assert (
        fingerprint(sorted((name, sorted(values.items())) for name, values in former.items()))
        == "ffcf46487cfd2454"
    )
