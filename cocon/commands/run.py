"""Run the workflow in the working folder: from videos to accuracies, a report and a model.

A folder of videos needs no table: its folders are the classes (walking/a.mp4), or the splits and then the
classes (train/walking/a.mp4). Without folders the videos have no labels; --table adds them later, in seconds.
The table and the settings that are written for a folder are yours to edit. Add, move, rename or delete
clips and run again: the table follows the folders, and only what has changed is computed.
"""

import argparse
import contextlib
import logging
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.commands.arguments import (
    add_columns,
    add_views,
    columns_of,
    model_names,
    motif_count,
    view_names,
    views_of,
)
from cocon.commands.run_outcome import say_outcome
from cocon.commands.run_progress import Progress, errors_held_back, register, single_jobs_held_back
from cocon.commands.snakemake_call import parse_options, run_snakemake
from cocon.config import PROGRAM
from cocon.config.schema.datasets import USUAL_MOTIFS
from cocon.config.under_snakemake import with_joined_options
from cocon.errors import CoConError, ConfigError
from cocon.files.read_once import read_once
from cocon.installation import require_training
from cocon.machine.exit_status import stops_raised_again
from cocon.machine.preloader import preload_jobs
from cocon.machine.storage import keep_cache_in_reach
from cocon.own.commands.run_comparison import note_first_accuracy
from cocon.own.commands.run_guide import Choices, guide_for
from cocon.own.commands.run_settings import data_sets_of, new_defaults, with_settings_of_targets
from cocon.own.setup.fit import CALLED_BY_FIT
from cocon.own.setup.recipe_choice import PUBLISHED_MODELS
from cocon.system import end_with_parent
from cocon.text.messages import level
from cocon.text.repeated_options import Use, uses_of_options, warn_of_replaced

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
#: options with which Snakemake runs no job and prints something else
_RUNS_NOTHING = (
    "dryrun lint list_rules list_target_rules print_compilation containerize generate_unit_tests dag "
    "rulegraph filegraph d3dag unlock cleanup_metadata conda_cleanup_envs conda_create_envs_only "
    "list_conda_envs cleanup_shadow container_cleanup_images list_changes list_input_changes "
    "list_params_changes list_untracked summary detailed_summary archive delete_all_output delete_temp_output"
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon run``. Unknown ones go to Snakemake, as ``others``."""
    parser.allow_abbrev = False  # --config is not --configfile
    parser.usage = "cocon run FOLDER|TARGET [options below] [options of Snakemake]"
    parser.epilog = _EPILOG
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
    parser.add_argument(
        "--new-defaults",
        action="store_true",
        help="adopt the current defaults, and recompute what depends on them. In a project of motifs, also "
        "adopt the time step that your table of events needs",
    )
    parser.set_defaults(others=[])


@read_once()
def run(args: argparse.Namespace) -> None:
    """Start Snakemake, and print the results.

    Raises:
        ConfigError: the folder, the settings or an option cannot be used.
        CoConError: a job failed.
    """
    if not args.others:
        raise ConfigError("there is nothing to run", "name a folder of videos, or a target such as eval_demo")
    require_training()
    if os.environ.get(CALLED_BY_FIT):
        end_with_parent()
    snakemake, parser, options = _parsed(with_joined_options(args.others))
    if options.directory:  # all paths but those of the configuration are relative to it, as for Snakemake
        options.configfile = [path.absolute() for path in options.configfile]
        options.directory = Path(options.directory).absolute()
        options.directory.mkdir(parents=True, exist_ok=True)
        os.chdir(options.directory)
    keep_cache_in_reach()
    only_reports = (options.report or options.reporter) and not options.report_after_run
    runs_jobs = not only_reports and not any(getattr(options, name, None) for name in _RUNS_NOTHING.split())
    choices = Choices(
        args.recipe,
        args.published_models,
        dry_run=not runs_jobs,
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
    is_read_by_programs = not runs_jobs and not options.dryrun  # as the graph of --dag is
    with contextlib.redirect_stdout(sys.stderr if is_read_by_programs else sys.stdout):
        config = with_settings_of_targets(snakemake, options, choices, args.table or ())
    if options.cores is None and options.jobs is None and options.executor in (None, "local"):
        options.cores = snakemake.parse_cores("1" if options.debug else "all")
    guides = [guide_for(config, name) for name in data_sets_of(config, options.targets)]
    preloaded = [command for guide in guides for command in guide.preloaded]
    runs_here = runs_jobs and options.executor in (None, "local") and not config.container
    if preloaded and runs_here and not options.debug:
        preload_jobs(preloaded)
    for name in data_sets_of(config, options.targets) if runs_jobs else ():
        note_first_accuracy(config, name)
    progress = Progress()
    with stops_raised_again(progress.stop), contextlib.ExitStack() as running:
        if args.new_defaults:
            running.enter_context(new_defaults(config, options.targets))
        # What Snakemake itself says is wanted; our display would also draw over a debugger.
        if not runs_jobs or level() == logging.DEBUG or options.debug:
            errors = [] if level() == logging.DEBUG else running.enter_context(errors_held_back())
            if options.dryrun and level() != logging.DEBUG and not options.printshellcmds:
                running.enter_context(single_jobs_held_back())
            elif options.dryrun and options.quiet:  # our profile hides the reasons
                options.quiet = {topic for topic in options.quiet if topic != snakemake.Quietness.REASON}
            if not run_snakemake(snakemake, options, parser):
                raise _error("\n".join(errors) or "Snakemake ended with the error above", options.targets)
            return
        running.enter_context(progress)
        options.logger = [*options.logger, register(progress)]
        done = run_snakemake(snakemake, options, parser)
    if not done and (count := len(progress.failed)):
        progress.raise_own_error()
        fault = "1 job failed, see above" if count == 1 else f"{count} jobs failed, see above"
        raise CoConError(fault, "fix the cause; the same command resumes the run")
    if not done:
        raise _error("\n".join(progress.errors or progress.said), options.targets)
    say_outcome(config, options, progress)


def _parsed(arguments: Sequence[str]) -> tuple[Any, Any, argparse.Namespace]:
    """Return :func:`parse_options` for our workflow, and warn of options that replace each other."""
    cli, parser, options = parse_options(PROGRAM / "Snakefile", arguments)
    warn_of_replaced([*uses_of_options(parser, arguments), *_uses_of_config(options.config or ())])
    return cli, parser, options


def _uses_of_config(entries: Sequence[str]) -> list[Use]:
    """Return the entries of ``--config`` that replace earlier ones of their key. Sections are merged."""
    uses = []
    for entry in entries:
        key, _, value = entry.partition("=")
        if not value.lstrip().startswith("{"):
            uses.append(Use("--config", [entry], key))
    return uses


def _error(fault: str, targets: Sequence[str]) -> CoConError:
    """Turn Snakemake's message about a failed planning into our error."""
    for target in targets:
        if f"No rule to produce {target.rstrip('/')} " in fault:
            return ConfigError(
                f"there is no folder and no target '{target}'",
                "name a folder with videos, or eval_demo to render some; a table goes after --table, and the "
                "settings of a dataset of your own after --configfile",
            )
    return CoConError(fault)
