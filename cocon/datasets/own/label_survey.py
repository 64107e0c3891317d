"""Finds out whether a table gives its clips several labels, and what to say about how it was read."""

from collections.abc import Iterator, Sequence

from cocon.config.schema import FolderDataset
from cocon.datasets.columns import EMPTY
from cocon.datasets.label_sets import NONE, labels_in
from cocon.datasets.manifest import Video
from cocon.datasets.own.folder import open_labels, select_columns
from cocon.datasets.own.labels import combined_labels
from cocon.datasets.own.observers import observer_column
from cocon.errors import DatasetError
from cocon.text.words import counted, look_alike


def sign_of_several_labels(settings: FolderDataset) -> str:
    """Return a sentence on the first row that does not give its clip one class, or "" if there is none.

    Different observers may disagree, which is no such sign. Nor is anything that could be the name of a
    class, such as "walk talk".
    """
    assert settings.table is not None
    try:
        with open_labels(settings, settings.table) as table:
            table.need("video", "label")
            ranges = select_columns(settings, table)
            rows = table.peek()
    except DatasetError:  # the listing reports it
        return ""
    combined = combined_labels(row["label"] for row in rows.values())
    keys = ["video", observer_column(table.columns, settings.columns)]
    if ranges:
        keys += [ranges.start, ranges.end]
    first_labels: dict[tuple[str, ...], str] = {}
    for line, row in rows.items():
        label = row["label"]
        if not label or label in EMPTY:
            continue
        where = f"Line {line} of {table.path.name}"
        if label in combined:
            return f"{where} has several labels"
        if label == NONE and table.sources:
            return f"{where} marks no class"
        first = first_labels.setdefault(tuple(row[key] for key in keys if key), label)
        if look_alike(first) != look_alike(label):
            return f"{where} gives {row['video']} a second label"
    return ""


def notes_on_reading(settings: FolderDataset, videos: Sequence[Video]) -> Iterator[str]:
    """Yield a warning if cells are ambiguous, and for each key of ``columns`` that has no effect."""
    columns = settings.columns
    if settings.untrimmed and columns.separator:
        yield "--column separator is ignored: it applies only to clips"
    if columns.empty == "none" and not settings.is_multi_label:
        yield "--column empty is ignored: it applies only to clips with several labels"
    if columns.unit != "auto" and not settings.untrimmed and not any(video.span for video in videos):
        yield "--column unit is ignored: the table has no times"
    empty = [video for video in videos if not video.label and ", line " in video.origin]
    if empty and settings.is_multi_label:
        yield (
            f"an empty cell is read as not labelled yet, for {counted(len(empty), 'clip')} from "
            f"{empty[0].origin} on; if it means none of the labels, add --column empty=none"
        )
    if settings.is_multi_label:
        yield from _labels_among_groups(videos)


def _labels_among_groups(videos: Sequence[Video]) -> Iterator[str]:
    """Yield a warning if a list without quotation marks seems to have run into the column of groups."""
    names = {label for label in labels_in(*(video.label for video in videos)) if not label.isdecimal()}
    for video in videos:
        if video.group in names and video.group not in (video.id, *labels_in(video.label)):
            yield (
                f"{video.origin}: the group '{video.group}' is also a label; if it is meant as one, "
                "separate the labels by semicolons"
            )
            return
