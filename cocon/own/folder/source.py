"""The kind ``folder`` of data sets."""

from cocon.datasets.published import Source
from cocon.own.folder.listing import list_videos
from cocon.own.tables.table_survey import notes_on_table

_ADVICE = "put the files below {videos}, or correct the column 'video' of the table"

SOURCE = Source("your own videos", list_videos, _ADVICE, notes=notes_on_table)
