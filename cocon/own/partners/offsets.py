"""Reads from a table of videos when the files of an observed view begin."""

import re
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path, PurePosixPath

from cocon.config.schema import Columns
from cocon.datasets.manifest import LAYOUTS
from cocon.errors import DatasetError
from cocon.own.tables.columns import Row, known_names, rows_of, usual_column
from cocon.signals.finding import recording_name
from cocon.text.tables import open_table
from cocon.text.times import parse_time
from cocon.text.words import look_alike
from cocon.video import Footage


class Offsets:
    """The columns such as ``acc_offset`` in the ``layout.csv`` of a folder of recordings.

    Raises:
        DatasetError: the table cannot be read.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._rows: dict[str, list[Row]] = {}
        for path in filter(Path.is_file, (folder / name for name in LAYOUTS)):
            with open_table(path, {**known_names(Columns()), "id": ()}) as table:
                video = usual_column(table, "video")
                if video and any("offset" in column.lower() for column in table.columns):
                    for where, cells in rows_of(table, literal=False):
                        self._rows.setdefault(_key(cells[video]), []).append((where, cells))

    def __bool__(self) -> bool:
        return bool(self._rows)

    def get(self, view: str, recording: Path, name: str = "") -> float | None:
        """Return the second of a recording at which the first row of a view lies, if the table says it.

        Args:
            view: the name of the tracks or the sensor.
            recording: its path, which begins with the folder.
            name: its id, which tells the arenas of one video apart.

        Raises:
            DatasetError: the cell is no time.
        """
        rows = self._rows.get(self._recording_key(recording), []) if self._rows else []
        if not rows:
            return None
        where, cells = max(rows, key=lambda row: row[1].get("id") == name)
        return offset_in(cells, view, where)

    def check_names(self, views: Iterable[str], recordings: Iterable[Path]) -> None:
        """Raise DatasetError if an offset is given for a recording that does not exist."""
        unknown = self._rows.keys() - set(map(self._recording_key, recordings))
        for view in views:
            for where, cells in (self._rows[key][0] for key in sorted(unknown)):
                if not cells.get("id") and offset_in(cells, view, where) is not None:
                    raise DatasetError(f"{where}: {self._folder} has no such recording", "correct its name")

    def unread_columns(self, views: Collection[str]) -> list[str]:
        """Return the columns that seem to be offsets, but name none of the views and no edge of a region."""
        columns = {column for rows in self._rows.values() for _, cells in rows for column in cells}
        offsets = sorted(column for column in columns if "offset" in column.lower())
        return [column for column in offsets if not any(_match(column, name) for name in (*views, "x", "y"))]

    def _recording_key(self, recording: Path) -> str:
        file = Footage.of(recording).files[0]
        return _key(str(file.relative_to(self._folder) if file.is_relative_to(self._folder) else file))


def offset_in(cells: Mapping[str, str], view: str, where: str) -> float | None:
    """Return the seconds in a row's column ``VIEW_offset``, or None if it has none.

    Args:
        cells: the row, by column.
        view: the name of the tracks or the sensor.
        where: the file and the line, for errors.

    Raises:
        DatasetError: the cell is no time.
    """
    for column, cell in cells.items():
        match = _match(column, view)
        if not (match and cell):
            continue
        unsigned = cell.lstrip("-\u2212")
        try:
            seconds = parse_time(unsigned, 0.001 if match[1] == "ms" else 1.0)
        except ValueError:
            raise DatasetError(
                f"{where}: '{cell}' in the column '{column}' is not a valid time",
                "write seconds, as -2.5 for a sensor that begins before its video",
            ) from None
        return seconds if unsigned == cell else -seconds
    return None


def _match(column: str, view: str) -> re.Match[str] | None:
    """Match a column such as ``acc_offset`` or ``Offset acc (ms)``. The only group is its unit."""
    name = re.sub(r"[\W_]", "", view.lower())
    return re.fullmatch(f"(?:{name}offset|offset{name})(s|ms|)", re.sub(r"[\W_]", "", column.lower()))


def _key(name: str) -> str:
    path = PurePosixPath(name.replace("\\", "/"))
    return look_alike(str(path.parent / recording_name(path)))
