"""Tells our files from a user's in a folder that a command replaces, such as a model or an export.

Such a folder has a hidden list of what we wrote there. Nothing else in it is ever deleted, except that the
files of a file manager go with a folder that is otherwise empty.

A user's files stay even with ``--delete-all-output``. If a new file needs the name of one of them, or the
card was edited, that file is kept under a name such as ``README.old.md``. Any other file of ours that was
overwritten counts as damaged, and is replaced. A folder with a read-only or mounted subfolder cannot be
replaced.
"""

import contextlib
import logging
import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from cocon.errors import OutputError
from cocon.files import read_json, sha256_of, write_json
from cocon.files.file_managers import entries_of, is_of_file_manager
from cocon.files.migrations import bundled_networks, described_files
from cocon.files.written import set_aside

log = logging.getLogger(__name__)

#: Maps each file's path within the folder to its sha256 if people may edit it, and otherwise to "".
LIST = ".cocon_files.json"
#: Snakemake puts this into a folder that a job has made.
TIMESTAMP = ".snakemake_timestamp"
#: People add to a card. A change of any other file of ours is damage, which a new folder repairs.
_EDITABLE = ".md"


def write_list(folder: Path) -> None:
    """List all files of a new folder as ours."""
    listed = {}
    for path in sorted(filter(Path.is_file, folder.rglob("*"))):
        listed[path.relative_to(folder).as_posix()] = sha256_of(path) if path.suffix == _EDITABLE else ""
    write_json(folder / LIST, listed)


def ensure_list(folder: Path) -> None:
    """List what we wrote into a folder, so that this is still known once its description is deleted."""
    written = written_names(folder)
    if written != _listed(folder):
        write_json(folder / LIST, written)


def written_names(folder: Path) -> dict[str, str]:
    """Return what we wrote into a folder, in the form of :data:`LIST`. The files may be gone."""
    listed = _listed(folder)
    if listed is None:
        listed = dict.fromkeys(bundled_networks(folder), "")
    return dict.fromkeys(described_files(folder), "") | listed


def _listed(folder: Path) -> dict[str, str] | None:
    """Return the content of a folder's list, or None if that is missing or damaged."""
    try:
        return dict(read_json(folder / LIST))
    except (OSError, ValueError, TypeError):
        return None


def own_files(folder: Path) -> list[Path]:
    """Return the files of a folder that may be deleted. Links are not followed."""
    written = written_names(folder) | {LIST: "", TIMESTAMP: ""}
    folders = {parent for name in written for parent in (folder / name).parents}

    def own_files_in(parent: Path) -> Iterator[Path]:
        for path in sorted(parent.iterdir()):
            name = path.relative_to(folder).as_posix()
            if _is_real_folder(path) and path in folders:
                yield from own_files_in(path)
            elif name in written and not path.is_dir() and not _is_edited(path, written[name]):
                yield path

    return list(own_files_in(folder))


def foreign_entries(folder: Path) -> list[Path]:
    """Return all else in a folder. A subfolder without any file of ours is one entry."""
    our_files = set(own_files(folder))
    folders = {parent for path in our_files for parent in path.parents if parent.is_relative_to(folder)}
    entries = {path for parent in {folder, *folders} for path in parent.iterdir()}
    return sorted(entries - our_files - folders)


def remove_own_files(folder: Path) -> None:
    """Delete our files, and the folder with its list unless something else is in it."""
    with contextlib.suppress(OSError, OutputError):  # a full disk must not keep us from freeing it
        ensure_list(folder)
    files = [path for path in own_files(folder) if path != folder / LIST]
    for path in files:
        path.unlink()
    _remove_empty_parents(files, folder)
    if set(entries_of(folder)) <= {folder / LIST}:
        (folder / LIST).unlink(missing_ok=True)
        _remove_if_empty(folder)


def hand_over(former: Path, successor: Path) -> None:
    """Move all that is not ours from a replaced folder into its successor, and delete the rest.

    It only renames, so it needs no room, and a second call finishes one that was stopped.
    """
    # An entry whose name is taken comes last, or its new name could be that of another entry.
    names = [path.relative_to(former) for path in foreign_entries(former)]
    for name in sorted(names, key=lambda name: os.path.lexists(successor / name)):
        path = former / name
        try:
            _move(path, successor, name)
        except OSError as error:
            log.warning("%s cannot be moved back into %s: %s", path, successor, error.strerror)
    remove_own_files(former)


def _move(source: Path, folder: Path, name: Path) -> None:
    """Move an entry to its name in a folder. If a file has taken that name, the entry gets another."""
    target = folder / name
    if _is_real_folder(source) and _is_real_folder(target):
        for path in list(source.iterdir()):
            _move(path, folder, name / path.name)
        source.rmdir()
    elif is_of_file_manager(name.name) and source.is_file() and target.is_file():
        source.replace(target)
    elif os.path.lexists(target):
        set_aside(source, beside=target)
    else:
        target.parent.mkdir(parents=True, exist_ok=True)
        source.rename(target)


def _remove_empty_parents(files: Iterable[Path], folder: Path) -> None:
    parents = {parent for path in files for parent in path.parents if folder in parent.parents}
    for parent in sorted(parents, reverse=True):
        with contextlib.suppress(OSError):
            _remove_if_empty(parent)


def _remove_if_empty(folder: Path) -> None:
    if not entries_of(folder):
        for path in list(folder.iterdir()):
            path.unlink()
        folder.rmdir()


def _is_real_folder(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def _is_edited(path: Path, sha256: str) -> bool:
    return bool(sha256) and path.is_file() and path.stat().st_size > 0 and sha256_of(path) != sha256
