"""``cocon <command>``: every rule of the workflow as a command that a person can type."""

import argparse
import importlib
import os
from collections.abc import Sequence

from cocon import system
from cocon.commands.arguments import with_joined_model_names
from cocon.commands.plugin_option import add_plugin_option, load_for_command, without_plugin_option
from cocon.commands.single_stage import keeping_users_files
from cocon.errors import CoConError
from cocon.files.addresses import Address, without_secrets
from cocon.machine.exit_status import run
from cocon.registry.commands import DAILY_USE, DATA_AND_HARDWARE, STUDIES, WORKFLOW_STEPS, all_commands
from cocon.text.messages import Parser, of_command
from cocon.text.repeated_options import uses_of_options, warn_of_replaced
from cocon.versions import __version__

_ABOUT = "CoCon: action recognition, timelines and search, learned from your own videos."
#: The commands that work on Windows too.
_EVERYWHERE = ("predict", "embed", "search", "suggest", "download", "shards")
#: The commands for new videos. No option of theirs takes an address.
_OF_NEW_VIDEOS = ("predict", "embed", "search", "adapt")
_START = """To begin, with a folder for each class in videos/:
  cocon run videos/
  cocon predict new.mp4 --model results/videos/model --timeline"""


def _overview() -> str:
    """Return the help text that lists the commands by group. The workflow's steps are only named."""
    commands = all_commands()
    sections = [_ABOUT, _START]
    for heading in (DAILY_USE, STUDIES, DATA_AND_HARDWARE):
        lines = [
            f"  {name:10}{command.summary}"
            for name, command in commands.items()
            if command.heading == heading
        ]
        sections.append("\n".join([f"{heading}:", *lines]))
    steps = ", ".join(name for name, command in commands.items() if command.heading == WORKFLOW_STEPS)
    more = f"`cocon COMMAND --help` explains a command. {WORKFLOW_STEPS} are commands too: {steps}."
    return "\n\n".join([*sections, more, "The manual is in docs/."])


def build_parser(chosen: str | None) -> argparse.ArgumentParser:
    """Build the argument parser. Only the ``chosen`` command is imported, to keep the start fast."""
    parser = Parser(
        prog="cocon",
        usage="cocon [-h] [--version] [-v | -q] COMMAND ...",
        description=_overview(),
    )
    parser.add_argument(
        "--version", action="version", version=f"cocon {__version__}", help="print the release"
    )
    subparsers = parser.add_subparsers(
        prog="cocon", dest="command", required=True, metavar="COMMAND", help=argparse.SUPPRESS
    )
    commands = all_commands()
    for name in [chosen] if chosen in commands else commands:
        subparser = subparsers.add_parser(name)
        if name == chosen:
            module = importlib.import_module(commands[name].module)
            subparser.description = module.__doc__
            module.add_arguments(subparser)
            add_plugin_option(subparser, name)
            subparser.set_defaults(run=module.run)
    return parser


def _with_hidden_secrets(arguments: Sequence[str], chosen: str | None) -> list[str]:
    """Hide the passwords of addresses that stand for videos, before any message can repeat them."""
    hidden = list(arguments)
    for position, argument in enumerate(arguments):
        is_first_operand = arguments[position - 1] == chosen and not argument.startswith("-")
        may_be_video = is_first_operand or chosen in (None, *_OF_NEW_VIDEOS)
        if may_be_video and without_secrets(argument) != argument and not os.path.exists(argument):
            hidden[position] = Address(argument)
    return hidden


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command and return its exit status, see :data:`cocon.machine.exit_status.EXIT_STATUS`."""
    arguments = with_joined_model_names(system.typed_arguments() if arguments is None else arguments)
    # -v and -q may stand before the command.
    first = next((argument for argument in arguments if not argument.startswith("-")), None)
    chosen = first if first in all_commands() else None
    arguments = _with_hidden_secrets(arguments, chosen)

    def command() -> None:
        if chosen and chosen not in _EVERYWHERE:
            system.require_posix("training" if chosen == "run" else "this command")
        if chosen:
            load_for_command(chosen, arguments)
        parser = build_parser(chosen)
        if not arguments:
            parser.exit(2, parser.format_help())
        args, others = parser.parse_known_args(arguments)
        args.typed = list(map(str, arguments))  # the jobs of a command repeat it
        if chosen == "run":  # it passes unknown options on to Snakemake
            args.others = others
        elif others := without_plugin_option(args.command, others):
            parser.error(f"unrecognized arguments: {' '.join(others)}")
        with of_command(args, f"cocon {__version__}", arguments):
            warn_of_replaced(uses_of_options(parser, arguments))
            try:
                with keeping_users_files(parser, args):
                    args.run(args)
            except CoConError as error:
                # The hint names an option that this command lacks, so say where to set it.
                if "--column" in error.hint and not hasattr(args, "column"):
                    error.hint += " (an option of `cocon run`; in the settings, it is the key `columns`)"
                raise

    return run(command, f"cocon {chosen}" if chosen else "cocon")
