"""Gives a command its inputs as one folder, even if they lie in several."""

import contextlib
import os
from collections.abc import Iterable
from pathlib import Path

from cocon.errors import OutputError
from cocon.files import fingerprint
from cocon.files.assets import cache_folder

_LINKS = Path(".snakemake/joined_inputs")


def common_folder(paths: Iterable[str]) -> str:
    """Return a folder that has each of these files or folders under its own name.

    Usually that is their parent. A variant of a sweep may share some views with another data set and have
    its own of the rest; then a folder of symbolic links is made, outside the results. If the
    project's drive has no links, it lies in the cache.

    Raises:
        OutputError: neither place takes links.
    """
    paths = sorted(set(map(str, paths)))
    parents = {os.path.dirname(path) for path in paths}
    if len(parents) == 1:
        return parents.pop()
    targets = [os.path.abspath(path) for path in paths]
    with contextlib.suppress(OSError):
        return _link_into(_LINKS, targets)
    try:
        return _link_into(cache_folder() / _LINKS.name, targets)
    except OSError as error:
        raise OutputError(
            f"a sweep needs symbolic links, and none can be made here or in the cache: {error.strerror}",
            "set COCON_CACHE to a folder on a drive that has links",
        ) from error


def _link_into(parent: Path, targets: list[str]) -> str:
    folder = parent / fingerprint(targets)
    folder.mkdir(parents=True, exist_ok=True)
    for target in targets:
        with contextlib.suppress(FileExistsError):
            (folder / os.path.basename(target)).symlink_to(target)
    return str(folder)
