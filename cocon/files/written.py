"""Remembers the files that we wrote, so that a person's later corrections are never overwritten.

A hidden file in their folder has a line for each: the sha256 of its content, and a fingerprint of its name.
"""

import contextlib
import logging
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from itertools import count
from pathlib import Path

from cocon.errors import OutputError
from cocon.files import atomic_path, fingerprint, sha256_of
from cocon.files.atomic import GUARD

log = logging.getLogger(__name__)

RECORD = ".cocon_written"


def is_unchanged(path: Path) -> bool:
    """Return whether a file is exactly as we wrote it."""
    record = noted_beside(path)
    return bool(record) and sha256_of(path) in record


def refuse_corrected(path: Path) -> None:
    """Raise OutputError if we wrote a file of this name, and it has been changed."""
    if _is_somebodys(path) and fingerprint(path.name) in noted_beside(path):
        raise OutputError(
            f"{path} has been changed since it was written, and is not overwritten",
            "give the output another name, or move this file away",
        )


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[None]:
    """Guard a block that writes a file. An existing file that is not ours is kept as ``a.old.csv``."""
    copy = _copied(path) if _is_somebodys(path) else None
    try:
        yield
    finally:
        if copy and sha256_of(copy) == sha256_of(path):
            copy.unlink()
        elif copy:
            log.warning("%s may have been edited by hand: it is kept as %s", path, copy.name)
    with contextlib.suppress(OSError):  # without its line, the file only gets a copy the next time
        line = f"{sha256_of(path)} {fingerprint(path.name)}\n"
        with path.with_name(RECORD).open("a", encoding="ascii") as record:
            record.write(line)  # lines of parallel runs do not mix


@contextlib.contextmanager
def replacing_in(folders: Iterable[Path]) -> Iterator[None]:
    """Apply :func:`replacing` to each visible file that the block writes directly into these folders."""
    guarded = {Path(os.path.realpath(folder)) for folder in folders}

    def guard(path: Path) -> contextlib.AbstractContextManager[None]:
        is_guarded = path.parent in guarded and not path.name.startswith(".")
        return replacing(path) if is_guarded else contextlib.nullcontext()

    with _guarded_by(guard):
        yield


@contextlib.contextmanager
def _guarded_by(guard: Callable[[Path], contextlib.AbstractContextManager[object]]) -> Iterator[None]:
    token = GUARD.set(guard)
    try:
        yield
    finally:
        GUARD.reset(token)


def set_aside(path: Path, beside: Path | None = None) -> None:
    """Rename somebody's file, whose name we need, to ``a.old.csv``; or to such a name ``beside`` another."""
    taken = beside or path
    kept = path.rename(old_name(taken))
    log.warning("%s is written anew; what had that name is kept as %s", taken, kept.name)


def _is_somebodys(path: Path) -> bool:
    """Return whether a file has content that we did not write."""
    return path.is_file() and path.stat().st_size > 0 and not is_unchanged(path)


def noted_beside(path: Path) -> list[str]:
    """Return all hashes and fingerprints that are noted in the folder of a file."""
    with contextlib.suppress(OSError):
        return path.with_name(RECORD).read_text(encoding="ascii", errors="replace").split()
    return []


def old_name(path: Path) -> Path:
    """Return the first free name such as ``a.old.csv`` or ``a.old2.csv``."""
    names = (path.with_stem(f"{path.stem}.old{number if number > 1 else ''}") for number in count(1))
    return next(name for name in names if not os.path.lexists(name))


def _copied(path: Path) -> Path:
    """Copy a file to its :func:`old_name`, and return that."""
    copy = old_name(path)
    with _guarded_by(contextlib.nullcontext), atomic_path(copy) as temporary:  # the copy is not ours
        shutil.copyfile(path, temporary)
    return copy
