"""What the table of a data set says about events; a command that asks several times reads it once."""

import contextlib
from collections.abc import Iterator

from cocon.annotations.read import Reading, read_annotations
from cocon.config.schema import FolderDataset
from cocon.datasets.own.layout import laid_out

#: of each block of :func:`read_once` that is open: by what was asked, and whether of recordings
_kept: list[dict[tuple[str, bool], Reading]] = []


@contextlib.contextmanager
def read_once() -> Iterator[None]:
    """Annotations that are read in this block are kept until it ends; their files must not change in it."""
    _kept.append({})
    try:
        yield
    finally:
        _kept.pop()


def annotations_of(settings: FolderDataset) -> Reading | None:
    """What the table says about events; None if there is none, or it has no times that are read.

    Raises:
        DatasetError: with file and line, where something cannot be read or is in doubt.
    """
    if not settings.table:
        return None
    kept = _kept[-1] if _kept else {}
    asked = repr((settings.table.absolute(), settings.videos, settings.columns, settings.literal_labels))
    reading = kept.get((asked, settings.untrimmed)) or read_annotations(
        settings.table,
        settings.videos,
        settings.columns,
        literal=settings.literal_labels,
        maybe_clips=not settings.untrimmed,
        layout=laid_out(settings.videos),
    )
    if not reading:
        return None
    kept[asked, settings.untrimmed] = reading
    if reading.is_complete:  # no table was taken for one of clips
        kept[asked, True] = reading
    return reading if settings.ranges or not reading.is_table else None
