"""Moves annotations of files to the recordings that are a region of a file, or consist of several."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.errors import DatasetError
from cocon.own.tables.columns import split_number
from cocon.text.words import listed, look_alike
from cocon.timelines.annotations.annotation import NONE, Annotation, Export, without_events

#: An event may pass the end of its file by so many seconds.
_ROUNDING = 0.5
#: An event that ends within so many seconds of the end of its file may go on in the next one.
_AT_CUT = 0.1


class LaidOut(NamedTuple):
    """A recording of a folder's layout.

    Attributes:
        id: the name that annotations may use for it.
        video: its path below the folder, see :class:`cocon.video.Footage`.
        files: when each begins and ends on the recording's clock (s), by its path below the folder.
        span: the start and the end of the time that counts, in seconds.
        cells: the other columns of the layout.
    """

    id: str
    video: str
    files: Mapping[str, tuple[float, float]]
    span: tuple[float, float]
    cells: Mapping[str, str]


def move_to_recordings(exports: Sequence[Export], layout: Sequence[LaidOut]) -> None:
    """Change the exports so that they name recordings, and count on their clocks.

    Of a file's several regions, an event belongs to the one that its arena names, or else its subject, or
    else its own file. A file of a recording that no export is about was not watched.

    Raises:
        DatasetError: the region of an event is not clear, or it lies beyond the end of its file.
    """
    recordings_by_file: dict[str, list[LaidOut]] = defaultdict(list)
    for recording in layout:
        for name in {recording.video, *recording.files}:
            recordings_by_file[name].append(recording)
    annotated_files: dict[str, set[str]] = defaultdict(set)
    first_events: dict[str, tuple[Export, Annotation]] = {}
    for export in exports:
        watched = {
            name: export.watched.pop(name) for name in list(export.watched) if name in recordings_by_file
        }
        given = export.annotations + without_events(watched, export.annotations)
        export.annotations = []
        for event in given:
            if event.video not in recordings_by_file:
                export.annotations.append(event)
                continue
            for recording in _meant(event, recordings_by_file[event.video], export):
                moved = _moved(event, recording)
                export.annotations.append(moved)
                annotated_files[recording.video].add(event.video)
                first_events.setdefault(recording.video, (export, moved))
                if event.video in watched:
                    export.watched.setdefault(recording.video, watched[event.video])
        for recording in layout:
            if len(recording.files) > 1 and recording.video in export.watched:
                export.annotations = _joined_at_cuts(export.annotations, recording)
                # Nothing needs to happen in this region of a file that was watched.
                annotated_files[recording.video] |= watched.keys()
    for recording in layout:
        if recording.video not in first_events:
            continue
        export, template = first_events[recording.video]
        for start, end in _unwatched(recording, annotated_files[recording.video]):
            export.annotations.append(template._replace(start=start, end=end, label="", observer=""))


def _meant(event: Annotation, regions: Sequence[LaidOut], export: Export) -> Sequence[LaidOut]:
    """Return those regions of a video to which an event belongs."""
    if len(regions) < 2:
        return regions
    clues = event.arena, event.subject, Path(event.subject).name, Path(export.place).stem
    for word in filter(None, map(look_alike, clues)):
        by_id = [region for region in regions if word == look_alike(region.id)]
        matching = by_id or [region for region in regions if word in map(look_alike, region.cells.values())]
        if len(matching) == 1:
            return matching
    named = event.arena or event.subject
    if event.label in ("", NONE) and not (named or export.ours):
        return regions
    ids = listed(region.id for region in regions)
    fault = f"'{named}' is not one of them" if named else "none of them is named"
    raise DatasetError(
        f"{event.origin}: {event.video} has the regions {ids}, and {fault}",
        "write the region's id in place of the video or as the subject, or name this file after it",
    )


def _moved(event: Annotation, recording: LaidOut) -> Annotation:
    """Return an event on the clock of its recording, with the recording's group and split as defaults."""
    begin, until = recording.files.get(event.video, (0.0, math.inf))
    last = event.end if event.end < math.inf else event.start
    if begin + last > until + _ROUNDING:
        raise DatasetError(
            f"{event.origin}: {last:g} s is beyond the end of {event.video} ({until - begin:.1f} s)",
            f"if the time counts through all files, write '{recording.id}' in place of the video",
        )
    start, end = (round(min(begin + time, until), 3) for time in (event.start, event.end))
    cells = dict(event.cells)
    for column, cell in recording.cells.items():
        if column in ("group", "split") or split_number(column):
            cells[column] = cells.get(column) or cell
    return event._replace(video=recording.video, start=start, end=end, cells=cells)


def _joined_at_cuts(annotations: Sequence[Annotation], recording: LaidOut) -> list[Annotation]:
    """Join each event that lasts until a file ends with an equal one that begins the next file."""
    joined = [event for event in annotations if event.video != recording.video]
    unfinished: dict[tuple[object, ...], int] = {}
    cuts = [begin for begin, _ in recording.files.values()][1:]
    events = [event for event in annotations if event.video == recording.video]
    for event in sorted(events, key=lambda event: event.start):
        at_start = tuple(cut for cut in cuts if abs(cut - event.start) <= _AT_CUT)
        at_end = tuple(cut for cut in cuts if abs(cut - event.end) <= _AT_CUT)
        kind = event.label, event.observer, event.subject, *event.cells.values()
        lasts = event.end > event.start
        if lasts and (index := unfinished.pop((kind, at_start), None)) is not None:
            joined[index] = joined[index]._replace(end=event.end)
        else:
            index = len(joined)
            joined.append(event)
        if lasts and at_end:
            unfinished[kind, at_end] = index
    return joined


def _unwatched(recording: LaidOut, annotated_files: set[str]) -> Iterator[tuple[float, float]]:
    """Yield the time of a recording that lies outside its span, or in files that nobody has annotated."""
    start, end = recording.span
    if start > 0:
        yield 0.0, start
    if end < math.inf:
        yield end, math.inf
    if recording.video not in annotated_files:
        yield from (span for file, span in recording.files.items() if file not in annotated_files)
