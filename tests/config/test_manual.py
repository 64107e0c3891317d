"""What is made from the typed configuration: the JSON schema, the file of defaults, and the page."""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

from cocon.cli import main
from cocon.config.load import load_config
from cocon.config.manual import compact, default_file, json_schema, page
from cocon.config.schema import Config, Recipe, Section

REPOSITORY = Path(__file__).parents[2]
DEFAULTS = REPOSITORY / "config" / "config.default.yaml"
SHIPPED = [
    REPOSITORY / "config.yaml",
    *(path for path in sorted(DEFAULTS.parent.glob("*.yaml")) if path != DEFAULTS and not path.is_symlink()),
]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("workflow/schemas/config.schema.json", lambda: compact(json_schema()) + "\n"),
        ("config/config.default.yaml", default_file),
        ("docs/configuration.md", page),
    ],
)
def test_what_is_made_is_in_step(repository: Path, name: str, text: Callable[[], str]) -> None:
    assert (repository / name).read_text() == text(), "run `make schema`"


def test_the_command_writes_what_is_asked_for(tmp_path: Path) -> None:
    assert main(["schema", "--manual", str(tmp_path / "page.md")]) == 0
    assert [path.name for path in tmp_path.iterdir()] == ["page.md"]
    assert (tmp_path / "page.md").read_text() == page()


def moved(section: Section) -> Iterator[tuple[str, ...]]:
    """The paths of keys that belong under jobs."""
    for name, value in section:
        if name in section.moved:
            yield (name,)
        if isinstance(value, Section):
            yield from ((name, *path) for path in moved(value))


def leaves(document: Mapping[str, Any], path: tuple[str, ...] = ()) -> dict[tuple[str, ...], Any]:
    found = {}
    for key, value in document.items():
        if isinstance(value, dict) and value:
            found |= leaves(value, (*path, key))
        else:
            found[(*path, key)] = value
    return found


def test_the_file_of_defaults_has_every_key_of_a_recipe() -> None:
    expected = leaves(Recipe().model_dump(mode="json", by_alias=True))
    for path in moved(Recipe()):
        del expected[path]
    (recipe,) = yaml.safe_load(default_file())["recipes"].values()
    found = leaves(recipe)
    # a document leaves out steps where epochs count, and weights that are random
    lengths = {path for path in found if path[-1] == "steps"}
    assert {found.pop(path) for path in lengths} == {None}
    assert found.pop(("network", "weights")) == "random"
    assert found == expected
    assert len(expected) > 200


def test_the_file_of_defaults_is_a_configuration(tmp_path: Path) -> None:
    """Of the defaults, but for what must be given."""
    (tmp_path / "config.yaml").write_text(default_file())
    config = load_config(tmp_path / "config.yaml")
    assert set(config.datasets) == {"demo", "ucf101", "hmdb51", "kinetics400", "folder"}
    document = config.model_dump(mode="json", by_alias=True)
    given = {name: document[name] for name in ("datasets", "recipes")}
    assert document | {"ablations": {}} == Config.model_validate(given).model_dump(mode="json", by_alias=True)
    for dataset in config.datasets.values():
        required = {name for name, field in type(dataset).model_fields.items() if field.is_required()}
        assert type(dataset)(**dataset.model_dump(include=required)) == dataset


def blocks() -> list[str]:
    """The sections of the page: YAML after the examples of its head."""
    return re.findall(r"```yaml\n(.*?)```", page().partition("## Top level")[2], re.S)


def test_the_page_has_every_key_and_its_default() -> None:
    expected = leaves(yaml.safe_load(default_file()))
    found: dict[tuple[str, ...], Any] = {}
    for block in blocks():
        found |= leaves(yaml.safe_load(block))
    assert all(value == expected.get(path, value) for path, value in found.items())
    lists = re.findall(r"# as of \w+: (.*(?:\n +# .*)*)", page())
    assert {path[-1] for path in expected.keys() - found.keys()} <= set(re.findall(r"\w+", " ".join(lists)))
    assert "temperature: 0.005  # " in page()


def test_what_html_would_take_for_a_tag_is_code() -> None:
    text = re.sub(r"```.*?```|`[^`\n]+`|<!--.*?-->", "", page(), flags=re.S)
    assert not re.search(r"<\w", text)


def test_a_section_that_is_like_another_names_it_and_shows_the_difference() -> None:
    (evaluation,) = (block for block in blocks() if "    evaluation:" in block)
    section = yaml.safe_load(evaluation)["recipes"]["r18_128"]["evaluation"]["finetune_dpc"]
    different = {"weight_decay", "epochs", "steps", "learning_rate", "milestones", "dropout"}
    assert section.keys() == different
    part = evaluation.partition("finetune_dpc:")[2].partition("finetune_memdpc:")[0]
    assert "# as of finetune: " in part


def test_compact_json_is_the_same_document() -> None:
    schema = json_schema()
    assert json.loads(compact(schema)) == schema
    lines = [line.strip() for line in compact(schema).splitlines()]
    assert any(line.startswith('"temperature": {') and line.endswith("},") for line in lines)


def test_editors_hear_of_keys_that_have_moved() -> None:
    definitions = json_schema()["$defs"]
    assert definitions["Pretraining"]["properties"]["workers"]["deprecated"]
    assert definitions["Extraction"]["properties"]["max_failed_fraction"]["deprecated"]
    assert "deprecated" not in definitions["PretrainingJob"]["properties"]["workers"]


@pytest.mark.parametrize(
    "path", [*SHIPPED, REPOSITORY / "config" / "config.default.yaml"], ids=lambda path: path.name
)
def test_editors_find_the_schema_which_fits(path: Path) -> None:
    first = path.read_text().splitlines()[0]
    schema = path.parent / first.removeprefix("# yaml-language-server: $schema=")
    jsonschema.validate(yaml.safe_load(path.read_text()), json.loads(schema.read_text()))


@pytest.mark.parametrize("path", SHIPPED, ids=lambda path: path.name)
def test_each_file_is_a_configuration_on_top_of_the_first(path: Path) -> None:
    assert load_config(SHIPPED[0], path).datasets


def test_a_command_without_an_output_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["schema"]) == 2
    assert "give --output, --defaults, --manual" in capsys.readouterr().err
