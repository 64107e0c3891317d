"""Options that several commands share."""

import argparse
from collections.abc import Iterator
from pathlib import Path

import pytest

from cocon.cli import build_parser
from cocon.commands.arguments import configuration
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.registry.commands import all_commands
from tests.config.written import VALID, write


def options(parser: argparse.ArgumentParser, command: str = "") -> Iterator[tuple[str, argparse.Action]]:
    """Every option of every command, with the command."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, inner in action.choices.items():
                yield from options(inner, f"{command} {name}".strip())
        else:
            yield command, action


@pytest.mark.parametrize(
    ("option", "commands"),
    [
        (
            "--device",
            {"adapt", "pretrain", "instants", "features", "finetune", "predict", "embed", "model", "search"}
            | {"trial train", "import"},
        ),
        ("--batch-size", {"features", "predict", "adapt", "embed"}),
        ("--workers", {"features", "predict"}),
        (
            "--shard-count",
            {"pretrain", "features", "finetune", "sizes", "predict", "report", "export"}
            | {"audit", "model", "search", "instants", "import"},
        ),
    ],
)
def test_an_option_takes_the_same_in_all_commands(option: str, commands: set[str]) -> None:
    found = {
        name: action
        for command in all_commands()  # a parser has the options of one
        for name, action in options(build_parser(command))
        if option in action.option_strings
    }
    assert set(found) == commands
    assert (
        len({(action.type, action.default, str(action.choices), action.help) for action in found.values()})
        == 1
    )


def given(*arguments: str) -> Config:
    return configuration(build_parser("data").parse_args(["data", "check", *arguments]))


def test_commands_take_files_as_snakemake_does(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write("seed.yaml", "seed: 9")
    assert given("ucf101", "--configfile", "seed.yaml").seed == 9, "on top of the program's config.yaml"
    write("config.yaml", VALID)
    with pytest.raises(ConfigError, match=r"there is no dataset 'ucf101'\n  hint: there are: demo$"):
        given("ucf101")
    write("other.yaml", f"seed: 1\n{VALID}".replace("demo:", "mine:"))
    assert given("mine", "--configfile", "other.yaml", "seed.yaml").seed == 9
    assert list(given("mine", "--config", "other.yaml").datasets) == ["mine"]
    with pytest.raises(ConfigError, match=r"there is no configuration file none\.yaml"):
        given("demo", "--config", "none.yaml")
