"""The table of events among the results: every second of the recordings that is annotated, as it was read."""

import csv
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.errors import DatasetError
from cocon.files import atomic_text, from_spreadsheet_cell, spreadsheet_cell
from cocon.files.checked import reading
from cocon.timelines.annotations import NONE as NONE


class Event(NamedTuple):
    """One row. Time that no row covers is unknown.

    Attributes:
        recording: the id of the whole video.
        start: when it begins, in seconds as a player shows them.
        end: when it ends; equal to ``start`` for a point event.
        label: the class, or :data:`NONE` for background.
        split: "train" or "test"; empty for time that only the delivered classifier learns from.
        group: recordings of one group are held out together.
    """

    recording: str
    start: float
    end: float
    label: str
    split: str
    group: str


def write_events(path: Path, events: Sequence[Event]) -> None:
    """Write the rows as CSV. Text that a spreadsheet would run as a formula gets an apostrophe in front."""
    rows = [[spreadsheet_cell(cell) if isinstance(cell, str) else cell for cell in event] for event in events]
    with atomic_text(path) as handle:
        csv.writer(handle).writerows([Event._fields, *rows])


def read_events(path: Path) -> list[Event]:
    """Read what :func:`write_events` wrote; raises DatasetError if the file is missing or damaged."""
    hint = "delete it, and run `cocon run` in its project"
    with (
        reading(path, "table of events", DatasetError, missing="run `cocon run` first", damaged=hint),
        path.open(newline="", encoding="utf-8", errors="surrogateescape") as handle,
    ):
        _, *rows = (map(from_spreadsheet_cell, row) for row in csv.reader(handle))
        return [Event(name, float(start), float(end), *rest) for name, start, end, *rest in rows]
