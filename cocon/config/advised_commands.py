"""Commands that messages advise. They keep the user's profile, settings and cores, so they can be pasted."""

import shlex
import sys
from argparse import ArgumentParser
from collections.abc import Sequence

from cocon.config.under_snakemake import is_snakemake_command

#: The variable that tells ``cocon run`` to stop if the program that has started it is killed.
CALLED_BY_FIT = "COCON_CALLED_BY_FIT"

#: The options that say where and with which settings jobs run: the names of each, and argparse's ``nargs``.
_KEPT: dict[tuple[str, ...], str] = {
    ("--snakefile", "-s"): "?",
    ("--directory", "-d"): "?",
    ("--profile",): "?",
    ("--workflow-profile",): "?",
    ("--executor", "-e"): "?",
    ("--cores", "-c"): "?",
    ("--jobs", "-j"): "?",
    ("--resources", "--res"): "*",
    ("--default-resources", "--default-res"): "*",
    ("--set-resources",): "*",
    ("--set-threads",): "*",
    ("--conda-prefix",): "?",
    ("--sdm", "--software-deployment-method"): "*",
    ("--config", "-C"): "*",
    ("--configfile", "--configfiles"): "*",
}

#: The option of ``cocon run`` that sets each of some keys of a data set.
OPTIONS_OF_KEYS = {
    "columns": "--column",
    "follow_folders": "--follow-folders",
    "frame_rate": "--rate",
    "group_by": "--group-by",
    "model_views": "--model-views",
    "motif_names": "--motif-names",
    "motifs": "--motifs",
    "observed": "--view",
    "precomputed": "--view",
    "published_models": "--published-models",
    "published_teachers": "--published-models",
    "table": "--table",
    "unmarked": "--unmarked",
}


def run_command(arguments: str) -> str:
    """Return ``cocon run`` with some targets and options, and with the options of the present run.

    ``cocon run`` takes all options of Snakemake. A settings file among ``arguments`` follows the user's.
    """
    options = _users_options()
    added, words = _split(shlex.split(arguments))
    for name, values in added.items():
        earlier = [value for value in options.get(name, []) if value not in values]
        options[name] = [*earlier, *values]
    for name, values in options.items():
        words += [name, *values]
    return shlex.join(["cocon", "run", *words])


def with_settings_files(command: str) -> str:
    """Add the settings files of the present run to another command, such as ``cocon plan``."""
    if files := _users_options().get("--configfile"):
        command += f" --configfile {shlex.join(files)}"
    return command


def _users_options() -> dict[str, list[str]]:
    """Return the kept options of this process, if it is a run."""
    if is_snakemake_command() or sys.argv[1:2] == ["run"]:
        return _split(sys.argv[1:])[0]
    return {}


def _split(words: Sequence[str]) -> tuple[dict[str, list[str]], list[str]]:
    """Return the values of the kept options by name, and all other words."""
    parser = ArgumentParser(add_help=False, allow_abbrev=False)
    for names, count in _KEPT.items():
        parser.add_argument(*names, dest=names[0], nargs=count, action="extend" if count == "*" else "store")
    given, others = parser.parse_known_args(words)
    options = {name: value for name, value in vars(given).items() if value is not None}
    return {name: [value] if isinstance(value, str) else value for name, value in options.items()}, others
