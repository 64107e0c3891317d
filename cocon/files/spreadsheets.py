"""Keeps spreadsheets from running or garbling the text of a CSV file."""

import codecs
import re
import shutil
from pathlib import Path

from cocon.files.atomic import atomic_path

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


def add_byte_order_mark(path: Path) -> None:
    """Mark a file as UTF-8 if it has characters outside ASCII; Excel would assume another encoding."""
    with path.open("rb") as file:
        if all(line.isascii() for line in file):
            return
    with atomic_path(path) as temporary, temporary.open("wb") as marked, path.open("rb") as file:
        marked.write(codecs.BOM_UTF8)
        shutil.copyfileobj(file, marked)
