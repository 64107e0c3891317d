"""What somebody sees who types ``cocon`` for the first time."""

import re
from importlib.util import find_spec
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
        "data and hardware",
        "steps of the workflow, which `cocon run` starts",
    ]
    assert groups["daily use"] == ["run", "predict", "adapt", "search", "suggest"]
    assert shown(capsys) == (2, text)


def test_every_command_is_in_the_help_or_in_the_manual(
    capsys: pytest.CaptureFixture[str], repository: Path
) -> None:
    assert all(find_spec(command.module) for command in all_commands().values())
    page = (repository / "docs" / "commands.md").read_text()
    in_manual = re.findall(r"`(?:cocon )?(\w+)", page)
    assert set(all_commands()) - {*listed(shown(capsys, "--help")[1]), *in_manual} == set()


@pytest.mark.parametrize("command", ["index", "schema"])
def test_a_command_s_help_names_it(capsys: pytest.CaptureFixture[str], command: str) -> None:
    assert shown(capsys, command, "--help")[1].startswith(f"usage: cocon {command} [-h]")
