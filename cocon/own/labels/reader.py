"""What the readers of labels share, so that a table means the same to every command.

A table takes three steps. :mod:`~cocon.own.labels.table` finds its columns,
:mod:`~cocon.own.labels.cells` splits their text into labels, and :mod:`~cocon.own.labels.rows`
joins the rows of a clip. Videos outside tables have their labels from :mod:`~cocon.own.labels.folders`,
or from the Python objects of :mod:`~cocon.own.labels.values`.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.manifest import Video
from cocon.own.tables.columns import Row
from cocon.own.tables.time_columns import RangeColumns
from cocon.text.tables import Table


@dataclass(frozen=True)
class LabelReader(ABC):
    """The steps that depend on whether the classes are known. They are called in this order.

    Attributes:
        columns: what the user says about the tables.
        several: whether a clip may have several labels, or none.
    """

    columns: Columns = field(default_factory=Columns)
    several: bool = False

    @abstractmethod
    def open(
        self, path: Path, folders: Sequence[Path], also: Sequence[str] = ()
    ) -> AbstractContextManager[Table]:
        """Open a table as :func:`~cocon.own.labels.table.open_videos` does, and find its "label"."""

    @abstractmethod
    def read(self, table: Table, keys: Sequence[str]) -> list[Row]:
        """Return all rows of an open table, in which the columns ``keys`` together name a clip."""

    @abstractmethod
    def of_rows(
        self, source: Path, titles: Sequence[str], rows: Sequence[Row], ranges: RangeColumns | None
    ) -> list[Row]:
        """Return the rows of a table or folder that count, with their labels as a manifest holds them."""

    @abstractmethod
    def of_clips(self, videos: Sequence[Video]) -> list[Video]:
        """Return one video for all rows of a clip. Raise DatasetError if they contradict each other."""
