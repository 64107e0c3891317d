"""Reads the configuration of a run from the files and options that Snakemake was given."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.load import first_file, load_config, load_settings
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


def settings_with(workflow: Any, files: Sequence[Path], changes: Mapping[str, Any]) -> Config:
    """Return the configuration that a run would have with another ``--configfile`` and ``--config``.

    Raises:
        ConfigError: these settings are not valid.
    """
    if workflow.config_settings.replace_workflow_config and files:
        document = merged(*map(as_snakemake_reads, files), changes)
        return load_config(*files, overrides=document, lenient=True)
    return load_settings(files=files, changes=changes, lenient=True)


def given_files(workflow: Any) -> list[Path]:
    """Return the files of ``--configfile``."""
    base = first_file().resolve()  # `cocon run` passes it on
    return [file for file in map(Path, workflow.overwrite_configfiles) if file.resolve() != base]


def given_settings(workflow: Any) -> dict[str, Mapping[str, Any]]:
    """Return the content of each file of ``--configfile``, and that of ``--config``, by name."""
    given = {file.name: as_snakemake_reads(file) for file in given_files(workflow)}
    return {**given, "--config": workflow.config_settings.config or {}}
