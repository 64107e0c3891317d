"""``cocon <command>``: every rule of the workflow as a command that a person can type."""

import argparse
import importlib
import logging
import sys
from collections.abc import Sequence

from cocon.former_names import typed_today
from cocon.machine.exit_status import EXIT_STATUS, run
from cocon.text.messages import Parser, of_command
from cocon.versions import __version__

log = logging.getLogger(__name__)

#: those for daily use, then in the order in which a run needs them
COMMANDS = {
    "run": "run the workflow: from a folder of videos to a report and a model",
    "predict": "label new videos with a model or by class names; with --timeline, what happens when",
    "search": "find moments in videos by an example or a text",
    "plan": "estimate hours, bytes and jobs of an evaluation, from a short measurement",
    "render": "render the videos of the embedded demo with ground truth for pose, mask and flow",
    "data": "download and unpack a public data set, or check a data set",
    "download": "download a published model and verify it",
    "index": "list the videos of a data set in one table",
    "shards": "verify, describe or show HDF5 shards",
    "init": "write randomly initialised encoders",
    "pretrain": "pretrain encoders (stage 1: one view; stage 2: all views together)",
    "features": "compute features of all labelled videos with a frozen encoder",
    "evaluate": "evaluate a frozen encoder by its features: linear probe, retrieval",
    "finetune": "fine-tune an encoder with labels and test it",
    "ensemble": "combine the views in an ensemble and evaluate it",
    "relations": "find the nearest classes of every class, and count those on which the views agree",
    "neighbours": "measure how similar test videos of the same class are in each view",
    "sizes": "measure the accuracy of a logistic regression on the frame size alone",
    "summary": "collect metrics in one summary, or print a summary",
    "ablation": "compare pretrainings over several seeds in one table, or print such a table",
    "curves": "plot nearest-neighbour precision over the steps of trainings",
    "audit": "find near duplicates, likely label errors and the accuracy by number of labels",
    "report": "write a self-contained HTML report about a data set's results",
    "model": "write the model of a data set: all that predict and search need, in one folder",
    "export": "write encoders, their settings and a model card into one folder",
    "embed": "compute embeddings of videos with an exported encoder or a published model",
    "lease": "run a command with GPUs that no other job uses",
    "launch": "run a training command as several processes, each with its own GPU, on one or more nodes",
    "rank": "run a command as one process of a SLURM step (started by launch)",
    "schema": "write the JSON schema, the defaults and the manual of config.yaml",
}
#: steps of other commands and of ablations, which --help does not list
_UNLISTED = {"relations", "neighbours", "sizes", "rank"}


def build_parser(chosen: str | None) -> argparse.ArgumentParser:
    """Build the parser of ``cocon``; it imports only the chosen command, so that ``--help`` is fast."""
    parser = Parser(
        prog="cocon",
        description=sys.modules["cocon"].__doc__,
        epilog=EXIT_STATUS,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="version", version=f"cocon {__version__}")
    subparsers = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, about in COMMANDS.items():
        subparser = (
            subparsers.add_parser(name) if name in _UNLISTED else subparsers.add_parser(name, help=about)
        )
        if name == chosen:
            module = importlib.import_module(f"cocon.commands.{name}")
            subparser.description = module.__doc__
            module.add_arguments(subparser)
            subparser.set_defaults(run=module.run)
    return parser


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; returns its exit status, see :data:`cocon.machine.exit_status.EXIT_STATUS`."""
    arguments, notes = typed_today(sys.argv[1:] if arguments is None else arguments)
    # -v and -q may stand before the command.
    first = next((argument for argument in arguments if not argument.startswith("-")), None)
    chosen = first if first in COMMANDS else None

    def command() -> None:
        parser = build_parser(chosen)
        args, others = parser.parse_known_args(arguments)
        if chosen == "run":  # the options of Snakemake
            args.others = others
        elif others:
            parser.error(f"unrecognized arguments: {' '.join(others)}")
        with of_command(args, f"cocon {__version__}", arguments):
            for note in notes:
                log.warning(note)
            args.run(args)

    return run(command, f"cocon {chosen}" if chosen else "cocon")
