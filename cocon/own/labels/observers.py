"""Chooses whose labels count, where several observers have labelled the same clips."""

import logging
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import Row, named, to_type
from cocon.own.tables.time_columns import RangeColumns
from cocon.text.messages import log_once
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)

_USUAL_NAMES = ("observer", "rater", "annotator", "scorer", "coder")


def observer_column(titles: Iterable[str], columns: Columns) -> str:
    """Return the column that says who has labelled a row, or "" if a table has none."""
    return next(iter(named(titles, [columns.observer, *_USUAL_NAMES]).values()), "")


def observers_in(rows: Sequence[Row], columns: Columns) -> Counter[str]:
    """Return the number of rows of each observer that a table names."""
    column = observer_column(rows[0][1], columns) if rows else ""
    return Counter(row[column] for _, row in rows if column and row[column])


def rows_of_reference(
    table: Path, rows: Sequence[Row], columns: Columns, ranges: RangeColumns | None
) -> list[Row]:
    """Leave out the other observers' rows of the clips that the reference has labelled.

    All rows stay unless ``columns`` names the observers' column or the reference, who is by default the one
    with the most rows.

    Raises:
        DatasetError: the table names observers, and the reference is none of them.
    """
    if not (columns.observer or columns.reference) or table.is_dir():
        return list(rows)
    column = observer_column(rows[0][1], columns)
    counts = observers_in(rows, columns)
    if not counts:  # such as a table that the labelling page has saved
        return list(rows)
    busiest = max(counts, key=counts.__getitem__)
    reference = columns.reference or busiest
    if reference not in counts:
        raise DatasetError(
            f"there is no observer '{reference}'; {table} names {listed(sorted(counts))}",
            f"add {to_type('reference', busiest)}",
        )

    def clip_of(row: Mapping[str, str]) -> tuple[str, ...]:
        return (row["video"], row[ranges.start], row[ranges.end]) if ranges else (row["video"],)

    labelled = {clip_of(row) for _, row in rows if row[column] == reference and row["label"]}
    kept = [(where, row) for where, row in rows if row[column] == reference or clip_of(row) not in labelled]
    left_out = counted(len(rows) - len(kept), "row")
    sentence = f"{table}: the labels of '{reference}' count, in place of {left_out} of other observers"
    log_once(log, logging.INFO, table, sentence)
    return kept
