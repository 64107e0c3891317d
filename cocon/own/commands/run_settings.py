"""Finds the settings that the folders, targets and options of ``cocon run`` stand for."""

import argparse
import json
import logging
import os
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from cocon.commands.run_targets import configuration, data_sets_of
from cocon.config.advised_commands import OPTIONS_OF_KEYS
from cocon.config.load import first_file
from cocon.config.schema import Columns, Config
from cocon.errors import ConfigError
from cocon.own.commands.run_folder import (
    chosen_keys,
    describe_folder,
    names_folder,
    stored_settings,
    table_of_last_answers,
)
from cocon.own.commands.run_guide import Choices
from cocon.own.commands.run_tables import name_unused_tables, one_table
from cocon.own.setup.subjects import Subjects

log = logging.getLogger(__name__)


def with_settings_of_targets(
    snakemake: Any, options: argparse.Namespace, choices: Choices, tables: Sequence[Path] = ()
) -> Config:
    """Replace folders of videos by targets, and add their settings to the options.

    The ``tables`` of the command line become the one table of the ``choices``.
    """
    base_file = first_file()
    of_folders = map(stored_settings, filter(names_folder, options.targets))
    upcoming = [path.stem for path in of_folders if not path.is_file()]
    try:
        config = configuration(snakemake, options, upcoming)
    except ConfigError:  # the user's settings may only change keys of a data set that a folder's own describe
        if not (stored := [path for path in map(stored_settings, options.targets) if path.is_file()]):
            raise
        options.configfile = [*stored, *options.configfile]
        config = configuration(snakemake, options, upcoming)
    if tables:
        table = one_table(tables, options.targets, choices, config, [base_file, *options.configfile])
        choices = replace(choices, table=table)
    targets = []
    for target in options.targets:
        folder = Path(target)
        name = target.partition("_")[2]
        resolved_targets = [target]
        settings_files: list[Path] = []
        if names_folder(target) and not folder.resolve().is_relative_to(config.results.resolve()):
            files = [base_file, *options.configfile]
            if not tables:
                name_unused_tables(folder, config, files)
            if len(options.targets) == 1:
                choices = replace(choices, table=table_of_last_answers(folder, choices, config, files))
            resolved_targets, settings_files = describe_folder(folder, choices, config, files)
        elif name not in config.listed_datasets and Path(f"{name}.yaml").is_file():
            settings_files = [Path(f"{name}.yaml")]  # for a folder, by an earlier run
        targets += resolved_targets
        if settings_files:
            stored = [Path(file.name) for file in settings_files]  # a dry run may have a changed copy
            options.configfile = [
                *settings_files,
                *(file for file in options.configfile if file not in stored),
            ]
            config = configuration(snakemake, options, upcoming)
    options.targets = targets
    if overrides := _differing_choices(config, targets, choices):
        options.config = [*(options.config or ()), f"datasets={json.dumps(overrides)}"]
        config = configuration(snakemake, options, upcoming)
    return config


def _differing_choices(config: Config, targets: Sequence[str], choices: Choices) -> dict[str, Any]:
    """Return the overrides by data set for the options that differ from stored settings.

    Another recipe would replace all results, so it takes a change of the settings; pretrained models do not.

    Raises:
        ConfigError: the run would go on without an option.
    """
    overrides: dict[str, Any] = defaultdict(dict)
    names = data_sets_of(config, targets) if targets else list(config.datasets)[:1]
    of_a_dataset = {
        "--table": choices.table,
        "--recipe": choices.recipe,
        "--published-models": choices.published_models,
        "--model-views": choices.model_views,
    }
    for option, value in of_a_dataset.items():
        if value is not None and not names:
            raise ConfigError(
                f"{option} needs a dataset, and no target names one",
                "name its folder or a target such as eval_demo, or put the option's key into its settings",
            )
    for name in names:
        section = config.datasets[name]
        models = choices.published_models
        if choices.recipe not in (None, section.recipe):
            raise ConfigError(
                f"--recipe {choices.recipe} differs from the recipe {section.recipe} that {name} has",
                "leave the option out, or change `recipe` in its settings, which replaces the results",
            )
        if choices.subjects:
            _check_subjects(config, name, choices.subjects)
        table = getattr(section, "table", None)
        if keys := chosen_keys(config, name, choices):
            overrides[name] |= keys
            if "table" in keys and Path(keys["table"]) in map(Path, config.made.replaced.values()):
                # A kept run reads its copy for the path as it spells it, but the user asks for today's table.
                folder, file = os.path.split(keys["table"])
                overrides[name]["table"] = os.path.join(folder, os.curdir, file)
            if "columns" in keys:  # sections are merged, so a key that is reset has to be named
                overrides[name]["columns"] = Columns.model_validate(keys["columns"]).model_dump(mode="json")
        elif choices.table and not (table and table.resolve() == choices.table.resolve()):
            raise ConfigError(
                f"--table {choices.table} is not the table in the settings of {name}",
                "change `table` there, or work in another folder; with `use_unlabelled: true` there, "
                "any table of the folder is taken",
            )
        if models is not None and list(models) != list(section.published_models):
            overrides[name]["published_models"] = list(models)
        # A dry run has not written the keys that a real run keeps in a folder's settings.
        unkept = [key for key in overrides.get(name, ()) if not (choices.dry_run and key in keys)]
        if unkept:
            flags = " and ".join(dict.fromkeys(OPTIONS_OF_KEYS.get(key, key) for key in unkept))
            keys_to_set = ", ".join(f"`{key}`" for key in unkept)
            log.info("%s applies to this run only; to keep it, set %s for %s", flags, keys_to_set, name)
    return overrides


def _check_subjects(config: Config, name: str, subjects: Subjects) -> None:
    """Raise a ConfigError if the settings of a data set are clearly those for other subjects."""
    section = config.datasets[name]
    if "mask" in section.precomputed:
        return
    views = config.views_of(name).of_video
    follows_motion = config.recipe_of(name).extraction.mask.backend == "motion"
    are_for_persons = "pose" in views and not follows_motion
    are_for_others = "pose" not in views and "pose" in config.views and "mask" in views and follows_motion
    differs = are_for_persons if subjects == "other" else are_for_others
    if differs:
        raise ConfigError(
            f"--subjects {subjects} differs from the subjects that the settings of {name} are for",
            "leave the option out, or delete these settings, which replaces the results",
        )
    if subjects == "persons" and "pose" not in views:  # its user may have taken that view out
        log.warning("--subjects persons adds no poses: the settings of %s have other views", name)
