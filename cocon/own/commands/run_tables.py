"""Makes one table of a repeated ``--table``: lists of splits are joined, and other tables refused."""

import logging
import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

from cocon.config.schema import Columns, Config
from cocon.datasets.manifest import read_manifest
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import ConfigError, DatasetError
from cocon.files import write_csv
from cocon.own.commands.run_folder import names_folder, stored_project
from cocon.own.commands.run_guide import Choices
from cocon.own.folder.levels import role_in_name
from cocon.own.labels.for_training import TrainingReader
from cocon.own.labels.split_lists import LEFT_OUT, join_lists, splits_of_lists
from cocon.text.terminal import printable, say
from cocon.text.words import listed

log = logging.getLogger(__name__)

#: Matches the names of the tables that Hugging Face, Roboflow and Kaggle put beside the videos.
_USUAL_TABLE = re.compile(r"_?(metadata|labels|classes|annotations|train|val\w*|test)\.(csv|jsonl)")


def one_table(
    tables: Sequence[Path], targets: Sequence[str], choices: Choices, config: Config, files: Sequence[Path]
) -> Path:
    """Return the table that a run uses.

    Args:
        tables: the values of ``--table``, at least one.
        targets: the folders and targets of the command line.
        choices: its other options.
        config: the configuration so far.
        files: the files of that configuration.

    Raises:
        ConfigError: there are several tables, and they cannot be joined.
    """
    if len({table.resolve() for table in tables}) == 1:
        return tables[0]
    fault = f"the tables {listed(map(str, tables), quoted=False)} cannot be joined"
    hint = "give one of them, or write their rows into one table with a column 'split'"
    splits = splits_of_lists(tables)
    if not splits:
        raise ConfigError(f"{fault}, because their names do not say which is train, val or test", hint)
    if len(targets) != 1 or not names_folder(targets[0]):
        raise ConfigError(f"{fault} unless the command names a single folder", hint)
    try:
        return _joined(splits, Path(targets[0]), choices, config, files)
    except DatasetError as error:
        raise ConfigError(f"{fault}, because {error.message}", error.hint or hint) from error


def name_unused_tables(folder: Path, config: Config, files: Sequence[Path]) -> None:
    """Warn of the tables in a folder and in those of its splits, if its project begins without any."""
    places = [folder, *(place for place in sorted(folder.glob("*/")) if role_in_name(place.name))]
    tables = [
        path for place in places for path in sorted(place.glob("*")) if _USUAL_TABLE.fullmatch(path.name)
    ]
    name, stored = stored_project(folder, config, files)
    if tables and not (config.results / name).exists() and (not stored or stored.follow_folders):
        options = [word for table in tables for word in ("--table", str(table))]
        command = printable(shlex.join(["cocon", "run", str(folder), *options]))
        log.warning("the tables in %s are not read; to learn their labels: %s", printable(folder), command)


def _joined(
    splits: Mapping[Path, str], folder: Path, choices: Choices, config: Config, files: Sequence[Path]
) -> Path:
    """Write the rows of all lists into ``NAME.lists.csv``, and return its path.

    Raises:
        DatasetError: a list cannot be read, or the project keeps its table.
    """
    name, stored = stored_project(folder, config, files)
    is_begun = (config.results / name).exists()
    joined = Path(f"{name}.lists.csv")
    if stored:
        if stored.videos.exists() and stored.videos.resolve() != folder.resolve():
            raise DatasetError(f"the project {name} is of another folder", "work in another folder")
        is_configured = name in config.listed_datasets and stored.table != joined
        if not takes_any_table(stored) or (is_begun and is_configured):
            raise DatasetError(f"the project {name} was begun with a single table")
    columns = (stored.columns if stored else Columns()).changed_by(choices.columns)
    manifest = config.results / name / "manifest.csv"
    classes = {video.label for video in read_manifest(manifest)} if manifest.is_file() else set()
    rows, splits = join_lists(splits, folder, TrainingReader(columns), classes)

    roles = {
        path: f"as the split '{split}'" if split else "to train and test" for path, split in splits.items()
    }
    sources = " and ".join(f"{path} {role}" for path, role in roles.items())
    if LEFT_OUT in splits.values():
        sources += ", since that list has no labels"
    say(f"{joined} joins {sources}. Edit these lists, since the same command writes it again.")
    if choices.dry_run and is_begun:  # a dry run must not change the project's table
        joined = ".snakemake" / joined
    write_csv(joined, rows, list(dict.fromkeys(column for row in rows for column in row)))
    return joined
