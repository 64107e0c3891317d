"""What somebody sees who types ``cocon`` for the first time."""

import re
import runpy
from pathlib import Path

import pytest

from cocon.cli import main
from cocon.registry.commands import all_commands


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
    assert list(groups) == [
        "daily use",
        "long runs and papers",
        "data and hardware",
        "steps of the workflow, which `cocon run` starts",
    ]
    assert groups["daily use"] == ["run", "predict", "adapt", "search", "suggest"]
    assert groups["long runs and papers"] == ["status", "clean", "table", "curves"]
    assert shown(capsys) == (2, text)


def test_the_manual_has_the_help_of_every_command(repository: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "40")  # the page does not depend on the terminal
    page = runpy.run_path(str(repository / "docs" / "commands.py"))["page"]()
    assert set(re.findall(r"^### cocon (\w+)$", page, re.M)) == set(all_commands())
    assert (repository / "docs" / "commands.md").read_text() == page, "run `make schema`"


@pytest.mark.parametrize("command", ["index", "schema"])
def test_a_command_s_help_names_it(capsys: pytest.CaptureFixture[str], command: str) -> None:
    assert shown(capsys, command, "--help")[1].startswith(f"usage: cocon {command} [-h]")
