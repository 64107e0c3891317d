"""Writes the table of a new project whose user has given none."""

from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

from cocon.config import flat
from cocon.config.reading import read_file
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TRAIN, Video
from cocon.errors import DatasetError
from cocon.own.folder.folder_table import FolderTable, clips_below, table_from_folder, table_from_videos
from cocon.own.folder.followed_table import TableUpdate
from cocon.own.folder.following import is_followed
from cocon.own.folder.levels import FolderLevels
from cocon.own.partners.observed import with_own_files
from cocon.own.setup.new_settings import NewSettings


def generate_table(section: FolderDataset, *, with_classes: bool) -> FolderTable:
    """Return the table of a folder's clips, with its subfolders as the classes or without any label."""
    with with_own_files(section) if section.in_place_of_videos else nullcontext():
        table = table_from_folder(section.videos, settings=section)
    if with_classes:
        return table
    rows = tuple(replace(row, label="", split=TRAIN) for row in table.rows)
    return replace(table, rows=rows, labels=())


def table_of_given(section: FolderDataset, videos: Sequence[Video]) -> FolderTable:
    """Return the table of the clips that ``fit`` is given. An earlier table of them keeps its split."""
    assert section.table is not None
    table = table_from_videos(videos, multi_label=bool(section.columns.separator), settings=section)
    return table.with_split_in(section.table)


def has_class_folders(section: FolderDataset) -> bool:
    """Return whether the clips of a data set lie in folders of classes."""
    with with_own_files(section):
        return FolderLevels.of(clips_below(section.videos)).has_classes


def goes_on_following(settings: Path, new: NewSettings) -> bool:
    """Return whether the last ``fit``, which wrote these settings, has a table that the next can keep.

    It must have followed the same folder, and most of its clips must be left.
    """
    former = flat(read_file(settings, str(settings))[0] or {}) if settings.exists() else {}
    section = new.section.model_copy(update={"follow_folders": True})
    if former.get(f"datasets.{new.name}.videos") != str(new.folder.absolute()) or not is_followed(section):
        return False
    try:
        TableUpdate(section)
    except DatasetError:
        return False
    return True
