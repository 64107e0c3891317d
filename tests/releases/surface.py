"""What the project offers to scripts and to files of settings, as a list that only grows.

``surface.json`` has every command with its options, key with its default, rule, and name of docs/api.md with
its parameters that any release has offered. ``cocon/config/compat/recipes/`` has the recipes of config.yaml.
After an addition, or a change of a recipe, record again:

    python -m tests.releases.surface
"""

import argparse
import inspect
import json
import re
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import yaml

import cocon.cli
import view_extractors.cli
from cocon.config import flat
from cocon.config.compat.defaults import RECIPES, frozen_recipes
from cocon.config.compat.releases import number
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.registry.commands import all_commands
from cocon.versions import __version__
from tests import warm
from tests.releases.archives import RELEASES

RECORDED = Path(__file__).with_name("surface.json")
REPOSITORY = Path(__file__).parents[2]


def surface() -> dict[str, dict[str, Any]]:
    """What is offered today."""
    options = dict(_options(view_extractors.cli._parser(), "view-extractors"))
    for command in all_commands():  # a parser has the options of one
        options |= dict(_options(cocon.cli.build_parser(command), "cocon"))
    listed = subprocess.run(
        [warm.folder() / "snakemake", "--list-rules"],
        cwd=REPOSITORY,
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    page = (REPOSITORY / "docs" / "api.md").read_text()
    documented = re.findall(r"`((?:cocon|view_extractors)\.[\w.]+)`", page)
    return {
        "options": options,
        "keys": dict(_keys(Config.model_json_schema(by_alias=True))),
        "rules": dict.fromkeys(re.findall(r"^\w+$", listed, re.M)),
        "names": {name: _parameters(name) for name in documented},
    }


def _options(parser: argparse.ArgumentParser, name: str) -> Iterator[tuple[str, list[str] | None]]:
    """Options and arguments with their choices, of commands below a parser."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for command, below in action.choices.items():
                yield from _options(below, f"{name} {command}")
        else:
            choices = sorted(map(str, action.choices)) if action.choices else None
            yield from ((f"{name} {option}", choices) for option in action.option_strings or [action.dest])


def _keys(schema: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
    """Keys and their defaults; an asterisk stands for a name that the user gives."""

    def below(node: Mapping[str, Any], path: str, seen: tuple[str, ...]) -> Iterator[tuple[str, Any]]:
        if "$ref" in node:
            name = node["$ref"].rpartition("/")[2]
            if name in seen:
                return
            node, seen = schema["$defs"][name], (*seen, name)
        for part in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
            yield from below(part, path, seen)
        for key, value in node.get("properties", {}).items():
            default = value.get("default")
            yield f"{path}{key}", None if isinstance(default, Mapping) else default
            yield from below(value, f"{path}{key}.", seen)
        for more in (node.get("additionalProperties"), *node.get("patternProperties", {}).values()):
            if isinstance(more, Mapping):
                yield from below(more, f"{path}*.", seen)

    yield from below(schema, "", ())


def _parameters(name: str) -> list[str]:
    """The names of a function's parameters; of an exception or another object without them, none."""
    try:
        return list(inspect.signature(resolve_name(name)).parameters)
    except (TypeError, ValueError):
        return []


def shipped_recipes() -> dict[str, Any]:
    """The recipes of config.yaml, its included files and the miniature, with the keys that they set."""
    recipes = load_config(REPOSITORY / "config.yaml", REPOSITORY / "config" / "miniature.yaml").recipes
    return {
        name: recipe.model_dump(mode="json", by_alias=True, exclude_unset=True)
        for name, recipe in recipes.items()
    }


def freeze(release: str, recipes: Mapping[str, Any]) -> None:
    """Write how the recipes of a release differ from those of the release before it."""
    earlier_releases = [file.stem for file in RECIPES.glob("*.yaml") if number(file.stem) < number(release)]
    previous_release = max(earlier_releases, key=number)
    previous_recipes = frozen_recipes(previous_release)
    changed = {}
    removed = {}
    for name, recipe in recipes.items():
        values = flat(recipe)
        previous = previous_recipes.get(name, {})
        new_values = {key: value for key, value in values.items() if (key, value) not in previous.items()}
        if new_values or name not in previous_recipes:
            changed[name] = new_values
        removed_keys = [key for key in previous if key not in values]
        if removed_keys:
            removed[name] = removed_keys
    header = (
        f"# How the recipes differ from those of {previous_release}. Written by tests/releases/surface.py.\n"
    )
    text = yaml.safe_dump({"changed": changed, "removed": removed}, sort_keys=False)
    (RECIPES / f"{release}.yaml").write_text(header + text)


def record() -> None:
    """Add what is new to the list, and freeze the recipes of the coming release."""
    if __version__ in RELEASES:
        raise SystemExit(f"{__version__} is released: raise the version in cocon/versions.py and config.yaml")
    freeze(__version__, shipped_recipes())
    offered = json.loads(RECORDED.read_text()) if RECORDED.exists() else {}
    for kind, entries in surface().items():
        offered[kind] = {**entries, **offered.get(kind, {})}
    RECORDED.write_text(json.dumps(offered, indent=0, sort_keys=True) + "\n")


if __name__ == "__main__":
    record()
