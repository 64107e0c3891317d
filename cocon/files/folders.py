"""Finds existing folders, and replaces a whole one so that a reader gets its former files or the new ones."""

import contextlib
import functools
import glob
import logging
import os
import time
from collections.abc import Callable, Iterable, Iterator
from itertools import takewhile
from pathlib import Path, PurePath
from typing import TypeVar

from cocon import system
from cocon.errors import CoConError, OutputError
from cocon.files import full_disk_named, leftovers, ownership

log = logging.getLogger(__name__)

T = TypeVar("T")

#: how often a folder is read at most, if it is replaced each time
_READINGS = 20
#: how long a reader waits for a folder that is between its two renames
_PAUSES = 100
_PAUSE_SECONDS = 0.01


@contextlib.contextmanager
def replaced_folder(output: Path) -> Iterator[Path]:
    """Yield a temporary folder that replaces ``output`` once the block has finished without an error.

    Whatever we did not write into the former folder is moved into the new one; see
    :mod:`cocon.files.ownership`. If ``output`` is a link, its target is replaced.
    """
    final = Path(os.path.realpath(output))
    final.parent.mkdir(parents=True, exist_ok=True)
    leftovers.clear_beside(final)
    temporary = final.with_name(f".{final.name}.{os.getpid()}.tmp")
    try:
        with full_disk_named(output, temporary):
            temporary.mkdir()
            yield temporary
            for path in filter(Path.is_file, temporary.rglob("*")):
                system.sync_file(path)
            ownership.write_list(temporary)
            if final.is_dir():  # as a leftover, it must not be taken for a half-written folder
                ownership.ensure_list(final)
        system.sync_folder(temporary)
        is_working_folder = final.is_dir() and final.samefile(os.curdir)
        _put_in_place(temporary, final)
        if is_working_folder:
            os.chdir(final)
            log.warning("the working folder is replaced: type `cd .` to see its files")
        system.sync_folder(final.parent)
    finally:
        leftovers.clear_beside(final)


def check_foreign_folders(output: Path) -> None:
    """Raise OutputError if a folder has a user's subfolder that could not be moved into its successor."""
    for path in ownership.foreign_entries(output):
        if path.is_symlink() or not path.is_dir():
            continue
        if os.path.ismount(path) or not os.access(path, os.W_OK):
            raise OutputError(
                f"{output} cannot be replaced, since {path} in it is read-only or on another disk",
                "keep that folder elsewhere, or choose another output",
            )


def _put_in_place(new: Path, final: Path) -> None:
    """Rename a folder. One that had this name gets the name of a leftover."""
    if not os.path.lexists(final):
        new.rename(final)
    elif not system.exchange(new, final):
        final.rename(new.with_suffix(leftovers.REPLACED))
        new.rename(final)


def unmixed(read: Callable[[Path], T]) -> Callable[[Path], T]:
    """Decorate a function that reads a folder: it is called again if that was replaced meanwhile."""

    @functools.wraps(read)
    def read_until_unchanged(folder: Path) -> T:
        for _ in range(_READINGS - 1):
            identity = _identity(folder)
            try:
                content = read(folder)
            except (CoConError, OSError):
                if _identity(folder) == identity:
                    raise
            else:
                if _identity(folder) == identity:
                    return content
        return read(folder)

    return read_until_unchanged


def _identity(folder: Path) -> tuple[int, int] | None:
    """Return what tells a folder from its successor, or None if there is no such folder."""
    replaced = f".{glob.escape(folder.name)}.*{leftovers.REPLACED}"
    for _ in range(_PAUSES):
        is_being_replaced = not os.path.exists(folder) and any(folder.parent.glob(replaced))
        if not is_being_replaced:
            break
        time.sleep(_PAUSE_SECONDS)
    try:
        state = folder.stat()
    except OSError:
        return None
    return state.st_ino, state.st_ctime_ns  # the number of a deleted folder is given out again


def nearest_existing(path: Path) -> Path:
    """Return a path if it exists, and otherwise the nearest folder above it that does."""
    return next(ancestor for ancestor in (path, *path.parents) if ancestor.exists())


def shared_parts(paths: Iterable[PurePath]) -> list[str]:
    """Return the names with which all of some paths begin; none if they are on several drives."""
    levels = zip(*(path.parts for path in paths), strict=False)
    return [names[0] for names in takewhile(lambda names: len(set(names)) == 1, levels)]
