"""Reads what was answered about clips since the last run, so that the next page has the last answers.

A page saves the labels of all clips, with a time in ``accepted_at``. So an empty label with a time has been
removed, while one without a time is of a clip about which the page knew nothing.
"""

import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from cocon.config.schema import FolderDataset
from cocon.datasets.columns import ACCEPTED_AT, PROJECT, rows_of
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, read_manifest, splits_of
from cocon.datasets.own.label_table import LabelTable, Row, name_of
from cocon.datasets.own.table_owner import is_of_project, read_settings
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.text.tables import open_table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)


class _Answer(NamedTuple):
    """What a table says about a clip, and when that was said, in seconds since 1970."""

    video: Video
    time: float
    table: Path


def read_with_saved_labels(results: Path, output: Path | None) -> list[Video]:
    """Return the clips of a project, each with its last answer, and say what differs from the last run.

    Args:
        results: ``results/<name>``.
        output: the page that is going to be written; tables may have been saved beside it.

    Raises:
        CoConError: the manifest is damaged, or the project's table has been given a fault since the last run.
    """
    manifest = results / "manifest.csv"
    videos = read_manifest(manifest)
    settings = read_settings(results)
    own = settings.table if settings else None
    rows = LabelTable.of(videos, []).rows.values()
    by_clip = {_clip_of(row): video for row, video in zip(rows, videos, strict=True)}
    columns = {column for row in rows for column in row}

    answers: list[_Answer] = []
    for path in _tables_since(manifest, results, own, output):
        saved = _read_rows(path, columns)
        known = [(by_clip[_clip_of(row)], row) for row in saved if _clip_of(row) in by_clip]
        is_own = own is not None and own.exists() and path.samefile(own)
        if settings and is_own and settings.videos.is_dir():  # without the videos, a run cannot read it
            answers += _answers_of_own_table(path, settings, videos, known)
        elif known and (is_own or is_of_project(path, {row.get(PROJECT, "") for row in saved}, results)):
            answers += _answers_of_other_table(path, known)
    last = {answer.video.id: answer for answer in sorted(answers, key=lambda answer: answer.time)}
    _tell_changes(videos, last.values())
    by_id = {video.id: video for video in videos} | {name: answer.video for name, answer in last.items()}
    return list(by_id.values())


def _tables_since(manifest: Path, results: Path, own: Path | None, output: Path | None) -> list[Path]:
    """Return the project's table and the CSV files around it, as far as they are newer than the last run."""
    folders = [Path(), results.absolute().parent.parent, *(path.parent for path in (output, own) if path)]
    paths = [path for folder in folders for path in sorted(folder.glob("[!.]*.csv"))]
    files = [path for path in (own, *paths) if path and path.is_file()]
    distinct = {path.resolve(): path for path in reversed(files)}
    return [path for path in distinct.values() if path.stat().st_mtime > manifest.stat().st_mtime]


def _clip_of(row: Mapping[str, str]) -> tuple[str, ...]:
    """Return the cells that tell which clip a row is about."""
    return tuple(row.get(column, "") for column in ("video", "start", "end", "start_frame", "end_frame"))


def _read_rows(path: Path, columns: set[str]) -> list[Row]:
    """Return the rows of a file, if it is a table that names its project or has exactly these columns."""
    with suppress(DatasetError, OSError), open_table(path, {"video": [], "label": []}) as table:
        found = set(table.columns)
        if found >= {"video", "label", PROJECT} or found - {ACCEPTED_AT} == columns:
            return [row for _, row in rows_of(table, literal=False)]
    return []


def _answers_of_own_table(
    path: Path, settings: FolderDataset, videos: Sequence[Video], rows: Sequence[tuple[Video, Row]]
) -> Iterator[_Answer]:
    """Yield the clips that the next run would read differently, and those that were answered again."""
    # Who saves an older page over the table brings new labels, and lacks later ones without meaning it.
    is_overwritten = any(row["label"] and row.get(ACCEPTED_AT) and not video.label for video, row in rows)
    unanswered = {video.id for video, row in rows if not (row["label"] or row.get(ACCEPTED_AT))}
    times = {video.id: _accepted_at(row) for video, row in rows}
    by_id = {video.id: video for video in videos}
    modified = path.stat().st_mtime
    for video in list_videos(settings):
        former = by_id.get(video.id)
        if former is None:
            if video.label:
                yield _Answer(video, modified, path)
        elif not (is_overwritten and former.label and video.id in unanswered):
            changed = replace(former, label=video.label, group=video.group, splits=video.splits)
            if changed != former:
                yield _Answer(changed, modified, path)
            elif time := times.get(video.id):
                yield _Answer(former, time if former.label else modified, path)


def _answers_of_other_table(path: Path, rows: Sequence[tuple[Video, Row]]) -> Iterator[_Answer]:
    """Yield the clips that a table labels, and those whose label it removes."""
    modified = path.stat().st_mtime
    split = splits_of([video for video, _ in rows])[0]
    for video, row in rows:
        if not (row["label"] or row.get(ACCEPTED_AT)):
            continue
        role = row.get("split") or row.get(f"split_{split}")
        if not row["label"]:
            # A clip without a label cannot be tested.
            untested = TRAIN if role == TRAIN else UNUSED
            splits = {name: untested if was == TEST else was for name, was in video.splits.items()}
            yield _Answer(replace(video, label="", splits=splits), modified, path)
        elif row["label"] != video.label:
            splits = video.splits | {split: TEST} if role == TEST else video.splits
            yield _Answer(replace(video, label=row["label"], splits=splits), modified, path)
        else:  # a mere copy of the last run's label must not undo a correction
            yield _Answer(video, _accepted_at(row), path)


def _accepted_at(row: Row) -> float:
    """Return when a row's label was given, in seconds since 1970; 0 if the row does not say."""
    with suppress(ValueError):
        return datetime.fromisoformat(row.get(ACCEPTED_AT, "")).timestamp()
    return 0.0


def _tell_changes(videos: Sequence[Video], answers: Iterable[_Answer]) -> None:
    """Say how many labels each table adds to the last run's, and whose labels it corrects and removes."""
    labels = {video.id: video.label for video in videos}
    changes: dict[Path, list[Video]] = {}
    for answer in answers:
        if answer.video.label != labels.get(answer.video.id, ""):
            changes.setdefault(answer.table, []).append(answer.video)
    for path, changed in changes.items():
        table = printable(str(path))
        if added := sum(not labels.get(video.id) for video in changed):
            log.info("%s adds %s to those of the last run", table, counted(added, "label"))
        corrected = [name_of(video) for video in changed if labels.get(video.id) and video.label]
        removed = [name_of(video) for video in changed if not video.label]
        for verb, names in (("corrects", corrected), ("removes", removed)):
            if names:
                log.info("%s %s the label of %s", table, verb, printable(listed(names, quoted=False)))
