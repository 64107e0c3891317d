"""Make a target of the workflow in the working folder, such as the accuracies and the report of a dataset.

Examples:
    cocon run eval_demo
    cocon run eval_hmdb51 --cores 8
"""

import argparse
import contextlib
import io
import logging
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.commands.run_progress import Progress, errors_held_back, register, single_jobs_held_back
from cocon.commands.run_targets import Targets, new_defaults
from cocon.commands.snakemake_call import parse_options, run_snakemake
from cocon.config import PROGRAM
from cocon.config.advised_commands import CALLED_BY_FIT
from cocon.config.under_snakemake import with_joined_options
from cocon.errors import CoConError, ConfigError
from cocon.files.read_once import read_once
from cocon.installation import require_training
from cocon.machine.exit_status import stops_raised_again
from cocon.machine.storage import keep_cache_in_reach
from cocon.system import end_with_parent
from cocon.text.messages import level
from cocon.text.repeated_options import Use, uses_of_options, warn_of_replaced

#: options with which Snakemake runs no job and prints something else
_RUNS_NOTHING = (
    "dryrun lint list_rules list_target_rules print_compilation containerize generate_unit_tests dag "
    "rulegraph filegraph d3dag unlock cleanup_metadata conda_cleanup_envs conda_create_envs_only "
    "list_conda_envs cleanup_shadow container_cleanup_images list_changes list_input_changes "
    "list_params_changes list_untracked summary detailed_summary archive delete_all_output delete_temp_output"
)
_EPILOG = """Targets, for a dataset NAME of the settings:
  eval_NAME            accuracies and the report
  model_NAME           the model, for `cocon predict` and `cocon search`
  extract_NAME         only the views
  pretrain_NAME        only the encoders
  export_NAME          the encoders as a folder for other programs
  get_NAME             download a public dataset

Options of Snakemake (`snakemake --help` lists all):
  -n                   dry run: downloads, disk and time; with -v, each job
  --cores N            CPU cores to use (default: all)
  --configfile FILE    your settings
  --config KEY=VALUE   one setting, such as 'views=[rgb,flow]'
  --debug              train in the foreground, where breakpoint() works"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon run``. Unknown ones go to Snakemake, as ``others``."""
    parser.allow_abbrev = False  # --config is not --configfile
    parser.usage = "cocon run TARGET [options below] [options of Snakemake]"
    about = "adopt today's defaults, and recompute what they change"
    parser.add_argument("--new-defaults", action="store_true", help=about)
    parser.epilog = _EPILOG
    parser.set_defaults(others=[])


def run(args: argparse.Namespace) -> None:
    """Make the targets of the command line."""
    make_targets(args, Targets())


@read_once()
def make_targets(args: argparse.Namespace, targets: Targets) -> None:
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
    is_read_by_programs = not runs_jobs and not options.dryrun  # as the graph of --dag is
    with contextlib.redirect_stdout(sys.stderr if is_read_by_programs else sys.stdout):
        config = targets.settings(snakemake, options, dry_run=not runs_jobs)
    if options.cores is None and options.jobs is None and options.executor in (None, "local"):
        options.cores = snakemake.parse_cores("1" if options.debug else "all")
    if runs_jobs:
        targets.before_jobs(config, options)
    # What Snakemake itself says is wanted; our display would also draw over a debugger.
    is_shown = runs_jobs and level() != logging.DEBUG and not options.debug
    progress = Progress(None if is_shown else io.StringIO())
    if runs_jobs:
        options.logger = [*options.logger, register(progress, is_shown=is_shown)]
    with stops_raised_again(progress.stop), contextlib.ExitStack() as running:
        if args.new_defaults:
            running.enter_context(new_defaults(config, options.targets))
        running.enter_context(progress)
        errors = [] if is_shown or level() == logging.DEBUG else running.enter_context(errors_held_back())
        if options.dryrun and level() != logging.DEBUG and not options.printshellcmds:
            running.enter_context(single_jobs_held_back())
        elif options.dryrun and options.quiet:  # our profile hides the reasons
            options.quiet = {topic for topic in options.quiet if topic != snakemake.Quietness.REASON}
        done = run_snakemake(snakemake, options, parser)
    if not done and not is_shown:
        raise _error("\n".join(errors) or "Snakemake ended with the error above", options.targets)
    if not done and (count := len(progress.failed)):
        progress.raise_own_error()
        fault = "1 job failed, see above" if count == 1 else f"{count} jobs failed, see above"
        raise CoConError(fault, "fix the cause; the same command resumes the run")
    if not done:
        raise _error("\n".join(progress.errors or progress.said), options.targets)
    if runs_jobs:
        targets.say_outcome(config, options, progress)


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
