"""The manual of ``config.yaml``, made from the schema: every key as YAML, with its default and its meaning.

The text is ``config/config.default.yaml``; ``docs/configuration.md`` has it below an introduction.
"""

import json
import textwrap
from collections.abc import Iterator
from typing import Any, NamedTuple

import yaml

from cocon.config import PROGRAM, merged
from cocon.config.keys_read import defaults_of
from cocon.config.load import stacked
from cocon.config.schema import Config, Recipe

Node = dict[str, Any]
#: columns of a line: of the schema, and of the manual
_JSON_WIDTH, _WIDTH = 110, 118
#: the schema, its definitions, a definition, its properties
_LEVELS = 4
#: tables of sections, and what their entries are called in the manual: empty: by their kind
_ENTRIES = {
    "datasets": "",
    "recipes": "r18_128",
    "ablations": "example",
    "views": "rgb",
}
#: so many keys that a section has in common with another are worth a line of their own
_MANY = 3
_COMPARED = ("small", "recordings", "recordings_cropped", "signals", "large")
_TITLES = ("Top level", "Jobs", "Data sets", "Recipes", "Ablations")

_HEAD_OF_FILE = """\
# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Every key with its default, what it means, and what it can be. `make schema` writes this file from
# cocon/config/schema/, and nothing reads it: take what you need into a file of your own. The same as a page:
# docs/configuration.md. Keys that must be given have an example; what occurs again is not explained again,
# and "as in" names the keys that a section has as well, with the same defaults.
"""

_HEAD_OF_PAGE = """\
<!-- Written by `make schema` from cocon/config/schema/ and cocon/config/manual.py: change it there. -->

# Configuration

`config.yaml` says what a run does. Put your settings into a file that overrides it, for instance `mine.yaml`:

```yaml
# yaml-language-server: $schema=workflow/schemas/config.schema.json
datasets:
  mine:
    kind: folder
    recipe: small
    shards: 1
    videos: ~/videos
    table: table.csv
```

```
cocon data check mine --configfile mine.yaml
cocon run eval_mine --configfile mine.yaml
```

## Where a setting comes from

`snakemake`, `cocon run` and `fit` use the same order. A key has the value of the last row that sets it.

| | source | what it holds |
| --- | --- | --- |
| 1 | the defaults on this page | the paper's values |
| 2 | the files under `include` | the public data sets and their recipes |
| 3 | `config.yaml` of the working folder, or else the program's | [the recipes](#values-of-the-recipes) |
| 4 | `NAME.yaml` of a folder `NAME`, or `fit.yaml` of `fit` | what was chosen for your videos, and why |
| 5 | the files after `--configfile`, in their order | your settings |
| 6 | `--config seed=1`, or `settings` of `VideoClassifier` | your settings |

An existing project [keeps the defaults and recipes](reruns.md#a-project-keeps-its-defaults) that it was made
with. The three ways to start differ only in what they choose for you in row 4:

| | a data set that you write | `cocon run DIR`, `fit(DIR)` | `fit(paths, y)` |
| --- | --- | --- | --- |
| recipe | the one you name | `small` for clips, else by the subject's size | `small` |
| pretrained models | none | two for clips, none for recordings | two |
| videos that the table lacks | ignored | used without a label | ignored |
| a table with times gives | clips | whole recordings | |
| persons are looked for | no | yes | yes |

If you have changed a key of `small` and name no recipe, recordings get `small` too, and a warning says so.

## Files

- Files are merged key by key, and a list replaces a list.
- To [change one setting](own_videos.md#change-one-setting), name it with the sections that it is in. A recipe
  changes for all data sets that use it; one with a new name starts from the defaults below, the paper's.
- `include` names files whose keys apply unless another file sets them. `config.yaml` includes
  `config/paper.yaml`: the public data sets, and the recipes of the paper.
- An unknown key is an error with its line and the nearest known name. Keys that a run does not read
  (`momentum` with `optimiser: adam`) are named when the configuration is read.
- Editors that know YAML schemas complete and check the keys, by `workflow/schemas/config.schema.json`.

## Values

| what | can be written |
| --- | --- |
| path | `~/videos`, `$SCRATCH/videos`; a relative one starts from the working folder |
| list | `[rgb, flow]`, or `rgb, flow` |
| number | `10000`, `1e4`; no comma |
| minutes | `2880`, `48:00:00`, `2-00:00:00` |
| switch | `true`, `yes`, `on`; `false`, `no`, `off` |
| name | 1 to 40 of A-Z, a-z, 0-9, `_`, `-` and `.`, a letter or a digit first; `no` and `2024`, too |

You name data sets, recipes, ablations, protocols and splits; the names become parts of targets and files.

## Values of the recipes

These are the keys in which the recipes for your own videos differ from the defaults, which are the paper's.
An empty cell means the default. [Recipes](#recipes) explains each key.

{recipes}

## All keys

Each key has its default, or an example where a value must be given. Brackets give the allowed values,
except for switches and free text. A repeated key is explained once, and "as in" names the keys that a section
has as well, with the same defaults. `config/config.default.yaml` is the same as a file.
"""


def json_schema() -> Node:
    """The schema of a configuration file.

    Nothing is required at the top level, since a file may be one of several that are merged. Titles and
    defaults of whole sections are left out: they repeat other parts of the schema.
    """
    schema = Config.model_json_schema()
    for section in [schema, *schema["$defs"].values()]:
        for key in section["properties"].values():
            key.pop("title", None)
            if "$ref" in key:
                key.pop("default", None)
    del schema["required"]
    return schema


def _compact(value: Any, level: int = 0) -> str:
    """JSON with one line for each key of a section; ``level`` is how many documents the value is in."""
    line = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, dict) or level == _LEVELS or len(line) <= _JSON_WIDTH:
        return line
    indent = "\n" + " " * level
    parts = [f"{json.dumps(key)}: {_compact(item, level + 1)}" for key, item in value.items()]
    return "{" + f"{indent} " + f",{indent} ".join(parts) + indent + "}"


def schema_file() -> str:
    """``workflow/schemas/config.schema.json``."""
    return _compact(json_schema()) + "\n"


def default_file() -> str:
    """``config/config.default.yaml``."""
    return f"{_HEAD_OF_FILE}\n{_text()}\n"


def page() -> str:
    """``docs/configuration.md``."""
    parts = zip(_TITLES, _text().split("\n\n"), strict=True)
    head = _HEAD_OF_PAGE.format(recipes=_table_of_recipes())
    return head + "".join(f"\n## {title}\n\n```yaml\n{part}\n```\n" for title, part in parts)


def _table_of_recipes() -> str:
    """A row for each key that a recipe for own videos changes, in Markdown."""
    recipes, usual = Config.model_validate(stacked([PROGRAM / "config.yaml"])[0]).recipes, defaults_of()
    columns = [defaults_of(recipes[name]) for name in _COMPARED]
    rows = [["key", "default", *(f"`{name}`" for name in _COMPARED)], ["---"] * (2 + len(columns))]
    sections = list(Recipe.model_fields)
    for key in sorted(merged(usual, *columns), key=lambda key: sections.index(key.partition(".")[0])):
        default = usual.get(key)
        cells = [_as_yaml(each[key]) if each.get(key, default) != default else "" for each in columns]
        if any(cells):
            rows.append([f"`{key}`", _as_yaml(default), *cells])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def _text() -> str:
    """All keys, with an empty line before each section of the top level."""
    schema = json_schema()
    return "\n".join(_lines(_resolved(schema, schema["$defs"]), (), {}))


def _resolved(node: Any, definitions: Node) -> Any:
    """A part of the schema with the sections that it refers to; its own description overrides theirs."""
    if isinstance(node, list):
        return [_resolved(item, definitions) for item in node]
    if not isinstance(node, dict):
        return node
    section = definitions.get(node.get("$ref", "").rpartition("/")[2], {})
    return {key: _resolved(value, definitions) for key, value in (section | node).items()}


class _Key(NamedTuple):
    """A key that is no section, as the manual has it; the value is an example if one is required."""

    name: str
    value: str
    explanation: str
    required: bool


def _lines(section: Node, path: tuple[str, ...], seen: dict[str, list[_Key]]) -> Iterator[str]:
    """The lines of the keys of a section, except deprecated ones, and then of the sections within it.

    Args:
        section: its part of the schema.
        path: the keys that lead to it.
        seen: the keys of the sections before it; its own are added.
    """
    indent = "  " * len(path)
    nodes = {name: node for name, node in section["properties"].items() if not node.get("deprecated")}
    inner = {name: found for name, node in nodes.items() if (found := _as_section(name, node))}
    keys = [_key(name, node) for name, node in nodes.items() if name not in inner]
    yield from _lines_of_keys(keys, indent, seen)
    seen[".".join(path[-2:])] = keys
    for name, node in inner.items():
        if not path:
            yield ""
        lines = list(_lines(node, (*path, name), seen))
        empty = all(line.lstrip().startswith("#") for line in lines)
        yield from _explained(f"{name}: {{}}" if empty else f"{name}:", _meaning(node), indent)
        yield from lines


def _lines_of_keys(keys: list[_Key], indent: str, seen: dict[str, list[_Key]]) -> Iterator[str]:
    """What an earlier section has as well is only named, and what is explained there is not again."""
    meant = {(key.name, key.explanation) for key in keys}
    explained = {other: meant & {(key.name, key.explanation) for key in seen[other]} for other in seen}
    # By meanings, not by defaults: variants of a section refer to that one, and not to each other.
    like = max(seen, key=lambda other: len(explained[other]), default="")
    same = [key for key in seen.get(like, ()) if key in keys and not key.required]
    if len(same) >= _MANY:
        names = ", ".join(key.name for key in same)
        if {key.name for key in seen[like]} <= {key.name for key in keys}:
            names = "all keys" if same == seen[like] else "every key that is not given below"
        yield from _comment(f"as in {like}: {names}", indent)
        keys = [key for key in keys if key not in same]
    for key in keys:
        again = any((key.name, key.explanation) in found for found in explained.values())
        yield from _explained(f"{key.name}: {key.value}", "" if again else key.explanation, indent)


def _as_section(name: str, node: Node) -> Node | None:
    """A section; a table of sections as one, with an example of each kind of entry; None of other keys."""
    if "properties" in node:
        return node
    if name not in _ENTRIES or node["type"] != "object":
        return None
    (entry,) = node.get("patternProperties", {}).values() or [node["additionalProperties"]]
    kinds = entry.get("oneOf", [entry])
    return node | {"properties": {_ENTRIES[name] or of["properties"]["kind"]["const"]: of for of in kinds}}


def _key(name: str, node: Node) -> _Key:
    value = node.get("default", node.get("const", node.get("examples", [None])[0]))
    evident = "const" in node or _type_of(node) in ("true or false", "text")
    allowed = "" if evident else f" [{_type_of(node)}]"
    return _Key(name, _as_yaml(value), _meaning(node) + allowed, "default" not in node)


def _meaning(node: Node) -> str:
    """The first paragraph of a description, without marks of code."""
    return " ".join(node["description"].partition("\n\n")[0].split()).replace("`", "")


def _type_of(node: Node) -> str:
    """What a value can be, in words."""
    if "const" in node or "enum" in node:
        return _any_of(node.get("enum") or [node["const"]])
    if "anyOf" in node:
        return " or ".join(map(_type_of, node["anyOf"]))
    match node["type"]:
        case "integer":
            return f"integer{_range(node)}"
        case "number":
            return f"number{_range(node)}"
        case "boolean":
            return "true or false"
        case "null":
            return "null"
        case "array" if "prefixItems" in node:
            return f"list of {len(node['prefixItems'])}, each {_type_of(node['prefixItems'][0])}"
        case "array":
            return f"list, each {_type_of(node['items'])}"
        case "object" if "patternProperties" in node:
            return "sections"
        case "object":
            if "propertyNames" not in node:
                return f"for any name: {', '.join(node['additionalProperties']['properties'])}"
            return f"for {_type_of(node['propertyNames'])}: {_type_of(node['additionalProperties'])}"
    return "path" if node.get("format") == "path" else "text"


def _explained(line: str, text: str, indent: str) -> list[str]:
    """A line with its explanation, if it has one: behind it, or, where that is too long, above it."""
    together = f"{indent}{line}  # {text}"
    return [together] if text and len(together) <= _WIDTH else [*_comment(text, indent), indent + line]


def _comment(text: str, indent: str) -> list[str]:
    wrapped = textwrap.wrap(text, _WIDTH - len(indent), break_on_hyphens=False, break_long_words=False)
    return [f"{indent}# {line}" for line in wrapped]


def _any_of(values: list[Any]) -> str:
    *first, last = map(_as_yaml, values)
    return f"{', '.join(first)} or {last}" if first else last


def _range(node: Node) -> str:
    low, high = node.get("minimum"), node.get("maximum")
    if low is not None and high is not None:
        return f" {low:g} to {high:g}"
    words = {"minimum": "≥", "exclusiveMinimum": ">", "maximum": "≤", "exclusiveMaximum": "<"}
    found = [f"{sign} {node[name]:g}" for name, sign in words.items() if name in node]
    return " " + ", ".join(found) if found else ""


def _as_yaml(value: Any) -> str:
    """A value as YAML, in one line."""
    text = yaml.safe_dump(value, default_flow_style=True, allow_unicode=True, width=10_000, sort_keys=False)
    return text.removesuffix("\n").removesuffix("\n...")
