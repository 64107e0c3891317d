"""Looks over a data set's table: whether it gives clips several labels, and what to say about its reading."""

from collections.abc import Iterator, Sequence

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import every_label
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.own.folder.listing import open_labels, require_columns, select_columns
from cocon.own.labels.class_columns import note_on_further_classes
from cocon.own.labels.doubts import doubtful_labels, notes_on_reading
from cocon.own.labels.for_training import TrainingReader
from cocon.registry.forms import CLIPS


def sign_of_several_labels(settings: FolderDataset) -> str:
    """Return a sentence on the first row that does not give its clip one class, or "" if there is none."""
    assert settings.table is not None
    try:
        with open_labels(settings, settings.table) as table:
            table.need("video", "label")
            ranges = select_columns(settings, table)
            keys = ["video", ranges.start, ranges.end] if ranges else ["video"]
            return TrainingReader.of_dataset(settings).sign_of_several_labels(table, keys)
    except DatasetError:  # the listing reports it
        return ""


def notes_on_table(settings: FolderDataset, videos: Sequence[Video]) -> Iterator[str]:
    """Yield warnings on unread columns, and on labels that may stand for no class or for several."""
    written: set[str] = set()
    if settings.table and settings.form == CLIPS:
        with open_labels(settings, settings.table) as table:
            require_columns(settings, table)
            select_columns(settings, table)
            rows = table.peek().values()
        if table.unread:
            yield f"these columns of {table.path} are not read: {', '.join(table.unread)}"
        if note := note_on_further_classes(table):
            yield note
        if settings.is_multi_label and not table.sources:
            written = {row["label"] for row in rows}
    labels = every_label((video.label for video in videos), several=settings.is_multi_label)
    yield from doubtful_labels(labels, multi_label=settings.is_multi_label, written=written)
    yield from notes_on_reading(settings, videos)
