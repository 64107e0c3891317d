"""Makes one table of a repeated ``--table``: lists of splits are joined, and other tables refused."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from cocon.config.schema import Columns, Config
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import ConfigError, DatasetError
from cocon.files import write_csv
from cocon.own.commands.run_folder import names_folder, stored_project
from cocon.own.commands.run_guide import Choices
from cocon.own.labels.for_training import TrainingReader
from cocon.own.labels.split_lists import LEFT_OUT, join_lists, splits_of_lists
from cocon.text.terminal import say
from cocon.text.words import listed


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
    rows, splits = join_lists(splits, folder, TrainingReader(columns))

    sources = " and ".join(f"{path} as the split '{split}'" for path, split in splits.items())
    if LEFT_OUT in splits.values():
        sources += ", since the test list has no labels"
    say(f"{joined} joins {sources}. Edit these lists, since the same command writes it again.")
    if choices.dry_run and is_begun:  # a dry run must not change the project's table
        joined = ".snakemake" / joined
    write_csv(joined, rows, list(dict.fromkeys(column for row in rows for column in row)))
    return joined
