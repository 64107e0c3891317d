"""The manual of ``config.yaml``, made from the schema: every key as YAML, with its default and its meaning.

It is a file, ``config/config.default.yaml``, and a page, ``docs/configuration.md``, which leaves out what a
section has in common with another.
"""

import json
import re
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import yaml

from cocon.config.schema import Config

Node = dict[str, Any]
_WIDTH = 110
#: the schema, its definitions, a definition, its properties
_LEVELS = 4

#: tables of sections, and what their entries are called in the manual: empty: by their kind
ENTRIES = {"datasets": "", "recipes": "r18_128", "ablations": "example"}
#: columns of a line
WIDTH = 118
#: so many keys that a section has in common with another are worth a line of their own
_MANY = 4
_CODE = re.compile(r"``?([^`]+)``?")

_HEAD_OF_FILE = """\
# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Every key with its default, what it means, and what it can be. `make schema` writes this file from
# cocon/config/schema/, and nothing reads it: take what you need into a file of your own. The same as a page:
# docs/configuration.md. Keys that must be given have an example; what occurs again is not explained again.
"""

_HEAD_OF_PAGE = """\
<!-- Written by `make schema` from cocon/config/schema/ and cocon/config/manual.py: change it there. -->

# Configuration

`config.yaml` says what a run does. Write what is yours into a file on top of it, for instance `mine.yaml`:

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
snakemake --cores all eval_mine --configfile mine.yaml
```

## Change one setting

Name it with the sections that it is in; everything else stays:

```yaml
recipes: {small: {pretraining: {stage2: {learning_rate: 0.003}}}}
```

This changes the recipe `small` for all data sets that use it. A recipe with a new name starts from the
defaults below, which are the paper's: ResNet-18, 160 epochs. After a change only what depends on it
[runs again](reruns.md).

## Files

- Files are merged key by key; a list replaces a list. Of several files after `--configfile` later ones count
  over earlier ones, and what follows `--config` (`--config seed=1`) counts over all files.
- `include` names files whose keys count where no other file has them. `config.yaml` includes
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

All keys follow, with their defaults, or an example where a value must be given. What each can be is in
brackets. `config/config.default.yaml` is the same as a file.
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


def compact(value: Any, level: int = 0) -> str:
    """JSON with one line for each key of a section.

    Args:
        value: a JSON document.
        level: how many documents it is in.
    """
    line = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, dict) or level == _LEVELS or len(line) <= _WIDTH:
        return line
    indent = "\n" + " " * level
    parts = [f"{json.dumps(key)}: {compact(item, level + 1)}" for key, item in value.items()]
    return "{" + f"{indent} " + f",{indent} ".join(parts) + indent + "}"


def default_file() -> str:
    """``config/config.default.yaml``."""
    manual = _Manual()
    blocks = ["\n".join(manual.lines(key, "")) for key in manual.keys(manual.schema)]
    return "\n".join([_HEAD_OF_FILE, *blocks]) + "\n"


def page() -> str:
    """``docs/configuration.md``."""
    manual = _Manual(short=True)
    keys = manual.keys(manual.schema)
    plain = [key for key in keys if not manual.has_parts(key)]
    blocks = [("## Top level", [line for key in plain for line in manual.lines(key, "")])]
    for key in keys[len(plain) :]:
        title = {"datasets": "Data sets"}.get(key.name, key.name.capitalize())
        if key.name != "recipes":
            blocks.append((f"## {title}", list(manual.lines(key, ""))))
            continue
        (recipe,) = manual.entries(key.node)
        for part in manual.keys(recipe):
            above = [f"{key.name}:", f"  {ENTRIES[key.name]}:"]
            blocks.append((f"## {title}: {part.name}", [*above, *manual.lines(part, " " * 4)]))
    return _HEAD_OF_PAGE + "".join(
        f"\n{title}\n\n```yaml\n{chr(10).join(lines)}\n```\n" for title, lines in blocks
    )


@dataclass(frozen=True)
class _Key:
    """One key of a section.

    Attributes:
        name: in the file.
        node: its part of the schema.
        value: the default, or an example of what has to be given.
        required: whether it has to be given.
    """

    name: str
    node: Node
    value: Any
    required: bool


@dataclass
class _Manual:
    """Writes sections of the schema as YAML.

    Attributes:
        short: whether to name keys that another section has as well, instead of repeating them.
        seen: keys that have been explained, by name and explanation: in which section, and their defaults.
    """

    short: bool = False
    schema: Node = field(default_factory=json_schema)
    seen: dict[tuple[str, str], tuple[str, Any]] = field(default_factory=dict)

    def lines(self, key: _Key, indent: str, section: str = "") -> Iterator[str]:
        """The lines of a key, and of the section that it is.

        Args:
            key: that the lines are about.
            indent: of the lines.
            section: that the key is in.
        """
        entries, text, below = self.entries(key.node), self.explanation(key), indent + "  "
        line = f"{indent}{key.name}:"
        if "properties" not in key.node and not (key.required and entries):
            line += f" {_as_yaml(key.value)}"
        if (key.name, text) in self.seen:
            yield line
        else:
            self.seen[key.name, text] = section, key.value
            yield from _explained(line, text, indent)
        if "properties" in key.node:
            yield from self.inner(key.name, key.node, below)
        elif key.required and entries:
            for entry in entries:
                name = ENTRIES[key.name] or str(entry["properties"]["kind"]["const"])
                yield from _explained(f"{below}{name}:", _first_paragraph(entry), below)
                yield from self.inner(name, entry, below + "  ")
        elif self.has_parts(key):
            yield f"{below}# <name>:"
            yield from (f"{below}#   {line}" for line in self.inner(key.name, entries[0], ""))

    def inner(self, name: str, section: Node, indent: str) -> Iterator[str]:
        """The lines of the keys of a section."""
        keys, common = self.keys(section), defaultdict(list)
        for key in keys if self.short else ():
            other, default = self.seen.get((key.name, self.explanation(key)), ("", None))
            if other and default == key.value and not self.has_parts(key):
                common[other].append(key.name)
        for other, names in common.items():
            if len(names) >= _MANY:
                keys = [key for key in keys if key.name not in names]
                yield from _comment(f"as of {other}: {', '.join(names)}", indent)
        for key in keys:
            yield from self.lines(key, indent, name)

    def explanation(self, key: _Key) -> str:
        """What a key means, and what it can be."""
        kind = "" if self.has_parts(key) else f" [{self.type_of(key.node)}]"
        return _first_paragraph(key.node) + kind

    def resolved(self, node: Node) -> Node:
        """A node, or the section that it refers to; with the node's own description, if it has one."""
        if "$ref" not in node:
            return node
        section: Node = self.schema["$defs"][node["$ref"].rpartition("/")[2]]
        return section | {key: value for key, value in node.items() if key != "$ref"}

    def keys(self, section: Node) -> list[_Key]:
        """The keys of a section, except moved ones; sections within it come last."""
        found = []
        for name, node in section["properties"].items():
            node = self.resolved(node)
            if node.get("deprecated"):
                continue
            required = name in section.get("required", ()) or name in ENTRIES
            value = node.get("const", node.get("examples", [None])[0]) if required else node.get("default")
            found.append(_Key(name, node, value, required))
        return sorted(found, key=self.has_parts)

    def entries(self, node: Node) -> list[Node]:
        """The possible types of an entry, in a section whose keys are names chosen by the user."""
        entry = next(iter(node.get("patternProperties", {}).values()), node.get("additionalProperties"))
        if not isinstance(entry, dict):
            return []
        return [self.resolved(each) for each in entry.get("oneOf", [entry]) if "$ref" in each]

    def has_parts(self, key: _Key) -> bool:
        """Whether a key is a section, or a table of sections, that is explained by itself."""
        entries = self.entries(key.node)
        return "properties" in key.node or len(entries) == 1 or (key.required and bool(entries))

    def type_of(self, node: Node) -> str:
        """What a value can be, in words."""
        if "const" in node:
            return _as_yaml(node["const"])
        if "enum" in node:
            return _any_of(node["enum"])
        if "anyOf" in node:
            return " or ".join(map(self.type_of, node["anyOf"]))
        match node.get("type"):
            case "integer":
                return f"whole number{_range(node)}"
            case "number":
                return f"number{_range(node)}"
            case "boolean":
                return "true or false"
            case "null":
                return "null"
            case "array" if "prefixItems" in node:
                return f"list of {len(node['prefixItems'])}, each {self.type_of(node['prefixItems'][0])}"
            case "array":
                return f"list, each {self.type_of(node['items'])}"
            case "object" if "properties" in node or self.entries(node):
                return "sections"
            case "object":
                names, value = node["propertyNames"]["enum"], node["additionalProperties"]
                return f"for {_any_of(names)}: {self.type_of(value)}"
        return "path" if node.get("format") == "path" else "text"


def _explained(line: str, text: str, indent: str) -> Iterator[str]:
    """A line with its explanation: behind it, or, where that is too long, above it."""
    if len(line) + len(text) + 4 <= WIDTH:
        yield f"{line}  # {text}"
    else:
        yield from _comment(text, indent)
        yield line


def _comment(text: str, indent: str) -> Iterator[str]:
    wrapped = textwrap.wrap(text, WIDTH - len(indent), break_on_hyphens=False, break_long_words=False)
    return (f"{indent}# {line}" for line in wrapped)


def _first_paragraph(node: Node) -> str:
    """The first paragraph of a description, without marks of code."""
    return _CODE.sub(r"\1", " ".join(node["description"].partition("\n\n")[0].split()))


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
