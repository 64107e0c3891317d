"""Finds the saved marks that a project's table lacks, so that no order of saving and running loses them.

They may be in another saved table, such as ``labels (1).csv``, or in one that has been overwritten since.
For that case, ``marks/`` among the results keeps each state of the marks that a command has seen.
No table of the user's is ever changed. Where the project's table marks a moment, it counts, unless that
moment has been answered again since. A row whose label has been emptied withdraws its marks.
"""

import contextlib
import logging
import shlex
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN
from cocon.errors import CoConError, DatasetError
from cocon.own.tables.columns import ACCEPTED_AT, PROJECT, accepted_at, is_edited, rows_of
from cocon.own.tables.table_owner import is_of_project, project_cell, read_settings
from cocon.text.tables import open_table
from cocon.text.terminal import duration, printable
from cocon.text.times import parse_time
from cocon.timelines.annotations.annotation import as_meant
from cocon.timelines.annotations.read import annotation_files
from cocon.timelines.annotations.saved_tables import SAVED_TIME_COLUMNS, has_saved_columns
from cocon.timelines.annotations.stretches import ROUNDING, clipped, span_of, stretches_of, time_outside
from cocon.timelines.marking.recordings import Recordings, read_recordings, recordings_in_table
from cocon.timelines.recordings.events import Event, read_events, write_events

log = logging.getLogger(__name__)

#: The folder of the results that holds the states of the marks, as ``0001.csv`` and so on.
_STATES = "marks"
#: The name, before its number, of a table that we write with all marks. Deleting it gives up those that
#: only it has.
_JOINED = "joined_labels_"
#: Less time that a table has lost beside its rows is a correction, and no missing excerpt, s.
_SHORTEST_EXCERPT = 2.0


class _Saved(NamedTuple):
    """The marks of a saved table.

    Attributes:
        events: all of them, sorted.
        accepted: when they were answered, in seconds since 1970, as far as the table says so. It also has
            the rows whose label has been emptied.
        projects: its cells that name a project.
    """

    events: list[Event]
    accepted: dict[Event, float]
    projects: set[str]


def read_with_saved_marks(results: Path, output: Path | None) -> Recordings:
    """Return the recordings of a project with all marks that have been saved, and say where these are from.

    Args:
        results: ``results/<name>``.
        output: the page that is going to be written; tables may have been saved beside it.

    Raises:
        CoConError: a result is missing or damaged, or a table has a fault.
    """
    recordings = read_recordings(results)
    settings = read_settings(results)
    table = settings.table if settings else None
    folders = [Path(), results.absolute().parent.parent, *([output.parent] if output else [])]
    of_project = _read_own(table, recordings)
    tables, last_state = _read_saved(_other_tables(table, folders), of_project, recordings, results)
    others = {path: saved.events for path, saved in tables.items()}
    recordings = _corrected(recordings, tables, _last_times(of_project), _written_at(table, results))
    joined = _joined(recordings, [*others.values(), last_state])
    # Elsewhere the project's table is unknown, and so is whether it has lost anything.
    if settings:
        with contextlib.suppress(OSError, CoConError):  # the project may be somebody else's
            if _lacking(_joined(recordings, others.values()).events, joined.events):
                others[_write_joined(joined)] = list(joined.events)
            _note_state(results, recordings, table, others)
    for path, events in others.items():
        if added := _lacking(recordings.events, events):
            name = printable(str(path))
            log.info("%s adds %s of marked time; move it away to leave that out", name, _duration(added))
    return replace(joined, answered=_answered(joined, _last_times([*of_project, *tables.values()])))


def check_marks_are_used(results: Path, settings: FolderDataset, *, dry_run: bool) -> None:
    """Check that the table of a run has all saved marks, or else name or write a table that has them.

    Marks that were saved before that table may have been taken out on purpose, so they only get a warning.

    Args:
        results: ``results/<name>``.
        settings: those of the data set, with the table of this run.
        dry_run: whether nothing may be written.

    Raises:
        DatasetError: the table lacks marks that were saved after it.
    """
    paths = _other_tables(settings.table, [Path()])
    if not (paths or _states(results) or _is_from_page(settings.table)):
        return
    try:
        recordings = replace(recordings_in_table(settings), project=project_cell(results))
        tables, last_state = _read_saved(paths, _read_own(settings.table, recordings), recordings, results)
    except DatasetError as error:
        log.warning("saved marks cannot be compared with this run's: %s", printable(error.message))
        return
    others = {path: saved.events for path, saved in tables.items()}
    joined = _joined(recordings, [*others.values(), last_state])
    unused = _lacking(recordings.events, joined.events)
    advice = _advice_on_all_marks(joined, others, dry_run=dry_run) if unused else ""
    if not dry_run:
        with contextlib.suppress(OSError, CoConError):
            _note_state(results, recordings, settings.table, others)
    if unused:
        _refuse_later_marks(recordings, others, _written_at(settings.table, results), advice)
        log.warning(
            "this run does not use %s that were marked and saved; %s. To discard them, move away the tables "
            "that have them",
            _duration(unused),
            printable(advice),
        )


def _advice_on_all_marks(joined: Recordings, others: Mapping[Path, list[Event]], *, dry_run: bool) -> str:
    """Name a table that has all ``joined`` marks. Unless one of the ``others`` has them, it is written."""
    complete = next((path for path, events in others.items() if set(events) >= set(joined.events)), None)
    if dry_run and not complete:
        return "without -n, the run writes a table that has all marks"
    return f"--table {shlex.quote(str(complete or _write_joined(joined)))} has all marks"


def _refuse_later_marks(
    recordings: Recordings, others: Mapping[Path, list[Event]], written: float, advice: str
) -> None:
    """Raise DatasetError if a user has saved further marks since the project's table was ``written``."""
    for path, events in others.items():
        is_later = path.stat().st_mtime > written and not path.name.startswith(_JOINED)
        if is_later and (unused := _lacking(recordings.events, events)):
            raise DatasetError(
                f"this run would not use {_duration(unused)} that were marked since and saved in {path}",
                f"{advice}; to go on without them, move {path} into another folder",
            )


def _is_from_page(table: Path | None) -> bool:
    """Return whether a table, or any file of a folder, has the columns that the page saves."""
    files = annotation_files(table) if table else []
    names_of_times = list(SAVED_TIME_COLUMNS), list(SAVED_TIME_COLUMNS.values())
    return any(has_saved_columns(file, times) for file in files for times in names_of_times)


def _other_tables(table: Path | None, folders: Sequence[Path]) -> list[Path]:
    """Return the saved tables in some folders and beside the project's own, the newest first."""
    paths = [path for folder in folders for path in _tables_in(folder)]
    if table and table.is_file():
        # This may be the folder of downloads, whose older tables are of other projects.
        paths += [path for path in _tables_in(table.parent) if path.stat().st_mtime > table.stat().st_mtime]
    distinct = {path.resolve(): path for path in reversed(paths)}
    for project_file in annotation_files(table) if table else ():
        distinct.pop(project_file.resolve(), None)
    return sorted(distinct.values(), key=lambda path: (-path.stat().st_mtime, path))


def _tables_in(folder: Path) -> list[Path]:
    return [path for path in folder.glob("[!.]*.csv") if path.is_file() and _is_from_page(path)]


def _read_own(table: Path | None, recordings: Recordings) -> list[_Saved]:
    """Return the marks of the project's table, or of its folder of tables, as far as a page saved them."""
    files = annotation_files(table) if table else []
    with contextlib.suppress(DatasetError):  # a run may understand more than a page writes
        return [_read_marks(file, recordings) for file in files if _is_from_page(file)]
    return []


def _read_saved(
    paths: Sequence[Path], own: Sequence[_Saved], recordings: Recordings, results: Path
) -> tuple[dict[Path, _Saved], list[Event]]:
    """Return the project's tables among some, and its last state without the marks of other projects.

    A table that names no project counts as this one's until another project has a claim to it. By then its
    marks may be in a state. Marks that have been withdrawn since are left out of both.

    Raises:
        DatasetError: a time cannot be read.
    """
    tables = {}
    foreign: set[Event] = set()
    for path in paths:
        saved = _read_marks(path, recordings)
        if (saved.events or saved.accepted) and is_of_project(path, saved.projects, results):
            tables[path] = saved
        elif not any(saved.projects):
            foreign.update(saved.events)
    times = _last_times([*own, *tables.values()])
    withdrawn = {event: time for event, time in times.items() if not event.label}

    def standing(events: Iterable[Event]) -> list[Event]:
        return [event for event in events if _time_of(event, withdrawn) <= times.get(event, 0.0)]

    tables = {path: saved._replace(events=standing(saved.events)) for path, saved in tables.items()}
    return tables, standing(event for event in _last_state(results) if event not in foreign)


def _last_times(tables: Iterable[_Saved]) -> dict[Event, float]:
    """Return when each row of some tables was last answered."""
    pairs = [pair for saved in tables for pair in saved.accepted.items()]
    return dict(sorted(pairs, key=lambda pair: pair[1]))


def _time_of(event: Event, times: Mapping[Event, float]) -> float:
    """Return the latest time of the rows that share a moment with an event; 0 if there are none."""

    def overlaps(row: Event) -> bool:
        return row.start == event.start or (
            row.start < event.end - ROUNDING and event.start < row.end - ROUNDING
        )

    return max(
        (time for row, time in times.items() if row.recording == event.recording and overlaps(row)),
        default=0.0,
    )


def _answered(recordings: Recordings, times: Mapping[Event, float]) -> dict[Event, float]:
    """Return when each event was answered, and when the time that is still unknown was withdrawn."""
    rows = _by_recording(times)
    answered: dict[Event, float] = {}
    events = _by_recording(recordings.events)
    for recording in rows:
        own_times = {row: times[row] for row in rows[recording]}
        answered |= {event: _time_of(event, own_times) for event in events[recording]}
        split = TEST if recording in recordings.test_only else TRAIN
        for row in rows[recording]:
            for unknown in () if row.label else time_outside(events[recording]):
                answered |= {part._replace(split=split): times[row] for part in clipped([row], unknown)}
    return answered


def _read_marks(path: Path, recordings: Recordings) -> _Saved:
    """Return the marks of a saved table; none if it is of other recordings, or was not saved by the page.

    Raises:
        DatasetError: a time cannot be read.
    """
    with open_table(path, {"video": [], "label": []}) as table:
        rows = [(where, row) for where, row in rows_of(table, literal=False) if row["split"] != "split"]
        start_column, end_column = table.columns[1:3]

    def recording_of(name: str) -> str:
        return name if name in recordings.paths else name.removesuffix(PurePosixPath(name).suffix)

    # The page lists every recording in a row without a label.
    listed = {recording_of(row["video"]) for _, row in rows if not row["label"]}
    if not listed or 2 * len(listed & recordings.paths.keys()) < len(listed):
        return _Saved([], {}, set())
    accepted = {}
    edited = set()
    for where, row in rows:
        recording = recording_of(row["video"])
        label = as_meant(row["label"])
        is_answer = label or (row[end_column] and (row.get(ACCEPTED_AT) or is_edited(row)))
        if not (is_answer and row[start_column] and recording in recordings.paths):
            continue
        try:
            start = parse_time(row[start_column])
            end = parse_time(row[end_column] or row[start_column])
        except ValueError as error:
            raise DatasetError(f"{where}: {error}", "correct it, or move this table away") from None
        split = TEST if row["split"] == TEST else TRAIN
        event = Event(recording, start, end, label, split, recordings.groups[recording])
        accepted[event] = accepted_at(row)
        if is_edited(row):
            edited.add(event)
    # An edit answers its whole excerpt anew.
    excerpts = {(event.recording, accepted[event]) for event in edited if accepted[event]}
    edited.update(event for event, time in accepted.items() if (event.recording, time) in excerpts)
    accepted |= dict.fromkeys(edited, path.stat().st_mtime)
    events = sorted(event for event in accepted if event.label)
    dated = {event: time for event, time in accepted.items() if time}
    return _Saved(events, dated, {row.get(PROJECT, "") for _, row in rows})


def _written_at(table: Path | None, results: Path) -> float:
    """Return when the project's annotation was last changed, in seconds since 1970."""
    files = annotation_files(table) if table and table.exists() else [results / "events.csv"]
    return max((file.stat().st_mtime for file in files if file.exists()), default=0.0)


def _corrected(
    recordings: Recordings, tables: dict[Path, _Saved], own: Mapping[Event, float], written: float
) -> Recordings:
    """Return the recordings with the excerpts that other tables have answered later, and say so.

    Args:
        recordings: with the marks of the project's table.
        tables: the other ones.
        own: when the rows of the project's table were answered.
        written: the time that counts for its other rows.
    """
    answers = defaultdict(list)
    for path, saved in tables.items():
        for event, time in saved.accepted.items():
            if time > own.get(event, 0.0) and time > (_time_of(event, own) or written):
                answers[time, path, event.recording].append(event)
    events = _by_recording(recordings.events)
    for (_, path, recording), answer in sorted(answers.items()):
        for rows in stretches_of(answer):
            former = clipped(events[recording], span_of(rows))
            marks = [row for row in rows if row.label]
            if former and sorted(former) != sorted(marks):
                kept = [part for rest in time_outside(rows) for part in clipped(events[recording], rest)]
                events[recording] = [*kept, *marks]
                name = printable(str(path))
                log.info("%s corrects %s from %g to %g s", name, printable(recording), *span_of(rows))
    return replace(recordings, events=sorted(event for rows in events.values() for event in rows))


def _joined(recordings: Recordings, tables: Iterable[Sequence[Event]]) -> Recordings:
    """Return the recordings with what each of some tables marks in time that is still unknown."""
    events = list(recordings.events)
    for table in tables:
        for event in _lacking(events, table):
            if event.recording in recordings.paths:
                events.append(event._replace(group=recordings.groups[event.recording]))
    return replace(recordings, events=sorted(events))


def _lacking(present: Sequence[Event], offered: Sequence[Event]) -> list[Event]:
    """Return the parts of the offered rows that lie outside the time of the present ones."""
    present_rows = _by_recording(present)
    lacking = []
    for recording, rows in _by_recording(set(offered) - set(present)).items():
        for unknown in time_outside(present_rows[recording]):
            for stretch in stretches_of(clipped(rows, unknown), gap=_SHORTEST_EXCERPT):
                start, end = span_of(stretch)
                stands_alone = unknown.start < start and end < unknown.end
                if stands_alone or end - start >= _SHORTEST_EXCERPT:
                    lacking += stretch
    return lacking


def _by_recording(events: Iterable[Event]) -> dict[str, list[Event]]:
    grouped = defaultdict(list)
    for event in sorted(events):
        grouped[event.recording].append(event)
    return grouped


def _duration(events: Sequence[Event]) -> str:
    """Return how much time some rows cover, in words."""
    spans = [span_of(stretch) for rows in _by_recording(events).values() for stretch in stretches_of(rows)]
    return duration(sum(end - start for start, end in spans))


def _write_joined(joined: Recordings) -> Path:
    """Write all marks into a new table in the working folder, and return its path."""
    names = (Path(f"{_JOINED}{number}.csv") for number in count(1))
    path = next(name for name in names if not name.exists())
    joined.table([]).write(path)
    return path


def _states(results: Path) -> list[Path]:
    return sorted((results / _STATES).glob(f"{4 * '[0-9]'}.csv"))


def _last_state(results: Path) -> list[Event]:
    states = _states(results)
    return read_events(states[-1]) if states else []


def _note_state(
    results: Path, recordings: Recordings, table: Path | None, others: dict[Path, list[Event]]
) -> None:
    """Keep the marks that the user's saved tables have now, unless they are those of the last state."""
    from_pages = recordings if _is_from_page(table) else replace(recordings, events=[])
    users_tables = [events for path, events in others.items() if not path.name.startswith(_JOINED)]
    events = _joined(from_pages, users_tables).events
    if events != _last_state(results):
        number = 1 + max((int(path.stem) for path in _states(results)), default=0)
        write_events(results / _STATES / f"{number:04d}.csv", events)
