"""Train on a folder of videos, or make a target such as eval_hmdb51. Subfolders are the classes, as in
videos/walk/a.mp4. A later run keeps your table and views, and computes only what has changed.

Examples:
    cocon run videos/
    cocon run recordings/ --table events.xlsx
"""

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.commands import run as of_targets
from cocon.commands.arguments import model_names, view_names
from cocon.commands.run_targets import Targets, data_sets_of
from cocon.config.schema import Config
from cocon.config.schema.datasets import USUAL_MOTIFS
from cocon.evaluation.ending import Ending
from cocon.machine.preloader import preload_jobs
from cocon.own.commands.arguments import add_columns, add_views, columns_of, motif_count, readings, views_of
from cocon.own.commands.run_comparison import note_first_accuracy
from cocon.own.commands.run_guide import Choices, guide_for
from cocon.own.commands.run_outcome import complete_ending
from cocon.own.commands.run_settings import with_settings_of_targets
from cocon.own.setup.recipe_choice import PUBLISHED_MODELS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon run``. Unknown ones go to Snakemake, as ``others``."""
    parser.add_argument(
        "--table",
        type=Path,
        action="append",
        metavar="FILE",
        help="labels or events: a CSV or Excel table, or annotations of BORIS, ELAN and others; repeat"
        " it for lists of splits",
    )
    add_columns(parser)
    about = "the parts of the paths that name a group, with commas, such as 'subject#', or none"
    parser.add_argument("--group-by", type=readings, metavar="PARTS", help=about)
    add_views(parser, training=True)
    about = "what the time between annotated events is"
    parser.add_argument("--unmarked", choices=("auto", "background", "unknown"), help=about)
    about = f"recurring behaviours to find in recordings without labels (default: {USUAL_MOTIFS})"
    parser.add_argument("--motifs", type=motif_count, metavar="K", help=about)
    about = "a table with the columns motif and name"
    parser.add_argument("--motif-names", type=Path, metavar="FILE", help=about)
    parser.add_argument(
        "--recipe",
        metavar="NAME",
        help="for a new project: small, observed, recordings or signals (default: by the data); "
        "recordings_cropped; large, for a thousand clips or more on a GPU; r18_128, the paper's",
    )
    about = "for a new project: what it shows (default: detected)"
    parser.add_argument("--subjects", choices=("persons", "other"), help=about)
    parser.add_argument(
        "--published-models",
        type=model_names,
        metavar="NAMES",
        help=f"pretrained models, with commas, or none (for new clips: {','.join(PUBLISHED_MODELS)}, "
        "and with a GPU vjepa2)",
    )
    about = "the views that the model may use, with commas; the others only help to train it (default: all)"
    parser.add_argument("--model-views", type=view_names, metavar="NAMES", help=about)
    about = "restore the deleted rows of the folder's table, and keep it up to date with the clips"
    parser.add_argument("--follow-folders", action="store_true", help=about)
    of_targets.add_arguments(parser)
    parser.usage = "cocon run FOLDER|TARGET [options below] [options of Snakemake]"


def run(args: argparse.Namespace) -> None:
    """Make the targets of the command line, which may be folders of videos."""
    of_targets.make_targets(args, _Folders(args))


class _Folders(Targets):
    """Targets among which folders stand for their projects, with the options that ``args`` gives these."""

    def __init__(self, args: argparse.Namespace) -> None:
        self._args = args

    def settings(self, snakemake: Any, options: argparse.Namespace, *, dry_run: bool) -> Config:
        args = self._args
        choices = Choices(
            args.recipe,
            args.published_models,
            dry_run=dry_run,
            subjects=args.subjects,
            unmarked=args.unmarked,
            columns=columns_of(args),
            views=views_of(args),
            motifs=getattr(args, "motifs", None),
            motif_names=getattr(args, "motif_names", None),
            new_defaults=args.new_defaults,
            follow_folders=getattr(args, "follow_folders", False),
            model_views=getattr(args, "model_views", None),
            group_by=getattr(args, "group_by", None),
        )
        return with_settings_of_targets(snakemake, options, choices, args.table or ())

    def before_jobs(self, config: Config, options: argparse.Namespace) -> None:
        names = data_sets_of(config, options.targets)
        preloaded = [command for name in names for command in guide_for(config, name).preloaded]
        runs_here = options.executor in (None, "local") and not config.container
        if preloaded and runs_here and not options.debug:
            preload_jobs(preloaded)
        for name in names:
            note_first_accuracy(config, name)

    def complete(self, ending: Ending, config: Config, name: str, targets: Sequence[str]) -> None:
        complete_ending(ending, config, name, targets)
