"""Recognises a folder that holds tracks or sensors, and names their view."""

import contextlib
import os
import re
from pathlib import Path

from cocon.config.schema.observed import check_name_of_view
from cocon.errors import DatasetError
from cocon.files.videos import videos_below
from cocon.own.partners.given_views import GivenViews
from cocon.signals.finding import is_overlay
from cocon.signals.recordings import files_in

OF_SIGNALS = "signals"


def holds_signals(folder: Path, table: Path | None, views: GivenViews) -> bool:
    """Return whether a folder has tracks or channels in the place of videos.

    Args:
        folder: the folder of recordings.
        table: the table of events, which may lie in it.
        views: what the user has said about tracks and sensors.
    """
    if not all(map(is_overlay, videos_below(folder))) or not (files := files_in(folder, None, table)):
        return False
    with contextlib.suppress(DatasetError):  # some text beside videos that are missing
        return bool(table or views or files[0].outline)
    return False


def name_of_view(folder: Path) -> str:
    """Return the name of the view that a folder's files make: the folder's name, if that is allowed."""
    with contextlib.suppress(ValueError):
        return check_name_of_view(re.sub(r"\W+", "_", os.path.basename(os.path.abspath(folder))))
    return OF_SIGNALS
