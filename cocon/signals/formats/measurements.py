"""Tells the measurements of a table from its counters and labels."""

import re
from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.dates import FIRST_UNIX_TIME
from cocon.signals.formats.clock import counts_rows
from cocon.signals.formats.columns import Columns, words

_COUNTER = re.compile(r"frame|packet|sample|seq|\b(idx|index|cnt|counter|ticks?|clock|uptime|row)\b")
_COORDINATE = re.compile(r"\b[xyz]\b")
#: Fewer rows do not show whether a column counts them or holds labels.
_FEWEST_ROWS = 50
#: A numeric column of labels has at most so many values, and changes in at most this share of its rows.
_MOST_CLASSES = 30
_MOST_CHANGES = 0.1


class NothingMeasuredError(DatasetError):
    """A table has only times, counters or text."""


def measured_columns(columns: Columns, used: list[int]) -> list[int]:
    """Return the columns that are no times, counters or labels, and not among the ``used`` ones.

    Raises:
        DatasetError: there is none.
    """
    names = columns.names
    if columns.individuals:
        return [column for column in range(len(names)) if columns.declared(column) != "ignore"]
    numeric = [column for column in range(len(names)) if column not in used and column not in columns.texts]
    candidates = [column for column in numeric if not columns.role(column)]
    measured = [column for column in candidates if not _is_counter(columns, column)]
    if any(names):
        measured = [column for column in measured if names[column]]
    else:
        while measured and np.isnan(columns.numbers_NC[:, measured[-1]]).all():  # A separator ends each line.
            measured.pop()
        measured = _without_unnamed_labels(columns.numbers_NC, measured)
    measured = [column for column in candidates if column in measured or columns.declared(column)]
    if not measured or not len(columns.numbers_NC):
        raise NothingMeasuredError(
            f"{columns.path} has no column of measurements", "it needs columns such as nose_x,nose_y or acc_x"
        )
    return measured


def label_changes(
    columns: Columns, candidates: Iterable[int], rows: NDArray[np.intp], sample_N: NDArray[np.intp]
) -> dict[str, list[tuple[int, str]]]:
    """Return, for each column that may hold labels, the samples at which it changes and its new values.

    Args:
        columns: the table.
        candidates: the columns to look at.
        rows: the indices of the rows, in the order of time.
        sample_N: the sample that every row becomes.
    """
    changes = {}
    for column in candidates:
        is_text = column in columns.texts
        if is_text:
            cells_K = np.array(columns.texts[column], object)[rows]
        elif (columns.numbers_NC[:_FEWEST_ROWS, column] % 1 > 0).any():
            continue
        else:
            cells_K = np.nan_to_num(columns.numbers_NC[rows, column])
        starts = np.flatnonzero(np.append(True, cells_K[1:] != cells_K[:-1]))
        values = cells_K[starts].tolist()
        if is_text:
            if len(set(values)) > max(_MOST_CLASSES, len(rows) ** 0.5):
                continue
        else:
            is_rare = len(starts) <= _MOST_CHANGES * len(rows) or set(values) <= {0, 1}
            if not is_rare or len(set(values)) > _MOST_CLASSES or (cells_K % 1).any():
                continue
            values = [f"{value:.0f}" for value in values]
        changes[columns.title(column)] = list(zip(sample_N[rows[starts]].tolist(), values, strict=True))
    return changes


def _is_counter(columns: Columns, column: int) -> bool:
    """Return whether a column counts rows, frames, packets or the ticks of a second clock."""
    name = words(columns.names[column])
    if name in ("", "index", "i", "n") and counts_rows(columns.numbers(column)):  # 'index' may be a finger.
        return True
    if _COORDINATE.search(name):
        return False
    numbers_N = columns.numbers(column)
    steps = np.diff(numbers_N[np.isfinite(numbers_N)])
    rises = steps[steps > 0]
    # A counter falls only when it overflows.
    if len(steps) < _FEWEST_ROWS or len(rises) <= 10 * np.sum(steps < 0):
        return False
    if _COUNTER.search(name) or np.nanmin(numbers_N) > FIRST_UNIX_TIME:
        return True
    return bool(np.mean(np.isclose(steps, np.median(rises), rtol=0.05)) > 0.9)


def _without_unnamed_labels(numbers_NC: np.ndarray, measured: list[int]) -> list[int]:
    """Leave out whole numbers that rarely change, at either end of channels that change all the time."""
    if len(numbers_NC) < _FEWEST_ROWS or len(measured) < 2:
        return measured
    changes = {column: np.mean(abs(np.diff(numbers_NC[:, column])) > 0) for column in measured}
    if max(changes.values()) < 0.8:
        return measured
    channels = [c for c in measured if changes[c] > _MOST_CHANGES or (numbers_NC[:, c] % 1 != 0).any()]
    return [column for column in measured if channels[0] <= column <= channels[-1]]
