"""Reads and writes the answers about excerpts of recordings; see :mod:`cocon.own.answers`.

A row with times and without a label makes that time unknown again, if it says when it was answered.
"""

import logging
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path, PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.ranges import check_ends
from cocon.grouping import grouped
from cocon.migrations.marks import last_state_of_marks
from cocon.own.answers.order import Answer, Mark, as_answers, differences, ranges_of, within
from cocon.own.answers.project import ProjectAnswers
from cocon.own.partners.observed import with_own_files
from cocon.own.tables.columns import ACCEPTED_LABEL, CARRIED, PROJECT, answered_at, has_lost_time, seconds_of
from cocon.own.tables.label_table import Row
from cocon.own.tables.table_owner import project_cell, read_settings
from cocon.text.terminal import duration, printable
from cocon.text.times import parse_time
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import as_meant
from cocon.timelines.annotations.read import annotation_files
from cocon.timelines.annotations.saved_tables import SAVED_TIME_COLUMNS, saved_marks
from cocon.timelines.marking.recordings import Recordings, read_recordings, recordings_in_table
from cocon.timelines.recordings.events import Event, read_events
from cocon.video import Span

log = logging.getLogger(__name__)


def read_with_saved_marks(results: Path, output: Path | None) -> Recordings:
    """Return the recordings of a project with their last answers, and say where the new ones are from.

    Args:
        results: ``results/<name>``.
        output: the page that is going to be written; tables may have been saved beside it.

    Raises:
        CoConError: a result is missing or damaged, or a table has a fault.
    """
    project = RecordingAnswers(results, read_settings(results))
    has_new_table = project.table_changed() > project.last_run()
    project.recordings = read_recordings(results, project.settings, has_new_table=has_new_table)
    answers = project.for_page(output)
    news = grouped(within(answers, differences(project.present()[0], answers)), lambda answer: answer.table)
    for table, own in news.items():
        log.info("%s has the last answers about %s", printable(table), printable(project.in_words(own)))
    return project.with_answers(answers)


class RecordingAnswers(ProjectAnswers):
    """The answers of a project of recordings, whose items are the ids of these."""

    @cached_property
    def recordings(self) -> Recordings:
        """The recordings as a run reads them from the project's table."""
        assert isinstance(self.settings, FolderDataset)
        return replace(recordings_in_table(self.settings), project=project_cell(self.results))

    def present(self) -> tuple[list[Answer], bool]:
        """Return all annotated time, including the background."""
        return _undated(self.recordings.events), self.recordings.is_of_table

    def files_of_table(self) -> list[Path]:
        """Return the file, or all that a folder has."""
        return [path for path in annotation_files(self.table) if path.is_file()] if self.table else []

    def saved_rows(self, path: Path) -> list[Row]:
        """Take a table with the columns of a page. Its times are called "start" and "end"."""
        return saved_marks(path, "start", "end") or saved_marks(path, *SAVED_TIME_COLUMNS)

    def answers_in(self, rows: Sequence[Row], column: str) -> list[Answer]:
        """Return an answer for each accepted excerpt, or none if the rows are of other recordings."""
        named = {self._recording_of(row) for row in rows if not row["label"]}
        if 2 * sum(map(self.has, named)) < len(named):
            return []
        marks = []
        excerpts: dict[tuple[str, float], list[float]] = defaultdict(list)
        for row in rows:
            time = seconds_of(answered_at(row))
            is_answer = row[column] or (row["end"] and (time or row.get(ACCEPTED_LABEL)))
            if not (is_answer and self.has(recording := self._recording_of(row))):
                continue
            with suppress(ValueError):  # a run understands more than a page writes, such as "end"
                start, end = (
                    round(parse_time(cell), 3) for cell in (row["start"], row["end"] or row["start"])
                )
                split = TEST if row.get("split") == TEST else TRAIN
                marks.append((recording, time, Mark(start, end, as_meant(row[column]), split)))
                if time and not (row.get(CARRIED) or has_lost_time(row)):
                    excerpts[recording, time] += [start, end]
        # What an excerpt leaves out between its rows could not be told.
        marks += [(*key, Mark(min(edges), max(edges), "", TRAIN)) for key, edges in excerpts.items()]
        return as_answers(marks)

    def check(self, answers: Sequence[Answer]) -> None:
        """Refuse marks beyond the end of their recording, as when a spreadsheet has read 1.500 as 1500."""
        if not (answers and self.settings and self.settings.videos.is_dir()):
            return
        with with_own_files(self.settings):
            for recording, _, marks, table in answers:
                last = Span(0.0, max((mark.end for mark in marks if mark.label), default=0.0))
                check_ends([replace(self.recordings.row(recording, last, "", TRAIN), origin=table)])

    def _recording_of(self, row: Row) -> str:
        name = row["video"]
        return name if self.has(name) else name.removesuffix(PurePosixPath(name).suffix)

    def former(self) -> list[Answer]:
        """Return the marks that had been saved before answers were kept."""
        state = last_state_of_marks(self.results)
        return _undated(read_events(state)) if state else []

    def has(self, item: str) -> bool:
        """Return whether the project lists a recording."""
        return item in self.recordings.paths

    def with_answers(self, answers: Sequence[Answer]) -> Recordings:
        """Return the recordings with the last answers. What their table has too keeps its split."""
        recordings = self.recordings
        tested = ranges_of(_undated(event for event in recordings.events if event.split == TEST))
        trained = ranges_of(_undated(event for event in recordings.events if event.split != TEST))
        roles = {
            (answer.item, mark[:3]): role
            for role, ranges in ((TEST, tested), (TRAIN, trained))
            for answer in within(answers, ranges)
            for mark in answer.marks
        }
        answered = {}
        for recording, time, marks, _ in answers:
            usual = TEST if recording in recordings.test_only else TRAIN
            for mark in marks:
                split = roles.get((recording, mark[:3]), mark.split) if mark.label else usual
                answered[Event(recording, *mark[:3], split, recordings.groups[recording])] = time
        return replace(
            recordings, events=sorted(event for event in answered if event.label), answered=answered
        )

    def rows_with(self, answers: Sequence[Answer]) -> tuple[list[str], list[Row]]:
        """Return the rows that a page would carry over."""
        recordings = self.with_answers(answers)
        rows = [row | {PROJECT: recordings.project} for row in recordings.carried_rows()]
        return [*recordings.table([]).columns, CARRIED], rows

    def in_words(self, answers: Sequence[Answer]) -> str:
        """Return how much time some answers cover, and of which recordings."""
        ranges = ranges_of(answers)
        seconds = sum(end - start for own in ranges.values() for start, end in own)
        return f"{duration(seconds)} of {listed(sorted(ranges), 3, quoted=False)}"


def _undated(events: Iterable[Event]) -> list[Answer]:
    return as_answers(
        (event.recording, 0.0, Mark(round(event.start, 3), round(event.end, 3), event.label, event.split))
        for event in events
    )
