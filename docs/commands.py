"""Writes commands.md beside this file, from the help of every command. ``make schema`` runs it."""

import argparse
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import cocon.cli
import view_extractors.cli
from cocon.machine.exit_status import EXIT_STATUS
from cocon.registry.commands import DAILY_USE, DATA_AND_HARDWARE, STUDIES, WORKFLOW_STEPS, all_commands
from cocon.text.help import arguments_of, entry, help_of, subcommands

_WIDTH = 110
#: The order of the commands, as in ``cocon --help``. The internal ones have no heading.
_HEADINGS = (DAILY_USE, STUDIES, DATA_AND_HARDWARE, WORKFLOW_STEPS, "")
#: An argument that so many commands share is explained once.
_SHARED_BY = 4
#: A longer list of such arguments is not repeated.
_LONG_LIST = 10
#: Matches the examples of a help, with the first as its group. A line that ends in a backslash goes on.
_EXAMPLES = re.compile(r"^Examples:\n((?:.*\\\n)*.*)(?:\n .*)+", re.M)

_INTRODUCTION = f"""\
<!-- Written by `make schema` from docs/commands.py and the help of the commands: change it there. -->

# Commands

This page has the `--help` of every command of [`cocon`](#cocon) and [`view-extractors`](#view-extractors),
with one example for each step of the workflow.

Results go to standard output, and progress, warnings and errors to standard error. With every command, `-v`
shows details and the traceback of an error, and `-q` shows only warnings and errors. `--plugin FILE` gives a
command of `cocon` [your own components](plugins.md).

After an error, no partial file has its final name. The command of a workflow's step never overwrites a file
that it has not written itself: with `--output day1.h5`, your file of that name is kept as `day1.old.h5`.

```text
{EXIT_STATUS}```

## Targets

In a clone, `snakemake --cores 8 TARGET` makes a target. `cocon run TARGET` does the same in any folder, on
all cores and with a progress display. It takes all options of Snakemake; `-n -p` prints the jobs' commands.

[`cocon run`](#cocon-run) lists the targets of every dataset. Further targets are `score_<demo>` for
[the backends](views.md#backends), `ablation_<name>` for [a study](study.md),
[`reproduce_paper`](reproduce_paper.md#the-whole-table), and any file of the results.
"""


def parsers() -> dict[str, list[argparse.ArgumentParser]]:
    """Return the parser of each program, followed by those of its commands."""
    commands = all_commands()
    of_cocon = [cocon.cli.build_parser(None)]
    for name in sorted(commands, key=lambda name: _HEADINGS.index(commands[name].heading)):
        of_cocon += _with_subcommands(subcommands(cocon.cli.build_parser(name))[name])
    return {"cocon": of_cocon, "view-extractors": _with_subcommands(view_extractors.cli.build_parser())}


def page() -> str:
    """Return the content of commands.md."""
    sections = (section for command in parsers().values() for section in _sections(*command))
    return "\n".join([_INTRODUCTION, *sections])


def _with_subcommands(parser: argparse.ArgumentParser) -> list[argparse.ArgumentParser]:
    return [parser, *subcommands(parser).values()]


def _arguments(parser: argparse.ArgumentParser) -> dict[str, object]:
    """Return the name of each argument, by its lines in the help."""
    actions = (action for group in parser._action_groups for action in arguments_of(group))
    return {entry(action, _WIDTH): [action.metavar, *action.option_strings][-1] for action in actions}


def _sections(program: argparse.ArgumentParser, *commands: argparse.ArgumentParser) -> Iterator[str]:
    """Yield the help of a program, the arguments that its commands share, and the help of each command."""
    counts = Counter(lines for command in commands for lines in _arguments(command))
    shared = [lines for lines, count in counts.items() if count >= _SHARED_BY]
    yield f"## {program.prog}\n\n{_block(help_of(program, _WIDTH))}"
    yield "Several commands share these arguments, and only name them below:\n\n" + _block("\n".join(shared))
    first_with: dict[str, str] = {}
    for command in commands:
        heading = f"{'#' * (len(command.prog.split()) + 1)} {command.prog}\n"
        if subcommands(command):  # its help only repeats theirs
            yield heading
            continue
        text = help_of(command, _WIDTH, lambda action: entry(action, _WIDTH) not in shared)
        if _is_step(command):
            text = _EXAMPLES.sub(r"Example:\n\1", text)
        yield f"{heading}\n{_block(text)}"
        names = [f"`{name}`" for lines, name in _arguments(command).items() if lines in shared]
        first = first_with.setdefault(" ".join(names), command.prog)
        if first != command.prog and len(names) > _LONG_LIST:
            yield f"Shared: as for `{first}`\n"
        elif names:
            yield f"Shared: {' '.join(names)}\n"


def _is_step(command: argparse.ArgumentParser) -> bool:
    """Return whether it is mainly the workflow that runs a command."""
    program, name, *_ = command.prog.split()
    return program == "cocon" and all_commands()[name].heading in (WORKFLOW_STEPS, "")


def _block(text: str) -> str:
    return f"```text\n{text}\n```\n"


if __name__ == "__main__":
    Path(__file__).with_suffix(".md").write_text(page(), encoding="utf-8")
