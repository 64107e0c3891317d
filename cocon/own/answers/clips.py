"""Reads and writes the answers about clips.

A page saves a row for every clip. An empty label with a time has been withdrawn, while one without a time is
of a clip about which the page knew nothing.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, read_manifest, role_of
from cocon.datasets.registry import list_videos
from cocon.errors import CoConError
from cocon.own.answers.order import Answer, Mark
from cocon.own.answers.project import ProjectAnswers
from cocon.own.tables.columns import (
    ACCEPTED_AT,
    ACCEPTED_LABEL,
    PROJECT,
    answered_at,
    saved_rows,
    seconds_of,
    time_cell,
)
from cocon.own.tables.label_table import LabelTable, Row, name_of
from cocon.own.tables.table_owner import project_cell
from cocon.text.words import counted, listed

_TIMES = ("start", "end", "start_frame", "end_frame")


class ClipAnswers(ProjectAnswers):
    """The answers of a project of clips. Each has one mark, from 0 to 1."""

    @cached_property
    def of_last_run(self) -> dict[str, Video]:
        """The clips of the manifest, by item."""
        return _by_item(read_manifest(self.results / "manifest.csv"))

    @cached_property
    def _of_table(self) -> dict[str, Video] | None:
        """The clips as the next run lists them; None if it cannot, as without the videos."""
        if not (self.settings and self.files_of_table()):
            return None
        try:
            return _by_item(list_videos(self.settings))
        except CoConError:
            if self.table_changed() > self.last_run():
                raise
            return None

    @property
    def clips(self) -> dict[str, Video]:
        """The clips of the project, by item."""
        return self._of_table or self.of_last_run

    def present(self) -> tuple[list[Answer], bool]:
        """Return the labels of the project's table, or else of its manifest."""
        return _labels_of(self.clips), self._of_table is not None

    def files_of_table(self) -> list[Path]:
        """Without the videos, the project's table is read like any other."""
        return super().files_of_table() if self.settings and self.settings.videos.is_dir() else []

    def saved_rows(self, path: Path) -> list[Row]:
        """Take a table that has a column of ours, or exactly those of the project's clips."""
        return saved_rows(path, ["video", "label"], self._columns_of_clips)

    @cached_property
    def _columns_of_clips(self) -> set[str]:
        with suppress(CoConError):  # no run may have got as far as the manifest
            return set(LabelTable.of(list(self.of_last_run.values()), []).columns)
        return {PROJECT}

    def answers_in(self, rows: Sequence[Row], column: str) -> list[Answer]:
        """Return an answer for each row that gives a label or withdraws one."""
        answers = []
        for row in rows:
            time = seconds_of(answered_at(row))
            if (row[column] or time or row.get(ACCEPTED_LABEL)) and self.has(item := _item_of(row)):
                role = role_of(row.get("split") or row.get("split_1", "")) or ""
                answers.append(Answer(item, time, (Mark(0, 1, row[column], role),)))
        return answers

    def former(self) -> list[Answer]:
        """Return the labels of the last run, if a page has been saved over its table since."""
        is_overwritten = self.saved_by_page and 0 < self.last_run() < self.table_changed()
        return _labels_of(self.of_last_run) if is_overwritten else []

    def has(self, item: str) -> bool:
        """Return whether the project lists a clip."""
        return item in self.clips

    def rows_with(self, answers: Sequence[Answer]) -> tuple[list[str], list[Row]]:
        """Return a row for every clip."""
        videos = with_answers(self.clips, answers)
        table = LabelTable.of(list(videos.values()), [], project_cell(self.results))
        times = {answer.item: time_cell(answer.time) for answer in answers}
        rows = [
            row | {PROJECT: table.project, ACCEPTED_AT: times.get(_item_of(row), "")}
            for row in table.rows.values()
        ]
        has_folds = self.settings and self.settings.folds
        return [column for column in table.columns if not (has_folds and "split" in column)], rows

    def in_words(self, answers: Sequence[Answer]) -> str:
        """Count and name the clips."""
        names = sorted(name_of(self.clips[answer.item]) for answer in answers)
        return f"{counted(len(names), 'clip')} ({listed(names, 3, quoted=False)})"


def with_answers(clips: Mapping[str, Video], answers: Iterable[Answer]) -> dict[str, Video]:
    """Return the clips with their last answers. A clip gets its role with its label."""
    clips = dict(clips)
    for item, _, (mark,), _ in answers:
        video = clips.get(item)
        if video is None or video.label == mark.label:
            continue
        splits = dict(video.splits)
        first = next(iter(splits), "1")
        if not mark.label:  # it cannot be tested, and may be suggested again
            splits = {name: TRAIN if role == TEST else role for name, role in splits.items()}
        elif not video.label and mark.split in (TRAIN, TEST) and splits.get(first, UNUSED) != mark.split:
            splits[first] = mark.split
        clips[item] = replace(video, label=mark.label, splits=splits)
    return clips


def _by_item(videos: Sequence[Video]) -> dict[str, Video]:
    rows = LabelTable.of(videos, []).rows
    return {_item_of(rows[video.id, video.label]): video for video in videos}


def _item_of(row: Mapping[str, str]) -> str:
    """Return the cells that tell which clip a row is about. A spreadsheet saves ``1.500`` as 1.5 or 1,5."""
    times = (row.get(column, "").replace(",", ".") for column in _TIMES)
    cells = [cell.rstrip("0").rstrip(".") if "." in cell else cell for cell in times]
    return "\n".join([row["video"], *cells]).rstrip("\n")


def _labels_of(clips: Mapping[str, Video]) -> list[Answer]:
    return [
        Answer(item, 0.0, (Mark(0, 1, video.label, next(iter(video.splits.values()), "")),))
        for item, video in clips.items()
        if video.label
    ]
