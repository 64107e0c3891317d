"""Copies the shards of a training to the disk of its node, and removes the copy afterwards."""

import logging
import os
import shutil
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from cocon.files import leftovers
from cocon.files.locks import file_lock
from cocon.registry.views import shards_of

log = logging.getLogger(__name__)

#: The share of the disk's free space that a copy may take. Other jobs of the node need some too.
_MOST = 0.9


@contextmanager
def staged(shards: Path, views: Iterable[str], disk: str) -> Iterator[Path]:
    """Yield a copy of some views of the folder ``shards``, or that folder if there can be no copy.

    ``disk`` is the folder for the copy, and may name variables of the environment; "" asks for none. The
    processes of one training on a node share their copy.
    """
    if not disk:
        yield shards
        return
    owner = os.getppid() if "LOCAL_RANK" in os.environ else os.getpid()
    folder = Path(os.path.expandvars(disk), f"{leftovers.scratch_prefix('shards', owner)}copy")
    leftovers.clear_scratch(folder.parent)
    try:
        yield _copy(shards, set(map(shards_of, views)), folder)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _copy(shards: Path, views: Iterable[str], folder: Path) -> Path:
    files = [file for view in views for file in (shards / view).glob("[!.]*.h5")]
    partial = folder / "partial"
    whole = folder / "shards"
    try:
        folder.mkdir(mode=0o700, exist_ok=True)
        with file_lock(folder / "lock"):
            if whole.exists():
                return whole
            if sum(file.stat().st_size for file in files) > _MOST * shutil.disk_usage(folder).free:
                raise OSError("they do not fit")
            for file in files:
                (partial / file.parent.name).mkdir(parents=True, exist_ok=True)
                shutil.copyfile(file, partial / file.parent.name / file.name)
            for other in (path for path in shards.iterdir() if not (partial / path.name).exists()):
                (partial / other.name).symlink_to(other.absolute())  # the crops may follow the poses
            partial.rename(whole)
    except OSError as error:
        shutil.rmtree(partial, ignore_errors=True)
        log.warning("the shards are not copied to %s: %s", folder.parent, error.strerror or error)
        return shards
    log.info("the shards of %s are read from a copy in %s", shards, whole)
    return whole
