"""What the documents say is there: pages, headings, commands, files; and their Python runs."""

import ast
import inspect
import re
import unicodedata
from collections.abc import Iterator
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import pytest
import yaml

from cocon.config.schema import Loss

FENCE = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)\)")


def documents(repository: Path) -> list[Path]:
    folders = (".", "docs", "cocon", "config", "benchmarks", ".github")
    return sorted(path for folder in folders for path in (repository / folder).glob("*.md"))


def headings(document: Path) -> set[str]:
    """The anchors that GitHub and the site give to a document's headings."""
    found = set()
    for title in re.findall(r"^#+ +(.+)$", FENCE.sub("", document.read_text()), re.M):
        kept = (c for c in title.lower() if c in " -_" or unicodedata.category(c)[0] in "LN")
        found.add("".join(kept).strip().replace(" ", "-"))
    return found


def test_links_lead_somewhere(repository: Path) -> None:
    for document in documents(repository):
        for link in LINK.findall(FENCE.sub("", document.read_text())):
            if re.match(r"https?:", link):
                continue
            name, _, anchor = link.partition("#")
            target = (document.parent / name).resolve() if name else document
            assert target.exists(), f"{document.name}: {link}"
            assert not anchor or anchor in headings(target), f"{document.name}: {link}"


def pages(nav: list[Any]) -> Iterator[str]:
    for entry in nav:
        for value in entry.values():
            yield from pages(value) if isinstance(value, list) else [value]


def test_every_page_is_in_the_navigation(repository: Path) -> None:
    hooks = ast.parse((repository / "docs" / "site_hooks.py").read_text())
    (root_files,) = (
        ast.literal_eval(node.value)
        for node in hooks.body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "ROOT_FILES"
    )
    assert [name for name in root_files if not (repository / name).is_file()] == []
    there = {path.name for path in (repository / "docs").glob("*.md")}
    there |= {page for page in root_files.values() if page.endswith(".md")}
    listed = list(pages(yaml.safe_load((repository / "mkdocs.yml").read_text())["nav"]))
    assert sorted(listed) == sorted(there)


def test_the_list_has_every_benchmark_and_no_document_names_a_missing_one(repository: Path) -> None:
    def named(*pages: Path) -> set[str]:
        return {name for page in pages for name in re.findall(r"\bbenchmarks\.([a-z_]+)", page.read_text())}

    modules = (repository / "benchmarks").glob("*.py")
    programs = {module.stem for module in modules if '__name__ == "__main__"' in module.read_text()}
    assert named(repository / "benchmarks/README.md") == named(*documents(repository)) == programs


def test_the_method_has_the_equation_and_the_constants_of_the_loss(repository: Path) -> None:
    page = (repository / "docs" / "method.md").read_text()
    section = page.split("## The paper's loss\n")[1].partition("\n## ")[0]
    assert "L = Σ_views L_cpc" in section
    constants = {
        unicodedata.name(letter).split()[-1]: float(value)
        for letter, value in re.findall(r"\b(\w) = (\d+(?:\.\d+)?)", section)
    }
    loss = Loss()
    assert constants == {
        "LAMDA": loss.cooperation,  # as Unicode spells it
        "ALPHA": loss.similarity,
        "TAU": loss.temperature,
        "MU": loss.margin,
    }


def texts_of(source: Path) -> Iterator[str]:
    """The strings of a module but for its docstrings, with … for what an f-string fills in."""
    nodes = list(ast.walk(ast.parse(source.read_text())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.JoinedStr):
            yield "".join(str(part.value) if isinstance(part, ast.Constant) else "…" for part in node.values)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
            yield node.value


def test_the_messages_that_the_guide_explains_are_those_of_the_program(repository: Path) -> None:
    cells = re.findall(r"^\| (`.+?) \|", (repository / "docs" / "troubleshooting.md").read_text(), re.M)
    quoted = re.findall(r"`(.+?)`", " ".join(cells))
    assert quoted
    sources = [path for name in ("cocon", "view_extractors") for path in (repository / name).rglob("*.py")]
    texts = "\n".join(text for path in sources for text in texts_of(path))
    assert [message for message in quoted if message.strip("… ") not in texts] == []


def public_names(repository: Path) -> list[str]:
    """The names whose docstrings the page of the API shows, and those that its sentences give."""
    page = (repository / "docs" / "api.md").read_text()
    return re.findall(r"(?:^::: |`)((?:cocon|view_extractors)\.[\w.]+)", page, re.M)


def test_every_public_name_has_a_docstring(repository: Path) -> None:
    names = public_names(repository)
    assert names
    assert [name for name in names if not resolve_name(name).__doc__] == []


def bind_calls(page: str) -> None:
    """Bind each call in the tables of a page to the signature of what it names."""
    calls = re.findall(r"^\| `([\w.]+)` \| `(\w+\(.*?\))", page, re.M)
    assert calls
    for name, shown in calls:
        call = re.sub(r"=(?=[,)])", "=None", shown)
        arguments = ast.parse(call, mode="eval").body
        assert isinstance(arguments, ast.Call)
        keywords = {word.arg: None for word in arguments.keywords if word.arg}
        inspect.signature(resolve_name(name)).bind(*arguments.args, **keywords)


def targets(repository: Path) -> set[str]:
    makefile = (repository / "Makefile").read_text()
    found = re.findall(r"^([^\s:=#][^:=]*):(?!=)", makefile, re.M)
    return {name for names in found for name in names.split() if name != ".PHONY"}


def defines(path: Path, name: str) -> bool:
    return re.search(rf"^((def|class) )?{name}\b", path.read_text(), re.M) is not None


def test_contributing_names_files_and_names_that_exist(repository: Path) -> None:
    document = repository / "CONTRIBUTING.md"
    text = FENCE.sub("", document.read_text())
    named = re.findall(r"`((?:cocon|view_extractors|tests|workflow|benchmarks)/[\w./]*)`", text)
    assert named
    assert [name for name in named if not (repository / name).exists()] == []
    inside = re.findall(r"`(\w+)` in `([\w/]+\.py)`", text)
    assert inside
    assert [name for name, path in inside if not defines(repository / path, name)] == []


def test_every_package_has_its_line(repository: Path) -> None:
    folder = repository / "cocon"
    rows = re.findall(r"^\| `(\w+)/` \| (.+) \|$", (folder / "README.md").read_text(), re.M)
    packages = {path.parent.name for path in folder.glob("*/__init__.py")} | {"program"}  # it has only links
    assert sorted(name for name, _ in rows) == sorted(packages)
    named = re.findall(r"`([\w/]+(?:/|\.py))`", " ".join(content for _, content in rows))
    assert named
    assert [name for name in named if not (folder / name).exists()] == []


@pytest.mark.parametrize("way", ["the paper's run", "your own folder", "one prediction"])
def test_a_guided_way_names_files_that_exist(repository: Path, way: str) -> None:
    section = (repository / "CONTRIBUTING.md").read_text().split(f"### Follow {way}\n")[1].partition("\n#")[0]
    _, _, *cells = re.findall(r"^\|.*\| (.+) \|$", section, re.M)
    assert cells
    for part in "; ".join(cells).split("; "):
        folder = re.search(r"in `([\w/]+/)`: ", part)
        names = re.findall(r"`(.+?)`", part[folder.end() :] if folder else part)
        assert names, part
        assert [
            name for name in names if not (repository / (folder[1] if folder else "") / name).is_file()
        ] == []


def python_blocks(page: Path, section: str = "") -> list[str]:
    text = page.read_text()
    if section:
        text = text.split(f"\n## {section}\n")[1].partition("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", text, re.S)


def python_of(page: Path, section: str = "") -> str:
    """The blocks of Python on a page or in one of its sections, as one program."""
    return "\n".join(python_blocks(page, section))


def test_the_api_has_all_that_examples_and_pages_import(repository: Path) -> None:
    public = [resolve_name(name) for name in (*public_names(repository), "cocon.plugins")]
    programs = [path.read_text() for path in repository.glob("examples/*.py")]
    for program in (*programs, *map(python_of, documents(repository))):
        for node in ast.walk(ast.parse(program)):
            if isinstance(node, ast.ImportFrom) and node.module.startswith(("cocon", "view_extractors")):
                for alias in node.names:
                    assert resolve_name(f"{node.module}.{alias.name}") in public
