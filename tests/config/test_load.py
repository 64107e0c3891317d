"""Configuration files on top of each other, what they include, and the settings of single commands."""

from pathlib import Path

import pytest

from cocon.config.load import dump_settings, load_config, parse_settings, stacked
from cocon.config.schema import AnyDataset, Config, Extraction, FlowExtraction, Recipe
from cocon.errors import ConfigError
from tests.config.written import VALID, load, problem, write

BASE = f"include: [config/more.yaml]\n{VALID}"
MORE = """\
seed: 5
datasets:
  public: {kind: demo, recipe: large, shards: 9}
  demo: {shards: 8, takes: 7}
recipes: {large: {}}
"""


@pytest.fixture(autouse=True)
def included() -> None:
    write("config/more.yaml", MORE)


def test_an_included_file_counts_where_the_other_has_no_key() -> None:
    config = load(BASE)
    assert (config.seed, config.datasets["demo"].shards, config.datasets["demo"].takes) == (5, 3, 7)
    assert config.recipes["my"].clip.frames == 4 * 5, "and the default where neither has one"


def test_a_file_on_top_changes_its_own_keys_only() -> None:
    config = load(BASE, "datasets: {mine: {kind: demo, recipe: my, shards: 1}, public: {shards: 2}}")
    assert list(config.datasets) == ["demo", "mine", "public"], "the first is one of the file itself"
    assert (config.datasets["public"].shards, config.datasets["public"].recipe) == (2, "large")


def test_later_files_count_over_earlier_ones_and_a_list_replaces_a_list() -> None:
    config = load(BASE, "seed: 1\nresults: a\nviews: [rgb, flow]", "seed: 2\nviews: [mask]")
    assert (config.seed, config.results, config.views) == (2, Path("a"), ("mask",))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (MORE.replace("takes", "take"), "config/more.yaml, line 4: unknown key"),
        (MORE.replace("large: {}", "x: {}"), "config/more.yaml, line 3: datasets.public.recipe"),
        ("seed: [\n", "config/more.yaml is not valid YAML"),
        (MORE + "include: [x.yaml]", "more.yaml, line 6: a file that is included cannot include others"),
    ],
)
def test_a_mistake_in_an_included_file_is_named_with_its_line(text: str, expected: str) -> None:
    write("config/more.yaml", text)
    assert expected in problem(BASE)


@pytest.mark.parametrize(
    ("below", "above", "expected"),
    [
        ("sed: 1", "", "0.yaml, line 10: unknown key 'sed'"),
        ("", "- seed", "1.yaml has no keys"),
        ("", "include: 3", "1.yaml, line 1: there is no file 3 to include"),
        ("", "include:\n- none.yaml", "1.yaml, line 2: there is no file none.yaml to include"),
        ("", "include: [$UNSET]", "1.yaml, line 1: 'include': the variable $UNSET is not set"),
        ("seed: 1", "\n\nseed: x", "0.yaml + 1.yaml has 1 problem:\n    1.yaml, line 3: 'seed'"),
        ("views:\n  - rgb\n  - flow", "views: [mask, nose]", "1.yaml, line 1: 'views.1'"),
        ("seed: 1", '{\n\t"seed": "x"}', "has 1 problem:\n    'seed'"),  # what is replaced has no line
        ("", 'paper: "\\udcff"', "has a name that is not in UTF-8: \"paper: no dataset '\\udcff'\""),
        ("", "recipes: 3", "1.yaml, line 1: 'recipes'"),
        ("results: 1.yaml", "", "'results' is 1.yaml, but 1.yaml is a file"),
        ("results: 1.yaml/in", "", "'results' is 1.yaml/in, but 1.yaml is a file"),
    ],
)
def test_so_is_one_in_either_of_two_files(below: str, above: str, expected: str) -> None:
    assert expected in problem(BASE + below, above)


def test_included_files_are_found_from_three_folders(monkeypatch: pytest.MonkeyPatch) -> None:
    """In the working folder, beside the file that a link leads to, beside the program."""
    assert load_config(write("elsewhere/copy.yaml", BASE)).seed == 5
    Path("config").rename("elsewhere/config")
    Path("link.yaml").symlink_to("elsewhere/copy.yaml")
    assert load_config(Path("link.yaml")).seed == 5
    monkeypatch.setattr("cocon.config.load.PROGRAM", Path("elsewhere"))
    assert load(BASE).seed == 5


def test_the_command_line_can_include_more() -> None:
    write("extra.yaml", "device: cpu\n")
    document = stacked([write("0.yaml", BASE)])[0] | {"include": ["config/more.yaml", "extra.yaml"]}
    assert load(BASE, overrides=document).device == "cpu"
    found = problem(BASE, overrides=document | {"include": ["none.yaml"]})
    assert "--config, line 1: there is no file none.yaml to include" in found


def test_the_shipped_configuration_has_every_key_of_the_top_level(repository: Path) -> None:
    assert set(stacked([repository / "config.yaml"])[0]) == set(Config.model_fields)
    config = load_config(repository / "config.yaml")
    assert {"demo", "ucf101", "hmdb51", "kinetics400"} <= set(config.datasets)
    assert config.recipes["r18_128"].pretraining == Recipe().pretraining, "the defaults are the paper's"


def test_settings_are_json_or_a_file() -> None:
    assert parse_settings("", FlowExtraction) == FlowExtraction()
    write("s.yaml", "flow: {bound: 9, tvl1_opencv: {lambda: 0.2}}")
    settings = parse_settings("s.yaml", Extraction)
    assert (settings.flow.bound, settings.flow.tvl1_opencv.lambda_) == (9, 0.2)
    assert parse_settings(dump_settings(settings), Extraction) == settings, "as a rule passes them"


def test_a_configuration_stands_for_its_only_data_set() -> None:
    assert load(VALID).datasets["demo"] == parse_settings("0.yaml", AnyDataset).root


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        *((text, "neither JSON nor a file") for text in ("kind", "x" * 5000, "a\0b")),
        ('{"kind": "demo", "shard": 8}', "unknown key 'shard'; did you mean 'shards'"),
        ("{datasets: {a: {kind: demo,\n shards: 0}}}", "line 2: 'shards' must be 1 or more"),
        ("{datasets: {a: {}, b: {}}}", "--settings has 2 datasets"),
        *((f"{{datasets: {value}}}", "--settings has 0 datasets") for value in ("a", "[a]", "")),
    ],
)
def test_settings_that_cannot_be_used(text: str, expected: str) -> None:
    with pytest.raises(ConfigError, match=expected):
        parse_settings(text, AnyDataset)
