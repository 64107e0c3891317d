"""Run the workflow in the working folder: from videos to accuracies, a report and a model.

A folder of videos needs no table: its folders are the classes (walking/a.mp4), or the splits and then the
classes (train/walking/a.mp4). Without folders the videos have no labels; --table adds them later, in seconds.
The table and the settings that are written for a folder are yours to edit. Add, move, rename or delete
clips and run again: the table follows the folders, and only what has changed is computed.
"""

import argparse
import contextlib
import io
import json
import logging
import os
import shlex
import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from cocon.commands.arguments import (
    CONFIG,
    add_columns,
    add_views,
    columns_of,
    model_names,
    motif_count,
    view_names,
    views_of,
)
from cocon.commands.plugin_option import plugin_options
from cocon.commands.run_account import account_for_files
from cocon.commands.run_comparison import compare_accuracy, note_first_accuracy
from cocon.commands.run_folder import chosen_keys, describe_folder, names_folder, stored_settings
from cocon.commands.run_guide import Choices, guide_for
from cocon.commands.run_progress import Progress, errors_held_back, register, single_jobs_held_back
from cocon.commands.summary import say_results
from cocon.config import PROGRAM
from cocon.config.compat.releases import FILE, keep_release
from cocon.config.load import first_file, load_settings
from cocon.config.schema import Config
from cocon.config.schema.datasets import USUAL_MOTIFS
from cocon.config.under_snakemake import with_joined_options
from cocon.datasets.own.unlabelled import takes_any_table
from cocon.errors import CoConError, ConfigError
from cocon.evaluation.summary import read_summary
from cocon.files import read_json
from cocon.files.read_once import read_once
from cocon.installation import require_training
from cocon.machine.exit_status import stops_raised_again
from cocon.machine.preloader import preload_jobs
from cocon.machine.storage import keep_cache_in_reach
from cocon.registry.forms import CLIPS, form_named
from cocon.system import end_with_parent, ignore_unsupported
from cocon.text.messages import level
from cocon.text.terminal import say
from cocon.text.words import counted
from cocon.workflow.setup.fit import CALLED_BY_FIT
from cocon.workflow.setup.recipe_choice import PUBLISHED_MODELS

log = logging.getLogger(__name__)

_EPILOG = """targets, for a dataset NAME of the settings:
  eval_NAME          accuracies and the report
  model_NAME         the model, for `cocon predict` and `cocon search`
  extract_NAME       only the views
  pretrain_NAME      only the encoders
  export_NAME        the encoders as a folder for other programs
  get_NAME           download a public dataset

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
  cocon run videos/ --model-views mobilenet         a quick model of RGB that the other views teach
  cocon run recordings/                             long recordings without labels: their motifs
  cocon run recordings/ --table actions.xlsx        with labels and times from a table
  cocon run tracks/ --table events.csv --rate 30    keypoint tracks or a sensor, without videos
  cocon run eval_hmdb51 --cores 8"""
#: the options that set keys of other names
_FLAGS = {
    "follow_folders": "--follow-folders",
    "model_views": "--model-views",
    "published_teachers": "--published-models",
    "columns": "--column",
    "observed": "--view",
    "precomputed": "--view",
    "frame_rate": "--rate",
    "motif_names": "--motif-names",
}
_OPTIONS = "`cocon run --help` and `snakemake --help` list the options"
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
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.usage = "cocon run FOLDER|TARGET [options below] [options of Snakemake]"
    parser.epilog = _EPILOG
    parser.add_argument(
        "--table",
        type=Path,
        metavar="FILE",
        help="a CSV or Excel table of some or all videos of the folder, with the columns video and label, "
        "and optionally start, end, group and split; or a file or folder of annotations from BORIS, ELAN, "
        "Label Studio, DeepEthogram or SimBA, or of subtitles; later runs keep it",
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
        help="frozen models used as extra views, separated by commas: xclip, dinov2, vjepa2, mobilenet, "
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
    if os.environ.pop(CALLED_BY_FIT, None):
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
        table=args.table,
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
        config = _with_settings_of_targets(snakemake, options, choices)
    if options.cores is None and options.jobs is None and options.executor in (None, "local"):
        options.cores = snakemake.parse_cores("1" if options.debug else "all")
    guides = [guide_for(config, name) for name in _data_sets_of(config, options.targets)]
    preloaded = [command for guide in guides for command in guide.preloaded]
    runs_here = runs_jobs and options.executor in (None, "local") and not config.container
    if preloaded and runs_here and not options.debug:
        preload_jobs(preloaded)
    for name in _data_sets_of(config, options.targets) if runs_jobs else ():
        note_first_accuracy(config, name)
    progress = Progress()
    with stops_raised_again(progress.stop), contextlib.ExitStack() as running:
        if args.new_defaults:
            running.enter_context(new_defaults(config, options.targets, keep=runs_jobs))
        # What Snakemake itself says is wanted; our display would also draw over a debugger.
        if not runs_jobs or level() == logging.DEBUG or options.debug:
            errors = [] if level() == logging.DEBUG else running.enter_context(errors_held_back())
            if options.dryrun and level() != logging.DEBUG and not options.printshellcmds:
                running.enter_context(single_jobs_held_back())
            elif options.dryrun and options.quiet:  # our profile hides the reasons
                options.quiet = {topic for topic in options.quiet if topic != snakemake.Quietness.REASON}
            if not _run_snakemake(snakemake, options, parser):
                raise _error("\n".join(errors) or "Snakemake ended with the error above", options.targets)
            return
        running.enter_context(progress)
        options.logger = [*options.logger, register(progress)]
        done = _run_snakemake(snakemake, options, parser)
    if not done and (count := len(progress.failed)):
        fault = "1 step failed, see above" if count == 1 else f"{count} steps failed, see above"
        raise CoConError(fault, "fix the cause; the same command resumes the run")
    if not done:
        raise _error("\n".join(progress.errors or progress.said), options.targets)
    for name in _data_sets_of(config, options.targets):
        _say_unused_files(config, name)
    if options.until or options.omit_from or options.touch:  # the targets may be missing, or out of date
        say("done")
    elif not progress.total and (reported := _own_reports(config, options.targets)):
        say("\nNothing to be done: all results are up to date.")
        for name in reported:
            _say_where_results_are(config, name, options.targets)
    else:
        _say_outcome(config, options.targets, progress)


def _run_snakemake(snakemake: Any, options: argparse.Namespace, parser: Any) -> bool:
    """Run Snakemake and return whether it succeeded. It reports errors itself, except in options."""
    from snakemake_interface_common.exceptions import InvalidPluginException, WorkflowError

    try:
        return bool(snakemake.args_to_api(options, parser))
    except (snakemake.CliException, InvalidPluginException, WorkflowError) as error:
        raise ConfigError(str(error), _OPTIONS) from None


def _say_unused_files(config: Config, name: str) -> None:
    try:
        if account := account_for_files(config, name):
            say(f"\n{account}")
    except (CoConError, OSError) as error:  # the files may have changed meanwhile, and the results are there
        log.warning("the unused files of %s cannot be listed: %s", name, error)


def _own_reports(config: Config, targets: Sequence[str]) -> list[str]:
    """Return the data sets of some targets if each is a user's folder with a report, and otherwise none."""
    names = _data_sets_of(config, targets)
    are_own = all(takes_any_table(config.datasets[name]) and f"eval_{name}" in targets for name in names)
    has_ablation = any(target.startswith("ablation_") for target in targets)
    return names if are_own and not has_ablation else []


def _say_where_results_are(config: Config, name: str, targets: Sequence[str]) -> None:
    """Print the main figure of a finished data set, and the paths of its report and its model."""
    folder = config.results / name
    if of_form := form_named(config.datasets[name].form).headline:
        with contextlib.suppress(CoConError, OSError):  # motifs have no accuracy
            say(resolve_name(of_form)(folder))
    elif (summary := read_summary(folder / "summary.json")).results:
        headline = summary.headline()
        warnings = f"; the report has {counted(len(summary.warnings), 'warning')}" if summary.warnings else ""
        if headline.class_mean:
            say(f"Mean accuracy per class: {100 * headline.class_mean.value:.1f} %")
        say(f"{headline.title}: {100 * headline.accuracy.value:.1f} %{warnings}")
    say(f"report: {(folder / 'report.html').absolute()}")
    if f"model_{name}" in targets:
        say(f"model: {(folder / 'model').absolute()}")


def _say_outcome(config: Config, targets: Sequence[str], progress: Progress) -> None:
    """Print the accuracies, the views that are empty, and how to use the model."""
    evaluated = say_results(config, targets)
    modelled = [name for name in config.datasets if f"model_{name}" in targets]
    if not evaluated and not modelled:
        made = os.path.commonpath(progress.made or targets) or ", ".join(targets)
        say(f"done: {made}" if progress.total else "\n".join(progress.said))
    for name in _data_sets_of(config, targets):
        _warn_of_empty_views(config, name)
    for name in modelled:
        folder = config.results / name
        model = shlex.join([str(folder / "model"), *plugin_options()])
        project = shlex.join([str(folder), *plugin_options()])
        say(f"\nmodel: {(folder / 'model').absolute()}")
        needs_views = config.observed_views_of(name) or _views_to_give(config, name)
        has_classes = bool(read_json(folder / "model" / "model.json")["classes"])
        if has_classes and needs_views:
            _say_how_to_predict(config, name, model)
        elif has_classes:
            say(f"  label new videos:     cocon predict NEW_VIDEOS --model {model}")
            say(f"  draw a timeline:      cocon predict VIDEO --model {model} --timeline")
        example = "VIDEO" if config.views_of(name) else "FILE"
        say(f"  find similar moments: cocon search {example} --in {project}")
        guide_for(config, name).say_what_to_label()
    for name in _data_sets_of(config, targets):
        if f"eval_{name}" in targets and (comparison := compare_accuracy(config, name)):
            say(f"\n{comparison}")


def _views_to_give(config: Config, name: str) -> list[str]:
    """Return the views whose folders a prediction needs beside the videos."""
    section = config.datasets[name]
    observed = [view for view, source in config.observed_of(name).items() if source.files]
    return list(filter(section.model_may_use, [*observed, *section.precomputed]))


def _say_how_to_predict(config: Config, name: str, model: str) -> None:
    views = "".join(f" --view {view}=NEW_{view.upper()}" for view in _views_to_give(config, name))
    if config.datasets[name].form == CLIPS:
        say(f"  label new clips:      cocon predict NEW_FOLDER{views} --model {model}")
    else:
        say(f"  draw timelines:       cocon predict NEW_FOLDER{views} --model {model} --timeline")


def _warn_of_empty_views(config: Config, dataset: str) -> None:
    from cocon.shards.nobody import empty_views
    from cocon.workflow.project import Paths

    paths = Paths(config)
    shards = {view: map(Path, paths.shards(dataset, view)) for view in config.views_of(dataset)}
    for line in empty_views(shards):
        log.warning("%s: %s", dataset, line)


@contextlib.contextmanager
def new_defaults(config: Config, targets: Sequence[str], *, keep: bool) -> Iterator[None]:
    """Let the defaults of this release count for the data sets of some targets.

    Args:
        config: the configuration.
        targets: for instance ``eval_demo``.
        keep: whether they still count after the block; a dry run puts the former ones back.

    Raises:
        ConfigError: no target names a data set.
    """
    names = _data_sets_of(config, targets)
    if not names:
        raise ConfigError("--new-defaults needs a dataset", "name its folder, or a target such as eval_demo")
    files = [config.results / name / FILE for name in names]
    former = {file: (file.read_bytes(), file.stat()) for file in files if file.exists()}
    for file in files:
        file.unlink(missing_ok=True)
        keep_release(file.parent)
    try:
        yield
    finally:
        for file in [] if keep else files:
            if file in former:
                content, state = former[file]
                file.write_bytes(content)
                with ignore_unsupported():
                    os.utime(file, ns=(state.st_atime_ns, state.st_mtime_ns))
            else:
                file.unlink()


def _parsed(arguments: Sequence[str]) -> tuple[Any, Any, argparse.Namespace]:
    """Return Snakemake's module ``cli``, its parser, and the options of command line and profiles."""
    from snakemake import cli
    from snakemake_interface_common.exceptions import WorkflowError

    stderr = io.StringIO()
    try:
        with contextlib.redirect_stderr(stderr):
            parser, options = cli.parse_args(["--snakefile", str(PROGRAM / "Snakefile"), *arguments])
    except (WorkflowError, cli.CliException) as error:
        raise ConfigError(str(error), _OPTIONS) from None
    except SystemExit as end:
        if not end.code:  # --version
            raise
        if isinstance(end.code, str):  # of the profile, about a configuration file
            raise ConfigError(end.code.removeprefix("error: ")) from None
        fault = stderr.getvalue().strip().rpartition("error: ")[2]
        if fault.startswith("unrecognized arguments: ") and " -" not in fault:
            raise ConfigError(fault, "name all folders and targets before the options") from None
        raise ConfigError(fault, _OPTIONS) from None
    return cli, parser, options


def _with_settings_of_targets(snakemake: Any, options: argparse.Namespace, choices: Choices) -> Config:
    """Replace folders of videos by targets, and add their settings to the options."""
    base_file = first_file()

    def configuration() -> Config:
        """Load the configuration as the workflow will, with ``--configfile`` and ``--config``."""
        try:
            changed = snakemake.parse_config(options.config)
        except ValueError:
            raise ConfigError("--config takes KEY=VALUE", "for instance --config seed=1") from None
        return load_settings(files=options.configfile, changes=changed, lenient=True)

    try:
        config = configuration()
    except ConfigError:  # the user's settings may only change keys of a data set that a folder's own describe
        if not (stored := [path for path in map(stored_settings, options.targets) if path.is_file()]):
            raise
        options.configfile = [*stored, *options.configfile]
        config = configuration()
    targets = []
    for target in options.targets:
        folder = Path(target)
        name = target.partition("_")[2]
        resolved_targets = [target]
        settings_files: list[Path] = []
        if names_folder(target) and not folder.resolve().is_relative_to(config.results.resolve()):
            resolved_targets, settings_files = describe_folder(
                folder, choices, config, [base_file, *options.configfile]
            )
        elif name not in config.listed_datasets and Path(f"{name}.yaml").is_file():
            settings_files = [Path(f"{name}.yaml")]  # for a folder, by an earlier run
        targets += resolved_targets
        if settings_files:
            stored = [Path(file.name) for file in settings_files]  # a dry run may have a changed copy
            options.configfile = [
                *settings_files,
                *(file for file in options.configfile if file not in stored),
            ]
            config = configuration()
    options.targets = targets
    if overrides := _differing_choices(config, targets, choices):
        options.config = [*(options.config or ()), f"datasets={json.dumps(overrides)}"]
        config = configuration()
    if not CONFIG.exists():  # rules out the reading of cocon.workflow.compat.standalone
        options.configfile = [base_file, *options.configfile]
    return config


def _differing_choices(config: Config, targets: Sequence[str], choices: Choices) -> dict[str, Any]:
    """Warn of options that differ from stored settings, and return the overrides by data set.

    Another recipe would replace all results, so it takes a change of the settings; pretrained models do not.
    """
    overrides: dict[str, Any] = defaultdict(dict)
    names = _data_sets_of(config, targets) if targets else list(config.datasets)[:1]
    if not names and (choices.recipe or choices.table or choices.published_models is not None):
        log.warning("--table, --recipe and --published-models are ignored: no target names a dataset")
    if not names and choices.model_views is not None:
        log.warning("--model-views is ignored: no target names a dataset; set its key model_views instead")
    for name in names:
        section = config.datasets[name]
        models = choices.published_models
        if choices.recipe not in (None, section.recipe):
            log.warning(
                "--recipe %s is ignored: the settings of %s have `recipe: %s`; change it there",
                *(choices.recipe, name, section.recipe),
            )
        by_motion = config.recipe_of(name).extraction.mask.backend == "motion"
        by_motion |= not {"mask", "pose"} & {*config.views_of(name)}
        is_known = "mask" not in section.precomputed
        if choices.subjects and is_known and (choices.subjects == "other") != by_motion:
            log.warning(
                "--subjects %s is ignored: %s has settings; delete them first", choices.subjects, name
            )
        table = getattr(section, "table", None)
        if keys := chosen_keys(config, name, choices):
            overrides[name] |= keys
            if not choices.dry_run:
                flags = (
                    " and ".join(_FLAGS.get(key, f"--{key}") for key in keys if key != "untrimmed")
                    or "untrimmed"
                )
                log.warning("%s applies to this run only; to keep it, change the settings of %s", flags, name)
        elif choices.table and not (table and table.resolve() == choices.table.resolve()):
            raise ConfigError(
                f"--table {choices.table} is not the table in the settings of {name}",
                "change `table` there, or work in another folder; with `use_unlabelled: true` there, "
                "any table of the folder is taken",
            )
        if models is not None and list(models) != list(section.published_models):
            overrides[name]["published_models"] = list(models)
            log.warning(
                "--published-models applies to this run only; to keep it, write `published_models: [%s]` "
                "into the settings of %s",
                *(", ".join(models), name),
            )
    return overrides


def _data_sets_of(config: Config, targets: Sequence[str]) -> list[str]:
    """Return the data sets that targets such as ``eval_demo`` name."""
    names = dict.fromkeys(target.partition("_")[2] for target in targets)
    return [name for name in names if name in config.datasets]


def _error(fault: str, targets: Sequence[str]) -> CoConError:
    """Turn Snakemake's message about a failed planning into our error."""
    for target in targets:
        if f"No rule to produce {target.rstrip('/')} " in fault:
            return ConfigError(
                f"there is no folder and no target '{target}'",
                "give a table as `cocon run FOLDER --table FILE`; a dataset of your own needs its settings: "
                "--configfile FILE",
            )
    return CoConError(fault)
