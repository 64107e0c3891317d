"""The one reader of labels.

A table takes three steps. :mod:`~cocon.datasets.labels.table` finds its columns,
:mod:`~cocon.datasets.labels.cells` splits their text into labels, and :mod:`~cocon.datasets.labels.rows`
joins the rows of a clip. Videos outside tables have their labels from :mod:`~cocon.datasets.labels.folders`,
or from the Python objects of :mod:`~cocon.datasets.labels.values`.
"""

import contextlib
import logging
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.columns import EMPTY, Row, named, read_rows, to_type
from cocon.datasets.labels.cells import classes_in, combined_labels, items_of, manifest_cells
from cocon.datasets.labels.class_columns import UNDECIDED, stray_cell
from cocon.datasets.labels.folders import true_labels
from cocon.datasets.labels.observers import observer_column, rows_of_reference
from cocon.datasets.labels.rows import check_observers_agree, joined_rows, with_label_sets
from cocon.datasets.labels.sets import NONE, cell_of, class_named, labels_in
from cocon.datasets.labels.table import (
    name_asked_labels,
    name_labels_of_model,
    name_usual_labels,
    open_videos,
)
from cocon.datasets.labels.values import has_rows, label_sets_per_video, per_video
from cocon.datasets.manifest import Video, glance
from cocon.datasets.own.equal_files import with_copies_marked
from cocon.datasets.time_columns import RangeColumns
from cocon.errors import ConfigError, DatasetError
from cocon.text.tables import Table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed, look_alike

log = logging.getLogger(__name__)

#: Matches a name such as ``(left, slow)``, which is no tuple of labels.
_REMARK = re.compile(r"\((?!['\"]).*\)")


@dataclass
class LabelReader:
    """Reads labels for a training, or for a finished model.

    Attributes:
        columns: what the user says about the tables.
        several: whether a clip may have several labels, or none. If it is None, the first table or ``y``
            decides, and sets it.
        classes: those of the model, in the order of a matrix's columns; none for a training.
        noted: how the table of the model's training was read. It counts where ``columns`` is silent, as far
            as a table has such columns.
    """

    columns: Columns = field(default_factory=Columns)
    several: bool | None = None
    classes: Sequence[str] = ()
    noted: Columns = field(default_factory=Columns)

    @classmethod
    def of_dataset(cls, settings: FolderDataset) -> Self:
        """Return the reader of a data set's table."""
        return cls(settings.columns, settings.is_multi_label)

    @classmethod
    def of_fit(cls, columns: Columns) -> Self:
        """Return the reader for Python's ``fit``, which lets the labels tell whether there are several."""
        return cls(columns, several=columns.imply_several_labels or None)

    @contextlib.contextmanager
    def open(self, path: Path, folders: Sequence[Path], also: Sequence[str] = ()) -> Iterator[Table]:
        """Open a table whose videos may lie in some folders. Its columns are named "video" and "label".

        Either is missing if it cannot be found. The header may ``also`` have some further known titles.

        Raises:
            DatasetError: the file is no table, a named column is missing, or several may be meant.
        """
        columns = self.columns.model_copy(update={"separator": self.columns_for([]).separator})
        with open_videos(path, folders, columns, also=[*also, *self.noted.names]) as table:
            if "video" not in table.columns:
                for video in named(table.columns, [self.noted.video]).values():
                    table.rename(video, "video")
            columns = self.columns_for(table.columns)
            if columns.label:
                name_asked_labels(table, columns)
            elif self.classes:
                name_labels_of_model(table, self.classes)
            else:
                name_usual_labels(table)
            yield table

    def columns_for(self, titles: Sequence[str]) -> Columns:
        """Return how a table with these titles is read."""
        keys = {"separator", "empty"}
        if len(named(titles, self.noted.label)) == len(self.noted.label):
            keys.add("label")
        if observer_column(titles, self.noted):
            keys |= {"observer", "reference"}
        given = self.columns.model_dump(exclude_unset=True)
        return Columns.model_validate(self.noted.model_dump(include=keys) | given)

    def sign_of_several_labels(self, table: Table, keys: Sequence[str]) -> str:
        """Return a sentence on the first row that does not give its clip one class, or "" if there is none.

        Different observers may disagree, which is no such sign. Nor is anything that could be the name of a
        class, such as "walk talk".

        Args:
            table: an open table with labels.
            keys: the columns whose cells together name a clip.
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

    def of_rows(
        self, source: Path, titles: Sequence[str], rows: Sequence[Row], ranges: RangeColumns | None
    ) -> list[Row]:
        """Return the rows that count, with their labels as a manifest holds them.

        Args:
            source: their table or folder, for messages.
            titles: their columns.
            rows: their places and cells.
            ranges: their columns of times, if any.

        Raises:
            DatasetError: a training has one label in two spellings.
        """
        columns = self.columns_for(titles)
        rows = rows_of_reference(source, rows, columns, ranges)
        if not self.several:
            return rows
        if not self.classes:
            # A class that has a column of its own is a single one, whatever its name holds.
            return with_label_sets(rows, columns, titles, source)
        cells = manifest_cells((row["label"] for _, row in rows), columns, [*self.classes, *titles])
        return [(where, row | {"label": cells[row["label"]]}) for where, row in rows]

    def of_table(self, table: Table, keys: Sequence[str], ranges: RangeColumns | None) -> list[Row]:
        """Return a row for each clip of an open table, which the cells in the columns ``keys`` name.

        Raises:
            DatasetError: there is no row, or observers give a clip different classes.
        """
        if "label" not in table.columns:
            self._advise_column_of_labels(table)
            return read_rows(table)
        if self.several is None:
            self.several = bool(self.sign_of_several_labels(table, keys))
        stray = stray_cell(table, set(table.sources) & set(table.columns)) if self.classes else ""
        rows = read_rows(table, literal=not EMPTY.isdisjoint(self.classes))
        rows = self.of_rows(table.path, table.columns, rows, ranges)
        if not self.several and observer_column(table.columns, self.columns):
            check_observers_agree(rows, keys)
        rows = joined_rows(rows, keys)
        empty = sum(not row["label"] for _, row in rows)
        if empty and self.several and self.classes:
            log.warning(
                "an empty cell is read as not labelled, which leaves out %s; if it means none of the labels, "
                "add --column empty=none",
                counted(empty, "video"),
            )
        undecided = [row for _, row in rows if stray and row["label"] == UNDECIDED]
        for row in undecided:
            row["label"] = ""
        if undecided:
            log.warning(
                "%s, which leaves out %s; write 0 or 1", printable(stray), counted(len(undecided), "video")
            )
        return rows

    def to_learn(self, values: Any, videos: int) -> tuple[list[str], list[Any]]:
        """Return each video's label in scikit-learn's ``y`` as a manifest holds it, and all labels as given.

        Raises:
            ConfigError: there is not one entry per video.
        """
        values = list(values) if isinstance(values, Iterator) else values
        if not has_rows(values):
            labels = per_video(values, "labels", videos)
            cells = ["" if label is None else str(label) for label in labels]
            if not (self.several or combined_labels(cells)):
                return cells, list({str(label): label for label in labels if label is not None}.values())
        self.several = True
        return label_sets_per_video(values, videos, columns=self.columns)

    def of_values(self, values: Any, videos: int) -> list[Any]:
        """Return the label of each video in scikit-learn's ``y``, for a model.

        With several labels, each is a cell of a manifest. Otherwise it is the name of a class, or the value
        as it is if it names none.

        Raises:
            ConfigError: there is not one entry per video, or several labels for a model of one.
        """
        values = list(values) if isinstance(values, Iterator) else values
        if not (self.several or has_rows(values)):
            return list(map(self._as_class, per_video(values, "labels", videos)))
        cells, _ = label_sets_per_video(values, videos, self.classes, self.columns_for([]))
        cells = self._as_classes(cells)
        if self.several:
            return cells
        if any(len(labels_in(cell)) > 1 for cell in cells):
            raise ConfigError(
                "there are several labels per video", "give one for each, as in the model's training"
            )
        return [cell or None for cell in cells]

    def of_videos(self, videos: Sequence[Video]) -> list[str | None]:
        """Return the true label of each video by its row or its folder, for a model; None if it has none.

        With several labels, each is a cell of a manifest. Equal files, as in several class folders, then
        give all their labels to the first, and the others have None.

        Raises:
            DatasetError: no video has one of the classes.
        """
        if not self.several:
            return true_labels(videos, self.classes)
        written = [video.label for video in videos]
        if not all(video.origin for video in videos):
            written = self._cells_of_folders(videos)
        cells = _with_copies_joined(videos, self._as_classes(written))
        if set(labels_in(*cells)).isdisjoint(self.classes):
            raise DatasetError(
                f"no video has one of the labels {printable(listed(self.classes))}",
                "give a table with a column label, or with a column of 0 and 1 for each label",
            )
        return [cell or None for cell in cells]

    def _cells_of_folders(self, videos: Sequence[Video]) -> list[str]:
        """Return each video's labels by its folder, as a manifest holds them. A row keeps its own."""
        labels = true_labels(videos, self.classes, several=True)
        cells = manifest_cells(filter(None, labels), self.columns_for([]), self.classes)
        return [
            video.label if video.origin else cells[label] if label else ""
            for video, label in zip(videos, labels, strict=True)
        ]

    def _advise_column_of_labels(self, table: Table) -> None:
        """Warn of an unread column that may hold the labels, for a table in which none was found."""
        if table.unread and not self.classes:
            log.warning(
                "%s has no column of labels, so no class is learned; if it is '%s', add columns=%r",
                *(table.path.name, printable(table.unread[0]), {"label": table.unread[0]}),
            )
            return
        rows = table.peek().values()
        for column in table.unread:
            cells = {row[column] for row in rows}
            if any(name in self.classes for cell in cells for name in classes_in(cell, self.classes)):
                log.warning(
                    "%s has no column of labels; if it is '%s', add %s",
                    *(table.path.name, printable(column), printable(to_type("label", column))),
                )
                return

    def _as_class(self, label: Any) -> Any:
        return None if label is None else class_named(str(label), self.classes) or label

    def _as_classes(self, cells: Sequence[str]) -> list[str]:
        """Spell the labels in some cells of a manifest as the classes are, and warn of the others."""
        classes_by_label = {label: classes_in(label, self.classes) for label in labels_in(*cells)}
        unknown = {name for names in classes_by_label.values() for name in names}.difference(self.classes)
        if unknown and self.several:
            log.warning(
                "the model has no label %s, so it is not scored; the model's are %s",
                printable(listed(sorted(unknown))),
                printable(listed(self.classes)),
            )
        return [
            cell and cell_of(name for label in labels_in(cell) for name in classes_by_label[label])
            for cell in cells
        ]


def _with_copies_joined(videos: Sequence[Video], cells: Sequence[str]) -> list[str]:
    """Return the cells, with those of equal files joined in the first one's, and the others empty."""
    labelled = [
        replace(video, label=cell, splits={"1": "test"})
        for video, cell in zip(videos, cells, strict=True)
        if cell
    ]
    facts = {video.id: glance(video.path) for video in labelled}
    marked = iter(with_copies_marked(labelled, facts, several=True))
    joined = []
    for cell in cells:
        video = next(marked) if cell else None
        joined.append(video.label if video and not video.copy_of else "")
    return joined
