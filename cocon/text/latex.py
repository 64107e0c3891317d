"""Writes tables of results as LaTeX, which needs only the packages booktabs and graphicx."""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from cocon.text.result_table import ABSENT, Entry, Row, Table

_ESCAPES = str.maketrans(
    {
        **{character: f"\\{character}" for character in "#$%&_{}"},
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
        "±": r"$\pm$",
        # At the beginning of a row, these would be read as arguments of the line break before it.
        "[": "{[}",
        "*": "{*}",
    }
)


def escaped(text: str) -> str:
    """Return LaTeX that prints a text as it is, in one line."""
    line = " ".join(text.split())
    return re.sub("-(?=-)", "-{}", line.translate(_ESCAPES))  # two hyphens would become a dash


def as_latex(tables: Sequence[Table], setting: str, notes: Sequence[str]) -> str:
    """Return a file for ``\\input``, with a floating table for each table.

    Args:
        tables: the tables; each gets the label ``tab:<key>``.
        setting: sentences for every caption.
        notes: what an author should know; they become comments.
    """
    comments = [r"Needs \usepackage{booktabs,graphicx}.", *notes]
    head = "\n".join(f"% {' '.join(comment.split())}" for comment in comments)
    return "\n\n".join([head, *("\n".join(_float(table, setting)) for table in tables)]) + "\n"


def _float(table: Table, setting: str) -> Iterator[str]:
    label = re.sub(r"[^A-Za-z0-9.:=+]+", "-", table.key)
    yield r"\begin{table}[htbp]"
    yield r"\centering\small\setlength{\tabcolsep}{4pt}"
    yield rf"\caption{{{escaped(table.caption(setting))}}}"
    yield rf"\label{{tab:{label}}}\smallskip"
    yield r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{% shrinks it if it is too wide"
    yield rf"\begin{{tabular}}{{{'l' * len(table.label_columns)}{'c' * len(table.columns)}}}"
    yield r"\toprule"
    yield _line([escaped(heading) for heading in (*table.label_columns, *table.columns)])
    yield r"\midrule"
    for number, (_, rows) in enumerate(groupby(table.rows, lambda row: row.labels[0])):
        if number and len(table.label_columns) > 1:
            yield r"\addlinespace"
        for row in rows:
            yield from _lines_of(row)
    if table.baselines:
        yield r"\midrule"
    for row in table.baselines:
        yield from _lines_of(row)
    yield r"\bottomrule"
    yield r"\end{tabular}}"
    yield r"\end{table}"


def _lines_of(row: Row) -> Iterator[str]:
    """Yield a row, and its intervals below it: beside the figures, five views would not fit on a page."""
    yield _line([*map(escaped, row.labels), *map(_figure, row.entries)])
    if any(entry.interval for entry in row.entries):
        yield _line([*[""] * len(row.labels), *map(_interval, row.entries)])


def _figure(entry: Entry) -> str:
    if entry == ABSENT:
        return "--"
    star = r"\rlap{$^*$}" if entry.is_clear else ""
    deviation = rf"\,{{\scriptsize$\pm{entry.deviation}$}}" if entry.deviation else ""
    # A count may be a range, such as "38-40".
    value = f"${entry.value}$" if entry.value.startswith(("+", "-")) else escaped(entry.value)
    return f"{value}{star}{deviation}"


def _interval(entry: Entry) -> str:
    return rf"{{\scriptsize$[{entry.interval[0]}, {entry.interval[1]}]$}}" if entry.interval else ""


def _line(cells: Sequence[str]) -> str:
    return " & ".join(cells) + r" \\"
