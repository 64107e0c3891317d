"""Refuses regions, layouts and times that a user has specified, but that training would ignore."""

import contextlib

from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.own.folder.listing import open_labels
from cocon.own.tables.columns import known_names, usual_column
from cocon.own.tables.cut_columns import open_range_columns, region_columns
from cocon.own.tables.layout import read_layout
from cocon.text.tables import Table, open_table
from cocon.text.words import listed


def refuse_unobeyed(settings: FolderDataset) -> None:
    """Raise DatasetError for regions outside a layout, and for clips with a layout or half a range."""
    layout = read_layout(settings.videos)
    if layout and not settings.untrimmed:
        raise DatasetError(
            f"{layout[0].origin}: a layout is for untrimmed recordings, and these videos are treated as "
            "clips",
            "give a table of events with start and end, or rename the layout",
        )
    if not (table := _table_of_videos(settings)):
        return
    if not layout and (regions := region_columns(table)):
        raise DatasetError(
            f"{table.path} has regions in {listed(regions.names)}, but whole frames would be used for "
            "training",
            f"list them in {settings.videos / 'layout.csv'} as video,id,x,y,width,height; "
            "if the columns mean something else, rename them",
        )
    if settings.untrimmed:
        return
    times = open_range_columns(table, settings.columns)
    if times and not (times.start and times.end) and not times.is_duration:
        raise DatasetError(
            f"{table.path} has '{times.start or times.end}', but whole files would be used for training",
            "a range needs both start and end; if the column means something else, rename it",
        )


def _table_of_videos(settings: FolderDataset) -> Table | None:
    """Return the data set's table, or None if it is a folder or has no column of videos."""
    if not (settings.table and settings.table.is_file()):
        return None
    with contextlib.suppress(DatasetError):
        if not settings.untrimmed:  # a class may be called "stop" or "left"
            with open_labels(settings, settings.table) as table:
                return table
        with open_table(settings.table, known_names(settings.columns)) as table:
            return table if settings.columns.video or usual_column(table, "video") else None
    return None
