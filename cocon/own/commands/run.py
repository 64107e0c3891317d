"""Run the workflow in the working folder: from videos to accuracies, a report and a model.

A folder of videos needs no table: its folders are the classes (walking/a.mp4), or the splits and then the
classes (train/walking/a.mp4). Without folders the videos have no labels; --table adds them later, in seconds.
The table and the settings that are written for a folder are yours to edit. Add, move, rename or delete
clips and run again: the table follows the folders, and only what has changed is computed.
"""

import argparse
from pathlib import Path
from typing import Any

from cocon.commands import run as of_targets
from cocon.commands.arguments import model_names, view_names
from cocon.commands.run_progress import Progress
from cocon.commands.run_targets import Targets, data_sets_of
from cocon.config.schema import Config
from cocon.config.schema.datasets import USUAL_MOTIFS
from cocon.machine.preloader import preload_jobs
from cocon.own.commands.arguments import add_columns, add_views, columns_of, motif_count, views_of
from cocon.own.commands.run_comparison import note_first_accuracy
from cocon.own.commands.run_guide import Choices, guide_for
from cocon.own.commands.run_outcome import say_outcome
from cocon.own.commands.run_settings import with_settings_of_targets
from cocon.own.setup.recipe_choice import PUBLISHED_MODELS

_EPILOG = """targets, for a dataset NAME of the settings:
  eval_NAME          accuracies and the report
  model_NAME         the model, for `cocon predict` and `cocon search`
  extract_NAME       only the views
  pretrain_NAME      only the encoders
  export_NAME        the encoders as a folder for other programs
  get_NAME           download a public dataset

the table of a folder, videos.csv, follows the folders while the hidden .videos.csv.json lies beside it:
  a new clip         gets its folder's label, and the split that most clips of its group have. A copy of a
                     test clip is a test clip. About a quarter of the new groups is tested
  a moved clip       gets its new folder's label. It keeps its split and group unless that folder names
                     others; in a new group, it takes that group's split
  a deleted clip     leaves the project. If over half are missing, the run stops until you delete their rows;
                     if all are missing, the run uses their stored frames
  a moved folder     keeps its name and results if you give its new path. If the old folder still has files,
                     change the key videos in videos.yaml yourself
  an edited cell     wins over the folders, also after a move. Your own columns stay
  a deleted row      leaves its clip without a label, or unused if its split was test or none

options of Snakemake (`snakemake --help` lists all):
  -n                 dry run: say what has changed, and count the jobs; with -v, list each and its reason
  --debug            train in the foreground, where a plugin's breakpoint() works
  --cores N          CPU cores to use; default: all
  --configfile FILE  settings on top of those of the program
  --config KEY=VALUE one setting, for instance 'views=[rgb,flow]'

examples:
  cocon run videos/                                 everything, for your own videos
  cocon run videos/ --table labels.csv              with the labels of some of them
  cocon run videos/ --view side=camera2/            with a second camera, tracks or a sensor
  cocon run videos/ --model-views mobilenet         a fast RGB model, distilled from the other views
  cocon run recordings/                             long recordings without labels: their motifs
  cocon run recordings/ --table actions.xlsx        with labels and times from a table
  cocon run tracks/ --table events.csv --rate 30    keypoint tracks or a sensor, without videos
  cocon run eval_hmdb51 --cores 8"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon run``. Unknown ones go to Snakemake, as ``others``."""
    parser.add_argument(
        "--table",
        type=Path,
        action="append",
        metavar="FILE",
        help="a CSV or Excel table of some or all videos of the folder, with the columns video and label, "
        "and optionally start, end, group and split; or a file or folder of annotations from BORIS, ELAN, "
        "Label Studio, DeepEthogram or SimBA, or of subtitles; later runs keep it. Repeat it for lists that "
        "are named after their splits, such as train.txt and val.txt",
    )
    add_columns(parser)
    add_views(parser, training=True)
    parser.add_argument(
        "--unmarked",
        choices=("auto", "background", "unknown"),
        help="with a table of events: what the unmarked time of annotated recordings is (default: auto, "
        "background unless a recording is clearly only partly annotated)",
    )
    parser.add_argument(
        "--motifs",
        type=motif_count,
        metavar="K",
        help=f"for recordings without labels: the number of recurring behaviours to find (default: "
        f"{USUAL_MOTIFS}); later runs keep it",
    )
    parser.add_argument(
        "--motif-names",
        type=Path,
        metavar="FILE",
        help="a table with the columns motif and name; motifs of one name are merged; later runs keep it",
    )
    parser.add_argument(
        "--recipe",
        metavar="NAME",
        help="for a new folder of videos: small, for up to a few hundred clips on a laptop (the default); "
        "observed, for clips with --view (their default); "
        "recordings, for long ones (their default), or recordings_cropped; large, for a "
        "thousand or more on a GPU; r18_128, the paper's",
    )
    parser.add_argument(
        "--subjects",
        choices=("persons", "other"),
        help="for a new folder of videos: what they show; with other, such as animals, mask and crops follow "
        "what moves (default: detected from a few frames)",
    )
    parser.add_argument(
        "--published-models",
        type=model_names,
        metavar="NAMES",
        help="pretrained models as frozen views, separated by commas: xclip, dinov2, vjepa2, mobilenet, "
        "a name on the Hugging Face Hub or a folder; none: run without them. A new folder of videos gets "
        + f"{','.join(PUBLISHED_MODELS)}, and with a GPU vjepa2; for recordings, none",
    )
    parser.add_argument(
        "--model-views",
        type=view_names,
        metavar="NAMES",
        help="the views that the model may use, separated by commas, such as mobilenet or rgb; the "
        "others only help to train it (default: all); later runs keep it",
    )
    parser.add_argument(
        "--follow-folders",
        action="store_true",
        help="restore the deleted rows of the folder's table, and keep that table up to date with the clips "
        "that are added, moved or deleted, as a new project does",
    )
    of_targets.add_arguments(parser)
    parser.usage = "cocon run FOLDER|TARGET [options below] [options of Snakemake]"
    parser.epilog = _EPILOG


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

    def say_outcome(self, config: Config, options: argparse.Namespace, progress: Progress) -> None:
        say_outcome(config, options, progress)
