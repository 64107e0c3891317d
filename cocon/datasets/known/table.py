"""The table that says what every file of a user's data set is: ``<results>/<data set>/known_files.csv``.

A run writes it before its first job. Later listings take the groups, the copies and the split from it, and
guess only for the files that it lacks.
"""

import csv
import io
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.files import path_from
from cocon.datasets.known.recognition import SeenFile, look_at, recognise
from cocon.files import from_spreadsheet_cell, write_csv

#: The columns that every table has. Those of further splits and of partners stand after the first.
_SHOWN = ("video", "label", "group", "grouped_by", "family", "split")
_OF_CONTENT = ("hash", "size", "modified")


class FileRow(NamedTuple):
    """What a file is.

    Attributes:
        file: its path and its content.
        label: its classes, joined by semicolons.
        group: its group.
        grouped_by: see :class:`~cocon.datasets.manifest.Video`.
        family: the first file of which it is a copy, or "" if it has no copies.
        split: its role in the first split; those of its parts are joined by semicolons.
        others: by their columns, its roles in further splits and its files of other modalities.
    """

    file: SeenFile
    label: str
    group: str
    grouped_by: tuple[str, ...]
    family: str
    split: str
    others: Mapping[str, str] = {}


def with_table(ledger: Path) -> tuple[Path, Path]:
    """Return the path of a ledger, and that of the table beside it."""
    return ledger, ledger.with_suffix(".csv")


def read_file_rows(settings: Dataset | None) -> Sequence[FileRow]:
    """Return the rows without their other columns; none before the first run, or if the table is damaged."""
    with suppress(OSError, ValueError, KeyError, TypeError, csv.Error):
        if isinstance(settings, FolderDataset) and settings.known_files:
            return _parsed(with_table(settings.known_files)[1].read_bytes())
    return ()


@lru_cache(maxsize=1)
def _parsed(content: bytes) -> tuple[FileRow, ...]:
    rows = []
    for written in csv.DictReader(io.StringIO(content.decode("utf-8-sig", "surrogateescape"), newline="")):
        cells = {column: from_spreadsheet_cell(written[column] or "") for column in (*_SHOWN, *_OF_CONTENT)}
        file = SeenFile(cells["video"], int(cells["size"]), int(cells["modified"]), cells["hash"])
        readings = tuple(cells["grouped_by"].split())
        rows.append(FileRow(file, cells["label"], cells["group"], readings, cells["family"], cells["split"]))
    return tuple(rows)


def rows_at(settings: FolderDataset, paths: Iterable[Path]) -> dict[Path, FileRow]:
    """Return the row of each file that the table has, also under another path."""
    rows = read_file_rows(settings)
    if not rows:
        return {}
    by_name = {path_from(settings.videos, path): path for path in paths}
    known = [row.file for row in rows]
    positions = recognise(look_at(settings.videos, by_name, known), known)
    return {by_name[name]: rows[position] for name, position in positions.items()}


def write_file_rows(path: Path, rows: Sequence[FileRow]) -> None:
    """Write the table."""
    lines = []
    for file, label, group, grouped_by, family, split, others in rows:
        shown = (file.video, label, group, " ".join(grouped_by), family, split)
        content = (file.fingerprint, file.size, file.modified)
        lines.append({**others, **dict(zip((*_SHOWN, *_OF_CONTENT), (*shown, *content), strict=True))})
    further = dict.fromkeys(column for row in rows for column in row.others)
    write_csv(path, lines, list(dict.fromkeys([*_SHOWN, *further, *_OF_CONTENT])))
