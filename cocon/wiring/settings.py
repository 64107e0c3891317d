"""Reads the configuration of a run from the files and options that Snakemake was given."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cocon.config.load import first_file, load_config
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads, config_files, refuse_repeated_options


def read_settings(workflow: Any, document: Mapping[str, Any]) -> tuple[Config, list[str]]:
    """Return the configuration, and a list with the data set that is evaluated when no target is given.

    Args:
        workflow: Snakemake's workflow.
        document: what Snakemake has merged from ``config.yaml``, ``--configfile`` and ``--config``.

    Raises:
        ConfigError: the settings are not valid.
    """
    refuse_repeated_options()
    replaces = workflow.config_settings.replace_workflow_config
    files = config_files(workflow.configfiles, workflow.overwrite_configfiles, replaces)
    config = load_config(*files, overrides=document, lenient=True)
    return config, list(config.listed_datasets)[:1]


def given_settings(workflow: Any) -> dict[str, Mapping[str, Any]]:
    """Return the content of each file of ``--configfile``, and that of ``--config``, by name."""
    base = first_file().resolve()  # `cocon run` passes it on
    given: dict[str, Mapping[str, Any]] = {}
    for file in map(Path, workflow.overwrite_configfiles):
        if file.resolve() != base:
            given[file.name] = as_snakemake_reads(file)
    return given | {"--config": workflow.config_settings.config or {}}
