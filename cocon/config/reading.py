"""Parses YAML and JSON without guessing types, and records the line of every key.

YAML 1.1 would read ``2024-05-01`` as a date, ``no`` as False, ``010`` as 8 and ``48:00:00`` as 172,800. Here
every scalar stays text, except an empty value, ``null`` and ``~``. :mod:`cocon.config.typed` then converts
the text to the type of its key.
"""

import json
import re
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml

from cocon.errors import ConfigError
from cocon.text.decoding import read_text

#: The largest number of values in a configuration, after aliases are expanded.
MAX_VALUES = 100_000
#: The largest size of a configuration. PyYAML needs seconds for this much.
MAX_BYTES = 1_000_000

_NULL = "tag:yaml.org,2002:null"
_MERGE = "tag:yaml.org,2002:merge"
_KNOWN_TAGS = {
    f"tag:yaml.org,2002:{name}" for name in ("str", "int", "float", "bool", "timestamp", "seq", "map")
}
#: Unusual and zero-width spaces, which YAML takes for letters.
_ODD_BLANK = "[\u00a0\u00ad\u2000-\u200f\u202f\u205f\u2060\u3000\ufeff]"
_CURLY_QUOTES = "“”„‟‘’‚‛"

#: Patterns in a line that YAML refuses, each with the cause and a hint.
_CAUSES = {
    r"^\s*```": ("Markdown syntax", "delete the lines with ```"),
    r"^\s*//": ("a comment that begins with //", "begin it with #"),
    r"\t": ("a tab", "use spaces instead: YAML does not allow tabs"),
    _ODD_BLANK: (
        "a non-breaking space, or other special whitespace from a web page",
        "retype it as a plain space",
    ),
    f"[{_CURLY_QUOTES}]": ("a curly quotation mark", "write a straight one"),
    r"^\s*[\w.-]+:[^\s/\\]": ("no space after the colon", "write 'key: value'"),
    r'"[^"]*\\': ("a backslash between double quotation marks", r"write single ones: 'C:\videos'"),
}
#: Phrases in PyYAML's errors, each with the cause and a hint.
_PROBLEMS = {
    "mapping values": (
        "a second ': ', or too much indentation",
        "put text with ': ' between quotation marks",
    ),
    "expected ':'": ("no colon", "write 'key: value'"),
    "<block": (
        "a different indentation from the lines above",
        "begin the keys of a section in the same column",
    ),
    "another document": ("a second document", "delete the line with ---"),
    "unexpected end": ("a quotation mark that is never closed", "close it"),
    "expected ','": ("a bracket that is never closed, or a missing comma", "close it"),
}


class _Loader(yaml.SafeLoader):
    """A loader that resolves no implicit types except null and the merge key ``<<``."""

    yaml_implicit_resolvers: dict[str, Any] = {}  # noqa: RUF012 (PyYAML's)


_Loader.add_implicit_resolver(_NULL, re.compile(r"(~|null|Null|NULL|)$"), ["~", "n", "N", ""])
_Loader.add_implicit_resolver(_MERGE, re.compile("<<$"), ["<"])


def read_file(path: Path, name: str) -> tuple[Any, dict[str, int]]:
    """Read a file and :func:`parse` it.

    Raises:
        ConfigError: also when the file is in another encoding.
    """
    _check_size(path.stat().st_size, name)
    return parse(read_text(path, ConfigError), name)


def parse(text: str, name: str) -> tuple[Any, dict[str, int]]:
    """Return the document in a text, and the line number of each dotted key, such as ``views.0``.

    Args:
        text: YAML or JSON.
        name: the name of its file, for errors.

    Raises:
        ConfigError: the text is invalid. The message gives the line and the cause.
    """
    _check_size(len(text), name)
    nodes = _DocumentBuilder(name)
    try:
        return nodes.value(_composed(text)), nodes.lines
    except yaml.YAMLError as error:
        try:
            return json.loads(text), {}  # JSON may have tabs, and escapes that YAML lacks
        except ValueError:
            line, cause, hint = _diagnose(error, text)
            raise ConfigError(f"{name} is not valid YAML: line {line} has {cause}", hint) from None
    except RecursionError:
        raise ConfigError(f"{name} is nested too deeply") from None


@lru_cache(maxsize=16)
def _composed(text: str) -> yaml.Node | None:
    """Parse YAML into nodes, which must not be changed. It is cached, as config.yaml takes 0.1 s."""
    node: yaml.Node | None = yaml.compose(text, _Loader)
    return node


def _check_size(size: int, name: str) -> None:
    if size > MAX_BYTES:
        raise ConfigError(
            f"{name} has {size:,} bytes; a configuration has at most {MAX_BYTES:,}",
            "is it the right file?",
        )


class _DocumentBuilder:
    """Makes a document of YAML's nodes, and notes the line of each key and item."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.lines: dict[str, int] = {}
        self._count = 0

    def value(self, node: yaml.Node | None, prefix: str = "", above: tuple[yaml.Node, ...] = ()) -> Any:
        """Convert a node to a mapping, a list, a text or None.

        Args:
            node: a node of the tree. An alias (*) is the same node as its anchor (&).
            prefix: the prefix of the dotted keys within it.
            above: its ancestors.
        """
        self._count += 1
        if node is None or node.tag == _NULL:
            return None
        if node in above:
            raise self._error(node, "the value of an anchor (&) contains itself", "write it out")
        if self._count > MAX_VALUES:
            raise self._error(
                node,
                f"there are more than {MAX_VALUES:,} values",
                "use fewer; an alias (*) counts with all of its own",
            )
        if node.tag not in _KNOWN_TAGS:
            raise self._error(node, f"the tag '{node.tag}' has no meaning here", "write a plain value")
        if isinstance(node, yaml.MappingNode):
            return self._mapping(node, prefix, (*above, node))
        if isinstance(node, yaml.SequenceNode):
            self.lines |= {f"{prefix}{i}": item.start_mark.line + 1 for i, item in enumerate(node.value)}
            return [self.value(item, f"{prefix}{i}.", (*above, node)) for i, item in enumerate(node.value)]
        assert isinstance(node, yaml.ScalarNode)
        return self._text(node)

    def _mapping(self, node: yaml.Node, prefix: str, above: tuple[yaml.Node, ...]) -> dict[str, Any]:
        entries: dict[str, tuple[yaml.Node, yaml.Node]] = {}
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                raise self._error(key, "a key is a list or a mapping")
            if re.match(_ODD_BLANK, key.value):
                raise self._error(key, f"the line has {_CAUSES[_ODD_BLANK][0]}", _CAUSES[_ODD_BLANK][1])
            name = self._text(key)
            if name in entries:
                raise self._error(key, f"'{name}' is given twice", "keep one of the two")
            entries[name] = key, value
        document: dict[str, Any] = {}
        # The keys merged in by << come first, so that the mapping's own keys override them.
        for name, (key, value) in sorted(entries.items(), key=lambda entry: entry[1][0].tag != _MERGE):
            if key.tag != _MERGE:
                self.lines[prefix + name] = key.start_mark.line + 1
                document[name] = self.value(value, f"{prefix}{name}.", above)
                continue
            for source in reversed(value.value if isinstance(value, yaml.SequenceNode) else [value]):
                if not isinstance(source, yaml.MappingNode):
                    raise self._error(key, "<< is not followed by the name of a section", "write '<<: *name'")
                document |= self.value(source, prefix, above)
        return document

    def _text(self, node: yaml.ScalarNode) -> str:
        """Return a scalar's text as it was typed, with JSON's surrogate pairs joined."""
        text: str = node.value
        if node.style is None:
            text = re.sub(f"^{_ODD_BLANK}+|{_ODD_BLANK}+$", "", text)
            if text[:1] in _CURLY_QUOTES:
                raise self._error(
                    node, f"{text[0]} is not a valid quotation mark in YAML", "write a straight one"
                )
        return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")

    def _error(self, node: yaml.Node, fault: str, hint: str = "") -> ConfigError:
        return ConfigError(f"{self.name}, line {node.start_mark.line + 1}: {fault}", hint)


def _diagnose(error: yaml.YAMLError, text: str) -> tuple[int, str, str]:
    """Return the line, the likely cause and a hint for one of PyYAML's errors."""
    if isinstance(error, yaml.reader.ReaderError):
        line = text.count("\n", 0, error.position) + 1
        return line, f"a character that YAML does not allow, U+{ord(text[error.position]):04X}", "delete it"
    assert isinstance(error, yaml.MarkedYAMLError)
    lines = [mark.line for mark in (error.problem_mark, error.context_mark) if mark]
    rows = [*text.splitlines(), ""]
    # YAML reads such a line as text that continues, and reports the fault one line later.
    if re.match(rf"\s*(//|[\w.-]+:({_ODD_BLANK}|[^\s/\\]))", rows[lines[0] - 1]):
        lines.insert(0, lines[0] - 1)
    for line in lines:
        for pattern, (cause, hint) in _CAUSES.items():
            if re.search(pattern, rows[line]):
                return line + 1, cause, hint
    for words, (cause, hint) in _PROBLEMS.items():
        if words in str(error.problem):
            line = lines[0] if words in ("<block", "another document") else lines[-1]
            return line + 1, cause, hint
    return lines[0] + 1, f"text that means something else ({error.problem})", "put it between quotation marks"
