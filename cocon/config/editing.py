"""Changes one value in a user's YAML file, and preserves its comments and all other text."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.text.decoding import read_text


def set_value(file: Path, keys: Sequence[str], value: Any) -> bool:
    """Replace the value of a key, or add the key to its section.

    Args:
        file: the YAML file.
        keys: the names of the enclosing sections, followed by the key.
        value: any value that JSON can express.

    Returns:
        Whether the file has that section. If not, it is left unchanged.
    """
    text = read_text(file, ConfigError)
    *parents, key = keys
    node = yaml.compose(text)
    for parent in parents:
        node = _children(node).get(parent)
    if not isinstance(node, yaml.MappingNode) or not (values := _children(node)):
        return False
    written = json.dumps(value, ensure_ascii=False)
    if key in values:
        start = values[key].start_mark.index
        end = _end_offset(values[key])
        if isinstance(values[key], yaml.SequenceNode) and text[start] == "-":  # it need not be indented
            written = "  " + written
        if start == end:  # an empty value begins right after the colon
            written = " " + written
    else:
        first_key, _ = node.value[0]
        start = end = first_key.start_mark.index
        separator = ", " if node.flow_style else "\n" + " " * first_key.start_mark.column
        written = f"{key}: {written}{separator}"
    write_text(file, text[:start] + written + text[end:])
    return True


def _end_offset(node: yaml.Node) -> int:
    """Return where a node's last value ends. A block's own end mark would reach to the next key."""
    while isinstance(node, yaml.CollectionNode) and not node.flow_style:
        node = node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1]
    return int(node.end_mark.index)


def _children(node: yaml.Node | None) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}
