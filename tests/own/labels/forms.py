"""Writes the labels of some clips in every form that is accepted."""

import csv
import json
import random
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from scipy.sparse import csr_array

#: The sorted labels of each clip, by its file's name.
Labels = dict[str, list[str]]


class Written(NamedTuple):
    """A table, and the keys of ``columns`` that a training needs for it."""

    path: Path
    columns: dict[str, Any]


def random_labels(seed: int, files: Sequence[str], classes: Sequence[str], *, several: bool) -> Labels:
    """Every class occurs alone. With ``several``, one clip has all of them, and one has none."""
    chance = random.Random(seed)
    drawn = [[name] for name in classes] + ([sorted(classes), []] if several else [])
    while len(drawn) < len(files):
        drawn.append(sorted(chance.sample(classes, chance.randint(0, len(classes)) if several else 1)))
    chance.shuffle(drawn)
    return dict(zip(files, drawn, strict=True))


def _csv(rows: Iterable[Sequence[Any]], delimiter: str = ",", **columns: Any) -> Written:
    with open("labels.csv", "w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=delimiter).writerows(rows)
    return Written(Path("labels.csv"), columns)


def _in_cells(text_of: Callable[[list[str]], str]) -> Callable[[Labels], Written]:
    return lambda labels: _csv([("video", "label"), *((file, text_of(labels[file])) for file in labels)])


def _joined_by(sign: str) -> Callable[[Labels], Written]:
    return _in_cells(lambda names: sign.join(names) or "none")


def _in_columns(yes: str, no: str) -> Callable[[Labels], Written]:
    def write(labels: Labels) -> Written:
        classes = sorted({name for names in labels.values() for name in names})
        rows = [[file, *(yes if name in labels[file] else no for name in classes)] for file in labels]
        return _csv([["file", *classes], *rows])

    return write


def _row_per_label(labels: Labels) -> Written:
    pairs = [(file, name) for file in labels for name in labels[file] or ["none"]]
    rows = [(number, file, name, f"remark {number}") for number, (file, name) in enumerate(pairs)]
    return _csv([("id", "video", "label", "note"), *rows])


def _unusual_titles(labels: Labels) -> Written:
    rows = [(file, "|".join(labels[file]) or "-") for file in labels]
    return _csv([("Film", "Verhalten"), *rows], ";", video="Film", label=["Verhalten"])


def _two_observers(labels: Labels) -> Written:
    wrong = next(filter(None, labels.values()))[0]
    rows = [
        row for file in labels for row in ((file, "B", wrong), (file, "A", ";".join(labels[file]) or "-"))
    ]
    return _csv([("video", "rater", "label"), *rows], reference="A")


def _without_header(labels: Labels) -> Written:
    return _csv((file, ";".join(labels[file]) or "none") for file in labels)


def _list(labels: Labels) -> Written:
    lines = [f"{file} {';'.join(labels[file]) or 'none'}\n" for file in labels]
    Path("labels.txt").write_text("".join(lines), encoding="utf-8")
    return Written(Path("labels.txt"), {})


def _json_with_ids(labels: Labels) -> Written:
    entries = [{"video_id": file.removesuffix(".mp4"), "labels": labels[file]} for file in labels]
    Path("labels.json").write_text(json.dumps(entries))
    return Written(Path("labels.json"), {})


#: These write a table into the working folder.
TABLES: dict[str, Callable[[Labels], Written]] = {
    **{f"joined by {sign!r}": _joined_by(sign) for sign in (";", " | ", ", ", "+", "\n")},
    "columns of 0 and 1": _in_columns("1", "0"),
    "columns of Y and N": _in_columns("Y", "N"),
    "columns of 1 and -1": _in_columns("1", "-1"),
    "a row per label": _row_per_label,
    "unusual titles": _unusual_titles,
    "two observers": _two_observers,
    "no header": _without_header,
    "a list": _list,
    "JSON with ids": _json_with_ids,
}
#: As pandas saves a column of collections, which stands for several labels.
PRINTED: dict[str, Callable[[Labels], Written]] = {
    "lists": _in_cells(str),
    "sets": _in_cells(lambda names: str(set(names))),
    "tuples": _in_cells(lambda names: str(tuple(names))),
    "arrays": _in_cells(lambda names: str(np.array(names))),
}


class Columns:
    """As much of a DataFrame as is read of ``y``."""

    def __init__(self, columns: Sequence[str], values: np.ndarray) -> None:
        self.columns = columns
        self.ndim = values.ndim
        self._values = values

    def __array__(self, *_: object, **__: object) -> np.ndarray:
        return self._values


def _matrix(labels: Labels, classes: Sequence[str]) -> np.ndarray:
    return np.array([[name in names for name in classes] for names in labels.values()], int)


def _column_of_lists(labels: Labels, _: Sequence[str]) -> Columns:
    values = np.empty((len(labels), 1), object)
    for row, names in enumerate(labels.values()):
        values[row, 0] = names
    return Columns(["label"], values)


#: These give scikit-learn's ``y`` for several labels.
VALUES: dict[str, Callable[[Labels, Sequence[str]], Any]] = {
    "lists": lambda labels, _: list(labels.values()),
    "sets": lambda labels, _: list(map(set, labels.values())),
    "an iterator": lambda labels, _: map(frozenset, labels.values()),
    "cells": lambda labels, _: [";".join(names) or "none" for names in labels.values()],
    "a column of cells": lambda labels, _: np.array([[";".join(names) or "-"] for names in labels.values()]),
    "a column of lists": _column_of_lists,
    "a column per class": lambda labels, classes: Columns(classes[::-1], _matrix(labels, classes[::-1])),
}
#: These have no names, so only a model can read them.
MATRICES: dict[str, Callable[[Labels, Sequence[str]], Any]] = {
    "a matrix": _matrix,
    "a sparse matrix": lambda labels, classes: csr_array(_matrix(labels, classes)),
}
