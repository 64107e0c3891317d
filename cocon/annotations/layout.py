"""Moves annotations of files to the recordings that are a region of a file, or consist of several."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.annotations.annotation import NONE, Annotation, Export
from cocon.annotations.columns import split_number
from cocon.errors import DatasetError
from cocon.text.words import listed, look_alike

#: s by which an event may pass the end of its file, and miss it and still go on in the next one
_ROUNDING, _AT_CUT = 0.5, 0.1


class LaidOut(NamedTuple):
    """A recording of a folder's layout.

    Attributes:
        id: by which annotations may name it.
        video: its path below the folder, see :class:`cocon.video.Footage`.
        files: when each begins and ends on the recording's clock (s), by its path below the folder.
        span: the time that counts, s.
        cells: the other columns of the layout.
    """

    id: str
    video: str
    files: Mapping[str, tuple[float, float]]
    span: tuple[float, float]
    cells: Mapping[str, str]


def move_to_recordings(exports: Sequence[Export], layout: Sequence[LaidOut]) -> None:
    """Change the exports so that they name recordings, and count on their clocks.

    Of a file's several regions, an event belongs to the one that its subject names, or else its own file.
    A file of a recording that no export is about was not watched.

    Raises:
        DatasetError: the region of an event is not clear, or it lies beyond the end of its file.
    """
    showing: dict[str, list[LaidOut]] = defaultdict(list)
    for recording in layout:
        for name in {recording.video, *recording.files}:
            showing[name].append(recording)
    named: dict[str, set[str]] = defaultdict(set)
    first: dict[str, tuple[Export, Annotation]] = {}
    for export in exports:
        told = {each.video for each in export.annotations if each.label or each[1:3] == (0, math.inf)}
        watched = {name: export.watched.pop(name) for name in list(export.watched) if name in showing}
        quiet = [Annotation(name, 0.0, math.inf, NONE, watched[name]) for name in watched if name not in told]
        given, export.annotations = [*export.annotations, *quiet], []
        for each in given:
            export.annotations += [each] * (each.video not in showing)
            for recording in _meant(each, showing.get(each.video, []), export):
                export.annotations.append(moved := _moved(each, recording))
                named[recording.video].add(each.video)
                first.setdefault(recording.video, (export, moved))
                if each.video in watched:
                    export.watched.setdefault(recording.video, watched[each.video])
        for recording in layout:
            if len(recording.files) > 1 and recording.video in export.watched:
                export.annotations = _joined_at_cuts(export.annotations, recording)
                # Nothing needs to happen in this region of a file that was watched.
                named[recording.video] |= watched.keys()
    for recording in (each for each in layout if each.video in first):
        export, like = first[recording.video]
        for start, end in _unwatched(recording, named[recording.video]):
            export.annotations.append(like._replace(start=start, end=end, label="", observer=""))


def _meant(event: Annotation, regions: Sequence[LaidOut], export: Export) -> Sequence[LaidOut]:
    if len(regions) < 2:
        return regions
    for word in filter(
        None, map(look_alike, (event.subject, Path(event.subject).name, Path(export.place).stem))
    ):
        by_id = [each for each in regions if word == look_alike(each.id)]
        found = by_id or [each for each in regions if word in map(look_alike, each.cells.values())]
        if len(found) == 1:
            return found
    if event.label in ("", NONE) and not (event.subject or export.ours):
        return regions
    fault = f"'{event.subject}' is not one of them" if event.subject else "none of them is named"
    raise DatasetError(
        f"{event.origin}: {event.video} has the regions {listed(each.id for each in regions)}, and {fault}",
        "write the region's id in place of the video or as the subject, or name this file after it",
    )


def _moved(event: Annotation, recording: LaidOut) -> Annotation:
    begin, until = recording.files.get(event.video, (0.0, math.inf))
    if begin + (last := event.end if event.end < math.inf else event.start) > until + _ROUNDING:
        raise DatasetError(
            f"{event.origin}: {last:g} s is beyond the end of {event.video} ({until - begin:.1f} s)",
            f"if the time counts through all files, write '{recording.id}' in place of the video",
        )
    start, end = (round(min(begin + time, until), 3) for time in (event.start, event.end))
    roles = {c: cell for c, cell in recording.cells.items() if c in ("group", "split") or split_number(c)}
    cells = {**event.cells, **{column: event.cells.get(column) or cell for column, cell in roles.items()}}
    return event._replace(video=recording.video, start=start, end=end, cells=cells)


def _joined_at_cuts(annotations: Sequence[Annotation], recording: LaidOut) -> list[Annotation]:
    """An event that lasts until a file ends, and one like it that begins with the next file, are one."""
    found = [each for each in annotations if each.video != recording.video]
    unfinished: dict[tuple[object, ...], int] = {}
    cuts = [begin for begin, _ in recording.files.values()][1:]
    for each in sorted((e for e in annotations if e.video == recording.video), key=lambda each: each.start):
        at_start, at_end = (tuple(cut for cut in cuts if abs(cut - time) <= _AT_CUT) for time in each[1:3])
        kind = each.label, each.observer, each.subject, *each.cells.values()
        lasts = each.end > each.start
        if lasts and (number := unfinished.pop((kind, at_start), None)) is not None:
            found[number] = found[number]._replace(end=each.end)
        else:
            number = len(found)
            found.append(each)
        if lasts and at_end:
            unfinished[kind, at_end] = number
    return found


def _unwatched(recording: LaidOut, named: set[str]) -> Iterator[tuple[float, float]]:
    start, end = recording.span
    yield from [(0.0, start)] * (start > 0) + [(end, math.inf)] * (end < math.inf)
    if recording.video not in named:
        yield from (span for file, span in recording.files.items() if file not in named)
