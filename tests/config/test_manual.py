"""What is made from the typed configuration: the JSON schema, the file of defaults, and the page."""

import functools
import json
import re
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

from cocon.cli import main
from cocon.config import flat
from cocon.config.load import load_config
from cocon.config.manual import default_file, json_schema, page
from cocon.config.schema import Config, Section
from tests.config.written import load

REPOSITORY = Path(__file__).parents[2]
SHIPPED = [path.resolve() for path in sorted(REPOSITORY.glob("config/*.yaml"))]


@pytest.mark.parametrize(
    ("option", "name"),
    [
        ("--output", "workflow/schemas/config.schema.json"),
        ("--defaults", "config/config.default.yaml"),
        ("--manual", "docs/configuration.md"),
    ],
)
def test_what_the_command_writes_is_in_step(option: str, name: str) -> None:
    assert main(["schema", option, "made"]) == 0
    assert list(Path().iterdir()) == [Path("made")]
    assert (REPOSITORY / name).read_text() == Path("made").read_text(), "run `make schema`"


def keys_of(value: Any) -> Any:
    """A section as a document, with all keys but those of ``jobs``."""
    if isinstance(value, Section):
        fields = type(value).model_fields
        value = {fields[key].alias or key: item for key, item in value if key not in value.of_jobs}
    if isinstance(value, dict):
        return {key: keys_of(item) for key, item in value.items()}
    return str(value) if isinstance(value, Path) else value


def write_out(section: dict[str, Any], name: str, above: dict[str, dict[str, Any]]) -> None:
    """Give a section, and those in it, the keys that it has "as in" one of the sections above."""
    above[name] = section
    for other, names in section.pop("as in", {}).items():
        whole = names in ("all keys", "every key that is not given below")
        for key in above[other] if whole else names.split(", "):
            section.setdefault(key, above[other][key])
    for key, value in section.items():
        if isinstance(value, dict):
            write_out(value, f"{name.rpartition('.')[2]}.{key}", above)


def test_the_manual_has_every_key_and_its_value() -> None:
    text = re.sub(r",\n +#", ",", default_file())  # lists of names in one line
    text = re.sub(r"(?: {}.*)?(\n +)# as in (\S+): (.*)", r"\1as in: {\2: '\3'}", text)
    write_out(document := yaml.safe_load(text), "", {})
    document["datasets"]["folder"]["known_files"] = "results/folder/known_files.json"  # what null stands for
    assert flat(document) == flat(keys_of(load(default_file())))


def test_its_values_are_the_defaults_but_for_what_must_be_given() -> None:
    config = load(default_file())
    assert set(config.datasets) == {"demo", "ucf101", "hmdb51", "kinetics400", "folder"}
    required = {"kind", "recipe", "shards", "videos", "lists", "known_files"}
    expected = Config(
        datasets={name: dataset.model_dump(include=required) for name, dataset in config.datasets.items()},
        recipes={"my_recipe": {"network": {"views": {"rgb": {}}}}},
        ablations={"example": {"dataset": "demo"}},
    )
    assert config.model_dump() == expected.model_dump()


def test_the_page_is_the_file_and_has_nothing_that_html_takes_for_a_tag() -> None:
    blocks = re.findall(r"```yaml\n(.*?)```", page().partition("## Top level")[2], re.S)
    assert "\n".join(blocks) == default_file().partition("\n\n")[2]
    assert not re.search(r"<\w", re.sub(r"```.*?```|`[^`\n]+`|<!--.*?-->", "", page(), flags=re.S))


def test_the_page_has_no_key_of_old_results() -> None:
    text = page()
    assert not re.search(r"own_processor|from_picture|\b0\.\d\.0\b", text)


def test_editors_hear_of_keys_that_have_moved() -> None:
    definitions = json_schema()["$defs"]
    assert "workers" not in definitions["Pretraining"]["properties"]
    assert "workers" in definitions["PretrainingJob"]["properties"]


@functools.cache
def validator_of(path: Path) -> jsonschema.protocols.Validator:
    schema = json.loads(path.read_text())
    kind = jsonschema.validators.validator_for(schema)
    kind.check_schema(schema)
    return kind(schema)


@pytest.mark.parametrize("path", SHIPPED, ids=lambda path: path.name)
def test_each_file_is_a_configuration_for_editors_and_on_top_of_the_first(path: Path) -> None:
    if path.name != "miniature.yaml":  # it leaves the folders of its datasets to config.yaml, or to the user
        first = path.read_text().splitlines()[0]
        schema = path.parent / first.removeprefix("# yaml-language-server: $schema=")
        validator_of(schema.resolve()).validate(yaml.safe_load(path.read_text()))
    if path.name != "config.default.yaml":
        assert load_config(REPOSITORY / "config.yaml", path).datasets


def test_a_command_without_an_output_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["schema"]) == 2
    assert "give --output, --defaults, --manual" in capsys.readouterr().err
