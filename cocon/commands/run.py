"""Run the workflow in the working folder: from videos to the table of accuracies and the report.

A folder of videos needs no table: its folders are the classes (walking/a.mp4), or the splits and then the
classes (train/walking/a.mp4). The table and the settings that are written for it are yours to change.
Everything else is a target or an option of Snakemake, see `snakemake --help`.
"""

import argparse
import contextlib
import io
import logging
import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from cocon.commands.arguments import CONFIG, first_file
from cocon.commands.run_folder import describe_folder
from cocon.commands.run_progress import Progress, register
from cocon.commands.summary import say_results
from cocon.config import PROGRAM, merged
from cocon.config.defaults import FILE, keep_release
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.errors import CoConError, ConfigError
from cocon.machine.storage import keep_cache_in_reach
from cocon.text.messages import level
from cocon.text.terminal import say

_EXAMPLES = """examples:
  cocon run videos/                                 everything, for your own videos
  cocon run eval_mine --configfile mine.yaml -n     any target, any option of Snakemake
  cocon run eval_hmdb51 --cores 8"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Arguments of ``cocon run``; ``others``, which it does not know, are Snakemake's."""
    parser.allow_abbrev = False  # --config is not --configfile
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.usage = "cocon run [--recipe NAME] FOLDER|TARGET [options of Snakemake]"
    parser.epilog = _EXAMPLES
    parser.add_argument(
        "--recipe",
        default="small",
        metavar="NAME",
        help="for a new folder of videos: small, for up to some hundred on a laptop (the default); large, "
        "for a thousand or more on a GPU; r18_128, the paper's",
    )
    parser.add_argument(
        "--new-defaults",
        action="store_true",
        help="take today's defaults for results that were made with those of an earlier release; what "
        "depends on them is computed again",
    )
    parser.set_defaults(others=[])


def run(args: argparse.Namespace) -> None:
    """Start Snakemake, and print the results.

    Raises:
        ConfigError: the folder, the settings or an option cannot be used.
        CoConError: a job failed.
    """
    if not args.others:
        raise ConfigError("there is nothing to run", "name a folder of videos, or a target such as eval_demo")
    snakemake, parser, options = _parsed(args.others)
    if options.directory:  # all paths but those of the configuration are relative to it, as for Snakemake
        options.configfile = [path.absolute() for path in options.configfile]
        os.chdir(options.directory)
    keep_cache_in_reach()
    config = _with_settings_of_targets(snakemake, options, args.recipe)
    if options.cores is None and options.jobs is None and options.executor in (None, "local"):
        options.cores = snakemake.parse_cores("all")
    with contextlib.ExitStack() as running:
        if args.new_defaults:
            running.enter_context(new_defaults(config, options.targets, keep=not options.dryrun))
        if options.dryrun or level() == logging.DEBUG:  # what Snakemake itself says is wanted
            if not snakemake.args_to_api(options, parser):
                raise CoConError("Snakemake ended with the error above")
            return
        progress = running.enter_context(Progress())
        options.logger = [register(progress)]
        done = snakemake.args_to_api(options, parser)
    if progress.stopped:
        raise KeyboardInterrupt
    if not done:
        raise _error(progress, options.targets)
    if not say_results(config, options.targets):
        made = os.path.commonpath(progress.made or options.targets)
        say(f"done: {made}" if progress.total else "\n".join(progress.said))


@contextlib.contextmanager
def new_defaults(config: Config, targets: Sequence[str], *, keep: bool) -> Iterator[None]:
    """Let the defaults of this release count for the data sets of some targets.

    Args:
        config: with the data sets.
        targets: for instance ``eval_demo``.
        keep: also afterwards.

    Raises:
        ConfigError: no target names a data set.
    """
    names = [name for target in targets if (name := target.partition("_")[2]) in config.datasets]
    if not names:
        raise ConfigError("--new-defaults needs a data set", "name its folder, or a target such as eval_demo")
    files = [config.results / name / FILE for name in names]
    before = {file: file.read_bytes() for file in files if file.exists()}
    for file in files:
        file.unlink(missing_ok=True)
        keep_release(file.parent)
    try:
        yield
    finally:
        for file in [] if keep else files:
            file.write_bytes(before[file]) if file in before else file.unlink()


def _parsed(arguments: Sequence[str]) -> tuple[Any, Any, argparse.Namespace]:
    """The command line of Snakemake, its parser and the parsed options, those of profiles included."""
    from snakemake import cli

    said = io.StringIO()
    try:
        with contextlib.redirect_stderr(said):
            parser, options = cli.parse_args(["--snakefile", str(PROGRAM / "Snakefile"), *arguments])
    except SystemExit as end:
        if not end.code:  # --version
            raise
        if isinstance(end.code, str):  # of the profile, about a configuration file
            raise ConfigError(end.code.removeprefix("error: ")) from None
        fault = said.getvalue().strip().rpartition("error: ")[2]
        raise ConfigError(fault, "`snakemake --help` lists the options") from None
    return cli, parser, options


def _with_settings_of_targets(snakemake: Any, options: argparse.Namespace, recipe: str) -> Config:
    """Replace folders of videos by targets, and add the files with their settings to the options."""
    own, changed = first_file(), snakemake.parse_config(options.config)

    def configuration() -> Config:
        """What the workflow will make of its own file, ``--configfile`` and ``--config``."""
        files = [own, *options.configfile]
        return load_config(*files, overrides=merged(*map(as_snakemake_reads, files), changed))

    config = configuration()
    for number, target in enumerate(options.targets):
        folder, name = Path(target), target.partition("_")[2]
        written: list[Path] = []
        if folder.is_dir() and not folder.resolve().is_relative_to(config.results.resolve()):
            files = [own, *options.configfile]
            options.targets[number], written = describe_folder(folder, recipe, config, files)
        elif name not in config.datasets and Path(f"{name}.yaml").is_file():
            written = [Path(f"{name}.yaml")]  # for a folder, by an earlier run
        if written:
            options.configfile = [*written, *options.configfile]
            config = configuration()
    if not CONFIG.exists():  # else the workflow takes files with recipes for the whole configuration
        options.configfile = [own, *options.configfile]
    return config


def _error(progress: Progress, targets: Sequence[str]) -> CoConError:
    """Why Snakemake did not do it all."""
    if count := len(progress.failed):
        fault = f"{count} step{'s' * (count > 1)} failed, see above"
        return CoConError(fault, "mend the cause; the same command goes on")
    fault = "\n".join(progress.errors or progress.said)
    for target in targets:
        if f"No rule to produce {target.rstrip('/')} " in fault:
            return ConfigError(
                f"there is no folder and no target '{target}'",
                "a data set of your own needs its settings: --configfile FILE",
            )
    return CoConError(fault)
