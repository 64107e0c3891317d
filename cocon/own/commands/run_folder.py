"""The table and the settings that ``cocon run`` writes for a folder of videos; then they are the user's."""

import json
import os
import re
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.config.editing import set_value
from cocon.config.load import load_config
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.frame_folders import reading_of, review_frame_folders
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.manifest import VALIDATION
from cocon.datasets.registry import listing_of
from cocon.datasets.splits import ON_VALIDATION
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import ConfigError
from cocon.own.commands.run_draft import amended_choices, forget_draft, note_draft
from cocon.own.commands.run_following import begin_to_follow, has_lost_track, say_changes
from cocon.own.commands.run_guide import Choices, Guide, guide_for
from cocon.own.commands.run_moved import folder_in, point_to, project_of
from cocon.own.folder.known_clips import known_clips_file
from cocon.own.setup.new_project import start_project, targets_of
from cocon.own.split.account import readings_to_keep
from cocon.own.split.names import SUBFOLDER
from cocon.registry.forms import all_forms, code_or
from cocon.registry.published_models import view_name
from cocon.text.terminal import say


def describe_folder(
    folder: Path, choices: Choices, config: Config, files: Sequence[Path]
) -> tuple[list[str], list[Path]]:
    """Write ``NAME.csv`` and ``NAME.yaml`` into the working folder, unless they are there.

    NAME is the folder's, or the one that it had before it was renamed. With a table of the user's, only the
    settings are written; where they exist and have ``use_unlabelled``, that table takes the place of the one
    that they name.

    Args:
        folder: the folder of the videos.
        choices: the options of the command line.
        config: the configuration so far. If it has a data set of this folder, nothing is written.
        files: the files of that configuration; the settings go on top of the first.

    Returns:
        The targets to make, and the file with the settings.

    Raises:
        DatasetError: the folder has no videos, or the table that is there cannot be used.
        ConfigError: the settings that are there are for another folder.
        AssetError: a pretrained model of new settings is neither cached nor reachable.
    """
    if name := _data_set_of(folder, config):
        return _targets(name, config, choices), []
    name = _name_of(folder, config)
    settings = Path(f"{name}.yaml")
    if known_name := project_of(folder, name, config.results):
        name = known_name
        files = [file for file in files if file != Path(f"{name}.yaml")]
        settings = _settings_after_move(folder, name, dry_run=choices.dry_run)
    elif settings.exists() and _data_set_of(folder, _with(settings, files)) != name:
        raise _of_another_folder(settings, folder)
    is_begun = (config.results / name).exists()

    table = Path(f"{name}.csv")
    own_table = choices.table or _has_own_table(files, settings, name, table)
    amended = None if is_begun else amended_choices(settings, choices)
    new_files = [] if own_table or table.exists() else [table]
    if amended or not settings.exists():
        new_files.append(settings)
    if new_files:
        _write_new(new_files, name, folder, amended or choices, config)
    config = _with(settings, files)
    if _data_set_of(folder, config) != name:
        raise _of_another_folder(settings, folder)
    if choices.new_defaults and not choices.dry_run:
        section = _chosen_section(name, config, choices)
        guide_for(config, name, section).renew_settings(settings, section)
        config = _with(settings, files)
    targets = _targets(name, config, choices)
    if not choices.dry_run:
        keys = chosen_keys(config, name, choices)
        models = choices.published_models
        if not is_begun and models is not None and tuple(models) != config.datasets[name].published_models:
            keys["published_models"] = list(models)
        keys = _keys_of_groups(_chosen_section(name, config, choices)) | keys
        _keep(settings, name, keys)
        forget_draft(settings)
    return targets, [settings]


def stored_project(folder: Path, config: Config, files: Sequence[Path]) -> tuple[str, FolderDataset | None]:
    """Return the name of a folder's data set, and its settings if it has any; see :func:`describe_folder`."""
    name = _data_set_of(folder, config)
    if not name:
        name = _name_of(folder, config)
        name = project_of(folder, name, config.results) or name
        settings = Path(f"{name}.yaml")
        if settings.exists():
            config = _with(settings, files)
    section = config.listed_datasets.get(name)
    return name, section if isinstance(section, FolderDataset) else None


def table_of_last_answers(
    folder: Path, choices: Choices, config: Config, files: Sequence[Path]
) -> Path | None:
    """Return the table that a folder's run is given, or one with the later answers that it lacks.

    The arguments are those of :func:`describe_folder`.

    Raises:
        DatasetError: a table that no page has saved lacks answers that were saved after it.
    """
    name, stored = stored_project(folder, config, files)
    if not (stored and takes_any_table(stored) and (config.results / name).is_dir()):
        return choices.table
    if name not in config.listed_datasets:
        config = _with(Path(f"{name}.yaml"), files)
    section = _chosen_section(name, config, choices)
    if section.is_multi_label or section.videos.resolve() != folder.resolve():
        return choices.table
    answers = guide_for(config, name, section).answers(config.results / name, section)
    with reading_of(section).applied():
        return answers.for_run(dry_run=choices.dry_run) or choices.table


def _with(settings: Path, files: Sequence[Path]) -> Config:
    """Load the files of a configuration, with a project's settings on top of the first."""
    return load_config(files[0], settings, *files[1:], lenient=True)


def _of_another_folder(settings: Path, folder: Path) -> ConfigError:
    return ConfigError(
        f"{settings} has no dataset for the folder {folder}",
        f"if these are the same videos, write `videos: {folder}` there, which keeps the results; "
        "for a new project, work in another folder",
    )


def _settings_after_move(folder: Path, name: str, *, dry_run: bool) -> Path:
    """Return the settings of a project, with the new paths if its folder has moved. A dry run gets a copy."""
    settings = Path(f"{name}.yaml")
    former = folder_in(settings)
    if former is None or former.resolve() == folder.resolve():
        return settings
    if dry_run:
        Path(".snakemake").mkdir(exist_ok=True)
        settings = shutil.copyfile(settings, ".snakemake" / settings)
    paths = ", ".join(f"`{key}: {path}`" for key, path in point_to(folder, settings).items())
    say(f"{former} has moved, and keeps its project: {name}.yaml {'will get' if dry_run else 'gets'} {paths}")
    return settings


def _write_new(paths: Sequence[Path], name: str, folder: Path, choices: Choices, config: Config) -> None:
    """Write the table or the settings of a folder, or both, as ``paths`` says."""
    settings = Path(f"{name}.yaml")
    start_project(
        config,
        name,
        folder,
        settings,
        say,
        table=choices.table,
        columns=choices.columns,
        recipe=choices.recipe,
        published_models=choices.published_models,
        model_views=choices.model_views or (),
        choose_again=settings in paths,
        subjects=choices.subjects,
        views=choices.views,
        motifs=choices.motifs,
        group_by=choices.group_by,
        download=not choices.dry_run,
    )
    if choices.dry_run and settings in paths:
        note_draft(settings, choices)
    written = " and ".join(str(path) for path in paths if path.exists())
    say(f"You can edit {written}; the same command then uses your changes.\n")


def names_folder(target: str) -> bool:
    """Return whether a target is a folder, or that of a project whose videos are on another machine."""
    if os.path.isdir(target):
        return True
    settings = Path(f"{_as_name(os.path.abspath(target))}.yaml")
    return not os.path.exists(target) and settings.is_file() and folder_in(settings) == Path(target)


def stored_settings(target: str) -> Path:
    """Return where an earlier run has written the settings of a folder, or of a target such as eval_NAME."""
    if not names_folder(target):
        return Path(f"{target.partition('_')[2]}.yaml")
    name = _as_name(os.path.abspath(target))
    return Path(f"{project_of(Path(target), name, Config.model_fields['results'].default) or name}.yaml")


def _name_of(folder: Path, config: Config) -> str:
    """Return the name of a folder as one that no configured data set, such as demo, has."""
    name = _as_name(os.path.abspath(folder))
    return f"{name}_videos" if name in config.listed_datasets else name


def _as_name(path: str) -> str:
    return re.sub(r"[^A-Za-z0-9]+", "_", os.path.basename(path)).strip("_") or "videos"


def chosen_keys(config: Config, name: str, choices: Choices) -> dict[str, Any]:
    """Return the keys of a data set that the command line changes, as far as it may.

    Raises:
        ConfigError: an option is for another form of data set, or ``--model-views`` cannot be obeyed.
    """
    section = config.datasets[name]
    keys = _keys_of_table(section, choices) if isinstance(section, FolderDataset) else {}
    guide = guide_for(config, name, section.model_copy(update=keys))
    keys |= guide.keys_of_options(section, choices)
    if choices.model_views is not None and set(choices.model_views) != set(section.model_views):
        keys["model_views"] = list(choices.model_views)
    named = set(map(view_name, choices.published_models or ()))
    model_views = keys.get("model_views", section.model_views)
    if model_views and named - {*model_views} and config.is_taught(name) and not section.published_teachers:
        keys["published_teachers"] = True
    if keys and model_views:
        _check_model_views(config, name, keys)
    return keys


def _check_model_views(config: Config, name: str, keys: Mapping[str, Any]) -> None:
    """Refuse changes of a data set that contradict its ``model_views``, before its settings keep them."""
    section = config.datasets[name]
    section = section.model_validate(section.model_dump(exclude_unset=True) | dict(keys))
    changed = config.model_copy(update={"datasets": config.datasets | {name: section}})
    if faults := changed.faults_of_model_views(name):
        raise ConfigError(f"--model-views {','.join(section.model_views)}: {faults[0]}")


def _keys_of_table(section: FolderDataset, choices: Choices) -> dict[str, Any]:
    """Return the changes that follow from ``--table`` and ``--column``, which may include the form."""
    keys: dict[str, Any] = {}
    if (columns := section.columns.changed_by(choices.columns)) != section.columns:
        keys["columns"] = columns.model_dump(mode="json", exclude_defaults=True)
    # A table that the user names is theirs from now on, even if it was written for the folder.
    takes_ours = choices.table and known_clips_file(choices.table).exists()
    follows = choices.follow_folders or (section.follow_folders and not takes_ours)
    if follows != section.follow_folders:
        keys["follow_folders"] = follows
    if choices.group_by is not None and tuple(choices.group_by) != section.group_by:
        keys["group_by"] = list(choices.group_by)
    if not takes_any_table(section):
        return keys
    if choices.table and not (section.table and section.table.resolve() == choices.table.resolve()):
        keys["table"] = str(choices.table)
    changed = section.model_copy(update={"table": choices.table or section.table, "columns": columns})
    for form in all_forms():
        keys |= code_or(form.guide, Guide).keys_to_take_over(changed)
    return keys


def _keys_of_groups(section: FolderDataset) -> dict[str, Any]:
    """Return ``group_by`` if there are further readings. One that no run has noted would regroup all."""
    readings = readings_to_keep(listing_of(section).rows)
    noted = {reading for known in read_known_files(section).last for reading in known.use.grouped_by or ()}
    is_new = not {*readings} <= {*(section.group_by or ()), SUBFOLDER}
    return {"group_by": readings} if is_new and (not noted or noted >= {*readings}) else {}


def _keep(settings: Path, name: str, keys: Mapping[str, Any]) -> None:
    """Write keys of a data set into its settings, so that the next run has them too."""
    for key, value in keys.items():
        if set_value(settings, ("datasets", name, key), value):
            change = (
                f"the table is now {value}" if key == "table" else f"now with `{key}: {json.dumps(value)}`"
            )
            if key == "model_views" and not value:
                change = "the model may use all views again"
            say(f"{settings}: {change}")


def _has_own_table(files: Sequence[Path], settings: Path, name: str, usual: Path) -> bool:
    """Return whether existing settings need no generated table, which would have the ``usual`` path."""
    if not settings.exists():
        return False
    section = _with(settings, files).listed_datasets.get(name)
    return isinstance(section, FolderDataset) and (
        section.table not in (None, usual) or bool(section.in_place_of_videos)
    )


def _data_set_of(folder: Path, config: Config) -> str | None:
    """Return the name of the data set whose videos are in a folder, if there is one."""
    for name, section in config.listed_datasets.items():
        if isinstance(section, FolderDataset) and section.videos.resolve() == folder.resolve():
            return name
    return None


def _chosen_section(name: str, config: Config, choices: Choices) -> FolderDataset:
    """Return the settings of a data set with the changes of the command line."""
    config.check(f"datasets.{name}")
    section = config.datasets[name]
    return FolderDataset.model_validate(
        section.model_dump(exclude_unset=True) | chosen_keys(config, name, choices)
    )


def _targets(name: str, config: Config, choices: Choices) -> list[str]:
    """Review the table, and return the targets: report, model and, without labels, exported encoders."""
    section = _chosen_section(name, config, choices)
    if choices.follow_folders or has_lost_track(section, name):
        begin_to_follow(section, name, dry_run=choices.dry_run)
    listing = listing_of(section)
    say_changes(section, name, listing)
    guide = guide_for(config, name, section)
    with reading_of(section).applied():
        review_frame_folders(section, [video.location for video in listing.stored])
        guide.check_table(section, listing, choices)
        guide.check_classes_stay(section, listing, choices)
        if section.evaluate_on == VALIDATION:
            say(ON_VALIDATION)
        guide.describe_table(section, listing)
    targets = targets_of(name, section, listing)
    lacks_labels = guide.lacks_labels(section, listing)
    # export_<name> would start a training that a recipe of random encoders does not ask for.
    evaluation = config.recipe_of(name).evaluation
    if lacks_labels and evaluation.chosen == evaluation.delivered and not section.in_place_of_videos:
        return [f"export_{name}", *targets]
    return targets
