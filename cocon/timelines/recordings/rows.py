"""Reads a table of events, or what an annotation tool has exported, as rows of recordings."""

import math
import os
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, role_of
from cocon.datasets.ranges import check_ends
from cocon.errors import DatasetError
from cocon.own.folder import listing as folder
from cocon.own.folder.levels import roles_in_paths
from cocon.own.labels.cells import combined_labels
from cocon.own.labels.rows import spell_alike
from cocon.own.split.links import connected
from cocon.own.tables.columns import Row, read_rows, split_number
from cocon.own.tables.group_column import column_of_persons, without_padding
from cocon.own.tables.layout import layout_to_train, of_recordings
from cocon.text.words import look_alike
from cocon.timelines.annotations import NONE, VideoNames
from cocon.timelines.annotations.annotation import as_meant
from cocon.timelines.annotations.observers import SecondOpinion
from cocon.timelines.annotations.read import Reading
from cocon.timelines.recordings.readings import annotations_of
from cocon.video import Span

_WHOLE = Span(0.0, math.inf)


class Rows(NamedTuple):
    """The rows, with the ids of their recordings; and whether the table names splits, and groups.

    ``without_split`` counts the rows whose split is empty, although others say "train".
    """

    rows: list[Video]
    has_split: bool
    has_groups: bool
    second_opinions: Sequence[SecondOpinion] = ()
    without_split: int = 0


def read_table(settings: FolderDataset, *, needs_event: bool = False, reading: Reading | None = None) -> Rows:
    """Read a data set's table. A row of a whole file has no span, and a point ends when it starts.

    Args:
        settings: the settings of the data set.
        needs_event: whether annotations without any event are refused.
        reading: annotations to use in place of the table's.

    Raises:
        DatasetError: the table is missing or has a fault, with its line.
    """
    if not settings.table:
        return Rows([], False, False)
    if reading := reading or annotations_of(settings):
        if needs_event:
            _check_event(settings, reading)
        columns, cells, spans = _of_annotations(settings, reading)
    else:
        columns, cells = _of_whole_files(settings, settings.table)
        names = VideoNames(settings.videos)
        spans = [_WHOLE] * len(cells)
        for where, row in cells:
            row |= {
                "video": names.match(row["video"], where) or row["video"],
                "label": as_meant(row["label"]),
            }
    if not (settings.folds or "split" in columns or any(map(split_number, columns))):
        columns = _with_split_of_folders(columns, cells)
    column_of = folder.columns_of_splits(settings, columns)
    for column in ("label", "group"):
        spell_alike(cells, column, settings.table)
    rows = []
    for (where, row), span in zip(cells, spans, strict=True):
        roles = {column: row.get(column) or TRAIN for column in column_of.values() if not settings.folds}
        # Unlike a clip, a row may be one to test and have no label.
        video = folder.video_of(settings, row | roles | {"label": row["label"] or NONE}, where, column_of)
        splits = _roles(settings, video)
        rows.append(replace(video, label=row["label"], splits=splits, span=None if span == _WHOLE else span))
    rows = of_recordings(rows, layout_to_train(settings.videos))
    # The rest of a recording may be unknown from its very end on.
    check_ends(row for row in rows if row.label or (row.span or _WHOLE).end < math.inf)
    combined = {} if settings.literal_labels else combined_labels(row.label for row in rows)
    combined = {
        label: parts for label, parts in combined.items() if not (reading and label in reading.classes)
    }
    rows = [replace(row, label=label) for row in rows for label in combined.get(row.label, [row.label])]
    opinions = reading.second_opinions if reading else ()
    has_split = column_of["1"] in columns and not settings.folds
    words = Counter(row.get(column_of["1"], "") for _, row in cells)
    without_split = words[""] if has_split and TRAIN in map(role_of, words) else 0
    return Rows(rows, has_split, "group" in columns, opinions, without_split)


def _with_split_of_folders(columns: list[str], cells: Sequence[Row]) -> list[str]:
    """Give the rows the roles of folders such as train and test, if there are any, and return the columns."""
    paths = [PurePosixPath(row["video"].replace("\\", "/")) for _, row in cells]
    roles = roles_in_paths(paths) if paths else []
    if TEST not in roles:
        return columns
    for (_, row), role in zip(cells, roles, strict=True):
        row["split"] = TRAIN if role is None else role or "none"
    return [*columns, "split"]


def has_times(settings: FolderDataset) -> bool:
    """Return whether a data set's table says when something happens; raises like :func:`read_table`."""
    return annotations_of(settings) is not None


def _check_event(settings: FolderDataset, reading: Reading) -> None:
    """Raise DatasetError if the annotations have no event, unless a table says that nothing happens."""
    labels = {annotation.label for annotation in reading.annotations} - {""}
    if not labels or (labels == {NONE} and not reading.is_table):
        raise DatasetError(
            f"{settings.table} has no event",
            "mark one, or name the column or tier that has them: --column label=NAME",
        )


def _of_whole_files(settings: FolderDataset, path: Path) -> tuple[list[str], list[Row]]:
    """Return the columns and rows of a table without times. It needs no split, since a test is set aside."""
    with folder.open_labels(settings, path) as table:
        if not folder.has_several_splits(settings, table):
            table.find("split")
        table.need("video", "label")
        folder.select_columns(settings, table)
        if table.unread:
            table.notes.append(f"not read: {', '.join(table.unread)}")
        return table.columns, read_rows(table, literal=settings.literal_labels)


def _of_annotations(settings: FolderDataset, reading: Reading) -> tuple[list[str], list[Row], list[Span]]:
    """Return annotations as the columns, cells and spans of a table.

    A timeline was predicted from end to end, so all time between its events is background.
    """
    annotations = list(reading.annotations)
    if settings.unmarked == "auto":
        first = {
            annotation.video: annotation
            for annotation in reversed(annotations)
            if annotation.video in reading.timelines
        }
        annotations += [
            annotation._replace(start=0.0, end=math.inf, label=NONE) for annotation in first.values()
        ]
    columns = [
        "video",
        "label",
        *dict.fromkeys(column for annotation in annotations for column in annotation.cells),
    ]
    subjects = {} if "group" in columns else _groups_of_subjects(_subjects_by_video(settings, reading))
    if subjects:
        columns.append("group")
    # A recording keeps the split and the group that a table gives it when another file adds events.
    usual = {annotation.video: annotation.cells for annotation in reversed(annotations) if annotation.cells}
    cells = []
    for annotation in annotations:
        row = dict.fromkeys(columns, "") | {"video": annotation.video, "label": annotation.label}
        row.update(annotation.cells or usual.get(annotation.video, {}))
        if annotation.video in subjects:
            row["group"] = subjects[annotation.video]
        cells.append((annotation.origin, row))
    return columns, cells, [Span(annotation.start, annotation.end) for annotation in annotations]


def _subjects_by_video(settings: FolderDataset, reading: Reading) -> dict[str, set[str]]:
    """Return who is seen in each recording: as its row of the layout says, or else as its events do."""
    layout = {
        os.path.relpath(video.path, settings.videos): video for video in layout_to_train(settings.videos)
    }
    users_are_subjects = not reading.second_opinions and not any(row.subject for row in reading.annotations)
    named = {
        (event.video, event.user if users_are_subjects else event.subject, event.arena)
        for event in reading.annotations
    }
    subjects = defaultdict(set)
    for video, subject, arena in named:
        if laid_out := layout.get(video):
            is_place = look_alike(subject) in map(look_alike, (arena, laid_out.id))
            subject = laid_out.cells.get(column_of_persons(laid_out.cells)) or ("" if is_place else subject)
        if subject:
            subjects[video].add(subject)
    return subjects


def _groups_of_subjects(subjects: Mapping[str, set[str]]) -> dict[str, str]:
    """Return one group for the recordings that share a subject, or nothing if that joins none or all.

    Names that all recordings share are roles, such as "intruder".
    """
    videos = sorted(subjects)
    firsts = connected(map(without_padding, subjects[video]) for video in videos)
    if not 1 < len(set(firsts)) < len(videos):
        return {}
    return {video: min(subjects[videos[first]]) for video, first in zip(videos, firsts, strict=True)}


def _roles(settings: FolderDataset, video: Video) -> dict[str, str]:
    """Return a row's role in each split; with ``evaluate_on: validation``, validation rows are tested."""
    tested = {VALIDATION: TEST, TEST: UNUSED} if settings.evaluate_on == VALIDATION else {}
    return {split: tested.get(role, role) for split, role in video.splits.items()}
