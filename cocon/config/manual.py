"""Generates the reference of all configuration keys, with defaults and meanings, from the schema.

The text is ``config/config.default.yaml``; ``docs/configuration.md`` has it below an introduction.
"""

import json
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from cocon.config.schema import Config

Node = dict[str, Any]
#: The line widths of the JSON schema and of the manual.
_JSON_WIDTH = 110
_WIDTH = 118
#: JSON is spread over lines on these levels: the schema, its definitions, a definition, its properties.
_EXPANDED_LEVELS = 4
#: The name of the example entry in each mapping of sections. If it is empty, each kind gets an example.
_EXAMPLE_NAMES = {
    "datasets": "",
    "recipes": "my_recipe",
    "ablations": "example",
    "views": "rgb",
}
#: A section that shares this many keys with an earlier one refers to it instead of repeating them.
_MIN_SHARED_KEYS = 3
_TITLES = ("Top level", "Jobs", "Datasets", "Recipes", "Ablations")

_HEAD_OF_FILE = """\
# yaml-language-server: $schema=../workflow/schemas/config.schema.json
# Every key with its default, what it means, and what it can be. `make schema` writes this file from
# cocon/config/schema/, and nothing reads it: take what you need into a file of your own. The same as a page:
# docs/configuration.md. Keys that must be given have an example; what occurs again is not explained again,
# and "as in" names the keys that a section has as well, with the same defaults.
"""

_INTRODUCTION = Path(__file__).with_suffix(".md")


def json_schema() -> Node:
    """Return the JSON schema of a configuration file.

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
    for dataset in schema["$defs"].values():
        if "based_on" in dataset["properties"]:  # it then takes the required keys from its base
            dataset["anyOf"] = [
                {"required": dataset.pop("required")},
                {"required": ["based_on", "kind", "recipe"]},
            ]
    return schema


def _compact_json(value: Any, level: int = 0) -> str:
    """Format JSON with one line per key of a section. ``level`` is the value's depth of nesting."""
    line = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, dict) or level == _EXPANDED_LEVELS or len(line) <= _JSON_WIDTH:
        return line
    indent = "\n" + " " * level
    parts = [f"{json.dumps(key)}: {_compact_json(item, level + 1)}" for key, item in value.items()]
    return "{" + f"{indent} " + f",{indent} ".join(parts) + indent + "}"


def schema_file() -> str:
    """Return the content of ``workflow/schemas/config.schema.json``."""
    return _compact_json(json_schema()) + "\n"


def default_file() -> str:
    """Return the content of ``config/config.default.yaml``."""
    return f"{_HEAD_OF_FILE}\n{_all_keys_as_yaml()}\n"


def page() -> str:
    """Return the content of ``docs/configuration.md``."""
    parts = zip(_TITLES, _all_keys_as_yaml().split("\n\n"), strict=True)
    keys = "".join(f"\n## {title}\n\n```yaml\n{part}\n```\n" for title, part in parts)
    return _INTRODUCTION.read_text(encoding="utf-8") + keys


def _all_keys_as_yaml() -> str:
    """Return all keys as commented YAML, with an empty line before each top-level section."""
    schema = json_schema()
    return "\n".join(_section_lines(_resolved(schema, schema["$defs"]), (), {}))


def _resolved(node: Any, definitions: Node) -> Any:
    """Replace every ``$ref`` in a part of the schema by its definition. The part's own entries win."""
    if isinstance(node, list):
        return [_resolved(item, definitions) for item in node]
    if not isinstance(node, dict):
        return node
    section = definitions.get(node.get("$ref", "").rpartition("/")[2], {})
    return {key: _resolved(value, definitions) for key, value in (section | node).items()}


class _Key(NamedTuple):
    """The manual's entry for a key that is not a section. A required key has an example as its value."""

    name: str
    value: str
    explanation: str
    required: bool


def _section_lines(section: Node, path: tuple[str, ...], seen: dict[str, list[_Key]]) -> Iterator[str]:
    """Yield the lines for a section's keys, and then for its subsections.

    Args:
        section: its part of the schema.
        path: the keys that lead to it.
        seen: the keys of the sections before it; its own are added.
    """
    indent = "  " * len(path)
    nodes = section["properties"]
    subsections = {
        name: subsection for name, node in nodes.items() if (subsection := _as_section(name, node))
    }
    keys = [_key(name, node) for name, node in nodes.items() if name not in subsections]
    yield from _lines_of_keys(keys, indent, seen)
    seen[".".join(path[-2:])] = keys
    for name, node in subsections.items():
        if not path:
            yield ""
        lines = list(_section_lines(node, (*path, name), seen))
        empty = all(line.lstrip().startswith("#") for line in lines)
        yield from _explained(f"{name}: {{}}" if empty else f"{name}:", _meaning(node), indent)
        yield from lines


def _lines_of_keys(keys: list[_Key], indent: str, seen: dict[str, list[_Key]]) -> Iterator[str]:
    """Yield the lines for some keys, without repeating what earlier sections have listed or explained."""
    meanings = {(key.name, key.explanation) for key in keys}
    explained = {other: meanings & {(key.name, key.explanation) for key in seen[other]} for other in seen}
    # Compare meanings and not defaults, so that variants refer to their base section and not to each other.
    closest = max(seen, key=lambda other: len(explained[other]), default="")
    same = [key for key in seen.get(closest, ()) if key in keys and not key.required]
    if len(same) >= _MIN_SHARED_KEYS:
        names = ", ".join(key.name for key in same)
        if {key.name for key in seen[closest]} <= {key.name for key in keys}:
            names = "all keys" if same == seen[closest] else "every key that is not given below"
        yield from _comment(f"as in {closest}: {names}", indent)
        keys = [key for key in keys if key not in same]
    for key in keys:
        is_explained = any((key.name, key.explanation) in shared for shared in explained.values())
        yield from _explained(f"{key.name}: {key.value}", "" if is_explained else key.explanation, indent)


def _as_section(name: str, node: Node) -> Node | None:
    """Return a node as a section, or None for a plain key. A mapping of sections gets example entries."""
    if "properties" in node:
        return node
    if name not in _EXAMPLE_NAMES or node["type"] != "object":
        return None
    (entry,) = node.get("patternProperties", {}).values() or [node["additionalProperties"]]
    kinds = entry.get("oneOf", [entry])
    examples = {_EXAMPLE_NAMES[name] or kind["properties"]["kind"]["const"]: kind for kind in kinds}
    return node | {"properties": examples}


def _key(name: str, node: Node) -> _Key:
    value = node.get("default", node.get("const", node.get("examples", [None])[0]))
    evident = "const" in node or _describe_type(node) in ("true or false", "text")
    allowed = "" if evident else f" [{_describe_type(node)}]"
    return _Key(name, _as_yaml(value), _meaning(node) + allowed, "default" not in node)


def _meaning(node: Node) -> str:
    """Return the first paragraph of a node's description, without backticks."""
    return " ".join(node["description"].partition("\n\n")[0].split()).replace("`", "")


def _describe_type(node: Node) -> str:
    """Describe in words which values a node allows."""
    if "const" in node or "enum" in node:
        return _any_of(node.get("enum") or [node["const"]])
    if "anyOf" in node:
        return " or ".join(map(_describe_type, node["anyOf"]))
    match node["type"]:
        case "integer":
            return f"integer{_describe_range(node)}"
        case "number":
            return f"number{_describe_range(node)}"
        case "boolean":
            return "true or false"
        case "null":
            return "null"
        case "array" if "prefixItems" in node:
            return f"list of {len(node['prefixItems'])}, each {_describe_type(node['prefixItems'][0])}"
        case "array":
            return f"list, each {_describe_type(node['items'])}"
        case "object" if "patternProperties" in node:
            return "sections"
        case "object" if node["additionalProperties"].get("items") == {}:
            return "for any key: list"
        case "object":
            if "propertyNames" not in node:
                return f"for any name: {', '.join(node['additionalProperties']['properties'])}"
            return (
                f"for {_describe_type(node['propertyNames'])}: {_describe_type(node['additionalProperties'])}"
            )
    return "path" if node.get("format") == "path" else "text"


def _explained(line: str, text: str, indent: str) -> list[str]:
    """Return a line with a comment after it or, if that would be too long, above it."""
    together = f"{indent}{line}  # {text}"
    return [together] if text and len(together) <= _WIDTH else [*_comment(text, indent), indent + line]


def _comment(text: str, indent: str) -> list[str]:
    wrapped = textwrap.wrap(text, _WIDTH - len(indent), break_on_hyphens=False, break_long_words=False)
    return [f"{indent}# {line}" for line in wrapped]


def _any_of(values: list[Any]) -> str:
    *first, last = map(_as_yaml, values)
    return f"{', '.join(first)} or {last}" if first else last


def _describe_range(node: Node) -> str:
    low = node.get("minimum")
    high = node.get("maximum")
    if low is not None and high is not None:
        return f" {low:g} to {high:g}"
    words = {"minimum": "≥", "exclusiveMinimum": ">", "maximum": "≤", "exclusiveMaximum": "<"}
    bounds = [f"{sign} {node[name]:g}" for name, sign in words.items() if name in node]
    return " " + ", ".join(bounds) if bounds else ""


def _as_yaml(value: Any) -> str:
    """Format a value as one line of YAML."""
    text = yaml.safe_dump(value, default_flow_style=True, allow_unicode=True, width=10_000, sort_keys=False)
    return text.removesuffix("\n").removesuffix("\n...")
