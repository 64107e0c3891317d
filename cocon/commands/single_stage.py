"""Keeps a user's files that a stage would overwrite, when a person has typed its command."""

import argparse
import contextlib
import os
from contextlib import AbstractContextManager
from pathlib import Path

from cocon.files import output_file, output_folder
from cocon.files.written import replacing_in
from cocon.registry.commands import WORKFLOW_STEPS, all_commands

#: A workflow sets this variable for its jobs. Its records say which files are its own.
IN_WORKFLOW = "COCON_IN_WORKFLOW"
#: These steps replace a whole folder, see :mod:`cocon.files.ownership`, or the files of the repository.
_REPLACE_OTHERWISE = ("export", "model", "schema")
#: These steps have another heading in the help.
_FURTHER_STEPS = ("data", "download")


def keeping_users_files(
    parser: argparse.ArgumentParser, args: argparse.Namespace
) -> AbstractContextManager[None]:
    """Return a guard for the outputs of a command, and for the files that it writes beside them.

    A command that is no step of the workflow guards its outputs itself.
    """
    command = args.command
    is_step = all_commands()[command].heading in ("", WORKFLOW_STEPS) or command in _FURTHER_STEPS
    if not is_step or command in _REPLACE_OTHERWISE or IN_WORKFLOW in os.environ:
        return contextlib.nullcontext()
    return replacing_in(_output_folders(parser, args))


def _output_folders(parser: argparse.ArgumentParser, args: argparse.Namespace) -> list[Path]:
    folders = []
    for action in parser._actions:
        value = getattr(args, action.dest, None)
        if isinstance(action, argparse._SubParsersAction) and value:
            folders += _output_folders(action.choices[value], args)
        elif value and action.type is output_file:
            folders += [
                Path(value).parent,
                Path(os.path.realpath(value)).parent,
            ]  # a link's target is written
        elif value and action.type is output_folder and action.dest != "state":  # checkpoints come and go
            folders.append(value)
    return folders
