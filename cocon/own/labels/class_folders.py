"""Takes the labels that a table or a list leaves out from the folders of its videos."""

import os
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import chain
from pathlib import Path, PurePosixPath

from cocon.datasets.label_sets import class_named
from cocon.own.folder.levels import FolderLevels
from cocon.own.folder.paths import place_of
from cocon.own.labels.class_columns import tells_split_or_group
from cocon.own.labels.files import has_file, paths_of
from cocon.own.tables.columns import COLUMNS, named
from cocon.own.tables.group_column import column_like_group, column_of_persons
from cocon.text.tables import Table

#: Folders stand for labels if this share of the rows agrees. The other rows may have been corrected.
_AGREEING = 0.9


def class_folders(names: Collection[str], folder: Path) -> dict[str, str]:
    """Return the folder of each video's class, or "", given all videos of a table and where they lie."""
    paths = [PurePosixPath(Path(os.path.abspath(place_of(folder, name)[1])).as_posix()) for name in names]
    places = FolderLevels.of(paths).places(paths)
    return {name: place.label for name, place in zip(names, places, strict=True)}


def folders_of_labels(pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Return the folder of each label, given both of each row; nothing unless they correspond one to one."""
    counts = Counter(filter(all, pairs))
    folder_of = {label: folder for (label, folder), _ in reversed(counts.most_common())}
    is_one_to_one = len(set(folder_of.values())) == len(folder_of) > 1
    agree = sum(counts[pair] for pair in folder_of.items()) >= _AGREEING * counts.total()
    have_same_names = list(folder_of) == list(folder_of.values())
    return folder_of if is_one_to_one and (agree or have_same_names) else {}


def may_have_labels(table: Table) -> bool:
    """Return whether a table has the column "label", or one of unknown meaning, which may hold the labels."""
    known = {"", "id", column_of_persons(table.columns), column_like_group(table.columns)}
    known.update(named(table.columns, chain(COLUMNS["video"], COLUMNS["split"])).values())
    return "label" in table.columns or not all(map(tells_split_or_group, set(table.columns) - known))


def label_by_folders(table: Table, folders: Sequence[Path], classes: Collection[str] = ()) -> None:
    """Give an open table that has no labels the column "label", if its videos lie in folders of classes.

    Args:
        table: a table whose column of videos is named.
        folders: where its videos may lie.
        classes: those of a model, if there is one. A folder must then be named after one of them.
    """
    if "video" not in table.columns or may_have_labels(table):
        return
    group = "group" if "group" in table.columns else column_of_persons(table.columns)
    rows = table.peek().values()
    videos = [row["video"] for row in rows]
    holders = (folder for folder in (*folders, Path()) if any(has_file(folder, name) for name in videos))
    folder = next(holders, folders[-1])
    paths = paths_of(videos, folder)
    folder_of = class_folders(set(paths.values()), folder)
    are_groups = group and folders_of_labels((row[group], folder_of[paths[row["video"]]]) for row in rows)
    names = set(folder_of.values()) - {""}
    if names and not are_groups and (not classes or any(class_named(name, classes) for name in names)):
        table.derive("label", lambda row: folder_of[paths[row["video"]]], [])
        table.notes.append("there are no labels, so the folders are the classes")
