"""Holds the lines of a large text file in blocks, of which only one is in memory."""

import re
from array import array
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import IO

_LINES_PER_BLOCK = 1024
#: A quoted cell may run over this many further lines. Beyond them, the quotation mark is a stray one.
_LONGEST_CELL = 20
_OPEN_CELL = re.compile(r'(?:^|[,;\t|]) *"(?:[^"]|"")*+$')


class Lines:
    """The lines of a table that are not blank. A row with line breaks in a quoted cell is one line.

    Args:
        lines: all lines of the file, without their line breaks.
        storage: an empty temporary file, which has to stay open while the lines are used.

    Attributes:
        numbers: the number that each line has in the file, from 1.
    """

    def __init__(self, lines: Iterable[str], storage: IO[bytes]) -> None:
        self.numbers = array("i")
        self._storage = storage
        self._offsets = [0]
        self._loaded: dict[int, list[str]] = {}
        rows = _whole_rows(enumerate(lines, start=1))
        while block := list(islice(rows, _LINES_PER_BLOCK)):
            numbers, texts = zip(*block, strict=True)
            self.numbers.extend(numbers)
            storage.write("\n".join(texts).encode())
            self._offsets.append(storage.tell())

    def __len__(self) -> int:
        return len(self.numbers)

    def __getitem__(self, index: int) -> str:
        block, position = divmod(index, _LINES_PER_BLOCK)
        return self._block(block)[position]

    def __iter__(self) -> Iterator[str]:
        for block in range(len(self._offsets) - 1):
            yield from self._block(block)

    def between(self, start: int, stop: int) -> list[str]:
        """Return the lines from the index ``start`` up to, but without, ``stop``."""
        stop = min(stop, len(self))
        lines: list[str] = []
        while (index := start + len(lines)) < stop:
            block, position = divmod(index, _LINES_PER_BLOCK)
            lines += self._block(block)[position : position + stop - index]
        return lines

    def _block(self, block: int) -> list[str]:
        if block not in self._loaded:
            self._storage.seek(self._offsets[block])
            content = self._storage.read(self._offsets[block + 1] - self._offsets[block])
            self._loaded = {block: content.decode().split("\n")}
        return self._loaded[block]


def _whole_rows(lines: Iterator[tuple[int, str]]) -> Iterator[tuple[int, str]]:
    """Yield the numbered lines that are not blank, joining those of one row."""
    for number, line in lines:
        rows = [(number, line)]
        if '"' in line and line.count('"') % 2 and _OPEN_CELL.search(line):
            for following in islice(lines, _LONGEST_CELL):
                rows.append(following)
                joined = " ".join(text for _, text in rows)
                if joined.count('"') % 2 == 0:
                    rows = [(number, joined)]
                    break
        for row_number, row in rows:
            if text := row.strip(" \0\x1a"):
                yield row_number, text
