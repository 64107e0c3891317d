"""Writes the page on which the events of excerpts are marked. It is one file, and holds the whole table."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np

from cocon.files import write_text
from cocon.grouping import lists_by_key
from cocon.labelling.events.excerpts import Excerpt
from cocon.labelling.events.playback import prepare_playback
from cocon.labelling.page import shared_data
from cocon.migrations.browser_answers import script_for_marks
from cocon.own.tables.columns import CARRIED
from cocon.own.tables.label_table import LabelTable
from cocon.text.pages import render_page
from cocon.text.terminal import printable
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.annotation import UNWATCHED
from cocon.timelines.classifier.annotated import classes_in
from cocon.timelines.classifier.intervals import merged
from cocon.timelines.evaluation.summary import natural
from cocon.timelines.marking.recordings import Recordings
from cocon.timelines.recordings.events import Event

#: Classes may overlap from the start if so large a share of the events' time does; less is carelessness.
_OVERLAPPING = 0.01


def table_to_mark(recordings: Recordings, excerpts: Sequence[Excerpt]) -> LabelTable:
    """Return the annotation so far as a table, with an empty row for each excerpt."""
    return recordings.table([(excerpt.recording, excerpt.span, excerpt.split) for excerpt in excerpts])


def write_marking_page(
    path: Path, title: str, recordings: Recordings, excerpts: Sequence[Excerpt], shards: Path
) -> None:
    """Write the page.

    Args:
        path: the HTML file.
        title: the name of the data set.
        recordings: with the annotation so far, which the page saves together with the new one.
        excerpts: to mark.
        shards: the project's folder of shards.

    Raises:
        ConfigError: an excerpt cannot be shown.
    """
    table = table_to_mark(recordings, excerpts)
    playbacks = prepare_playback(excerpts, recordings.paths, shards)
    shown = [
        {"row": row, "reason": excerpt.reason, **_in_frames(excerpt, playback.times_F)}
        for excerpt, row, playback in zip(excerpts, table.suggested.values(), playbacks, strict=True)
    ]
    data = {
        **shared_data(title, table),
        "rows": recordings.carried_rows(),
        "excerpts": shown,
        "classes": sorted(classes_in(recordings.events), key=natural),
        "overlap": _classes_overlap(recordings.events),
        "background": NONE,
        "unknown": UNWATCHED,
        "media": [playback.media for playback in playbacks],
    }
    data["columns"].append(CARRIED)
    migration = script_for_marks(shards)
    text = render_page(
        "cocon.labelling", "mark.html.jinja", title=printable(title), data=data, migration=migration
    )
    write_text(path, text)


def _in_frames(excerpt: Excerpt, times_F: np.ndarray) -> dict[str, Any]:
    """Return the excerpt and its predicted events as frame numbers, with the times of the frames' edges."""
    start, end = excerpt.span
    edges_E = np.append(times_F, max(end, times_F[-1]))
    first = int(np.abs(times_F - start).argmin())
    stop = max(first + 1, int(np.abs(edges_E - end).argmin()))
    # The saved rows then cover exactly the excerpt, and join those of a neighbouring one.
    edges_E[first] = start
    edges_E[stop] = end

    def nearest_edge(time: float) -> int:
        return first + int(np.abs(edges_E[first : stop + 1] - time).argmin())

    marks = []
    for event in excerpt.predicted or ():
        onset = min(nearest_edge(event.start), stop - 1)
        if event.start == event.end:
            marks.append({"name": event.label, "from": onset, "to": onset})
        elif nearest_edge(event.end) > nearest_edge(event.start):
            marks.append({"name": event.label, "from": onset, "to": nearest_edge(event.end)})
    return {
        "edges": edges_E.round(3).tolist(),
        "first": first,
        "stop": stop,
        "marks": marks,
        "prefilled": excerpt.predicted is not None,
    }


def _classes_overlap(events: Sequence[Event]) -> bool:
    """Return whether the annotation has events that happen at the same time."""
    spans = lists_by_key(
        (event.recording, (event.start, event.end)) for event in events if event.label != NONE
    )
    total = sum(np.diff(recording).sum() for recording in spans.values())
    union = sum(np.diff(merged(np.array(recording))).sum() for recording in spans.values())
    return bool(total - union > _OVERLAPPING * total)
