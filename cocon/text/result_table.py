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
    """

    value: str = ""
    deviation: str = ""
    interval: tuple[str, str] | None = None
    is_clear: bool = False


#: Stands for a result that a row lacks.
ABSENT = Entry("-")


@dataclass(frozen=True)
class Row:
    """One row of a table.

    Attributes:
        name: all that identifies it in one text, such as "cocon labels=3".
        labels: the same with one text per label column, such as ("cocon", "3").
        entries: one per column of figures.
    """

    name: str
    labels: Sequence[str]
    entries: Sequence[Entry]


@dataclass(frozen=True)
class Table:
    """A table of results.

    Attributes:
        key: tells it from the other tables of its file.
        title: says what the figures are.
        label_columns: the headings of the columns that name a row.
        columns: the headings of the columns of figures.
        rows: the results.
        baselines: further rows, such as chance, which stand apart.
        legend: explains marks and intervals.
    """

    key: str
    title: str
    label_columns: Sequence[str]
    columns: Sequence[str]
    rows: Sequence[Row]
    baselines: Sequence[Row] = ()
    legend: str = ""

    def caption(self, setting: str) -> str:
        """Return title and legend as sentences, with those about the ``setting`` between them."""
        legend = f"{self.legend[:1].upper()}{self.legend[1:]}." if self.legend else ""
        return " ".join(filter(None, [f"{self.title}.", setting, legend]))
