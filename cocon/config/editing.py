"""Changes one value in a YAML file of the user's; comments and all other text stay."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.text.tables import read_text


def set_value(file: Path, keys: Sequence[str], value: Any) -> bool:
    """Replace the value below some keys, or add the last key to its section.

    Returns:
        Whether the file has that section; otherwise it is left as it is.
    """
    text, (*parents, key) = read_text(file, ConfigError), keys
    node = yaml.compose(text)
    for parent in parents:
        node = _values_of(node).get(parent)
    if not isinstance(node, yaml.MappingNode) or not (values := _values_of(node)):
        return False
    written = json.dumps(value, ensure_ascii=False)
    if key in values:
        start, end = values[key].start_mark.index, _end_of(values[key])
        written = " " * (start == end) + written  # behind the colon of an empty value
    else:
        first = node.value[0][0].start_mark
        start = end = first.index
        written = f"{key}: {written}" + (", " if node.flow_style else "\n" + " " * first.column)
    write_text(file, text[:start] + written + text[end:])
    return True


def _end_of(node: yaml.Node) -> int:
    """A block reaches up to the next key; its text ends with its last value."""
    while isinstance(node, yaml.CollectionNode) and not node.flow_style:
        node = node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1]
    return int(node.end_mark.index)


def _values_of(node: yaml.Node | None) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}
