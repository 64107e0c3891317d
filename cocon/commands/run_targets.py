"""What ``cocon run`` does around Snakemake for targets such as ``eval_hmdb51``."""

import argparse
import os
from collections.abc import Sequence
from contextlib import AbstractContextManager
from typing import Any

from cocon.commands.run_progress import Progress
from cocon.commands.summary import endings_of
from cocon.config.defaults import with_new_defaults
from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.evaluation.ending import Ending
from cocon.text.terminal import say


class Targets:
    """The steps of a run that a folder of videos takes differently. ``options`` are those of Snakemake."""

    def settings(self, snakemake: Any, options: argparse.Namespace, *, dry_run: bool) -> Config:
        """Return the configuration of the targets."""
        return configuration(snakemake, options)

    def before_jobs(self, config: Config, options: argparse.Namespace) -> None:
        """Prepare a run that starts jobs."""

    def complete(self, ending: Ending, config: Config, name: str, targets: Sequence[str]) -> None:
        """Add to the ending of the data set ``name``, after a run has made these targets."""

    def say_outcome(self, config: Config, options: argparse.Namespace, progress: Progress) -> None:
        """Print the closing lines of a run that has succeeded."""
        are_partly_made = options.until or options.omit_from or options.touch
        targets = [] if are_partly_made else options.targets
        endings = {} if are_partly_made else endings_of(config, targets)
        for name in data_sets_of(config, options.targets):
            self.complete(endings.setdefault(name, Ending()), config, name, targets)
        if are_partly_made:
            say("done")
        elif not any(ending.steps for ending in endings.values()):
            made = os.path.commonpath(progress.made or targets) or ", ".join(targets)
            say(f"done: {made}" if progress.total else "\n".join(progress.said))
        elif progress.results_differ and not progress.total:
            say("\nNothing to be done, but the results that are named above differ from their records.")
        elif not progress.total:
            say("\nNothing to be done: all results are up to date.")
        for text in filter(None, map(Ending.format, endings.values())):
            say(f"\n{text}")


def configuration(snakemake: Any, options: argparse.Namespace, upcoming: Sequence[str] = ()) -> Config:
    """Load the configuration as the workflow will, with ``--configfile`` and ``--config``."""
    try:
        changed = snakemake.parse_config(options.config)
    except ValueError:
        raise ConfigError("--config takes KEY=VALUE", "for instance --config seed=1") from None
    return load_settings(files=options.configfile, changes=changed, lenient=True, upcoming=upcoming)


def data_sets_of(config: Config, targets: Sequence[str]) -> list[str]:
    """Return the data sets that targets such as ``eval_demo`` name."""
    names = dict.fromkeys(target.partition("_")[2] for target in targets)
    return [name for name in names if name in config.datasets]


def new_defaults(config: Config, targets: Sequence[str]) -> AbstractContextManager[None]:
    """Return a context in which the data sets of some targets have the current defaults. A run stores these.

    Raises:
        ConfigError: no target names a data set.
    """
    names = data_sets_of(config, targets)
    if not names:
        raise ConfigError("--new-defaults needs a dataset", "name its folder, or a target such as eval_demo")
    return with_new_defaults(names)
