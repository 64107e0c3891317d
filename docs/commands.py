"""Writes commands.md beside this file, from the help of every command. ``make schema`` runs it."""

import argparse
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
#: An option that so many commands share is explained once.
_SHARED_BY = 4

_INTRODUCTION = f"""\
<!-- Written by `make schema` from docs/commands.py and the help of the commands: change it there. -->

# Commands

This page has the `--help` of every command of [`cocon`](#cocon) and [`view-extractors`](#view-extractors).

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
    return "\n".join([_INTRODUCTION, *(part for each in parsers().values() for part in _sections(*each))])


def _with_subcommands(parser: argparse.ArgumentParser) -> list[argparse.ArgumentParser]:
    return [parser, *subcommands(parser).values()]


def _options(parser: argparse.ArgumentParser) -> dict[str, str]:
    """Return the name of each option, by its lines in the help."""
    actions = (action for group in parser._action_groups for action in arguments_of(group))
    return {entry(action, _WIDTH): action.option_strings[-1] for action in actions if action.option_strings}


def _sections(program: argparse.ArgumentParser, *commands: argparse.ArgumentParser) -> Iterator[str]:
    """Yield the help of a program, the options that its commands share, and the help of each command."""
    counts = Counter(lines for command in commands for lines in _options(command))
    shared = [lines for lines, count in counts.items() if count >= _SHARED_BY]
    yield f"## {program.prog}\n\n{_block(help_of(program, _WIDTH))}"
    yield "Several commands share these options, and only name them below:\n\n" + _block("\n".join(shared))
    for command in commands:
        text = help_of(command, _WIDTH, lambda action: entry(action, _WIDTH) not in shared)
        names = " ".join(f"`{name}`" for lines, name in _options(command).items() if lines in shared)
        heading = "#" * (len(command.prog.split()) + 1)
        yield f"{heading} {command.prog}\n\n{_block(text)}" + (
            f"\nShared options: {names}\n" if names else ""
        )


def _block(text: str) -> str:
    return f"```text\n{text}\n```\n"


if __name__ == "__main__":
    Path(__file__).with_suffix(".md").write_text(page(), encoding="utf-8")
