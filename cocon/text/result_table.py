"""Describes a table of results once, for the terminal, LaTeX and Markdown.

All texts are plain: each format escapes them in its own way.
"""

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Entry:
    """One cell of a table, with its numbers rounded already.

    Attributes:
        value: such as "57.8" or "-3.2"; empty in a blank cell.
        deviation: the standard deviation of the value, if it has one.
        interval: the ends of the confidence interval of a difference.
        is_clear: whether the difference gets a star.
        is_best: whether the value is bold.
    """

    value: str = ""
    deviation: str = ""
    interval: tuple[str, str] | None = None
    is_clear: bool = False
    is_best: bool = False


#: Stands for a result that a row lacks.
ABSENT = Entry("-")


@dataclass(frozen=True)
class Row:
    """One row of a table.

    Attributes:
        labels: a text per label column, such as ("CoCon", "3").
        entries: one per column of figures.
        is_minor: whether it only adds to the row above, in smaller type.
        begins_block: whether a gap sets it off from the row above.
    """

    labels: Sequence[str]
    entries: Sequence[Entry]
    is_minor: bool = False
    begins_block: bool = False


@dataclass(frozen=True)
class Table:
    """A table of results.

    Attributes:
        title: says what the figures are.
        label_columns: the headings of the columns that name a row.
        columns: the headings of the columns of figures.
        rows: the results.
        baselines: further rows, such as chance, which stand apart.
        legend: explains marks and intervals.
        groups: lines of headings above ``columns``, the highest first. Each has a text for every column, and
            neighbours with the same texts share one heading.
    """

    title: str
    label_columns: Sequence[str]
    columns: Sequence[str]
    rows: Sequence[Row]
    baselines: Sequence[Row] = ()
    legend: str = ""
    groups: Sequence[Sequence[str]] = ()

    @property
    def whole_headings(self) -> list[str]:
        """The headings of each column in one text, for formats with a single line of them."""
        return [", ".join(filter(None, texts)) for texts in zip(*self.groups, self.columns, strict=True)]

    @property
    def caption(self) -> str:
        """The title and the legend."""
        return f"{self.title} {self.legend}".strip()
