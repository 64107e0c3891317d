"""Freezes what the user's documents show, so that later releases are tested against it.

Run ``python -m tests.releases.freeze`` on the commit of a release. It writes ``documented.md`` and
``documented.yaml`` beside this file.
"""

import argparse
import inspect
import re
import tempfile
import textwrap
from collections.abc import Iterable, Iterator
from pathlib import Path
from pkgutil import resolve_name

import yaml
from snakemake.cli import get_argument_parser

import cocon.cli
import view_extractors.cli
from cocon.config import flat
from cocon.config.load import load_config
from cocon.config.manual import default_file
from cocon.registry.commands import all_commands
from cocon.registry.rules import RULES
from cocon.versions import __version__
from tests.config.test_manual import keys_of
from tests.conftest import REPOSITORY
from tests.test_documented_commands import BLOCK, HEADING, IN_BLOCKS, IN_SENTENCES
from tests.test_documents import public_names

#: The steps of an upgrade are no promise.
PAGES = [REPOSITORY / "README.md", *sorted(REPOSITORY.glob("docs/*.md"))]
PAGES.remove(REPOSITORY / "docs/upgrade.md")
#: Its programs use nothing of ours; tests/shards/test_specification.py runs them.
WITHOUT_PROGRAMS = "outputs.md"
OF_USERS = re.compile(r"(cocon|view-extractors|snakemake) |pip install .*(\.\[|cocon)")


def block(language: str, text: str) -> str:
    return f"```{language}\n{text.strip()}\n```"


def filled(words: Iterable[str]) -> str:
    return textwrap.fill(" ".join(sorted(set(words))), 120, break_long_words=False, break_on_hyphens=False)


def commands(found: Iterable[tuple[str, str]]) -> set[str]:
    names = {page.name for page in PAGES}
    return {line for name, line in found if name in names and OF_USERS.match(line)}


def options_of(parser: argparse.ArgumentParser) -> Iterator[str]:
    for action in parser._actions:
        yield from action.option_strings
        if isinstance(action, argparse._SubParsersAction):
            for below in action.choices.values():
                yield from options_of(below)


def known_options() -> set[str]:
    """The options of all our commands, and Snakemake's."""
    parsers = [
        *map(cocon.cli.build_parser, all_commands()),
        view_extractors.cli.build_parser(),
        get_argument_parser(),
    ]
    return {option for parser in parsers for option in options_of(parser)}


def calls(names: Iterable[str]) -> Iterator[str]:
    """A row with a call that names all parameters, for each function and each class that documents them."""
    for name in sorted(set(names)):
        public = resolve_name(name)
        if inspect.isfunction(public) or "Args:" in public.__doc__:
            parameters = inspect.signature(public).parameters.values()
            named = (each for each in parameters if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD))
            arguments = ", ".join(f"{each.name}=" for each in named)
            yield f"| `{name}` | `{public.__name__}({arguments})` |"


def documented() -> str:
    """The commands, options, rules, settings, names and programs of the pages, without their prose."""
    text = "\n".join(page.read_text() for page in PAGES)
    spans = re.findall(r"`([^`]+)`", BLOCK.sub("", text))
    names = public_names(REPOSITORY)
    whole = commands(IN_BLOCKS)
    options = [span.split()[0].partition("=")[0] for span in spans if re.match(r"--[a-z]", span)]
    parts = [
        f"# What the documents of {__version__} show",
        "Written by `freeze.py`, and never edited. All of it must keep working.",
        "## Commands",
        block("", "\n".join(sorted(whole))),
        "## Commands in sentences",
        "\n".join(f"- `{line}`" for line in sorted(commands(IN_SENTENCES) - whole)),
        "## Options",
        filled(known_options() & set(options)),  # the others are of Docker, SLURM and so on
        "## Rules",
        filled(RULES.keys() & {word for span in spans for word in span.split()}),
        "## Names",
        filled(names),
        "## Calls",
        "\n".join(["| name | call |", "| --- | --- |", *calls(names)]),
        "## Settings",
    ]
    files = (textwrap.dedent(code) for language, code in BLOCK.findall(text) if language == "yaml")
    parts += [block("yaml", file) for file in files if HEADING.match(file)]
    for page in PAGES:
        programs = [code for language, code in BLOCK.findall(page.read_text()) if language == "python"]
        if programs and page.name != WITHOUT_PROGRAMS:
            parts += [f"## Python of {page.name}", *(block("python", code) for code in programs)]
    return "\n\n".join(parts) + "\n"


def every_key() -> str:
    """The reference of settings without comments, and with the keys that a section has "as in" another."""
    with tempfile.TemporaryDirectory() as folder:
        reference = Path(folder, "reference.yaml")
        reference.write_text(default_file())
        document = keys_of(load_config(reference))
    heading = f"# Every key of the reference of {__version__}. Written by freeze.py, and never edited.\n"
    document = yaml.safe_load(yaml.safe_dump(document, sort_keys=False))  # without tuples and aliases
    sections = (f"{key}: {in_lines(value, 1)}" for key, value in document.items())
    return heading + "\n".join(sections).replace(": \n", ":\n") + "\n"


def in_lines(value: object, depth: int) -> str:
    """A value in YAML, with as many keys in a line as fit if it has no long section."""
    indent = "\n" + "  " * depth
    if isinstance(value, dict) and any(
        isinstance(item, dict) and len(flat(item)) > 8 for item in value.values()
    ):
        return "".join(f"{indent}{key}: {in_lines(item, depth + 1)}" for key, item in value.items())
    text = yaml.safe_dump([value], default_flow_style=True, sort_keys=False, width=90).strip()[1:-1]
    return re.sub(r"\n +", indent, text)


if __name__ == "__main__":
    Path(__file__).with_name("documented.md").write_text(documented())
    Path(__file__).with_name("documented.yaml").write_text(every_key())
