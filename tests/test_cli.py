"""What somebody sees who types ``cocon`` for the first time."""

import math
import re
import runpy
from pathlib import Path
from typing import Any

import pytest

import cocon.commands.pretrain
from cocon.cli import main
from cocon.machine.exit_status import EXIT_STATUS
from cocon.registry.commands import all_commands
from tests.test_documented_commands import typed, wrong_with


def shown(capsys: pytest.CaptureFixture[str], *arguments: str) -> tuple[object, str]:
    with pytest.raises(SystemExit) as end:
        main(arguments)
    return end.value.code, "".join(capsys.readouterr())


def listed(text: str) -> list[str]:
    return re.findall(r"^  ([a-z]+)  +\w", text, re.M)


def test_the_help_begins_with_the_commands_of_daily_use(capsys: pytest.CaptureFixture[str]) -> None:
    status, text = shown(capsys, "--help")
    groups = {block.partition(":")[0]: listed(block) for block in text.split("\n\n") if listed(block)}
    assert status == 0
    assert list(groups) == ["Daily use", "Long runs and papers", "Data and hardware"]
    assert groups["Daily use"] == ["run", "predict", "adapt", "search", "model", "suggest"]
    assert groups["Long runs and papers"] == ["status", "clean", "table", "curves", "export"]
    assert " pretrain," in text, "the steps of the workflow are only named"
    assert shown(capsys) == (2, text)


@pytest.fixture
def writer(repository: Path) -> dict[str, Any]:
    """The names of the script that writes the page of the commands."""
    return runpy.run_path(str(repository / "docs" / "commands.py"))


@pytest.fixture
def helps(writer: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """The help of every command and subcommand of both programs, in a terminal of 80 columns."""
    monkeypatch.setenv("COLUMNS", "80")
    return {parser.prog: parser.format_help() for each in writer["parsers"]().values() for parser in each}


def test_every_help_fits_a_screen(helps: dict[str, str]) -> None:
    assert {"cocon", "cocon predict", "cocon data get", "view-extractors flow"} <= helps.keys()
    rows = {  # a long example takes several rows
        name: sum(math.ceil(len(line) / 80) or 1 for line in text.splitlines())
        for name, text in helps.items()
    }
    assert {name: count for name, count in rows.items() if count > 60} == {}


def test_every_help_has_a_purpose_and_two_examples_that_can_be_typed(helps: dict[str, str]) -> None:
    del helps["cocon"]
    for name, text in helps.items():
        parts = re.match(r"usage: .+?\n\n[A-Z].+?\.\n\nExamples:\n(.+?)\n\n", text, re.S)
        assert parts, name
        assert "Arguments:" not in parts[0], name
        examples = [line[line.index(name) :] for line in typed(parts[1])]
        assert len(examples) == 2, name
        assert [said for line in examples if (said := wrong_with(line))] == []


def test_what_follows_the_examples_of_a_docstring_is_no_help(helps: dict[str, str]) -> None:
    assert "collapsed" in cocon.commands.pretrain.__doc__
    assert "collapsed" not in helps["cocon pretrain"]


def test_the_manual_has_the_help_of_every_command(
    repository: Path, writer: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "40")  # the page does not depend on the terminal
    page = writer["page"]()
    assert set(re.findall(r"^### cocon (\w+)$", page, re.M)) == set(all_commands())
    assert EXIT_STATUS in page
    assert (repository / "docs" / "commands.md").read_text() == page, "run `make schema`"


@pytest.mark.parametrize("command", ["index", "schema"])
def test_a_command_s_help_names_it(capsys: pytest.CaptureFixture[str], command: str) -> None:
    assert shown(capsys, command, "--help")[1].startswith(f"usage: cocon {command} ")
