"""Limits on the size of a file, whose numbers are all held in memory."""

import math
from pathlib import Path

from cocon.errors import DatasetError

MOST_BYTES = 1_000_000_000
#: A workbook is compressed, and openpyxl makes an object of every cell.
MOST_BYTES_OF_WORKBOOK = 50_000_000
MOST_NUMBERS = 200_000_000

_HINT = "split the recording, or export fewer points or channels"


def check_bytes(path: Path) -> None:
    """Raise a DatasetError if the file is too large."""
    most = MOST_BYTES_OF_WORKBOOK if path.suffix.lower() == ".xlsx" else MOST_BYTES
    if (size := path.stat().st_size) > most:
        raise DatasetError(
            f"{path} has {math.ceil(size / 1e6):,} MB, and at most {most / 1e6:,.0f} MB are read",
            _HINT if most == MOST_BYTES else "save it as CSV",
        )


def check_shape(path: Path, *shape: int) -> None:
    """Raise a DatasetError if an array of this shape is too large; a small file can declare one."""
    if math.prod(shape) > MOST_NUMBERS:
        sizes = " × ".join(f"{size:,}" for size in shape if size > 1)
        raise DatasetError(f"{path} has {sizes} numbers, and at most {MOST_NUMBERS:,} are read", _HINT)
