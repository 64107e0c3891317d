"""Writes a table of results as LaTeX, which needs only the packages booktabs and graphicx."""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from itertools import groupby

from cocon.text.result_table import ABSENT, Entry, Row, Table


def _name_of(letter: str) -> str:
    return unicodedata.name(letter).split()[-1]


#: In small type, a column of a two-column page holds about so many; a few more shrink it little.
_LETTERS_OF_A_COLUMN = 62
#: pdflatex has no Greek letters in text, and papers name their weights by them.
_GREEK = {
    **{letter: rf"$\{_name_of(letter).lower()}$" for letter in "αβγδεζηθκμνξπρστφχψω"},
    **{letter: rf"$\{_name_of(letter).title()}$" for letter in "ΓΔΘΠΣΦΨΩ"},
    "λ": r"$\lambda$",  # Unicode spells it "lamda"
    "Λ": r"$\Lambda$",
}
_ESCAPES = str.maketrans(
    {
        **_GREEK,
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


def as_latex(table: Table, name: str, notes: Sequence[str]) -> str:
    """Return a file for ``\\input`` with a floating table. A wide one spans both columns of a page.

    Args:
        table: the table.
        name: it gets the label ``tab:<name>``.
        notes: what an author should know; they become comments.
    """
    comments = [r"Needs \usepackage{booktabs,graphicx}.", *notes]
    head = "\n".join(f"% {' '.join(comment.split())}" for comment in comments)
    return "\n".join([head, "", *_float(table, name), ""])


def _float(table: Table, name: str) -> Iterator[str]:
    label = re.sub(r"[^A-Za-z0-9.:=+_]+", "-", name)
    environment = "table*" if _letters_across(table) > _LETTERS_OF_A_COLUMN else "table"
    yield rf"\begin{{{environment}}}[t]"
    yield r"\centering\small\setlength{\tabcolsep}{4pt}"
    yield rf"\caption{{{escaped(table.caption)}}}"
    yield rf"\label{{tab:{label}}}\smallskip"
    yield r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{% shrinks it if it is too wide"
    yield rf"\begin{{tabular}}{{{'l' * len(table.label_columns)}{'c' * len(table.columns)}}}"
    yield r"\toprule"
    for level in range(len(table.groups)):
        yield from _shared_headings(table, level)
    yield _line([escaped(heading) for heading in (*table.label_columns, *table.columns)])
    yield r"\midrule"
    for row in table.rows:
        yield from _lines_of(row)
    if table.baselines:
        yield r"\midrule"
    for row in table.baselines:
        yield from _lines_of(row)
    yield r"\bottomrule"
    yield r"\end{tabular}}"
    yield rf"\end{{{environment}}}"


def _letters_across(table: Table) -> int:
    """Estimate the width of a table in letters."""
    lines = [[*table.label_columns, *table.columns]]
    for row in table.rows:
        figures = [
            max(entry.value + entry.deviation, "".join(entry.interval or ()), key=len)
            for entry in row.entries
        ]
        lines.append([*row.labels, *figures])
    return sum(max(map(len, column)) + 2 for column in zip(*lines, strict=True))


def _shared_headings(table: Table, level: int) -> Iterator[str]:
    """Yield a line of headings that each span some columns, and the rules below them."""
    cells = [""] * len(table.label_columns)
    rules = []
    first = len(cells) + 1
    for headings, columns in groupby(zip(*table.groups[: level + 1], strict=True)):
        count = len(list(columns))
        cells.append(rf"\multicolumn{{{count}}}{{c}}{{{escaped(headings[-1])}}}")
        rules.append(rf"\cmidrule(lr){{{first}-{first + count - 1}}}")
        first += count
    yield _line(cells)
    yield "".join(rules)


def _lines_of(row: Row) -> Iterator[str]:
    """Yield a row, and its intervals below it: beside the figures, five views would not fit on a page."""
    if row.begins_block:
        yield r"\addlinespace"
    cells = [*map(escaped, row.labels), *map(_figure, row.entries)]
    yield _line([*map(_small, cells)] if row.is_minor else cells)
    if any(entry.interval for entry in row.entries):
        yield _line([*[""] * len(row.labels), *map(_interval, row.entries)])


def _figure(entry: Entry) -> str:
    if entry == ABSENT:
        return "--"
    star = r"\rlap{$^*$}" if entry.is_clear else ""
    deviation = r"\," + _small(rf"$\pm{entry.deviation}$") if entry.deviation else ""
    value = f"${entry.value}$" if entry.value.startswith(("+", "-")) else escaped(entry.value)
    if entry.is_best:
        value = rf"\textbf{{{value}}}"
    return f"{value}{star}{deviation}"


def _interval(entry: Entry) -> str:
    return _small(f"$[{entry.interval[0]}, {entry.interval[1]}]$") if entry.interval else ""


def _small(latex: str) -> str:
    return rf"{{\scriptsize{{}}{latex}}}" if latex else ""


def _line(cells: Sequence[str]) -> str:
    return " & ".join(cells) + r" \\"
