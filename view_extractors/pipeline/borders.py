"""Shares the check of a long recording's borders among the jobs that extract its ranges.

The check decodes the whole file. Repeated for each shard, it would take time by the square of the length.
"""

import contextlib
from pathlib import Path

from cocon.errors import CoConError
from cocon.files import assets, file_lock, fingerprint, read_json, write_json
from cocon.shards.format import FileState
from cocon.versions import __version__
from cocon.video import Footage, Region, duration
from cocon.video.borders import without_borders
from cocon.video.reading import current_reading

#: The result is kept in the cache for a video of more seconds.
_LONG_SECONDS = 120


def without_empty_borders(path: Path) -> Path:
    """Return :func:`~cocon.video.borders.without_borders`, for a long video through the cache."""
    if without_borders(path, check_all=False) == path:
        return path
    with contextlib.suppress(CoConError, OSError, ValueError, TypeError):  # a read-only or damaged cache
        if duration(path) > _LONG_SECONDS:
            return Footage.of(path)._replace(region=_cached_picture(path)).path
    return without_borders(path)


def _cached_picture(path: Path) -> Region | None:
    """Return the region between the borders. One process checks them, and the others wait for it."""
    states = [[FileState.on_disk(file), file.stat().st_ctime_ns] for file in Footage.of(path).files]
    key = fingerprint([__version__, path.absolute(), states, current_reading().parameters()])
    file = assets.cache_folder() / "borders" / f"{key}.json"
    with file_lock(file.with_suffix(".lock")):
        if not file.is_file():
            write_json(file, Footage.of(without_borders(path)).region)
        picture = read_json(file)
    return Region(*picture) if picture else None
