"""Guards against a full disk, a read-only home folder, and the deletion of an emptied bucket."""

import logging
import os
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cocon.errors import OutputError
from cocon.files import check_folder, no_room

log = logging.getLogger(__name__)

_TEXT = """Shards of CoCon: one folder per dataset.

Do not delete this file. Before Snakemake writes an object again it deletes it,
and with the last object it deletes the bucket, together with its policies.
"""


def keep_bucket(storage: Callable[[str], Any], folder: str) -> None:
    """Write a small object beside the shards, unless it is there.

    Args:
        storage: the Snakefile's ``storage`` function.
        folder: where all shards lie, such as ``s3://bucket/folder``.
    """
    marker = storage(f"{folder}/README.txt").flags["storage_object"]
    try:
        if marker.exists():
            return
        path = marker.local_path()
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(_TEXT)
        marker.store_object()
        path.unlink()
    except Exception as error:  # a user who may not write cannot delete the bucket either
        log.debug("%s is not written: %s", marker.query, error)


def why_no_room(folder: Path) -> str:
    """Return an error message if the disk or the quota of a folder is full, and "" otherwise.

    Jobs cannot say so themselves: their logs are on the same disk.
    """
    try:
        with tempfile.TemporaryFile(dir=folder) as file:
            file.write(bytes(1 << 16))
            file.flush()
            os.fsync(file.fileno())
    except OSError as error:
        if number := no_room(error):
            return (
                f"nothing can be written to {folder.resolve()}: {os.strerror(number)}\n"
                "  hint: make room there and run the same command again; what is finished is kept"
            )
    return ""


def keep_cache_in_reach() -> None:
    """Move the cache into the working folder if there can be none in the home folder.

    Snakemake would end with a traceback.
    """
    try:
        check_folder(Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache").expanduser())
    except OutputError:
        os.environ["XDG_CACHE_HOME"] = str(Path(".snakemake/cache").absolute())
