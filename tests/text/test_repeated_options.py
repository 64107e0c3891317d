"""An option that is given twice loses no value without a warning."""

import argparse

import pytest

import view_extractors.cli
from cocon.cli import build_parser, main
from cocon.commands.run import _parsed
from cocon.config.under_snakemake import with_joined_options
from cocon.registry.commands import all_commands
from cocon.text import repeated_options
from cocon.text.repeated_options import uses_of_options, warn_of_replaced
from tests.commands.test_arguments import options


@pytest.fixture
def warnings(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    logged: list[str] = []
    monkeypatch.setattr(repeated_options.log, "warning", lambda text, *values: logged.append(text % values))
    return logged


def ignored(warnings: list[str]) -> list[str]:
    return [warning.partition(" is ignored")[0] for warning in warnings]


@pytest.mark.parametrize(
    ("typed", "lost"),
    [
        ("--model a --mode=b --model c", ["--model a", "--model b"]),
        ("--model a --model a --timeline --timeline -v -v", []),
        ("--model a -- --model b", []),
        ("--labels a b --labels c d", ["--labels a b"]),
        ("--labels a --labels a b", []),
        ("--output a.csv --output b.csv", []),
        ("--column video=a --column start=b --column video=c", ["--column video=a"]),
        ("--column label=a --column label=b", []),
        ("--rate 25 --rate imu=50 --rate 30", ["--rate 25"]),
        ("--read-as t=s --read-as x=ignore --read-as t=ms", ["--read-as t=s"]),
        ("--interpreter a x --interpreter b y --interpreter a z", ["--interpreter a x"]),
    ],
)
def test_only_replaced_values_are_named(typed: str, lost: list[str], warnings: list[str]) -> None:
    warn_of_replaced(uses_of_options(build_parser("predict"), ["predict", "a.mp4", *typed.split()]))
    assert ignored(warnings) == lost


def test_every_option_of_every_command_adds_up_or_warns(warnings: list[str]) -> None:
    for parser in (*map(build_parser, all_commands()), view_extractors.cli.build_parser()):
        for command, action in options(parser):
            if not action.option_strings or action.nargs == 0 or isinstance(action, argparse._AppendAction):
                continue
            count = action.nargs if isinstance(action.nargs, int) else 1
            first = [action.option_strings[0], *"a" * count]
            second = [action.option_strings[-1], *"b" * count]
            warnings.clear()
            warn_of_replaced(uses_of_options(parser, [*command.split(), *first, *second]))
            assert ignored(warnings) == [" ".join(first)], command


def test_the_last_value_counts_in_both_programs(capsys: pytest.CaptureFixture[str]) -> None:
    main(["summary", "--show", "a.json", "--show", "b.json"])
    warning, error = capsys.readouterr().err.splitlines()[:2]
    assert warning == "warning: --show a.json is ignored, since --show b.json follows"
    assert "b.json" in error
    view_extractors.cli.main(["rgb", "--output", "a.h5", "--threads", "1", "--threads", "0"])
    assert "--threads 1 is ignored" in capsys.readouterr().err


def test_options_of_snakemake_are_covered_too(warnings: list[str]) -> None:
    typed = "eval_demo -npc1 --cores 2 -R audit -R page --config seed=1 jobs={} --config seed=2 jobs={a:1}"
    _, _, parsed = _parsed(with_joined_options(typed.split()))
    assert parsed.cores == 2
    assert ignored(warnings) == ["--cores 1", "--forcerun audit", "--config seed=1"]
