"""Runs Snakemake in this process, and turns its complaints about options into our errors."""

import argparse
import contextlib
import io
import logging
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.errors import ConfigError

log = logging.getLogger(__name__)

_OPTIONS = "`cocon run --help` and `snakemake --help` list the options"


def parse_options(snakefile: Path, arguments: Sequence[str]) -> tuple[Any, Any, argparse.Namespace]:
    """Return Snakemake's module ``cli``, its parser, and the options of command line and profiles.

    Raises:
        ConfigError: an option or a profile cannot be used.
    """
    from snakemake import cli
    from snakemake_interface_common.exceptions import WorkflowError

    # It is meant for other workflows, and could send the jobs of --cores to a cluster.
    if os.environ.pop("SNAKEMAKE_PROFILE", "none") not in ("", "none"):
        log.warning("SNAKEMAKE_PROFILE is ignored; name a profile with --workflow-profile")
    stderr = io.StringIO()
    try:
        with contextlib.redirect_stderr(stderr):
            parser, options = cli.parse_args(["--snakefile", str(snakefile), *arguments])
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


def run_snakemake(snakemake: Any, options: argparse.Namespace, parser: Any) -> bool:
    """Run Snakemake and return whether it succeeded. It reports errors itself, except in options."""
    from snakemake_interface_common.exceptions import InvalidPluginException, WorkflowError

    try:
        return bool(snakemake.args_to_api(options, parser))
    except (snakemake.CliException, InvalidPluginException, WorkflowError) as error:
        raise ConfigError(str(error), _OPTIONS) from None
