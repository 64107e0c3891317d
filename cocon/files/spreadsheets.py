"""Keeps spreadsheets from running or garbling the text of a CSV file."""

import codecs
import csv
import re
from pathlib import Path

from cocon.files.atomic import atomic_path, atomic_text

#: Matches text that a spreadsheet takes for a formula, also behind apostrophes, but no negative number.
_FORMULA = re.compile(r"'*(?:[=+@\t\r]|-(?![\d.]+$))")


def spreadsheet_cell(text: str) -> str:
    """Escape a text that spreadsheets would run as a formula, by putting an apostrophe in front."""
    # Genotypes are harmless as formulas, and R would show the apostrophe.
    is_genotype = text in ("+/+", "+/-", "-/+", "-/-")
    return f"'{text}" if _FORMULA.match(text) and not is_genotype else text


def from_spreadsheet_cell(cell: str) -> str:
    """Undo the escaping of :func:`spreadsheet_cell`."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell


def prepare_for_spreadsheets(path: Path) -> None:
    """Rewrite a CSV file in place so that spreadsheets show its text unchanged.

    Cells that look like formulas are escaped, and the encoding is marked as by :func:`add_byte_order_mark`.
    """
    with path.open(newline="", encoding="utf-8", errors="surrogateescape") as handle:
        rows = [list(map(spreadsheet_cell, row)) for row in csv.reader(handle)]
    with atomic_text(path) as handle:
        csv.writer(handle).writerows(rows)
    add_byte_order_mark(path)


def add_byte_order_mark(path: Path) -> None:
    """Mark a file as UTF-8 if it has characters outside ASCII; Excel would assume another encoding."""
    content = path.read_bytes()
    if not content.isascii():
        with atomic_path(path) as temporary:
            temporary.write_bytes(codecs.BOM_UTF8 + content)
