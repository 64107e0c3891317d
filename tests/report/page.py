"""Reads HTML and SVG as a user sees them."""

from collections.abc import Iterable
from html.parser import HTMLParser
from pathlib import Path
from types import ModuleType
from xml.etree.ElementTree import Element, TreeBuilder

from cocon.files import write_json
from cocon.report.build import render_section
from cocon.report.inputs import Inputs

ROW = {"dataset": "d", "pretraining": "cocon", "view": "rgb", "protocol": "linear", "split": "1", "seed": 0}
ROW |= {"top1": 0.5, "ci95": [0.4, 0.6], "coverage": 1.0, "n": 80, "chance": 0.1}


class Node(Element):
    def all(self, name: str) -> list["Node"]:
        """The elements of a tag, or of a ``.class``."""
        return [n for n in self.iter() if name in (n.tag, *(f".{c}" for c in n.get("class", "").split()))]

    def texts(self, name: str) -> list[str]:
        return [" ".join("".join(node.itertext()).split()) for node in self.all(name)]

    def rows(self, table: int = 0) -> list[list[str]]:
        """The texts of the cells below the headings."""
        return [[cell.texts(cell.tag)[0] for cell in row] for row in self.all("tbody")[table]]

    def points(self) -> list[tuple[float, ...]]:
        return [tuple(map(float, pair.split(","))) for pair in self.attrib["points"].split()]


def parsed(text: str) -> Node:
    """Fails on tags that are not closed in order."""
    builder = TreeBuilder(element_factory=Node)

    class Parser(HTMLParser):
        handle_data = builder.data

        def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
            builder.start(tag, dict(attrs))
            if tag in ("meta", "img"):
                builder.end(tag)

        def handle_endtag(self, tag: str) -> None:
            assert builder.end(tag).tag == tag

    Parser().feed(f"<root>{text!s}</root>")
    return builder.close()


def shown(section: ModuleType, inputs: Inputs) -> Node:
    return parsed(render_section(section, inputs))


def summarised(results: Path, changes: Iterable[dict], **options: object) -> Inputs:
    """Results with a summary, whose rows are ``ROW`` with these changes."""
    write_json(results / "summary.json", {"rows": [ROW | change for change in changes]})
    return Inputs(results, **options)
