"""The option ``--plugin``, which is read before the others because plugins add to their choices."""

import argparse
from collections.abc import Sequence
from pathlib import Path

from cocon import system
from cocon.registry.plugins import LOADED_FILES, load_plugins

#: These only start another command, which loads the plugins itself.
_WRAPPERS = ("lease", "launch", "rank")


def add_plugin_option(parser: argparse.ArgumentParser, command: str) -> None:
    """Declare the option for a command."""
    if command not in _WRAPPERS:
        about = "a Python file with your own components; may be repeated"
        parser.add_argument("--plugin", type=Path, action="append", default=[], metavar="FILE", help=about)


def load_for_command(command: str, arguments: Sequence[str]) -> None:
    """Load the plugins that a command line names, beside the installed and the inherited ones."""
    if command not in _WRAPPERS:
        named, _ = _parser(command).parse_known_args(arguments)
        load_plugins(named.plugin)


def without_plugin_option(command: str, unknown: Sequence[str]) -> list[str]:
    """Return the arguments that remain unknown; a subcommand, as of ``cocon shards``, lacks this option."""
    return _parser(command).parse_known_args(unknown)[1]


def plugin_options() -> list[str]:
    """Return the arguments with which another command loads the same files as this one."""
    return [word for file in LOADED_FILES for word in ("--plugin", system.relative_path(file))]


def _parser(command: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(f"cocon {command}", add_help=False, allow_abbrev=False)
    add_plugin_option(parser, command)
    return parser
