"""The videos of a data set of recordings: the stored chunks, and the ranges that are read from them."""

import logging
import math
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from pathlib import Path

import numpy as np

from cocon.config.schema import Columns, FolderDataset
from cocon.config.schema.datasets import Dataset
from cocon.datasets.chunks import chunks_of, range_id, stretches_of
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, splits_of
from cocon.datasets.ranges import by_file, overlapping
from cocon.datasets.splits import pretraining_videos
from cocon.errors import CoConError, DatasetError
from cocon.own.partners.cameras import second_chunks
from cocon.own.partners.observed import observed_files, with_own_files
from cocon.own.split.clips import Clip
from cocon.own.split.contents import Contents
from cocon.own.split.grouping import joining_files
from cocon.own.split.steps import split_clips
from cocon.shards.ranges import range_of
from cocon.signals.clock import SignalFile
from cocon.text.words import counted
from cocon.text.words import listed as in_words
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.observers import SecondOpinion
from cocon.timelines.recordings import measured
from cocon.timelines.recordings.background import describe, events_of, watched_parts
from cocon.timelines.recordings.budget import within_budget
from cocon.timelines.recordings.events import Event, write_events
from cocon.timelines.recordings.recording import Recording, length, recordings_of, rows_of, with_joined_groups
from cocon.timelines.recordings.rows import read_table
from cocon.timelines.recordings.set_aside import set_aside_time
from cocon.video import Span
from cocon.video.reading import Reading

log = logging.getLogger(__name__)

#: Marked ranges may overlap by this many seconds and still show one class each.
_CARELESS = 0.25
#: A recording without a row of this many seconds has no frame to compare.
_SHORTEST = 0.1
_ALL_NEAR_TEST = "There is no accuracy, since the test leaves no time to pretrain on: test whole recordings."


@dataclass(frozen=True, kw_only=True)
class Untrimmed(Listing):
    """The lists of a data set of recordings.

    Attributes:
        ranges: the marked ranges that show one class, with their roles.
        chunks: the parts of the recordings that are extracted.
        stretches: the short ranges that are pretrained on, with their roles.
        events: all annotated time of the chunks, with its roles for the figures.
        table_events: the same with the roles of the table, and uncut.
        seconds: the total duration of the recordings, and that of the chunks.
        summary: one line on what the unmarked time was taken for.
        second_opinions: what further observers say; it is not learned from.
        groups: the group of each recording to which the table gives one.
        reading: how its folders of frames are read.
        rates: the rate that is given for each observed view, if any.
        recordings: all recordings, each with its rows of the table.
    """

    ranges: list[Video]
    chunks: list[Video]
    stretches: list[Video]
    events: list[Event]
    table_events: list[Event]
    seconds: tuple[float, float]
    summary: str
    second_opinions: Sequence[SecondOpinion] = ()
    groups: Mapping[str, str] = field(default_factory=dict)
    reading: Reading = field(default_factory=Reading)
    rates: Mapping[str, float | None] = field(default_factory=dict)
    recordings: Sequence[Recording] = ()

    @property
    def rows(self) -> Sequence[Video]:
        """The rows of the table. A recording that has none is trained on."""
        return rows_of(self.recordings)

    @property
    def signal_files(self) -> list[SignalFile]:
        """The files of all tracks and sensors."""
        return [file for view in self.observed.values() for file in view.files.values()]

    def second_videos_of(self, name: str, videos: Iterable[Video]) -> list[Video]:
        """Return what the second camera of this name shows of some chunks or ranges."""
        with self.reading.applied():
            return second_chunks(videos, self.second_videos[name], self.rates[name])

    def recordings_with(self, view: str) -> set[str]:
        """Return the ids of the recordings that have an observed view."""
        if view in self.observed:
            return set(self.observed[view].files)
        if view not in self.second_videos:
            return set()
        return {range_of(chunk.id)[0] for chunk in self.second_videos_of(view, self.chunks)}

    def pretrained_on(self, split: str) -> set[str]:
        """Return the ids of the recordings that the pretraining of a split sees."""
        return {stretch.group for stretch in pretraining_videos(self.stretches, split)}

    @property
    def has_events(self) -> bool:
        """Whether there is an event to learn from."""
        return any(event.label != NONE and event.split == TRAIN for event in self.events)

    def motifs_to_find(self, settings: Dataset) -> int:
        """Return the number of motifs that the recordings get; 0 as soon as there are events."""
        assert isinstance(settings, FolderDataset)
        return 0 if self.has_events else settings.motifs or 0

    def rows_for_pretraining(self, settings: Dataset, videos: list[Video]) -> list[Video]:
        """Return the stretches and their chunks, which have no labels."""
        return self.pretrained

    def has_report(self, settings: Dataset) -> bool:
        """Return whether there are events, motifs, or marked ranges to test."""
        return bool(self.has_events or self.motifs_to_find(settings) or super().has_report(settings))

    def check_labels(self, settings: Dataset) -> None:
        """Raise a ``CoConError`` if there is no event, or if the marked ranges cannot be evaluated."""
        if not self.has_events:
            raise CoConError(
                "its table has no event to learn from", "add rows with video, start, end and label"
            )
        super().check_labels(settings)

    def write_events(self, path: Path) -> None:
        """Write the table of all annotated time."""
        write_events(path, self.events)


def list_untrimmed(settings: FolderDataset) -> Untrimmed:
    """List the recordings of the folder, and label them with the table; only the files' headers are read.

    Raises:
        DatasetError: the folder or the table is missing or has a fault, with its line.
    """
    with with_own_files(settings):
        table = read_table(settings, needs_event=True)
        recordings = recordings_of(settings, table.rows)
        if not recordings:
            raise DatasetError(f"{settings.videos} has no videos", "put the recordings there")
        videos = [recording.video for recording in recordings.values()]
        observed, partners = observed_files(settings, videos, classes={row.label for row in table.rows})
        recordings = with_joined_groups(settings, recordings)
        known = read_known_files(settings).at(settings.videos, (video.path for video in videos))
    kept_out = _keep_out_of_training(settings, recordings)
    first_ids = {video.id: known[video.path].first_id for video in videos if video.path in known}
    chunks = {video.id: chunks_of(video, recordings[video.id].extent) for video in videos}
    budget = within_budget(recordings, chunks, 3600 * settings.max_hours, first_ids)
    missing = _times_outside(budget.stored, recordings, chunks)
    ranges = _marked_ranges(recordings, missing)
    parts = watched_parts(settings, recordings)
    table_events = [
        event
        for name, part in parts.items()
        for event in events_of(recordings[name], part, missing[name], settings.first_split)
    ]
    if table.rows and all(TRAIN not in row.splits.values() for row in table.rows) and table.has_split:
        raise DatasetError(f"{settings.table} has no row to learn from", "give some the split 'train'")
    needed = [set(view.files) for view in observed.values()]
    needed += [
        {video.id for video in videos if video.path in files} for files in partners.second_videos.values()
    ]
    needed.append({range_of(chunk)[0] for chunk in budget.pretrained})
    with with_own_files(settings):
        set_aside = set_aside_time(settings, recordings, table_events, needed)
    events = measured.with_roles(table_events, set_aside, _times_outside(budget.sampled, recordings, chunks))
    no_accuracy = measured.why_unmeasured(events, table_events, set_aside)
    if set_aside.tested and not settings.folds:
        ranges = measured.ranges_with_roles(ranges, set_aside)
    elif ranges and not table.has_split:
        clips = [Clip(row, table.has_groups or row.group != range_of(row.id)[0]) for row in ranges]
        ranges = _without_leaks(split_clips(settings.model_copy(update={"group_by": ()}), clips))
    splits = splits_of([*ranges, *table.rows]) or ["1"]
    sampled = {name: [chunk for chunk in chunks[name] if chunk.id in budget.pretrained] for name in chunks}
    unseen = measured.unseen_times(set_aside, table_events, table.rows, splits)
    stretches = _stretches(recordings, sampled, kept_out, unseen)
    if not any(TRAIN in stretch.splits.values() for stretch in stretches):
        stretches = _stretches(recordings, sampled, kept_out, {split: {} for split in splits})
        no_accuracy = _ALL_NEAR_TEST
    kept = [(name, chunk) for name in recordings for chunk in chunks[name] if chunk.id in budget.stored]
    seconds = (
        sum(length(recording.extent) for recording in recordings.values()),
        sum(length(recordings[name].span_of(chunk)) for name, chunk in kept),
    )
    listed = [replace(chunk, splits=dict.fromkeys(splits, UNUSED)) for _, chunk in kept]
    summary = describe(settings, recordings, parts, table_events, seconds[1])
    if set_aside.tested:
        summary += f"; kept from the pretraining, for the test: {measured.in_words(set_aside.tested)}"
    if table.without_split:
        summary += (
            f"; {counted(table.without_split, 'row')} with an empty split: taken as 'train', not 'none'"
        )
    if pairs := [f"{a.id} = {b.id}" for a, b in joining_files(settings, videos)]:
        summary += f"; one group, for being copies or sharing a file: {in_words(pairs, 3, quoted=False)}"
    if set_aside.relatives:
        summary += f"; not used, since their copies are tested: {in_words(sorted(set_aside.relatives), 3)}"
    if kept_out:
        names = in_words(sorted({name for name, _ in kept_out}), 3)
        summary += f"; not trained on, for copying or sharing a file with a test recording: {names}"
    groups = {row.id: row.group for row in table.rows if row.group != row.id}
    by_id = attrgetter("id")
    listing = Untrimmed(
        videos=sorted([*ranges, *listed], key=by_id),
        stored=sorted(listed, key=by_id),
        pretrained=sorted([*stretches, *listed], key=by_id),
        observed=observed,
        second_videos=partners.second_videos,
        namings=partners.namings,
        ranges=ranges,
        chunks=listed,
        stretches=stretches,
        events=events,
        table_events=table_events,
        seconds=seconds,
        summary=summary,
        second_opinions=table.second_opinions,
        groups=groups,
        reading=reading_of(settings),
        rates={name: view.rate for name, view in settings.observed.items()},
        recordings=list(recordings.values()),
        set_aside=set_aside.ids,
        no_accuracy=no_accuracy,
    )
    trained = {stretch.group for stretch in stretches if TRAIN in stretch.splits.values()}
    for view in settings.observed:
        if not trained & listing.recordings_with(view):
            raise DatasetError(
                f"no training recording has the view '{view}'",
                "add its files under the names of their recordings, or leave it out",
            )
    return listing


def _times_outside(
    ids: Collection[str], recordings: Mapping[str, Recording], chunks: Mapping[str, Sequence[Video]]
) -> dict[str, list[Span]]:
    """Return the spans of each recording's chunks that have none of these ids."""
    return {
        name: [recording.span_of(chunk) for chunk in chunks[name] if chunk.id not in ids]
        for name, recording in recordings.items()
    }


def _stretches(
    recordings: Mapping[str, Recording],
    chunks: Mapping[str, Sequence[Video]],
    kept_out: Collection[tuple[str, str]],
    unseen: Mapping[str, measured.Times],
) -> list[Video]:
    """Return the stretches of some chunks, with their roles in the pretraining.

    Args:
        recordings: all recordings by id.
        chunks: the chunks of each.
        kept_out: the result of :func:`_keep_out_of_training`.
        unseen: by split, further time that is not pretrained on.
    """
    stretches = []
    for name, recording in recordings.items():
        trained = [split for split in unseen if not (recording.is_tested(split) or (name, split) in kept_out)]
        for chunk in chunks[name]:
            for stretch in stretches_of(name, chunk, recording.extent) if recording.extent else ():
                roles = dict.fromkeys(unseen, UNUSED)
                for split in trained:
                    if not measured.is_near(recording.span_of(stretch), unseen[split].get(name, ())):
                        roles[split] = TRAIN
                stretches.append(replace(stretch, group=name, splits=roles))
    return stretches


def _keep_out_of_training(
    settings: FolderDataset, recordings: Mapping[str, Recording]
) -> set[tuple[str, str]]:
    """Return the id and the split of each recording that copies or shares a file with a tested one.

    Their training rows lose their role, in place.
    """
    tested = {
        (name, split)
        for name, recording in recordings.items()
        for row in recording.rows
        for split, role in row.splits.items()
        if role == TEST
    }
    if not tested:
        return set()
    videos = [recording.video for recording in recordings.values()]
    family_of = dict(zip(recordings, Contents(settings, videos).families, strict=True))
    tested_members = Counter((family_of[name], split) for name, split in tested)
    kept_out = set()
    for split in {split for _, split in tested}:
        for name, recording in recordings.items():
            others = tested_members[family_of[name], split] - ((name, split) in tested)
            if others and not recording.is_tested(split):
                kept_out.add((name, split))
                for row in recording.rows:
                    if row.splits.get(split, TRAIN) != TEST:
                        row.splits = row.splits | {split: UNUSED}
    return kept_out


def annotated_time(
    folder: Path, table: Path, columns: Columns | None = None, unmarked: str = "auto"
) -> dict[Path, list[Event]]:
    """Return the events and background of each annotated recording of a folder, by its resolved path.

    Rows count whatever their split.

    Args:
        folder: the folder of the recordings.
        table: their annotations.
        columns: unusual names in that table.
        unmarked: what its unmarked time is: "auto", "background" or "unknown".

    Raises:
        DatasetError: the folder or the table has a fault, or nothing in the folder is annotated.
    """
    if not folder.is_dir():
        raise DatasetError(
            f"{folder} is not a folder", "a table of events goes with the folder of its recordings"
        )
    settings = FolderDataset(kind="folder", recipe="", shards=1, videos=folder, table=table, untrimmed=True)
    settings = settings.model_copy(update={"columns": columns or Columns(), "unmarked": unmarked})
    recordings = recordings_of(settings, read_table(settings).rows)
    if lost := [name for name, recording in recordings.items() if recording.rows and not recording.extent]:
        log.warning("%s of %s cannot be read, such as %s", counted(len(lost), "recording"), table, lost[0])
    annotated = {}
    for name, part in watched_parts(settings, recordings).items():
        events = events_of(recordings[name], part, [], settings.first_split)
        if any(event.end - event.start >= _SHORTEST for event in events):
            annotated[recordings[name].video.path.resolve()] = events
    if not annotated:
        raise DatasetError(f"{table} labels no time of the recordings in {folder}")
    return annotated


def _marked_ranges(recordings: Mapping[str, Recording], missing: measured.Times) -> list[Video]:
    """Return the rows that can serve as clips: no points, and none that overlaps another or is missing."""
    ranges: dict[str, Video] = {}
    for name, recording in recordings.items():
        distinct_rows = {
            (row.span, row.label): replace(row, span=row.span or Span(0.0, math.inf))
            for row in recording.marked
        }
        rows = sorted(
            (row for row in distinct_rows.values() if length(row.span)), key=lambda row: row.span or ()
        )
        spans_R2 = np.reshape([row.span for row in rows], (-1, 2))
        previous_end_R = np.maximum.accumulate(np.append(-math.inf, spans_R2[:, 1]))[:-1]
        next_start_R = np.append(spans_R2[:, 0], math.inf)[1:]
        alone_R = (previous_end_R - _CARELESS <= spans_R2[:, 0]) & (
            spans_R2[:, 1] <= next_start_R + _CARELESS
        )
        for row, (start, end), alone in zip(rows, spans_R2.tolist(), alone_R, strict=True):
            if alone and not any(gap.start < end and start < gap.end for gap in missing[name]):
                video_id = range_id(name, Span(start, end))
                ranges[video_id] = replace(row, id=video_id)
    return list(ranges.values())


def _without_leaks(videos: Sequence[Video]) -> list[Video]:
    """Return the ranges, after taking the role from test ranges that overlap a training range."""
    for file_ranges in by_file(videos).values():
        for split in splits_of(file_ranges):
            trained = [video for video in file_ranges if video.splits[split] == TRAIN]
            tested = [video for video in file_ranges if video.splits[split] == TEST]
            for video, _ in overlapping(tested, trained):
                video.splits[split] = UNUSED
    return list(videos)
