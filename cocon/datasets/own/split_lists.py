"""Joins lists with a file for each split, such as MMAction2's train.txt and val.txt, into one table."""

import re
from collections.abc import Sequence
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.columns import COLUMNS, read_rows
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, role_of
from cocon.datasets.own.folder import open_labels
from cocon.errors import DatasetError
from cocon.text.tables import SECOND_VIDEO_COLUMN

#: Any other column may hold the times of events, whose formats cannot be joined row by row.
_COLUMNS_OF_LISTS = {*COLUMNS, SECOND_VIDEO_COLUMN, "is_cc"}


def splits_of_lists(paths: Sequence[Path]) -> dict[Path, str]:
    """Return the split of each list by its file's name. Without a test list, that of validation is tested.

    The result is empty unless all names tell different splits, one of which is train.
    """
    splits = {path: _split_in_name(path) for path in paths}
    different = set(splits.values()) - {""}
    if len(different) < max(2, len(splits)) or TRAIN not in different:
        return {}
    if TEST in different:
        return splits
    return {path: TEST if split == VALIDATION else split for path, split in splits.items()}


def rows_of_list(settings: FolderDataset, path: Path, split: str) -> list[dict[str, str]]:
    """Return a list's cells by column, with this ``split`` unless a row names another than the file does.

    Raises:
        DatasetError: the file is no plain list of clips and their labels.
    """
    with open_labels(settings, path) as table:
        table.need("video", "label")
        table.find("split")
        others = [column for column in table.columns if column and column not in _COLUMNS_OF_LISTS]
        if others and not table.sources:
            raise DatasetError(f"{path} has the column '{others[0]}', so it is no plain list of clips")
        rows = [row for _, row in read_rows(table, literal=True)]
    for row in rows:
        if not row.get("split") or role_of(row["split"]) == _split_in_name(path):
            row["split"] = split
    if table.sources:  # the joined table derives them again
        derived = table.columns[: -len(table.titles)]
        return [{column: cell for column, cell in row.items() if column not in derived} for row in rows]
    # The settings will ask the joined table for the columns that the user has named.
    titles = {"video": settings.columns.video, "label": "".join(settings.columns.label)}
    return [{titles.get(column) or column: cell for column, cell in row.items()} for row in rows]


def _split_in_name(path: Path) -> str:
    """Return the one split in a name such as ``k400_val_list.txt`` or ``trainlist01.txt``, or else ""."""
    words = re.findall(r"[a-z]+", path.stem.lower())
    roles = {role_of(word.removesuffix("list")) for word in words}
    splits = [split for split in (TRAIN, VALIDATION, TEST) if split in roles]
    return splits[0] if len(splits) == 1 else ""
