"""Turns the bytes of a user's file into text.

No code page is guessed, since a wrong one would change labels unnoticed. Bytes that are not Unicode are
kept (surrogateescape), and each caller decides whether they are a file name, a remark or an error.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path

from cocon.errors import CoConError, DatasetError

_UNDECODED_BYTE = re.compile("[\udc80-\udcff]")
_FIRST_BYTES = 4096
_OLD_EXCEL = b"\xd0\xcf\x11\xe0"


def first_bytes(path: Path) -> bytes:
    """Return as much of a file as tells its kind."""
    with path.open("rb") as file:
        return file.read(_FIRST_BYTES)


def encoding_of(path: Path, start: bytes, error: type[CoConError] = DatasetError) -> str:
    """Return the codec of a file, given its :func:`first_bytes`. What is no UTF-16 or UTF-32 is UTF-8.

    Raises:
        CoConError: the file is not text. ``error`` is the class that is raised.
    """
    if start.startswith(_OLD_EXCEL):
        raise error(
            f"{path} is an Excel workbook in the old format, or has a password", "save it as CSV in UTF-8"
        )
    encoding = json.detect_encoding(start)  # it serves any text, with or without a byte order mark
    if encoding.endswith(("-le", "-be")) and start.count(0) <= len(start) // 16:
        return "utf-8"  # a serial logger may begin with a stray zero
    text = start.decode(encoding, "ignore")
    if text.count("\0") > len(text) // 8:  # some programs pad their cells with a few
        raise error(f"{path} is not a text file", "save it as text in UTF-8")
    return encoding


def read_text(path: Path, error: type[CoConError] = DatasetError) -> str:
    """Read a text file in UTF-8, UTF-16 or UTF-32, without its byte order mark.

    Raises:
        CoConError: the file has another encoding, or is not text. ``error`` is the class that is raised.
    """
    content = path.read_bytes()
    try:
        return content.decode(encoding_of(path, content[:_FIRST_BYTES], error))
    except UnicodeDecodeError as fault:
        line = content.count(b"\n", 0, fault.start) + 1
        raise error(f"{path}, line {line}: a character is not in UTF-8", "save it as UTF-8") from None


def read_lines(path: Path) -> Iterator[str]:
    """Yield the lines of a text file, which may also be in Latin-1, without their line breaks.

    Raises:
        DatasetError: the file is no text.
    """
    encoding = encoding_of(path, first_bytes(path))
    errors = "surrogateescape" if encoding.startswith("utf-8") else "replace"
    with path.open(encoding=encoding, errors=errors) as file:
        for line in file:
            yield from_latin_1(line.removesuffix("\n"))


def from_latin_1(text: str) -> str:
    """Decode as Latin-1 the bytes that surrogateescape has left in a text."""
    return _decode_left_bytes(text, "latin-1")


def from_windows_1252(text: str) -> str:
    """Decode the bytes that surrogateescape has left in a text as Excel writes them in Western Europe."""
    return _decode_left_bytes(text, "cp1252")


def has_no_decoded_letters(text: str) -> bool:
    """Return whether a text has only ASCII, and bytes that surrogateescape has left in it."""
    return _UNDECODED_BYTE.sub("", text).isascii()


def _decode_left_bytes(text: str, encoding: str) -> str:
    if text.isascii():
        return text
    return _UNDECODED_BYTE.sub(
        lambda byte: byte[0].encode("ascii", "surrogateescape").decode(encoding, "surrogateescape"), text
    )
