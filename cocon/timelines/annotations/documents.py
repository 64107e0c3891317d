"""Reads XML and JSON within limits of size and nesting, and writes XML."""

import json
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import accumulate
from pathlib import Path
from typing import Any
from xml.etree import ElementTree
from xml.parsers import expat

from cocon.errors import DatasetError
from cocon.files import write_text
from cocon.text.decoding import read_text

MAX_BYTES = 100_000_000
MAX_NESTING = 64
_ALL_BUT_BRACKETS = re.compile(r'"(?:[^"\\]++|\\.)*+"?|[^"\[\]{}]++', re.DOTALL)
_EXPORT_HINT = "export it again"


@dataclass(slots=True)
class Element:
    """An element of XML that knows the line on which it begins."""

    tag: str
    attributes: dict[str, str]
    line: int
    text: str = ""
    children: list["Element"] = field(default_factory=list)

    def below(self, *tags: str) -> Iterator["Element"]:
        """Yield the elements with one of these tags at any depth, in the order of the file."""
        for child in self.children:
            if child.tag in tags:
                yield child
            else:
                yield from child.below(*tags)

    def get(self, name: str) -> str:
        """Return an attribute, or "" if the element lacks it."""
        return self.attributes.get(name, "")


def check_size(path: Path) -> None:
    """Refuse a file that is too large to be read at once."""
    if (size := path.stat().st_size) > MAX_BYTES:
        raise DatasetError(
            f"{path} has {math.ceil(size / 1e6):,} MB; at most {MAX_BYTES / 1e6:,.0f} MB are read",
            "export it in several parts, and give their folder",
        )


def read_xml(path: Path) -> Element:
    """Return the root element of an XML file.

    Raises:
        DatasetError: it is malformed, beyond the limits, or has a document type, where entities are declared.
    """
    check_size(path)
    opened = [Element("", {}, 0)]  # the stack of open elements, above a placeholder for the document
    parser = expat.ParserCreate()
    parser.buffer_text = True

    def start(tag: str, attributes: dict[str, str]) -> None:
        if len(opened) > MAX_NESTING:
            raise _too_deep(f"{path}, line {parser.CurrentLineNumber}")
        element = Element(tag, attributes, parser.CurrentLineNumber)
        opened[-1].children.append(element)
        opened.append(element)

    def text(more: str) -> None:
        if not opened[-1].children:
            opened[-1].text += more

    def doctype(*_: object) -> None:
        raise DatasetError(
            f"{path}, line {parser.CurrentLineNumber}: a DOCTYPE is not read, and entities are not expanded",
            "delete it; annotation tools write none",
        )

    parser.StartElementHandler = start
    parser.EndElementHandler = lambda _: opened.pop()
    parser.CharacterDataHandler = text
    parser.StartDoctypeDeclHandler = doctype
    try:
        # An editor that saves in another encoding leaves the declaration as it is: text overrides it.
        parser.Parse(read_text(path).lstrip(), True)
    except expat.ExpatError as error:
        fault = expat.ErrorString(error.code)
        raise DatasetError(
            f"{path}, line {error.lineno}: not well-formed XML ({fault})", _EXPORT_HINT
        ) from None
    return opened[0].children[0]


def read_json(path: Path) -> Any:
    """Return the content of a JSON file, with all numbers as floats.

    Raises:
        DatasetError: it is malformed or beyond the limits.
    """
    check_size(path)
    text = read_text(path)
    depth_changes = (1 if bracket in "[{" else -1 for bracket in _ALL_BUT_BRACKETS.sub("", text))
    if max(accumulate(depth_changes), default=0) > MAX_NESTING:
        raise _too_deep(str(path))
    try:
        return json.loads(text, parse_int=float)
    except json.JSONDecodeError as error:
        raise DatasetError(
            f"{path}, line {error.lineno}: not valid JSON ({error.msg})", _EXPORT_HINT
        ) from None


def write_xml(path: Path, root: ElementTree.Element, *, declared: bool = True) -> None:
    """Write indented XML atomically.

    Args:
        path: the file.
        root: the root element, which is indented in place.
        declared: whether to begin with the line that names the version and the encoding.
    """
    ElementTree.indent(root, "    ")
    head = '<?xml version="1.0" encoding="UTF-8"?>\n' if declared else ""
    write_text(path, f"{head}{ElementTree.tostring(root, encoding='unicode')}\n")


def _too_deep(where: str) -> DatasetError:
    return DatasetError(f"{where}: nested more than {MAX_NESTING} levels deep", _EXPORT_HINT)
