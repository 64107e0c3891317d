"""Adds up the bytes of a working folder by their purpose."""

import os
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from cocon.workflow.records.store import FOLDER

#: The parts of a data set's results, by the name of a folder on their path. The first that fits counts.
PARTS = {
    ".state": "states",
    "shards": "shards",
    "pretrain": "encoders",
    "features": "features",
    "evaluation": "evaluation",
}
OTHER = "other"


def datasets_in(results: Path) -> list[Path]:
    """Return the folders of the data sets in a folder of results, and in its subfolders such as miniature."""
    records = (folder for depth in ("", "*/", "*/*/") for folder in results.glob(f"{depth}{FOLDER}"))
    folders = sorted(folder.parent for folder in records)
    # The paper's table has its record beside the data sets.
    return [folder for folder in folders if not any(folder in other.parents for other in folders)]


def bytes_by_part(dataset: Path) -> Counter[str]:
    """Return the bytes of a data set's results, by the values of :data:`PARTS` and :data:`OTHER`."""
    sizes: Counter[str] = Counter()
    for file, size in _sizes(files_below(dataset)):
        folders = file.relative_to(dataset).parts[:-1]
        is_record = folders[:1] == (FOLDER,) or "logs" in folders or "benchmarks" in folders
        parts = [part for folder, part in PARTS.items() if folder in folders and not is_record]
        sizes[parts[0] if parts else OTHER] += size
    return sizes


def bytes_of(files: Iterable[Path]) -> int:
    """Return the bytes that some files take. Several names of one file count once."""
    return sum(size for _, size in _sizes(files))


def files_below(folder: Path) -> Iterator[Path]:
    """Yield the files below a folder, without following links to other folders."""
    for parent, _, names in os.walk(folder):
        yield from (Path(parent, name) for name in names)


def _sizes(files: Iterable[Path]) -> Iterator[tuple[Path, int]]:
    seen = set()
    for file in files:
        with suppress(OSError):  # a running job has just renamed it
            state = file.lstat()
            if (state.st_dev, state.st_ino) not in seen:
                seen.add((state.st_dev, state.st_ino))
                yield file, state.st_size
