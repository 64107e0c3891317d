"""Reads the event annotations of a data set, with a cache for commands that need them several times."""

import math
import os
from itertools import pairwise
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.files.measurements import file_starts
from cocon.files.read_once import open_cache
from cocon.own.labels.table import only_seems_to_have_times
from cocon.own.tables.layout import layout_to_train
from cocon.timelines.annotations.layout import LaidOut
from cocon.timelines.annotations.read import Reading, read_annotations
from cocon.video import Footage, VideoError
from cocon.video.reading import current_reading


def annotations_of(settings: FolderDataset) -> Reading | None:
    """Return the events in a data set's table, or None if it has no table or no times.

    Raises:
        DatasetError: an annotation cannot be read, or is ambiguous.
    """
    if not settings.table:
        return None
    cache: dict[tuple[str, bool], Reading] = open_cache()  # by the settings and by ``untrimmed``
    key = repr((settings.table.absolute(), settings.videos, settings.columns, settings.literal_labels))
    key += repr(current_reading())
    if view := settings.in_place_of_videos:  # Events are placed by the clocks of these files.
        key += repr(settings.observed[view])
    may_be_clips = not settings.untrimmed and (key, False) not in cache
    if may_be_clips and only_seems_to_have_times(settings.table, settings.videos, settings.columns):
        return None
    reading = cache.get((key, settings.untrimmed)) or read_annotations(
        settings.table,
        settings.videos,
        settings.columns,
        literal=settings.literal_labels,
        maybe_clips=not settings.untrimmed,
        layout=_laid_out(settings.videos),
    )
    if not reading:
        return None
    cache[key, settings.untrimmed] = reading
    # No table was skipped as a list of clips, so the reading holds for untrimmed recordings too.
    if reading.is_complete:
        cache[key, True] = reading
    return reading


def _laid_out(folder: Path) -> list[LaidOut]:
    """Return a layout's recordings in the form that the readers of annotations need.

    Raises:
        DatasetError: a file of a divided recording cannot be read, so its times are unknown.
    """
    recordings = []
    for video in layout_to_train(folder):
        name = os.path.relpath(video.path, folder)
        files = [os.path.relpath(file, folder) for file in Footage.of(video.path).files]
        try:
            starts = file_starts(video.path) if len(files) > 1 else (0.0, math.inf)
        except VideoError as error:
            raise DatasetError(f"{video.origin}: {error.message}", "correct its row, or delete it") from None
        times = dict(zip(files, pairwise(starts), strict=True))
        recordings.append(LaidOut(video.id, name, times, video.span or (0.0, math.inf), video.cells))
    return recordings
