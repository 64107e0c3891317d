"""Reads the event annotations of a data set, with a cache for commands that need them several times."""

import contextlib
from collections.abc import Iterator

from cocon.config.schema import FolderDataset
from cocon.datasets.own.layout import laid_out
from cocon.timelines.annotations.read import Reading, read_annotations

#: One cache per open :func:`read_once` block, keyed by the settings and by ``untrimmed``.
_caches: list[dict[tuple[str, bool], Reading]] = []


@contextlib.contextmanager
def read_once() -> Iterator[None]:
    """Cache the annotations that are read within the block. Their files must not change meanwhile."""
    _caches.append({})
    try:
        yield
    finally:
        _caches.pop()


def annotations_of(settings: FolderDataset) -> Reading | None:
    """Return the events in a data set's table, or None if it has no table or no times that are used.

    Raises:
        DatasetError: an annotation cannot be read, or is ambiguous.
    """
    if not settings.table:
        return None
    cache = _caches[-1] if _caches else {}
    key = repr((settings.table.absolute(), settings.videos, settings.columns, settings.literal_labels))
    if view := settings.in_place_of_videos:  # Events are placed by the clocks of these files.
        key += repr((settings.observed[view], settings.legacy_signals))
    reading = cache.get((key, settings.untrimmed)) or read_annotations(
        settings.table,
        settings.videos,
        settings.columns,
        literal=settings.literal_labels,
        maybe_clips=not settings.untrimmed,
        layout=laid_out(settings.videos),
    )
    if not reading:
        return None
    cache[key, settings.untrimmed] = reading
    # No table was skipped as a list of clips, so the reading holds for untrimmed recordings too.
    if reading.is_complete:
        cache[key, True] = reading
    return reading if settings.ranges or not reading.is_table else None
