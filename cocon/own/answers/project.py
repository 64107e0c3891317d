"""Gathers the answers of a project from its table, the tables around it and those that it has kept."""

import contextlib
import logging
import os
import shlex
import time
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.errors import CoConError, DatasetError
from cocon.files import write_csv
from cocon.files.written import replacing
from cocon.own.answers.kept import ANSWERS, BY_HAND, AnswerTable, KeptAnswers
from cocon.own.answers.order import Answer, differences, last_of, ranges_of, within
from cocon.own.tables.columns import (
    ACCEPTED_AT,
    ACCEPTED_LABEL,
    PROJECT,
    SAVE,
    answered_at,
    has_lost_time,
    saved_rows,
    seconds_of,
    time_cell,
    with_safe_times,
)
from cocon.own.tables.label_table import Row
from cocon.own.tables.table_owner import is_of_project, project_cell
from cocon.text.messages import report
from cocon.text.terminal import printable

log = logging.getLogger(__name__)

#: A spreadsheet may have saved a page's table with any of these suffixes.
_SUFFIXES = (".csv", ".tsv", ".xlsx", ".xlsm")


class ProjectAnswers(ABC):
    """The answers of one project. A subclass reads and writes the tables of clips, or those of recordings.

    Args:
        results: ``results/<name>``.
        settings: those of the data set, with the table that is given now; None if they are not known.
    """

    def __init__(self, results: Path, settings: FolderDataset | None) -> None:
        self.results = results
        self.settings = settings
        self.table = settings.table if settings else None
        #: We write this table for a run whose own lacks later answers.
        self.joined = Path(f"{results.resolve().name}.answers.csv")

    @abstractmethod
    def present(self) -> tuple[list[Answer], bool]:
        """Return the labels as a run would read them, and whether these are from the project's table.

        Otherwise they are those of the last run. Raise CoConError if the table has a fault.
        """

    @abstractmethod
    def saved_rows(self, path: Path) -> list[Row]:
        """Return the rows of a file if a page or ``cocon suggest`` has written it, and otherwise none."""

    @abstractmethod
    def answers_in(self, rows: Sequence[Row], column: str) -> list[Answer]:
        """Return the answers about the project's items in such rows, by their labels in a column."""

    @abstractmethod
    def former(self) -> list[Answer]:
        """Return the answers that the results hold from before any were kept."""

    @abstractmethod
    def has(self, item: str) -> bool:
        """Return whether the project still has a clip or a recording."""

    @abstractmethod
    def rows_with(self, answers: Sequence[Answer]) -> tuple[list[str], list[Row]]:
        """Return the columns and the dated rows of a table with the last answers."""

    @abstractmethod
    def in_words(self, answers: Sequence[Answer]) -> str:
        """Return what some answers are about."""

    def check(self, answers: Sequence[Answer]) -> None:  # noqa: B027
        """Raise DatasetError for new answers that no run could take, since they would be kept for good."""

    def files_of_table(self) -> list[Path]:
        """Return the files of the project's table, which for recordings may be a folder."""
        return [self.table] if self.table and self.table.is_file() else []

    @cached_property
    def saved_by_page(self) -> dict[Path, list[Row]]:
        """The rows of those files of the project's table that a page has saved."""
        return {path: rows for path in self.files_of_table() if _are_dated(rows := self.saved_rows(path))}

    def for_page(self, output: Path | None) -> list[Answer]:
        """Return the last answers, and keep all. Tables may have been saved beside the page ``output``."""
        folders = [self.results.absolute().parent.parent, *([output.parent] if output else [])]
        kept, last = self._gather(self._tables_around(folders))
        with contextlib.suppress(OSError, CoConError):  # the project may be somebody else's
            kept.write(self.results / ANSWERS)
        return last

    def for_run(self, *, dry_run: bool) -> Path | None:
        """Return a table with the last answers if the project's is a page's and lacks some, and keep all.

        Any other table is used as it is.

        Raises:
            DatasetError: such a table lacks answers that were saved after it.
        """
        around = self._tables_around([])
        others = [(path, rows) for path, rows in around if PROJECT in rows[0] or _are_dated(rows)]
        if not (others or self.saved_by_page or (self.results / ANSWERS).exists()):
            return None
        try:
            present, is_of_table = self.present()
        except CoConError:  # the listing reports it
            return None
        if self.table and not is_of_table:
            return None
        kept, last = self._gather(others)
        lacking = within(last, differences(present, last))
        joined = None
        about = f"the answers about {printable(self.in_words(lacking))}"
        discard = f"To discard them, delete {self.results / ANSWERS} and move the other tables away"
        if lacking and self.table in self.saved_by_page:
            joined = self._write_joined(last, dry_run=dry_run)
            sentence = f"{self.table} lacks {about}, so the run takes {self.joined}, which has all"
            if _name_of(self.table) == _name_of(self.joined):
                sentence = f"{self.joined} gets {about}"
            report(log, f"{printable(sentence)}. {discard}")
        elif lacking:
            self._refuse_later(lacking, [path for path, _ in others])
            log.warning(
                "this run does not use %s; `cocon suggest %s --output all.csv` writes a table with all. %s",
                *(about, shlex.quote(str(self.results)), discard),
            )
        if not dry_run:
            kept.write(self.results / ANSWERS)
        return joined

    def _tables_around(self, folders: Iterable[Path]) -> list[tuple[Path, list[Row]]]:
        """Return the other saved tables of the project with their rows, the oldest first."""
        beside = [self.table.parent] if self.table else []
        paths = [path for folder in (Path(), *folders, *beside) for path in folder.glob("[!.]*")]
        paths = [path for path in paths if path.suffix.lower() in _SUFFIXES and path.is_file()]
        distinct = {path.resolve(): path for path in reversed(paths)}
        for path in self.files_of_table():
            distinct.pop(path.resolve(), None)
        tables = []
        for path in sorted(distinct.values(), key=lambda path: (path.stat().st_mtime, path)):
            rows = self.saved_rows(path)
            if rows and is_of_project(path, {row.get(PROJECT, "") for row in rows}, self.results):
                tables.append((path, rows))
        return tables

    def _gather(self, others: Sequence[tuple[Path, list[Row]]]) -> tuple[KeptAnswers, list[Answer]]:
        """Return the kept answers with those of all tables, and the last ones."""
        present, is_of_table = self.present()
        kept = self._kept()
        given = self._own_table(present, kept) if is_of_table else None
        known = len(kept.seen)
        # These count only while their tables are there.
        passing: list[Answer] = []
        for path, rows in others:
            table = self._read(path, rows, kept)
            if table.name in kept.given or table.name == _name_of(self.joined):
                kept.take_given(table)
            elif table.modified <= kept.begun and not table.made:  # a run has done without it
                kept.add(within(table.saved, ranges_of(present)))
            elif any(row.get(PROJECT) for row in rows):
                kept.add(table.saved)
                kept.add(kept.new_edits(table, present), table.save)
            else:  # it may turn out to be of another project
                passing += [*table.saved, *kept.new_edits(table, present)]
        if given and self.table and self.table.is_file():
            kept.take_given(given)
            if given.save == BY_HAND:  # it may be one of several sets of labels
                passing += _dated(present, kept.given[given.name].since, given.name)
        elif given:
            passing += self._of_folder(given, kept)
        else:
            passing += kept.new_edits(AnswerTable(str(self.results), self.last_run(), present), passing)
        last = [answer for answer in last_of([*kept.answers, *passing]) if self.has(answer.item)]
        news = [answer for answer in kept.answers[known:] if answer.time and self.has(answer.item)]
        self.check(news)
        self._tell_conflicts(news, last)
        return kept, last

    def _tell_conflicts(self, news: Sequence[Answer], last: Sequence[Answer]) -> None:
        """Name the new answers that give way to different ones in another table."""
        for table in sorted({answer.table for answer in news}):
            of_table = last_of(answer for answer in news if answer.table == table)
            later = within(last, differences(of_table, within(last, ranges_of(of_table))))
            for other in sorted({answer.table for answer in later} - {table}):
                about = self.in_words([answer for answer in later if answer.table == other])
                log.info(
                    "%s", printable(f"{table} and {other} differ about {about}; {other} has the later answer")
                )

    def _kept(self) -> KeptAnswers:
        if (self.results / ANSWERS).exists():
            return KeptAnswers.read(self.results / ANSWERS)
        kept = KeptAnswers(self.last_run())
        if not (self.table in self.saved_by_page and self._made(self.saved_by_page[self.table])):
            kept.add(answer._replace(table=str(self.results)) for answer in self.former())
        return kept

    def _own_table(self, present: Sequence[Answer], kept: KeptAnswers) -> AnswerTable:
        assert self.table is not None
        if rows := self.saved_by_page.get(self.table):
            return replace(self._read(self.table, rows, kept), present=present)
        return AnswerTable(_name_of(self.table), self.table_changed(), present)

    def _of_folder(self, folder: AnswerTable, kept: KeptAnswers) -> Iterator[Answer]:
        """Keep the answers in a folder of tables, and yield its labels as the run has joined them."""
        answers: list[Answer] = []
        for path, rows in self.saved_by_page.items():
            table = self._read(path, rows, kept)
            kept.add(table.saved)
            kept.add(kept.new_edits(table), table.save)
            answers += [*table.saved, *kept.edits_of(table)]
        # Where two observers have answered, the run's choice counts, with the later time.
        for answer in last_of(answers):
            yield from _dated(within(folder.present, ranges_of([answer])), answer.time, folder.name)
        rest = differences(within(folder.present, ranges_of(answers)), folder.present)
        yield from _dated(within(folder.present, rest), folder.modified, folder.name)

    def _read(self, path: Path, rows: Sequence[Row], kept: KeptAnswers) -> AnswerTable:
        name = _name_of(path)
        present = [answer._replace(table=name) for answer in self.answers_in(rows, "label")]
        table = AnswerTable(name, path.stat().st_mtime, present)
        if not _are_dated(rows):
            return table
        shows_edits = ACCEPTED_LABEL in rows[0]
        column = ACCEPTED_LABEL if shows_edits else "label"
        saved = self.answers_in([row for row in rows if not has_lost_time(row)], column)
        saved += kept.with_known_times(self.answers_in(list(filter(has_lost_time, rows)), column))
        saved = [answer._replace(table=name) for answer in saved]
        save = max(_saves_in(rows) or map(answered_at, rows))
        return replace(table, saved=saved, save=save, made=self._made(rows), shows_edits=shows_edits)

    def _made(self, rows: Sequence[Row]) -> float:
        """Return when the first page that has saved some rows was made; 0 unless that was done here."""
        times = (seconds_of(save.partition("/")[0]) for save in _saves_in(rows))
        return min(times, default=0.0) if rows[0].get(PROJECT) == project_cell(self.results) else 0.0

    def last_run(self) -> float:
        """Return when a run has last listed the project, in seconds since 1970; 0 if none has."""
        files = (self.results / name for name in ("manifest.csv", "events.csv"))
        return max((file.stat().st_mtime for file in files if file.exists()), default=0.0)

    def table_changed(self) -> float:
        """Return when the project's table was last changed; 0 if there is none."""
        return max((file.stat().st_mtime for file in self.files_of_table()), default=0.0)

    def _refuse_later(self, lacking: Sequence[Answer], others: Sequence[Path]) -> None:
        """Raise DatasetError if some answers are in another table, saved after the project's."""
        tables = {answer.table for answer in lacking} & set(map(_name_of, others)) - {_name_of(self.joined)}
        newest = max(tables, key=os.path.getmtime, default="")
        if newest and os.path.getmtime(newest) > self.table_changed():
            unused = self.in_words([answer for answer in lacking if answer.table == newest])
            raise DatasetError(
                f"this run would not use the later answers in {newest}, about {unused}",
                f"add --table {shlex.quote(newest)}; to go on without them, move it into another folder",
            )

    def _write_joined(self, last: Sequence[Answer], *, dry_run: bool) -> Path:
        """Write a table of the last answers as a page would save it, and return its path."""
        columns, rows = self.rows_with(last)
        columns += [ACCEPTED_AT, ACCEPTED_LABEL]
        rows = [with_safe_times(row) | {ACCEPTED_LABEL: row["label"]} for row in rows]

        def cells(some: Iterable[Row]) -> list[list[str]]:
            return [[row.get(column, "") for column in columns] for row in some]

        if cells(saved_rows(self.joined, columns)) == cells(rows):  # so that nothing is computed again
            return self.joined
        now = time_cell(time.time())
        rows = [row | {SAVE: f"{now}/{now}/{row[ACCEPTED_AT]}"} for row in rows]
        path = ".snakemake" / self.joined if dry_run else self.joined
        with replacing(path):
            write_csv(path, rows, [*columns, SAVE])
        return path


def _saves_in(rows: Sequence[Row]) -> set[str]:
    """Return the times of the page and of the save. Tables that were pasted together have several."""
    return {"/".join(row[SAVE].split("/")[:2]) for row in rows if row.get(SAVE)}


def _are_dated(rows: Sequence[Row]) -> bool:
    return bool(rows and rows[0].keys() & {ACCEPTED_AT, SAVE})


def _dated(answers: Iterable[Answer], said: float, table: str) -> list[Answer]:
    return [answer._replace(time=said, table=table) for answer in answers]


def _name_of(path: Path) -> str:
    """Return one name for all paths of a file, which stays if the working folder is moved."""
    whole = path.resolve()
    return str(whole.relative_to(Path.cwd()) if whole.is_relative_to(Path.cwd()) else whole)
