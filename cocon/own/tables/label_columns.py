"""Finds the columns in the file of a sensor or a tracker that hold labels, and so are no channels."""

from cocon.config.schema import Columns
from cocon.own.tables.columns import BEHAVIOUR, COLUMNS, named
from cocon.signals.clock import SignalFile

#: The names of a column of labels, the likeliest first.
LABEL_NAMES = (
    "label",
    *BEHAVIOUR,
    *COLUMNS["label"],
    "activity id",
    "act",
    "annotation",
    "gesture",
    "event",
    "state",
)


def label_columns(file: SignalFile, columns: Columns) -> list[str]:
    """Return the columns of a file that hold its labels: those that are named, or one with a usual name."""
    candidates = file.outline.details.labels
    if columns.label:
        return list(named(candidates, columns.label).values())
    return list(named(candidates, LABEL_NAMES).values())[:1]
