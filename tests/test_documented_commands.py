"""Every command, setting and Python program that the documents show is understood by what it is for.

Blocks without a language are commands, spans too where they begin with a program of ours. Output is in blocks
of ``text``. Nothing runs: arguments go through the parsers, targets are compared with the rules.
"""

import ast
import contextlib
import io
import re
import shlex
import subprocess
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import pytest
import yaml
from packaging.requirements import Requirement
from snakemake.cli import get_argument_parser

import cocon.cli
import view_extractors.cli
from cocon.config.load import load_config
from cocon.former_names import typed_today
from tests import warm
from tests.test_documents import documents

BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.M | re.S)
SPAN = re.compile(r"`((?:cocon|view-extractors|snakemake) [^`]+)`")
#: the programs of others, whose arguments are theirs
OTHERS = {"apptainer", "conda", "docker", "export", "pre-commit"}
#: what stands for something of the reader, with an example
PLACEHOLDERS = {"N": "1", "M": "1", "FOLDER": "videos/", "TARGET": "eval_demo"}
PLACEHOLDER = re.compile(rf"\b({'|'.join(PLACEHOLDERS)})\b")
#: data sets of the reader, beside those of config.yaml
OWN = ("mine", "videos", "NAME")


def blocks(repository: Path, language: str) -> Iterator[tuple[str, str]]:
    for document in documents(repository):
        for found, text in BLOCK.findall(document.read_text()):
            if found == language:
                yield document.name, text


def typed(text: str) -> Iterator[list[str]]:
    """The commands of a block, as a shell divides them."""
    for line in text.replace("\\\n", " ").splitlines():
        command: list[str] = []
        for word in [*shlex.split(line, comments=True), "&&"]:
            if word != "&&":
                command.append(word)
            elif command:
                yield command
                command = []


def fault(parser: Any, arguments: list[str]) -> tuple[str, Any]:
    """What a parser says against arguments, and what it has understood."""
    said = io.StringIO()
    with contextlib.redirect_stderr(said), contextlib.redirect_stdout(said):
        try:
            return "", parser.parse_args(arguments)
        except SystemExit as end:
            return said.getvalue() if end.code else "", None


@pytest.fixture(scope="module")
def rules(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> set[str]:
    """The rules of the workflow with all settings that the documents name."""
    settings = tmp_path_factory.mktemp("documents") / "mine.yaml"
    one = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos"}
    settings.write_text(yaml.safe_dump({"datasets": dict.fromkeys(OWN, one)}))
    listed = subprocess.run(
        [warm.folder() / "snakemake", "--list-rules", "--configfile", settings, "config/ut_interaction.yaml"],
        cwd=repository,
        capture_output=True,
        text=True,
        check=True,
    )
    return set(re.findall(r"^\w+$", listed.stdout, re.M))


class Reader:
    """Says what is wrong with a command; nothing if it would run."""

    def __init__(self, repository: Path, rules: set[str]) -> None:
        self.repository = repository
        self.rules = rules
        self.snakemake = get_argument_parser()
        self.extractors = view_extractors.cli._parser()
        extras = (repository / "pyproject.toml").read_text().partition("[project.optional-dependencies]")[2]
        self.extras = set(re.findall(r"^(\w+) = \[", extras, re.M))

    def __call__(self, command: list[str]) -> str:
        program, *arguments = command
        if program == "cocon":
            return self._cocon(typed_today(arguments)[0])
        if program == "view-extractors":
            return fault(self.extractors, arguments)[0]
        if program == "snakemake":
            return self._workflow(arguments)
        if program == "pip":
            return self._pip(arguments)
        if program == "python":
            module = arguments[1] if arguments[0] == "-m" else ""
            there = find_spec(module) if module else (self.repository / arguments[0]).is_file()
            return "" if there else "no such program"
        if program in {".", "sh", ".ci/run"}:
            path = command[-1]
            return "" if path.startswith(".venv") or (self.repository / path).is_file() else "no such file"
        return "" if program in {"make", *OTHERS} else "no such program"  # make: tests/test_documents.py

    def _cocon(self, arguments: list[str]) -> str:
        command = next((word for word in arguments if not word.startswith("-")), None)
        parser = cocon.cli.build_parser(command)
        if command != "run":
            return fault(parser, arguments)[0]
        others = parser.parse_known_args(arguments)[1]
        return self._workflow(others)

    def _workflow(self, arguments: list[str]) -> str:
        said, options = fault(self.snakemake, arguments)
        if not options:
            return said
        profile = options.workflow_profile
        if profile and not any((self.repository / at / profile).is_dir() for at in ("", "profiles")):
            return f"no profile {profile}"
        unknown = [name for name in options.targets if re.fullmatch(r"\w+", name) and name not in self.rules]
        return f"no target {unknown}" if unknown else ""

    def _pip(self, arguments: list[str]) -> str:
        asked = [word for word in arguments if re.match(r"\.\[|cocon\b", word)]
        extras = {extra for word in asked for extra in Requirement(re.sub(r"^\.", "cocon", word)).extras}
        return f"no extras {extras - self.extras}" if extras - self.extras else ""


@pytest.fixture(scope="module")
def reader(repository: Path, rules: set[str]) -> Reader:
    return Reader(repository, rules)


def test_commands_are_understood(repository: Path, reader: Reader) -> None:
    shown = [(name, command) for name, text in blocks(repository, "") for command in typed(text)]
    assert len(shown) > 60
    faults = [f"{name}: {shlex.join(line)}\n{said}" for name, line in shown if (said := reader(line))]
    assert not faults, "\n".join(faults)


def test_commands_in_sentences_are_understood(repository: Path, reader: Reader) -> None:
    """They may lack arguments: some only name a command or an option."""
    faults, read = [], 0
    for document in documents(repository):
        for span in SPAN.findall(BLOCK.sub("", document.read_text())):
            if re.search(r"\.\.\.|[<|]", span):
                continue
            text = PLACEHOLDER.sub(lambda word: PLACEHOLDERS[word[0]], " ".join(span.split()))
            said = "\n".join(map(reader, typed(text)))
            read += 1
            if said.strip() and not re.search(r"required|expected one argument", said):
                faults.append(f"{document.name}: {span}\n{said}")
    assert read > 60
    assert not faults, "\n".join(faults)


def test_settings_are_understood(repository: Path, tmp_path: Path) -> None:
    """Each block by itself, on top of config.yaml; the long ones are made from the schema."""
    read = 0
    for name, text in blocks(repository, "yaml"):
        document = yaml.safe_load(text)
        if name == "configuration.md" and "mine" not in document.get("datasets", {}):
            continue
        if "evaluation" in document:  # a section of a recipe
            document = {"recipes": {"small": document}}
        file = tmp_path / "mine.yaml"
        file.write_text(yaml.safe_dump(document))
        load_config(repository / "config.yaml", file)
        read += 1
    assert read > 7


def test_python_is_python_and_finds_what_it_imports(repository: Path) -> None:
    programs = [ast.parse(text) for _, text in blocks(repository, "python")]
    assert len(programs) > 6
    for program in programs:
        imports = [node for node in program.body if isinstance(node, ast.Import | ast.ImportFrom)]
        exec(compile(ast.Module(imports, []), "document", "exec"), {})
