"""Terminal output: escaping of unsafe characters, aligned tables and readable durations."""

import contextlib
import re
import sys
from collections.abc import Iterator, Sequence
from typing import TextIO

#: Control characters, line separators, overrides of the writing direction, bytes that are not UTF-8.
_UNPRINTABLE = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
#: The name of standard output in errors.
STDOUT = "standard output"
_SHORT_ESCAPES = {"\t": r"\t", "\n": r"\n", "\r": r"\r"}


def printable(text: object, keep: str = "") -> str:
    r"""Escape every character that a terminal would not show as itself.

    Control characters become ``\x1b`` and the like, bytes of a file name that are not UTF-8 become ``\xff``.
    Everything else is unchanged, in any script.

    Args:
        text: for instance the name of a file.
        keep: characters that are not escaped, for instance the line ends of a table.
    """
    return _UNPRINTABLE.sub(lambda match: match[0] if match[0] in keep else _escaped(match[0]), str(text))


def say(text: object, file: TextIO | None = None) -> None:
    """Print a text with unsafe characters escaped, and flush. ``file`` defaults to standard output."""
    line = printable(text, keep="\n") + "\n"  # in one piece, or another thread could write before its end
    with _naming_stdout_in_errors():
        print(line, end="", file=sys.stdout if file is None else file, flush=True)


def aligned(rows: Sequence[Sequence[str]], left: int = 1) -> str:
    """Format rows as a table. The first ``left`` columns are aligned left, and the others right."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = []
    for row in rows:
        cells = []
        for column, cell in enumerate(row):
            alignment = "<" if column < left else ">"
            cells.append(f"{cell:{alignment}{widths[column]}}")
        lines.append("  ".join(cells).rstrip())
    return "\n".join(lines)


def flush() -> None:
    """Flush standard output. If that fails, the error names the stream."""
    with _naming_stdout_in_errors():
        if sys.stdout is not None:
            sys.stdout.flush()


@contextlib.contextmanager
def _naming_stdout_in_errors() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        error.filename = STDOUT
        raise


def _escaped(character: str) -> str:
    code = ord(character)
    if 0xDC80 <= code <= 0xDCFF:  # surrogateescape: a byte that is not UTF-8
        code -= 0xDC00
    return _SHORT_ESCAPES.get(character) or (f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}")


def duration(seconds: float) -> str:
    """Format a duration in at most two units, such as ``3 min 20 s``."""
    if seconds < 60:
        return f"{seconds:.1f} s" if seconds < 10 else f"{seconds:.0f} s"
    minutes = round(seconds / 60)
    if seconds < 3600:
        return f"{int(seconds // 60)} min {int(seconds % 60)} s"
    return f"{minutes // 60} h {minutes % 60} min" if minutes < 6000 else f"{minutes / 60:,.0f} h"


def roughly(seconds: float) -> str:
    """Format an estimated duration to about two digits, as 30 s, 12 min, 1.6 hours or 3 days."""
    if seconds < 90:
        return f"{max(10, round(seconds, -1)):.0f} s"
    if seconds < 5400:
        return f"{seconds / 60:.0f} min"
    if seconds < 36 * 3600:
        return f"{seconds / 3600:.2g} hours"
    days = float(f"{seconds / 86400:.2g}")
    return f"{days:,.0f} days"


def size_in_words(size: float) -> str:
    """Format an estimated number of bytes, as 80 MB, 2.1 GB or 380 GB."""
    if size < 1e8:
        return f"{size / 1e6:.0f} MB"
    return f"{size / 1e9:,.{1 if size < 1e10 else 0}f} GB"


def escaped_markdown(text: str) -> str:
    """Return :func:`printable` text, escaped so that Markdown shows it as it is."""
    return re.sub(r"([\\`*_\[\]<>|&#~$])", r"\\\1", printable(text))
