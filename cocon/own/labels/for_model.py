"""Reads the true labels of new videos as the classes of a finished model, to score it or to adapt it."""

import contextlib
import logging
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from cocon.config.schema import Columns
from cocon.datasets.equal_files import labels_counted_once
from cocon.datasets.label_sets import cell_of, class_named, labels_in
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.own.labels.cells import class_in_cell, classes_in, combined_labels, manifest_cells
from cocon.own.labels.class_columns import UNDECIDED, stray_cell
from cocon.own.labels.class_folders import class_folders, folders_of_labels, label_by_folders
from cocon.own.labels.folders import true_labels
from cocon.own.labels.observers import observer_column, observers_in, rows_of_reference
from cocon.own.labels.reader import LabelReader
from cocon.own.labels.rows import check_one_label, merge_repeated
from cocon.own.labels.table import name_asked_labels, name_labels_of_model, open_videos
from cocon.own.labels.values import has_rows, label_sets_per_video, per_video
from cocon.own.tables.columns import EMPTY, Row, named, read_rows, to_type
from cocon.own.tables.predictions import drop_predicted_rows
from cocon.own.tables.time_columns import RangeColumns
from cocon.text.tables import Table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)

_GIVE_ONE = "keep one label per clip; of several observers, choose one with --column reference=NAME"


@dataclass(frozen=True)
class ModelReader(LabelReader):
    """Reads the labels of ``--evaluate``, ``score`` and ``adapt``.

    Attributes:
        classes: those of the model, in the order of a matrix's columns.
        noted: how the table of its training was read. It counts where ``columns`` is silent, as far as a
            table has such columns.
    """

    classes: Sequence[str] = ()
    noted: Columns = field(default_factory=Columns)

    @contextlib.contextmanager
    def open(self, path: Path, folders: Sequence[Path], also: Sequence[str] = ()) -> Iterator[Table]:
        """Take the labels from named columns, from those of the model's classes, or from a usual one."""
        columns = self.columns.model_copy(update={"separator": self._columns_for([]).separator})
        with open_videos(path, folders, columns, also=[*also, *self.noted.names]) as table:
            if "video" not in table.columns:
                for video in named(table.columns, [self.noted.video]).values():
                    table.rename(video, "video")
            columns = self._columns_for(table.columns)
            drop_predicted_rows(table, columns.label)
            name_asked_labels(table, columns)
            name_labels_of_model(table, self.classes)
            label_by_folders(table, folders, self.classes)
            yield table

    def read(self, table: Table, keys: Sequence[str]) -> list[Row]:
        """Warn if the labels seem to be in an unread column, or if a class has neither yes nor no."""
        if "label" not in table.columns:
            self._advise_column_of_labels(table)
        stray = stray_cell(table, set(table.sources) & set(table.columns))
        rows = read_rows(table, literal=not EMPTY.isdisjoint(self.classes))
        if stray and (count := sum(row.get("label") == UNDECIDED for _, row in rows)):
            log.warning("%s, which leaves out %s; write 0 or 1", printable(stray), counted(count, "video"))
        return rows

    def of_rows(
        self, source: Path, titles: Sequence[str], rows: Sequence[Row], ranges: RangeColumns | None
    ) -> list[Row]:
        """Spell a single label as its class is."""
        columns = self._columns_for(titles)
        is_of_training = columns.reference and "reference" not in self.columns.model_fields_set
        if is_of_training and columns.reference not in observers_in(rows, columns):
            # Other people have labelled these clips, and one of them takes the reference's place.
            columns = columns.changed_by({"reference": "", "observer": observer_column(titles, columns)})
        rows = rows_of_reference(source, rows, columns, ranges)
        written = {row["label"] for _, row in rows}
        if self.several:
            cells = manifest_cells(written, columns, [*self.classes, *titles])
        else:
            cells = {label: class_in_cell(label, self.classes) or label for label in written}
        if all(label.isdecimal() and not class_named(label, self.classes) for label in written - {""}):
            # The training may have named the numbers of its lists after their folders.
            folder_of = class_folders({row["video"] for _, row in rows}, source.parent)
            numbered = folders_of_labels((row["label"], folder_of[row["video"]]) for _, row in rows)
            cells |= {number: class_named(name, self.classes) or number for number, name in numbered.items()}
        return [(where, row | {"label": cells[row["label"]]}) for where, row in rows]

    def of_clips(self, videos: Sequence[Video]) -> list[Video]:
        """Refuse a second label for a model of one, and warn of empty cells for a model of several."""
        if not self.several:
            check_one_label(videos, literal=bool(combined_labels(self.classes)), hint=_GIVE_ONE)
        videos = merge_repeated(videos)
        if self.several and (empty := sum(not video.label for video in videos)):
            log.warning(
                "an empty cell is read as not labelled, which leaves out %s; if it means none of the labels, "
                "add --column empty=none",
                counted(empty, "video"),
            )
        if UNDECIDED in self.classes:
            return videos
        return [replace(video, label="") if video.label == UNDECIDED else video for video in videos]

    def of_values(self, values: Any, videos: int) -> list[Any]:
        """Return the label of each video in scikit-learn's ``y``.

        With several labels, each is a cell of a manifest. Otherwise it is the name of a class, or the value
        as it is if it names none.

        Raises:
            ConfigError: there is not one entry per video, or several labels for a model of one.
        """
        values = list(values) if isinstance(values, Iterator) else values
        if not (self.several or has_rows(values)):
            labels = per_video(values, "labels", videos)
            return [None if one is None else class_named(str(one), self.classes) or one for one in labels]
        cells, _ = label_sets_per_video(values, videos, self.classes, self._columns_for([]))
        cells = self._as_classes(cells)
        if self.several:
            return [cell and cell_of(set(labels_in(cell)).intersection(self.classes)) for cell in cells]
        if any(len(labels_in(cell)) > 1 for cell in cells):
            raise ConfigError(
                "there are several labels per video", "give one for each, as in the model's training"
            )
        return [cell or None for cell in cells]

    def of_videos(self, videos: Sequence[Video]) -> list[str | None]:
        """Return the true label of each video by its row or its folder; None if it is not scored.

        With several labels, each is a cell of a manifest. Equal files count once, as in a training.

        Raises:
            DatasetError: no video has one of the classes.
        """
        if not self.several:
            return labels_counted_once(videos, true_labels(videos, self.classes), several=False)
        written = [video.label for video in videos]
        if not all(video.origin for video in videos):
            written = self._cells_of_folders(videos)
        cells = self._as_classes(written)
        if set(labels_in(*cells)).isdisjoint(self.classes):
            raise DatasetError(
                f"no video has one of the labels {printable(listed(self.classes))}",
                "give a table with a column label, or with a column of 0 and 1 for each label",
            )
        return labels_counted_once(videos, cells, several=True)

    def _columns_for(self, titles: Sequence[str]) -> Columns:
        """Return how a table with these titles is read."""
        keys = {"separator", "empty"}
        if len(named(titles, self.noted.label)) == len(self.noted.label):
            keys.add("label")
        if observer_column(titles, self.noted):
            keys |= {"observer", "reference"}
        given = self.columns.model_dump(exclude_unset=True)
        return Columns.model_validate(self.noted.model_dump(include=keys) | given)

    def _cells_of_folders(self, videos: Sequence[Video]) -> list[str]:
        """Return each video's labels by its folder, as a manifest holds them. A row keeps its own."""
        labels = true_labels(videos, self.classes, several=True)
        cells = manifest_cells(filter(None, labels), self._columns_for([]), self.classes)
        return [
            video.label if video.origin else cells[label] if label else ""
            for video, label in zip(videos, labels, strict=True)
        ]

    def _advise_column_of_labels(self, table: Table) -> None:
        rows = table.peek().values()
        for column in table.unread:
            cells = {row[column] for row in rows}
            if any(name in self.classes for cell in cells for name in classes_in(cell, self.classes)):
                log.warning(
                    "%s has no column of labels; if it is '%s', add %s",
                    *(table.path.name, printable(column), printable(to_type("label", column))),
                )
                return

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
