"""Starts to follow a table's folders, and writes what :mod:`cocon.own.folder.following` makes of it."""

import shutil
import zipfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.known.recognition import SeenFile, look_at
from cocon.datasets.manifest import TEST, Video
from cocon.files import spreadsheet_cell
from cocon.own.folder.following import role_in
from cocon.own.folder.known_clips import (
    KnownClip,
    KnownClips,
    read_known_clips,
    write_known_clips,
)
from cocon.own.folder.levels import FolderLevels, places_of
from cocon.own.folder.listing import in_table, open_labels, table_after_following
from cocon.own.folder.paths import path_below
from cocon.own.partners.observed import with_own_files
from cocon.own.tables.columns import Row
from cocon.text.rewriting import SavedTable


def start_following(
    settings: FolderDataset, seen: Mapping[str, SeenFile] | None = None, *, new: Sequence[Video] = ()
) -> None:
    """Note the clips of a table that CoCon has written, so that later runs can follow its folders.

    Args:
        settings: a data set with a table.
        seen: the files as an earlier run has seen them, by path. They may have moved since.
        new: the videos of the table, if it has just been written.
    """
    assert settings.table is not None
    cells_by_path = _cells_by_path(settings)
    videos = [PurePosixPath(path) for path in cells_by_path]
    levels = FolderLevels.of(videos)
    seen = seen or {}
    grouped_by = {video.path: video.grouped_by for video in new}
    clips = []
    with with_own_files(settings):
        for video, place in zip(videos, places_of(levels, videos), strict=True):
            cells = cells_by_path[str(video)]
            file = seen.get(str(video)) or look_at(settings.videos, [video])[0]
            split = role_in(cells) if place.role is None else place.role
            clip = KnownClip(file, place, split, cells.get("group", ""), role_in(cells) == TEST)
            clips.append(replace(clip, grouped_by=grouped_by.get(settings.videos / video)))
    write_known_clips(settings.table, KnownClips(levels, tuple(clips), has_scenes=True))


def restore_rows(settings: FolderDataset) -> None:
    """Let the next listing give the clips of a followed table the rows back that have been deleted."""
    assert settings.table is not None
    known = read_known_clips(settings.table)
    listed = _cells_by_path(settings).keys()
    clips = (clip if clip.file.video in listed else replace(clip, is_gone=True) for clip in known.clips)
    write_known_clips(settings.table, replace(known, clips=tuple(clips)))


class TableUpdate:
    """What has to be written to bring the table of a data set that follows its folders up to date.

    Attributes:
        changes_rows: whether the table itself changes.
        is_needed: whether there is anything to write, if only about the known clips.
        notices: sentences on where the table and the folders contradict each other.

    Raises:
        DatasetError: the table cannot be read or cannot follow the folders.
    """

    def __init__(self, settings: FolderDataset) -> None:
        assert settings.table is not None
        self._settings = settings
        self._table = settings.table
        with with_own_files(settings):
            rows, self._followed = table_after_following(settings)
        self.changes_rows = self._followed.rows != rows
        self.is_needed = self.changes_rows or self._followed.known != read_known_clips(self._table)
        self.notices = self._followed.notices

    def write(self) -> None:
        """Write it. The header, the dialect, the order of the rows and the user's columns stay as they are.

        Raises:
            OutputError: the table cannot be written.
        """
        content = _table_with(self._settings, self._followed.rows) if self.changes_rows else None
        if content and zipfile.is_zipfile(self._table):  # a workbook has more than CSV can hold
            shutil.copyfile(self._table, self._table.with_suffix(".old.xlsx"))
        write_known_clips(self._table, self._followed.known, content)


def _cells_by_path(settings: FolderDataset) -> dict[str, dict[str, str]]:
    assert settings.table is not None
    _, rows, _ = in_table(settings, settings.table)
    return {path_below(settings.videos, cells["video"]): cells for _, cells in rows if cells["video"]}


def _table_with(settings: FolderDataset, rows: Sequence[Row]) -> bytes:
    """Return the content of the table with these rows. A cell that keeps its meaning keeps its text."""
    assert settings.table is not None
    with open_labels(settings, settings.table) as table:
        table.read_only(())
        saved = SavedTable(table)
    columns, former_rows, _ = in_table(settings, settings.table)
    former = {where: (cells, texts) for (where, cells), texts in zip(former_rows, saved.rows, strict=True)}

    lines = []
    for where, cells in rows:
        former_cells, former_texts = former.get(where, ({}, []))
        line = []
        for number, column in enumerate(columns):
            if former_cells and cells.get(column) == former_cells[column]:
                line.append(former_texts[number])
            else:
                line.append(spreadsheet_cell(cells.get(column, "")))
        lines.append(line)
    return saved.with_rows(lines, paths=columns.index("video"))
