"""Reads the labels and groups that Python programs give: lists, sets, arrays, matrices and DataFrames."""

import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from itertools import compress
from numbers import Number
from typing import Any

import numpy as np

from cocon.config.schema import Columns
from cocon.datasets.label_sets import SEPARATOR, cell_of, class_named, labels_in
from cocon.errors import ConfigError
from cocon.own.labels.cells import combined_labels, manifest_cells


def per_video(values: Iterable[Any], what: str, videos: int) -> list[Any]:
    """Return labels or groups as a list of Python values, with None where one is missing.

    Args:
        values: one value per video. A column of shape (N, 1) is flattened, for labels with a warning.
        what: "labels" or "groups".
        videos: the number of videos.

    Raises:
        ConfigError: there is not one value per video, or two different labels have the same text.
    """
    if isinstance(values, str | Mapping):
        raise ConfigError(f"the {what} are a {type(values).__name__}", "give a list, with one for each video")
    flat = as_list(values, warn=what == "labels")
    if len(flat) != videos:
        raise ConfigError(f"there are {videos} videos and {len(flat)} {what}", "give one for each video")
    plain_values = [_plain_value(value) for value in flat]
    if what == "labels":
        by_text: dict[str, Any] = {}
        for value in plain_values:
            earlier = value if value is None else by_text.setdefault(str(value), value)
            if earlier != value:
                raise ConfigError(
                    f"the labels {earlier!r} and {value!r} are equal as strings", "use one type"
                )
    return plain_values


def labels_to_learn(values: Any, videos: int, columns: Columns) -> tuple[list[str], list[Any], bool]:
    """Read the ``y`` of a training. Raise ConfigError if there is not one entry per video.

    Returns:
        Each video's label as a manifest holds it, all labels as given, and whether a clip may have several.
    """
    values = list(values) if isinstance(values, Iterator) else values
    if not has_rows(values):
        labels = per_video(values, "labels", videos)
        cells = ["" if label is None else str(label) for label in labels]
        if not (columns.imply_several_labels or combined_labels(cells)):
            return cells, list({str(label): label for label in labels if label is not None}.values()), False
    return *label_sets_per_video(values, videos, columns=columns), True


def has_rows(labels: Any) -> bool:
    """Return whether labels are a matrix, or a collection for each video, and not one for each."""
    if hasattr(labels, "toarray"):  # a sparse matrix
        return True
    if labels is None or isinstance(labels, str | Mapping | Iterator):
        return False
    return any(_is_row(entry) or isinstance(entry, Set) for entry in as_list(labels))


def label_sets_per_video(
    values: Any, videos: int, classes: Sequence[Any] = (), columns: Columns | None = None
) -> tuple[list[str], list[Any]]:
    """Return each video's labels as the cell of a manifest, and all labels in the order of their columns.

    Args:
        values: an indicator matrix (N, C), or for each video a collection of labels or the text of a table's
            cell. None, or a row of NaN, stands for a video that nobody has labelled.
        videos: the number of videos.
        classes: the labels of a matrix's columns. A ``DataFrame`` has its own, and the default is 0, 1, ...
        columns: what separates the labels in a text.

    Raises:
        ConfigError: the shape does not fit, a matrix has other values than 0 and 1, or a label a semicolon.
    """
    if isinstance(values, str | Mapping):
        raise ConfigError(f"the labels are a {type(values).__name__}", "give a list, with one for each video")
    titles = list(getattr(values, "columns", ()))
    values = values.toarray() if hasattr(values, "toarray") else values
    entries = list(np.asarray(values) if hasattr(values, "__array__") else values)
    if len(entries) != videos:
        raise ConfigError(f"there are {videos} videos and {len(entries)} labels", "give a row for each video")
    is_matrix = getattr(values, "ndim", 0) > 1
    is_column = is_matrix and all(len(entry) == 1 for entry in entries)
    if is_column and not all(isinstance(entry[0], Number | np.bool_) for entry in entries):
        entries = [entry[0] for entry in entries]
        is_matrix = False
    rows = _rows_of(entries, list(map(str, classes)), columns or Columns())
    distinct = {label for row in rows.values() for label in row}
    widths = set(map(len, rows.values()))
    has_flags = len(widths) == 1 and bool(distinct) and distinct <= {0, 1}
    if has_flags and not is_matrix:
        has_flags = not _are_numbered_labels(entries, rows.values(), classes)
    if has_flags:
        names = _labels_of_columns(titles, classes) or list(range(max(widths)))
        if {len(names)} != widths:
            raise ConfigError(f"the matrix has {max(widths)} columns, and the model {len(names)} labels")
        rows = {number: list(compress(names, row)) for number, row in rows.items()}
    elif not all(isinstance(label, str if is_matrix else str | int) for label in distinct):
        raise ConfigError(
            "a matrix of labels may only hold 0 and 1", "or give a list of names for each video"
        )
    else:
        names = sorted(distinct, key=lambda label: (isinstance(label, str), label))
    if joined := [name for name in names if SEPARATOR in str(name)]:
        raise ConfigError(f"the label {joined[0]!r} has a semicolon, which separates labels", "rename it")
    return [cell_of(map(str, rows[number])) if number in rows else "" for number in range(videos)], names


def _labels_of_columns(titles: list[Any], classes: Sequence[Any]) -> list[Any]:
    """Return a matrix's titles, or a model's classes by position if either of them are only 0, 1, ..."""
    names = list(map(str, classes))
    if not classes or any(class_named(str(title), names) for title in titles):
        return titles
    numbers = list(map(str, range(len(classes))))
    if titles and numbers not in (names, list(map(str, titles))):
        raise ConfigError(f"no column is named after a class, such as {names[0]!r}", "rename the columns")
    return list(classes)


def _rows_of(entries: Sequence[Any], classes: Sequence[str], columns: Columns) -> dict[int, list[Any]]:
    """Return the items of each entry by its position, unless the entry stands for a video without labels."""
    cells = manifest_cells((entry for entry in entries if isinstance(entry, str)), columns, classes)
    rows = {}
    for number, entry in enumerate(entries):
        if isinstance(entry, str):
            row = list[Any](labels_in(cells[entry])) if cells[entry] else [None]
        elif _is_row(entry) or isinstance(entry, Set):
            row = list(map(_plain_value, entry))
        else:
            row = [_plain_value(entry)]
        if set(row) != {None}:
            rows[number] = row
    return rows


def _are_numbered_labels(entries: Sequence[Any], rows: Iterable[list[Any]], classes: Sequence[Any]) -> bool:
    """Return whether equally long collections of 0 and 1 list the labels 0 and 1, and are no matrix."""
    if any(isinstance(entry, Set) for entry in entries):
        return True
    names = set(map(str, classes))
    return all(len(set(row)) == len(row) != len(names) and names >= set(map(str, row)) for row in rows)


def _plain_value(value: Any) -> Any:
    if _is_missing(value):
        return None
    return value.item() if isinstance(value, np.generic) else value


def _is_row(value: object) -> bool:
    return isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0


def _is_missing(value: Any) -> bool:
    """Return whether a value is None, "", or one of the NaN, NaT and NA of pandas."""
    return value is None or str(value) in ("", "<NA>") or (not _is_row(value) and bool(value != value))


def as_list(values: Any, warn: bool = False) -> list[Any]:
    """Return the values as a list. A single column is flattened."""
    rows = list(np.asarray(values) if hasattr(values, "__array__") else values)
    if not rows or not all(_is_row(row) and len(row) == 1 for row in rows):
        return rows
    if warn:
        from sklearn.exceptions import DataConversionWarning

        message = "the labels are a column, (N, 1), and are read as a list, (N,)"
        warnings.warn(message, DataConversionWarning, stacklevel=4)
    return [row[0] for row in rows]
