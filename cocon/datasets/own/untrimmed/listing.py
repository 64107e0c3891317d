"""The videos of a data set of recordings: the stored chunks, and the ranges that are read from them."""

import logging
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from cocon.annotations import NONE
from cocon.annotations.observers import SecondOpinion
from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, splits_of
from cocon.datasets.own.folder import with_dealt_roles
from cocon.datasets.own.ranges import by_file, overlapping
from cocon.datasets.own.untrimmed.background import describe, events_of, watched_parts
from cocon.datasets.own.untrimmed.budget import within_budget
from cocon.datasets.own.untrimmed.chunks import chunks_of, range_id, stretches_of
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.observed import ObservedFiles, observed_files, with_own_files
from cocon.datasets.own.untrimmed.recording import Recording, length, recordings_of
from cocon.datasets.own.untrimmed.rows import Rows, read_table
from cocon.datasets.splits import pretraining_videos
from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile
from cocon.text.words import counted
from cocon.video import Span

log = logging.getLogger(__name__)

#: s; marked ranges may overlap by this much and still show one class each
_CARELESS = 0.25
#: s; a recording without a longer row has no frame to compare
_SHORTEST = 0.1


@dataclass(frozen=True)
class Untrimmed:
    """The lists of a data set of recordings.

    Attributes:
        ranges: the marked ranges that show one class, with their roles.
        chunks: that are extracted.
        stretches: that are pretrained on, with their roles.
        events: all annotated time of the chunks.
        seconds: of all recordings, and of the chunks.
        summary: one line on what the unmarked time was taken for.
        second_opinions: what further observers say; it is not learned from.
        observed: the files of tracks and sensors, by the name of their view.
        groups: the group of each recording to which the table gives one.
    """

    ranges: list[Video]
    chunks: list[Video]
    stretches: list[Video]
    events: list[Event]
    seconds: tuple[float, float]
    summary: str
    second_opinions: Sequence[SecondOpinion] = ()
    observed: Mapping[str, ObservedFiles] = field(default_factory=dict)
    groups: Mapping[str, str] = field(default_factory=dict)

    @property
    def signal_files(self) -> list[SignalFile]:
        """Those of all observed views."""
        return [file for view in self.observed.values() for file in view.files.values()]

    def pretrained_on(self, split: str) -> set[str]:
        """The recordings that the pretraining of a split sees."""
        return {stretch.group for stretch in pretraining_videos(self.stretches, split)}

    @property
    def has_events(self) -> bool:
        """Whether there is an event to learn from."""
        return any(event.label != NONE and event.split == TRAIN for event in self.events)


def list_untrimmed(settings: FolderDataset) -> Untrimmed:
    """List the recordings of the folder, and label them with the table; only the files' headers are read.

    Raises:
        DatasetError: the folder or the table is missing or has a fault, with its line.
    """
    if not settings.videos.is_dir():
        raise DatasetError(f"there is no folder {settings.videos}", "correct 'videos:' of this data set")
    with with_own_files(settings):
        table = read_table(settings, needs_event=True)
        recordings = recordings_of(settings, table.rows)
        if not recordings:
            raise DatasetError(f"{settings.videos} has no videos", "put the recordings there")
        observed = observed_files(settings, {name: each.video.path for name, each in recordings.items()})
    chunks = {name: chunks_of(each.video, each.extent) for name, each in recordings.items()}
    pretrained, stored = within_budget(recordings, chunks, 3600 * settings.max_hours, settings.budget_by_rows)
    missing = {
        name: [recordings[name].span_of(p) for p in own if p.id not in stored] for name, own in chunks.items()
    }
    ranges = _marked_ranges(settings, table, recordings, missing)
    splits = splits_of([*ranges, *table.rows]) or ["1"]
    parts = watched_parts(settings, recordings)
    events = [
        event
        for name, part in parts.items()
        for event in events_of(recordings[name], part, missing[name], settings.first_split)
    ]
    if table.rows and all(TRAIN not in row.splits.values() for row in table.rows) and table.has_split:
        raise DatasetError(f"{settings.table} has no row to learn from", "give some the split 'train'")
    roles = {
        name: {s: UNUSED if each.is_tested(s) else TRAIN for s in splits} for name, each in recordings.items()
    }
    stretches = [
        replace(stretch, group=name, splits=roles[name])
        for name, each in recordings.items()
        for chunk in chunks[name]
        if each.extent and chunk.id in pretrained
        for stretch in stretches_of(name, chunk, each.extent)
    ]
    for view, (files, _) in observed.items():
        if not any(each.group in files and TRAIN in each.splits.values() for each in stretches):
            raise DatasetError(
                f"no training recording has the view '{view}'", "add its files, or leave it out"
            )
    kept = [(each, p) for name, each in recordings.items() for p in chunks[name] if p.id in stored]
    seconds = (
        sum(length(each.extent) for each in recordings.values()),
        sum(length(e.span_of(p)) for e, p in kept),
    )
    listed = [replace(chunk, splits=dict.fromkeys(splits, UNUSED)) for _, chunk in kept]
    summary = describe(settings, recordings, parts, events, seconds[1])
    groups = {row.id: row.group for row in table.rows if row.group != row.id}
    return Untrimmed(
        ranges, listed, stretches, events, seconds, summary, table.second_opinions, observed, groups
    )


def annotated_time(
    folder: Path, table: Path, columns: Columns | None = None, unmarked: str = "auto"
) -> dict[Path, list[Event]]:
    """The events and the background of each annotated recording of a folder, by its resolved path.

    ``columns`` and ``unmarked`` are the keys of a data set. Rows count whatever their split.

    Raises:
        DatasetError: the folder or the table has a fault, or nothing in the folder is annotated.
    """
    if not folder.is_dir():
        raise DatasetError(
            f"{folder} is no folder", "a table of events goes with the folder of its recordings"
        )
    settings = FolderDataset(kind="folder", recipe="", shards=1, videos=folder, table=table, untrimmed=True)
    settings = settings.model_copy(update={"columns": columns or Columns(), "unmarked": unmarked})
    recordings = recordings_of(settings, read_table(settings).rows)
    if lost := [name for name, each in recordings.items() if each.rows and not each.extent]:
        log.warning("%s of %s cannot be read, such as %s", counted(len(lost), "recording"), table, lost[0])
    annotated = {
        recordings[name].video.path.resolve(): events
        for name, part in watched_parts(settings, recordings).items()
        for events in [events_of(recordings[name], part, [], settings.first_split)]
        if any(event.end - event.start >= _SHORTEST for event in events)
    }
    if not annotated:
        raise DatasetError(f"{table} labels no time of the recordings in {folder}")
    return annotated


def _marked_ranges(
    settings: FolderDataset,
    table: Rows,
    recordings: Mapping[str, Recording],
    missing: Mapping[str, Sequence[Span]],
) -> list[Video]:
    """Those that are clips of one class: no moments, and none that overlaps another or is not stored."""
    ranges: dict[str, Video] = {}
    for name, each in recordings.items():
        own = {
            (row.span, row.label): replace(row, span=row.span or Span(0.0, math.inf)) for row in each.marked
        }
        rows = sorted((row for row in own.values() if length(row.span)), key=lambda row: row.span or ())
        spans_R2 = np.reshape([row.span for row in rows], (-1, 2))
        until_R = np.maximum.accumulate(np.append(-math.inf, spans_R2[:, 1]))[:-1]
        next_R = np.append(spans_R2[:, 0], math.inf)[1:]
        alone_R = (until_R - _CARELESS <= spans_R2[:, 0]) & (spans_R2[:, 1] <= next_R + _CARELESS)
        for row, (start, end), alone in zip(rows, spans_R2.tolist(), alone_R, strict=True):
            if alone and not any(gap.start < end and start < gap.end for gap in missing[name]):
                video_id = range_id(name, Span(start, end))
                ranges[video_id] = replace(row, id=video_id)
    videos = list(ranges.values())
    if not videos or table.has_split:
        return videos
    return _without_leaks(with_dealt_roles(settings, videos, table.has_groups))


def _without_leaks(videos: Sequence[Video]) -> list[Video]:
    """Of two ranges that overlap a little and were dealt to different sides, the one to test has no role."""
    for own in by_file(videos).values():
        for split in splits_of(own):
            trained, tested = (
                [video for video in own if video.splits[split] == role] for role in (TRAIN, TEST)
            )
            for video, _ in overlapping(tested, trained):
                video.splits[split] = UNUSED
    return list(videos)
