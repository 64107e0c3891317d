"""Reads lists of videos that have no header, such as ``clip.mp4 0``."""

import re
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from string import digits, whitespace

from cocon.errors import DatasetError
from cocon.text.decoding import read_lines, read_text
from cocon.text.dialects import Rows

#: Split lists are separated by spaces, but a spreadsheet saves them with other separators and quotes.
_LIST_DELIMITERS = whitespace + ',;"'
#: Lines of lists without a header: ``clip.mp4 0``, or a folder of frames, perhaps their number, and a class.
_FILE_AND_LABEL = re.compile(r"(.+?\.[A-Za-z]\w{1,3}) +([^\s,;|.][^\t,;|.]*)")
_FILE_AND_LABELS = re.compile(r"([^\t,;|]+?\.[A-Za-z]\w{1,3}) +([^\s,;|.][^\t.]*)")
#: IsoGD's lists have a colour video, a depth video and a class.
_TWO_FILES_AND_LABEL = re.compile(r"([^\s,;|]+\.[A-Za-z]\w{1,3}) +([^\s,;|]+\.[A-Za-z]\w{1,3}) +(\w+)")
_FOLDER_AND_LABEL = re.compile(r"([^\s,;|]+)(?: +\d+)? +(\d+(?: +\d+)*)")


def read_list(path: Path) -> Iterator[tuple[int, str, str]]:
    """Yield each entry of an official split list: line number, video name, and trailing digits if any.

    Raises:
        DatasetError: the file is in another encoding, or no text.
    """
    for line, text in enumerate(read_text(path).splitlines(), start=1):
        entry = text.strip(_LIST_DELIMITERS)
        name = entry.rstrip(digits)
        if not name.endswith(tuple(_LIST_DELIMITERS)):  # the digits belong to the name
            name = entry
        if entry:
            yield line, name.rstrip(_LIST_DELIMITERS).replace("\\", "/"), entry[len(name) :]


def is_list(path: Path) -> bool:
    """Return whether a text begins as the lists of SlowFast, V-JEPA and MMAction2, which have no header."""
    lines = list(islice(filter(None, map(str.strip, read_lines(path))), 2))
    return bool(lines) and all(map(_list_entry, lines))


def list_rows(path: Path) -> Rows:
    """Yield the video and the label in each line of such a list."""
    width = 0
    for line, text in enumerate(map(str.strip, read_lines(path)), start=1):
        entry = _list_entry(text)
        if entry and width in (0, len(entry.groups())):
            width = len(entry.groups())
            yield line, list(entry.groups())
        elif text:
            raise DatasetError(
                f"{path}, line {line}: '{text[:100]}' is not a video, a space and a label",
                "write it like the first line",
            )


def _list_entry(text: str) -> re.Match[str] | None:
    patterns = _TWO_FILES_AND_LABEL, _FILE_AND_LABEL, _FILE_AND_LABELS, _FOLDER_AND_LABEL
    return next(filter(None, (pattern.fullmatch(text) for pattern in patterns)), None)
