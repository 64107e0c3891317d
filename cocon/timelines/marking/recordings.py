"""Reads what is known about the recordings of a project, and writes it as a table of events again."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.chunks import range_id
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.errors import CoConError, DatasetError
from cocon.grouping import grouped
from cocon.own.known.set_aside import read_set_aside
from cocon.own.partners.observed import with_own_files
from cocon.own.tables.columns import ACCEPTED_AT, CARRIED, time_cell
from cocon.own.tables.label_table import LabelTable, Row
from cocon.own.tables.table_owner import project_cell
from cocon.shards.ranges import range_of
from cocon.timelines.annotations.saved_tables import SAVED_TIME_COLUMNS
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.background import events_of, watched_parts
from cocon.timelines.recordings.events import Event, read_events
from cocon.timelines.recordings.recording import recordings_of
from cocon.timelines.recordings.rows import read_table
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span


@dataclass(frozen=True)
class Recordings:
    """The recordings of a project and their annotation.

    Attributes:
        paths: the file of each recording, by its id.
        groups: the group of each recording; without one, its id.
        test_only: the recordings that the table keeps out of training and pretraining.
        events: all annotated time, including the background.
        features: the stored features of all time steps, by view.
        has_own_columns: whether the project's settings name the columns or the unit of its table.
        project: how a table names their project.
        answered: when events were answered, in seconds since 1970, as far as saved tables say so. Those
            without a label are time whose marks have been withdrawn.
        is_of_table: whether the events were read from the project's table, and not from its results.
    """

    paths: Mapping[str, Path]
    groups: Mapping[str, str]
    test_only: frozenset[str]
    events: Sequence[Event]
    features: Mapping[str, StepFeatures]
    has_own_columns: bool = False
    project: str = ""
    answered: Mapping[Event, float] = field(default_factory=dict)
    is_of_table: bool = False

    def row(self, recording: str, span: Span | None, label: str, split: str) -> Video:
        """Return one row of a table.

        Args:
            recording: its id.
            span: the time of the row; None for the whole recording.
            label: the class; empty for unknown time.
            split: "train" or "test".
        """
        row_id = range_id(recording, span) if span else recording
        return Video(row_id, self.paths[recording], label, self.groups[recording], {"1": split}, span=span)

    def table(self, excerpts: Sequence[tuple[str, Span, str]]) -> LabelTable:
        """Return the annotation as a table that needs no option.

        Args:
            excerpts: the recording, time and split of each excerpt to mark, which gets a row without a label.
        """
        events_by_recording = grouped(self.events, lambda event: event.recording)
        rows = []
        for recording in self.paths:
            events = events_by_recording.get(recording, [])
            rows += self._unknown_rows(recording, events)
            for event in events:
                rows.append(self.row(recording, Span(event.start, event.end), event.label, event.split))
        suggested = [self.row(recording, span, "", split) for recording, span, split in excerpts]
        times = SAVED_TIME_COLUMNS if self.has_own_columns else ("start", "end")
        return LabelTable.of(rows, suggested, self.project, times)

    def carried_rows(self) -> list[Row]:
        """Return the rows of the table and those of the withdrawn time, with the times of their answers."""
        withdrawn = [event for event in self.answered if not event.label]
        times = {
            (range_id(event.recording, Span(event.start, event.end)), event.label): time_cell(time)
            for event, time in self.answered.items()
        }
        rows = replace(self, events=[*self.events, *withdrawn]).table([]).rows
        return [row | {ACCEPTED_AT: times.get(key, ""), CARRIED: "yes"} for key, row in rows.items()]

    def _unknown_rows(self, recording: str, events: Sequence[Event]) -> list[Video]:
        """Return the rows which say that the rest of a recording is unknown.

        They also keep the recording in or out of pretraining, so that a round does not repeat it.
        """
        if recording not in self.test_only:
            return [self.row(recording, None, "", TRAIN)]
        annotated = [Span(event.start, event.end) for event in events]
        return [self.row(recording, gap, "", TEST) for gap in gaps(annotated, Span(0.0, math.inf))]


def read_features(results: Path) -> dict[str, StepFeatures]:
    """Return the features of all time steps by view; raises DatasetError if there are none."""
    files = sorted((results / "instants").glob("[!.]*.npz"))
    if not files:
        raise DatasetError(f"there are no features in {results / 'instants'}", "run `cocon run` first")
    return {path.stem: StepFeatures.read(path) for path in files}


def read_recordings(results: Path, settings: FolderDataset | None, *, has_new_table: bool) -> Recordings:
    """Read ``results/<name>`` and, if the project's settings are known, its table as it is now.

    A table that has just been saved therefore counts without another run.

    Raises:
        CoConError: a file is missing or damaged, or the table has been given a fault since the last run.
    """
    recordings = _read_results(results)
    if settings is None or settings.table is None:
        return recordings
    recordings = replace(recordings, has_own_columns=settings.columns != Columns())
    try:
        return replace(
            recordings_in_table(settings), features=recordings.features, project=recordings.project
        )
    except CoConError:
        if has_new_table:
            raise
        # The table or the recordings have been moved, and the results still say the same.
        return recordings


def _read_results(results: Path) -> Recordings:
    """Return the recordings as the last run saw them."""
    stretches = read_manifest(results / "pretraining.csv")
    chunks = read_manifest(results / "manifest.csv") if (results / "manifest.csv").exists() else []
    events = read_events(results / "events.csv") if (results / "events.csv").exists() else []
    events = [event._replace(split=event.split or TEST) for event in events]  # a table has no third role
    paths = {range_of(video.id)[0]: video.path for video in (*stretches, *chunks)}
    groups = {recording: recording for recording in paths}
    groups |= {event.recording: event.group for event in events}
    with_role = {stretch.group for stretch in stretches} | {event.recording for event in events}
    trained = {stretch.group for stretch in stretches if TRAIN in stretch.splits.values()}
    trained |= {event.recording for event in events if event.split == TRAIN}
    test_only = frozenset(with_role - trained - read_set_aside(results))
    return Recordings(paths, groups, test_only, events, read_features(results), project=project_cell(results))


def recordings_in_table(settings: FolderDataset) -> Recordings:
    """Return the recordings with all rows of the user's table, also those of time that is not stored.

    They have no features.

    Raises:
        DatasetError: the table has a fault, or labels a recording that cannot be read.
    """
    with with_own_files(settings):
        rows = read_table(settings).rows
        listed = recordings_of(settings, rows)
    for name, recording in listed.items():
        if recording.extent is None and any(row.label for row in recording.rows):
            raise DatasetError(
                f"{settings.table} has labels of {name}, which cannot be read",
                f"put its file into {settings.videos}, or delete these rows",
            )
    split = settings.first_split
    events = []
    for name, watched in watched_parts(settings, listed).items():
        events += events_of(listed[name], watched, [], split)
    paths = {name: recording.video.path for name, recording in listed.items()}
    groups = {name: name for name in paths} | {row.id: row.group for row in rows if row.group != row.id}
    test_only = frozenset(name for name, recording in listed.items() if recording.is_tested(split))
    has_own_columns = settings.columns != Columns()
    return Recordings(paths, groups, test_only, events, {}, has_own_columns, is_of_table=bool(settings.table))
