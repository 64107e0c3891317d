"""``cocon <command>``: every rule of the workflow as a command that a person can type."""

import argparse
import importlib
import logging
import sys
from collections.abc import Sequence

from cocon.commands.arguments import with_joined_model_names
from cocon.compat.names import typed_today
from cocon.errors import CoConError
from cocon.machine.exit_status import EXIT_STATUS, run
from cocon.text.messages import Parser, of_command
from cocon.versions import __version__

log = logging.getLogger(__name__)

#: The commands by the heading under which ``--help`` lists them.
_GROUPS = {
    "daily use": {
        "run": "train on a folder of videos: writes a model and a report",
        "predict": "label new videos; with --timeline, what happens when",
        "search": "find moments in videos by an example or a text",
        "suggest": "choose the videos to label next, and write a page to label them",
    },
    "data and hardware": {
        "data": "download a public data set, or check a data set",
        "download": "download a pretrained model and verify it",
        "embed": "compute embeddings of videos",
        "gpu": "check that the GPU works, or say what to install",
        "plan": "estimate the hours, bytes and jobs of a run",
        "render": "render the demo's videos, with their ground truth",
        "shards": "verify, describe or show the HDF5 shards of extracted views",
    },
    "steps of the workflow, which `cocon run` starts": {
        "index": "list the videos of a data set in one table",
        "init": "write randomly initialised encoders",
        "pretrain": "pretrain encoders (stage 1: one view; stage 2: all together)",
        "features": "compute features of videos with a frozen encoder",
        "evaluate": "evaluate features: linear probe, retrieval",
        "finetune": "fine-tune an encoder with labels and test it",
        "ensemble": "combine the views in an ensemble and evaluate it",
        "summary": "collect metrics in one summary, or print a summary",
        "ablation": "compare pretrainings over several seeds in one table",
        "curves": "plot nearest-neighbour precision over the steps of trainings",
        "audit": "find near duplicates and likely label errors",
        "report": "write a self-contained HTML report of the results",
        "model": "write the model folder, which predict and search read",
        "export": "write encoders, their settings and a model card into one folder",
    },
}
#: Internal commands, which only the manual lists: steps of the workflow, job wrappers and a developer tool.
_UNLISTED = (
    "relations",
    "neighbours",
    "sizes",
    "signals",
    "instants",
    "events",
    "motifs",
    "segmentation",
    "lease",
    "launch",
    "rank",
    "schema",
)
COMMANDS = (*(name for group in _GROUPS.values() for name in group), *_UNLISTED)
_ABOUT = "CoCon: action recognition, timelines and search, learned from your own videos."
_START = """To begin, with a folder for each class in videos/:
  cocon run videos/
  cocon predict new.mp4 --model results/videos/model --timeline
`cocon COMMAND --help` lists the options of a command."""


def _overview() -> str:
    """Return the help text that lists the commands by group, which argparse cannot do."""
    width = max(map(len, COMMANDS))
    sections = []
    for heading, group in _GROUPS.items():
        lines = [f"  {name:{width}} {description}" for name, description in group.items()]
        sections.append("\n".join([f"{heading}:", *lines]))
    daily, *others = sections
    return "\n\n".join([_ABOUT, daily, _START, *others])


def build_parser(chosen: str | None) -> argparse.ArgumentParser:
    """Build the argument parser. Only the ``chosen`` command is imported, to keep the start fast."""
    parser = Parser(
        prog="cocon",
        usage="cocon [-h] [--version] [-v | -q] COMMAND ...",
        description=_overview(),
        epilog=EXIT_STATUS,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="version", version=f"cocon {__version__}")
    subparsers = parser.add_subparsers(
        prog="cocon", dest="command", required=True, metavar="COMMAND", help=argparse.SUPPRESS
    )
    for name in [chosen] if chosen in COMMANDS else COMMANDS:
        subparser = subparsers.add_parser(name)
        if name == chosen:
            module = importlib.import_module(f"cocon.commands.{name}")
            subparser.description = module.__doc__
            module.add_arguments(subparser)
            subparser.set_defaults(run=module.run)
    return parser


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command and return its exit status, see :data:`cocon.machine.exit_status.EXIT_STATUS`."""
    arguments, notes = typed_today(sys.argv[1:] if arguments is None else arguments)
    arguments = with_joined_model_names(arguments)
    # -v and -q may stand before the command.
    first = next((argument for argument in arguments if not argument.startswith("-")), None)
    chosen = first if first in COMMANDS else None

    def command() -> None:
        parser = build_parser(chosen)
        if not arguments:
            parser.exit(2, parser.format_help())
        args, others = parser.parse_known_args(arguments)
        if chosen == "run":  # it passes unknown options on to Snakemake
            args.others = others
        elif others:
            parser.error(f"unrecognized arguments: {' '.join(others)}")
        with of_command(args, f"cocon {__version__}", arguments):
            for note in notes:
                log.warning(note)
            try:
                args.run(args)
            except CoConError as error:
                # The hint names an option that this command lacks, so say where to set it.
                if "--column" in error.hint and not hasattr(args, "column"):
                    error.hint += " (an option of `cocon run`; in the settings, it is the key `columns`)"
                raise

    return run(command, f"cocon {chosen}" if chosen else "cocon")
