"""Reads what was answered about clips since the last run, so that the next page has the last answers.

A page saves the labels of all clips, and in ``accepted_at`` when each was given. So an empty label with a
time has been removed, while one without a time is of a clip about which the page knew nothing. The time of
a file counts only for the rows that were written by hand, since a copy or any edit changes it too.
"""

import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, read_manifest, splits_of
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.tables.columns import ACCEPTED_AT, ACCEPTED_LABEL, PROJECT, accepted_at, is_edited, rows_of
from cocon.own.tables.label_table import LabelTable, Row, name_of
from cocon.own.tables.table_owner import is_of_project, read_settings
from cocon.text.tables import open_table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)


class _Answer(NamedTuple):
    """What a table says about a clip, and when that was said, in seconds since 1970."""

    video: Video
    time: float
    table: Path


def read_with_saved_labels(results: Path, output: Path | None) -> tuple[list[Video], dict[str, float]]:
    """Return the clips of a project with their last answers, and the times of these by id.

    It says what differs from the last run, and which answers give way to later ones.

    Args:
        results: ``results/<name>``.
        output: the page that is going to be written; tables may have been saved beside it.

    Raises:
        CoConError: the manifest is damaged, or the project's table has been given a fault since the last run.
    """
    manifest = results / "manifest.csv"
    videos = read_manifest(manifest)
    settings = read_settings(results)
    project_table = settings.table if settings else None
    rows = LabelTable.of(videos, []).rows.values()
    by_clip = {_clip_of(row): video for row, video in zip(rows, videos, strict=True)}
    columns = {column for row in rows for column in row}

    ran = manifest.stat().st_mtime
    of_the_run = {video.id: video for video in videos}
    clips = dict(of_the_run)

    answers: list[_Answer] = []
    answered_in_own: set[str] = set()
    for path in _tables_around(results, project_table, output):
        saved = _read_rows(path, columns)
        known = [(by_clip[_clip_of(row)], row) for row in saved if _clip_of(row) in by_clip]
        is_new = path.stat().st_mtime > ran
        is_own = project_table is not None and project_table.exists() and path.samefile(project_table)
        # Without the videos, a run cannot read the project's table.
        if settings and is_own and (settings.videos.is_dir() or not is_new):
            listed_now = list_videos(settings) if is_new else videos
            answers += _answers_of_own_table(path, listed_now, of_the_run, known, ran)
            clips |= {answer.video.id: answer.video for answer in answers}
            answered_in_own = {answer.video.id for answer in answers}
            continue
        if not is_new:  # the user has run without it, so it only corrects
            known = [(v, row) for v, row in known if v.id in answered_in_own and row.get(ACCEPTED_AT)]
        if known and (is_own or is_of_project(path, {row.get(PROJECT, "") for row in saved}, results)):
            answers += _answers_of_other_table(path, known, clips, ran)

    def is_news(answer: _Answer) -> bool:
        former = of_the_run.get(answer.video.id)
        return former is None or answer.video.label != former.label

    # Of two rows with one time, a mere copy of the last run's label must not undo a correction.
    answers.sort(key=lambda answer: (answer.time, is_news(answer), answer.table.stat().st_mtime))
    last = {answer.video.id: answer for answer in answers}
    _tell_changes(videos, last.values())
    _tell_conflicts([a for a in answers if is_news(a) and a.table.stat().st_mtime > ran], last)
    clips |= {name: answer.video for name, answer in last.items()}
    return list(clips.values()), {name: answer.time for name, answer in last.items()}


def _tables_around(results: Path, own: Path | None, output: Path | None) -> list[Path]:
    """Return the project's table, and after it the CSV files around it."""
    folders = [Path(), results.absolute().parent.parent, *(path.parent for path in (output, own) if path)]
    paths = [path for folder in folders for path in sorted(folder.glob("[!.]*.csv"))]
    distinct: dict[Path, Path] = {}
    for path in (own, *paths):
        if path and path.is_file():
            distinct.setdefault(path.resolve(), path)
    return list(distinct.values())


def _clip_of(row: Mapping[str, str]) -> tuple[str, ...]:
    """Return the cells that tell which clip a row is about."""
    return tuple(row.get(column, "") for column in ("video", "start", "end", "start_frame", "end_frame"))


def _read_rows(path: Path, columns: set[str]) -> list[Row]:
    """Return the rows of a file, if it is a table that names its project or has exactly these columns."""
    with suppress(DatasetError, OSError), open_table(path, {"video": [], "label": []}) as table:
        names = set(table.columns)
        if names >= {"video", "label", PROJECT} or names - {ACCEPTED_AT} == columns:
            return [row for _, row in rows_of(table, literal=False)]
    return []


def _answers_of_own_table(
    path: Path,
    listed_now: Sequence[Video],
    of_the_run: Mapping[str, Video],
    rows: Sequence[tuple[Video, Row]],
    ran: float,
) -> Iterator[_Answer]:
    """Yield the answers of the project's table, given the clips as the next and the last run read them."""
    # Who saves an older page over the table brings new labels, and lacks later ones without meaning it.
    is_overwritten = any(row["label"] and row.get(ACCEPTED_AT) and not video.label for video, row in rows)
    by_id = {video.id: row for video, row in rows}
    modified = path.stat().st_mtime
    for video in listed_now:
        former = of_the_run.get(video.id)
        if former is None:
            if video.label:
                yield _Answer(video, modified, path)
            continue
        row = by_id.get(video.id, {"label": video.label})
        if is_overwritten and former.label and video.id in by_id and not _is_answer(row):
            continue
        changed = replace(former, label=video.label, group=video.group, splits=video.splits)
        if _is_answer(row) and ACCEPTED_AT in row:
            yield _Answer(changed, _answered_at(row, former, modified, ran), path)
        elif video.label != former.label:
            yield _Answer(changed, modified, path)
        elif video.label or changed != former:
            yield _Answer(changed, min(modified, ran) if video.label else 0.0, path)


def _answers_of_other_table(
    path: Path, rows: Sequence[tuple[Video, Row]], clips: Mapping[str, Video], ran: float
) -> Iterator[_Answer]:
    """Yield the clips that a table labels, and those whose label it removes, as changes of ``clips``."""
    modified = path.stat().st_mtime
    split = splits_of([video for video, _ in rows])[0]
    for former, row in rows:
        if not _is_answer(row):
            continue
        video = clips[former.id]
        splits = video.splits
        role = row.get("split") or row.get(f"split_{split}")
        if not row["label"]:
            # A clip without a label cannot be tested.
            untested = TRAIN if role == TRAIN else UNUSED
            splits = {name: untested if was == TEST else was for name, was in splits.items()}
        elif row["label"] != video.label and role == TEST:
            splits = splits | {split: TEST}
        time = _answered_at(row, former, modified, ran)
        yield _Answer(replace(video, label=row["label"], splits=splits), time, path)


def _is_answer(row: Row) -> bool:
    """Return whether a row gives a label or removes one."""
    return bool(row["label"] or row.get(ACCEPTED_AT) or row.get(ACCEPTED_LABEL))


def _answered_at(row: Row, former: Video, modified: float, ran: float) -> float:
    """Return when a row was answered, in seconds since 1970; 0 for a copy of unknown age.

    Args:
        row: of a table that was last changed at ``modified``.
        former: its clip in the last run, which was at ``ran``.
        modified: the latest time at which the row can have been edited.
        ran: the latest time of an edit that this run has read.
    """
    accepted = accepted_at(row)
    is_as_in_run = row["label"] == former.label
    if is_edited(row):
        return min(modified, ran) if is_as_in_run and accepted < ran else modified
    if accepted or is_as_in_run or ACCEPTED_LABEL in row:
        return accepted
    return modified


def _tell_conflicts(answers: Iterable[_Answer], last: Mapping[str, _Answer]) -> None:
    """Name the answers that give way to a different one."""
    overruled: dict[tuple[Path, Path], list[str]] = {}
    for answer in answers:
        used = last[answer.video.id]
        if used.video.label != answer.video.label:
            overruled.setdefault((answer.table, used.table), []).append(name_of(answer.video))
    for tables, names in overruled.items():
        earlier, later = (printable(str(table)) for table in tables)
        clips = printable(listed(names, quoted=False))
        log.info("%s and %s differ about %s; %s has the later answer", earlier, later, clips, later)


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
