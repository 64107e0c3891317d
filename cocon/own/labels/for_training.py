"""Reads the labels of a training, whose classes are whatever these name."""

import contextlib
import logging
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import NONE, cell_of, labels_in
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.own.labels.cells import combined_labels, items_of, manifest_cells
from cocon.own.labels.class_folders import label_by_folders
from cocon.own.labels.observers import observer_column, rows_of_reference
from cocon.own.labels.reader import LabelReader
from cocon.own.labels.rows import check_one_label, merge_repeated, spell_alike
from cocon.own.labels.table import name_asked_labels, name_usual_labels, open_videos
from cocon.own.tables.columns import EMPTY, Row, read_rows
from cocon.own.tables.predictions import drop_predicted_rows
from cocon.own.tables.time_columns import RangeColumns
from cocon.text.tables import Table
from cocon.text.terminal import printable
from cocon.text.words import look_alike

log = logging.getLogger(__name__)

#: Matches a name such as ``(left, slow)``, which is no tuple of labels.
_REMARK = re.compile(r"\((?!['\"]).*\)")


class SeveralLabelsError(DatasetError):
    """A table needs a reader of several labels."""


@dataclass(frozen=True)
class TrainingReader(LabelReader):
    """Reads the tables of a project, and those of ``fit``."""

    #: Whether the folders of classes give the labels of a table that has none.
    asks_folders: bool = True

    @classmethod
    def of_dataset(cls, settings: FolderDataset) -> Self:
        """Return the reader of a data set's table."""
        return cls(settings.columns, settings.is_multi_label)

    @contextlib.contextmanager
    def open(self, path: Path, folders: Sequence[Path], also: Sequence[str] = ()) -> Iterator[Table]:
        """Take the labels from the columns that the user has named, or else from the usual ones."""
        with open_videos(path, folders, self.columns, also=also) as table:
            drop_predicted_rows(table, self.columns.label)
            name_asked_labels(table, self.columns)
            name_usual_labels(table)
            if self.asks_folders:
                label_by_folders(table, folders)
            yield table

    def sign_of_several_labels(self, table: Table, keys: Sequence[str]) -> str:
        """Return a sentence on the first row that does not give its clip one class, or "" if there is none.

        The columns ``keys`` together name a clip. Different observers may disagree, which is no such sign.
        Nor is anything that could be the name of a class, such as "walk talk".
        """
        rows = table.peek()
        combined = combined_labels(row["label"] for row in rows.values())
        keys = list(filter(None, [*keys, observer_column(table.columns, self.columns)]))
        first_labels: dict[tuple[str, ...], str] = {}
        for line, row in rows.items():
            label = row["label"]
            if not label or label in EMPTY:
                continue
            where = f"{table.place_of(line).rpartition(', ')[2].capitalize()} of {table.path.name}"
            items = items_of(label)
            if label in combined or (items and len(items) > 1 and not _REMARK.fullmatch(label)):
                return f"{where} has several labels"
            if (label == NONE and table.sources) or items == []:
                return f"{where} marks no class"
            first = first_labels.setdefault(tuple(row[key] for key in keys), label)
            if look_alike(first) != look_alike(label):
                return f"{where} gives {row['video']} a second label"
        return ""

    def read(self, table: Table, keys: Sequence[str]) -> list[Row]:
        """Raise SeveralLabelsError if the table shows several labels, and this reader is of one."""
        if "label" in table.columns:
            if not self.several and (sign := self.sign_of_several_labels(table, keys)):
                raise SeveralLabelsError(sign)
        elif table.unread:
            log.warning(
                "%s has no column of labels, so no class is learned; if it is '%s', add columns=%r",
                *(table.path.name, printable(table.unread[0]), {"label": table.unread[0]}),
            )
        return read_rows(table)

    def of_rows(
        self, source: Path, titles: Sequence[str], rows: Sequence[Row], ranges: RangeColumns | None
    ) -> list[Row]:
        """Raise DatasetError if a label has two spellings."""
        rows = rows_of_reference(source, rows, self.columns, ranges)
        if not self.several:
            spell_alike(rows, "label", source)
            return rows
        # A class that has a column of its own is a single one, whatever its name holds.
        cells = manifest_cells((row["label"] for _, row in rows), self.columns, titles)
        spellings = {label: {"label": label} for label in labels_in(*cells.values())}
        spell_alike(list(spellings.items()), "label", source)
        for written, cell in cells.items():
            cells[written] = cell and cell_of(spellings[label]["label"] for label in labels_in(cell))
        return [(where, row | {"label": cells[row["label"]]}) for where, row in rows]

    def of_clips(self, videos: Sequence[Video]) -> list[Video]:
        """Refuse a second label, unless a clip may have several."""
        if not self.several:
            check_one_label(videos)
        return merge_repeated(videos)
