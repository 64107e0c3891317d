"""Writes commands.md beside this file, from the help of every command. ``make schema`` runs it.

argparse's own layout depends on the terminal and on the version of Python, so the help is laid out here.
"""

import argparse
import inspect
import textwrap
from collections.abc import Iterator
from pathlib import Path

import cocon.cli
import view_extractors.cli
from cocon.registry.commands import DAILY_USE, DATA_AND_HARDWARE, STUDIES, WORKFLOW_STEPS, all_commands

_WIDTH = 110
#: The order of the commands, as in ``cocon --help``. The internal ones have no heading.
_HEADINGS = (DAILY_USE, STUDIES, DATA_AND_HARDWARE, WORKFLOW_STEPS, "")
#: The introduction explains these options once.
_COMMON_OPTIONS = {"--help", "--verbose", "--quiet", "--plugin"}

_INTRODUCTION = """\
<!-- Written by `make schema` from docs/commands.py and the help of the commands: change it there. -->

# Commands

This page has the `--help` of every command of [`cocon`](#cocon) and [`view-extractors`](#view-extractors).

Results, such as tables and JSON, go to standard output. Progress, warnings and errors go to standard error.
With every command, `-v` (`--verbose`) shows details and the traceback of an error, and `-q` (`--quiet`) shows
only warnings and errors. `--plugin FILE` gives a command of `cocon` [your own components](plugins.md).

After an error, no partial file has its final name. The command of a workflow's step never overwrites a file
that it has not written itself: with `--output day1.h5`, your file of that name is kept as `day1.old.h5`.

## Targets

In a clone, `snakemake --cores 8 TARGET` makes a target. `cocon run TARGET` does the same in any folder, on
all cores and with a progress display. It takes all options of Snakemake; `-n -p` prints the jobs' commands.

[`cocon run`](#cocon-run) lists the targets of every dataset. Further targets are `score_<demo>` for
[the backends](views.md#backends), `ablation_<name>` for [a study](study.md),
[`reproduce_paper`](reproduce_paper.md#the-whole-table), and any file of the results.
"""


def page() -> str:
    """Return the content of commands.md."""
    commands = all_commands()
    sections = [_INTRODUCTION, *_sections("cocon", cocon.cli.build_parser(None), level=2, nested=False)]
    for name in sorted(commands, key=lambda name: _HEADINGS.index(commands[name].heading)):
        parser = _subcommands(cocon.cli.build_parser(name))[name]
        sections += _sections(f"cocon {name}", parser, level=3)
    sections += _sections("view-extractors", view_extractors.cli.build_parser(), level=2)
    return "\n".join(sections)


def _subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """Return the parsers of a command's subcommands, by name."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            return action.choices
    return {}


def _sections(
    command: str, parser: argparse.ArgumentParser, level: int, nested: bool = True
) -> Iterator[str]:
    """Yield a command's help under a heading of this level and, if ``nested``, that of its subcommands."""
    yield f"{'#' * level} {command}\n\n```text\n{_help(command, parser)}\n```\n"
    if nested:
        for name, subparser in _subcommands(parser).items():
            yield from _sections(f"{command} {name}", subparser, level + 1)


def _help(command: str, parser: argparse.ArgumentParser) -> str:
    """Return a command's usage, description, arguments and examples."""
    needed = [action for action in parser._actions if action.required or not action.option_strings]
    needed.sort(key=lambda action: bool(action.option_strings))
    usage = parser.usage or " ".join([command, *map(_invocation, needed), "[options]"])
    parts = [_wrapped(f"usage: {usage}"), _wrapped(inspect.cleandoc(parser.description or ""))]
    for group in parser._action_groups:
        entries = [entry for action in group._group_actions for entry in _entries(action)]
        if entries:
            parts.append("\n".join([f"{group.title}:", *entries]))
    parts.append((parser.epilog or "").rstrip())
    return "\n\n".join(filter(None, parts))


def _entries(action: argparse.Action) -> Iterator[str]:
    """Yield an argument with its help, or else the subcommands that it chooses among."""
    if isinstance(action, argparse._SubParsersAction):
        for subcommand in action._choices_actions:
            yield from _entries(subcommand)
    elif action.help != argparse.SUPPRESS and _COMMON_OPTIONS.isdisjoint(action.option_strings):
        yield f"  {_invocation(action)}"
        if action.help:
            yield _wrapped(action.help % vars(action), indent=" " * 6)


def _invocation(action: argparse.Action) -> str:
    """Return how an argument is typed, such as ``-k, --top-k K``."""
    placeholder = action.dest.upper() if action.option_strings else action.dest
    values = argparse.HelpFormatter("")._format_args(action, placeholder)
    return f"{', '.join(action.option_strings)} {values}".strip()


def _wrapped(text: str, indent: str = "") -> str:
    """Indent a text, and break its long lines at spaces."""
    wrapper = textwrap.TextWrapper(_WIDTH, indent, indent, break_long_words=False, break_on_hyphens=False)
    return "\n".join(map(wrapper.fill, text.splitlines()))


if __name__ == "__main__":
    Path(__file__).with_suffix(".md").write_text(page(), encoding="utf-8")
