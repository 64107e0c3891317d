"""Reads the configuration of a run from the files and options that Snakemake was given."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.load import first_file, load_config
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads, config_files, refuse_repeated_options
from cocon.errors import ConfigError
from cocon.workflow.compat.standalone import count_differences, was_made_standalone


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
    standalone = _standalone_settings(workflow, files)
    try:
        config = load_config(*files, overrides=document, lenient=True)
    except ConfigError as error:
        if standalone is None:
            raise
        # Files that are only valid by themselves keep working, unless that would replace results.
        if count_differences(standalone, list(standalone.datasets)):
            hint = (
                "if your file is a whole configuration, add --replace-workflow-config or name it config.yaml"
            )
            raise ConfigError(str(error), hint) from error
        config = standalone
    if standalone is not None and was_made_standalone(standalone, config):
        config = standalone
    if config is standalone and workflow.is_main_process:
        logger.info("--configfile is read without the bundled config.yaml, as up to release 0.9.0")
    return config, list((standalone or config).listed_datasets)[:1]


def given_settings(workflow: Any) -> dict[str, Mapping[str, Any]]:
    """Return the content of each file of ``--configfile``, and that of ``--config``, by name."""
    base = first_file().resolve()  # `cocon run` passes it on
    given: dict[str, Mapping[str, Any]] = {}
    for file in map(Path, workflow.overwrite_configfiles):
        if file.resolve() != base:
            given[file.name] = as_snakemake_reads(file)
    return given | {"--config": workflow.config_settings.config or {}}


def _standalone_settings(workflow: Any, files: list[Path]) -> Config | None:
    """Return the settings of ``--configfile`` by themselves, where 0.9.0 would have read them so."""
    given_files = [Path(file).absolute() for file in workflow.overwrite_configfiles]
    given_keys = workflow.config_settings.overwrite_config
    if Path("config.yaml").exists() or "recipes" not in given_keys or given_files in ([], files):
        return None
    try:
        return load_config(*given_files, overrides=given_keys, lenient=True)
    except ConfigError:
        return None
