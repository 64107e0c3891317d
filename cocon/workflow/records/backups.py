"""Keeps the results of a finished training until their replacement is complete.

Before a job starts, its outputs get hard links in ``<results>/<data set>/.replaced/``, which take no space.
At the end of the run, or at the start of the next one if it was killed, they are put back unless the job has
finished.
"""

import logging
import os
import shutil
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from cocon.files import fingerprint, ownership, write_json
from cocon.files.folders import replaced_folder
from cocon.system import copy_file, ignore_unsupported
from cocon.workflow.jobs import Job
from cocon.workflow.records.store import Records, read, without_contents, write_record

log = logging.getLogger(__name__)

_FOLDER = ".replaced"
#: describes a backup; it is written last and deleted first, so a backup without it is incomplete
_INDEX = "backup.json"


def back_up(records: Records, job: Job, outputs: Sequence[Path]) -> None:
    """Back up the outputs of a job that is about to run again, if it has finished before.

    Its files and folders, the ``outputs``, must have different names.
    """
    result = job.results[0]
    record = read(records.path(result))
    existing = [path for path in outputs if path.exists()]
    if not record or not existing:
        return
    backup = _folder_of(records, job)
    _remove(backup)
    backup.mkdir(parents=True)
    for path in existing:
        duplicate = _duplicate_own_files if _is_own_folder(path) else _duplicate
        duplicate(path, backup / path.name)
    names = [os.path.relpath(path, records.root) for path in existing]
    write_json(backup / _INDEX, {"result": result, "record": record, "outputs": names})


def exists(records: Records, job: Job) -> bool:
    """Return whether a job has a complete backup."""
    return (_folder_of(records, job) / _INDEX).exists()


def are_left(records: Records, dataset: str) -> bool:
    """Return whether a data set has backups that no run has settled yet."""
    return (records.root / dataset / _FOLDER).exists()


def _folder_of(records: Records, job: Job) -> Path:
    return records.root / job.dataset / _FOLDER / fingerprint(job.results[0])


def settle(records: Records, dataset: str, in_progress: Collection[Path] = ()) -> list[Path]:
    """Put back the outputs that were not replaced, and return them. Only backups ``in_progress`` stay."""
    folder = records.root / dataset / _FOLDER
    restored = []
    for backup in sorted(folder.glob("*/")):
        if any(records.root / name in in_progress for name in read(backup / _INDEX).get("outputs", ())):
            continue
        try:
            restored += _restore_unless_replaced(records, backup)
            _remove(backup / _INDEX)
            _remove(backup)
        except OSError as error:
            log.warning(f"previous results are kept in {backup} until the next run: {error.strerror}")
    with suppress(OSError):
        folder.rmdir()
    return restored


def _restore_unless_replaced(records: Records, backup: Path) -> list[Path]:
    index = read(backup / _INDEX)
    if not index:
        return []
    outputs = [records.root / name for name in index["outputs"]]
    record_path = records.path(index["result"])
    if all(path.exists() for path in outputs):
        # A job writes its record last.
        was_replaced = without_contents(read(record_path)) not in ({}, without_contents(index["record"]))
        never_started = all(path.stat().st_mtime == (backup / path.name).stat().st_mtime for path in outputs)
        if was_replaced or never_started:
            return []
    write_record(record_path, index["record"])
    for path in outputs:
        _restore(backup / path.name, path)
    return outputs


def _restore(saved: Path, path: Path) -> None:
    """Put back a file or a folder, which gets its name only once it is whole."""
    if _is_own_folder(saved) or _is_own_folder(path):
        with replaced_folder(path) as folder:
            _duplicate_own_files(saved, folder)
        return
    partial = path.with_name(f".{path.name}.restoring")
    _remove(partial)
    path.parent.mkdir(parents=True, exist_ok=True)
    _duplicate(saved, partial)
    if path.is_dir():
        _remove(path)
    partial.replace(path)
    _remove(partial)  # a rename does nothing if both names are links to one file


def _is_own_folder(path: Path) -> bool:
    """Return whether we know which files of an output are ours. A user's own rule does not say."""
    return (path / ownership.LIST).exists() or bool(ownership.written_names(path))


def _duplicate_own_files(source: Path, target: Path) -> None:
    target.mkdir(exist_ok=True)
    for path in ownership.own_files(source):
        duplicate = target / path.relative_to(source)
        duplicate.parent.mkdir(parents=True, exist_ok=True)
        _duplicate(path, duplicate)
    with ignore_unsupported():
        shutil.copystat(source, target)


def _duplicate(source: Path | str, target: Path | str) -> None:
    """Link a file or the files of a folder; where the file system cannot, copy them with their times."""
    if os.path.isdir(source):
        os.makedirs(target)
        for name in os.listdir(source):
            _duplicate(Path(source, name), Path(target, name))
        with ignore_unsupported():
            shutil.copystat(source, target)
        return
    try:
        os.link(source, target)
    except OSError:
        copy_file(source, target)


def _remove(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
