"""The part of ``cocon predict`` that writes results to its outputs and to the terminal.

Tables are written one result at a time, so an archive of any size fits into the memory.
"""

import argparse
import contextlib
import logging
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.files.text import RowWriter, csv_writer
from cocon.files.written import replacing
from cocon.inference.commands.arguments import IncompleteError, wants_jobs
from cocon.inference.outputs.remarks import Remarks
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import KEPT, Results, as_text, columns_of_rows, format_cells, rows_of
from cocon.inference.outputs.summary import Row, Summary
from cocon.inference.outputs.totals import Totals
from cocon.own.tables.predictions import SEAL, sealed
from cocon.text.terminal import say
from cocon.text.words import counted

log = logging.getLogger(__name__)

#: Beside files, the terminal gets at most so many rows of a table, and half as many warnings.
_SCREEN_ROWS = 20
#: So many unreadable videos are named, if a table lists them all.
_NAMED_FAILURES = 5
_TRUE_LABEL = "true_label"


class Layout(NamedTuple):
    """What decides on the columns of the tables.

    Attributes:
        per_person: whether each person has a result.
        user_columns: the further columns of the tables of videos, such as animal and treatment.
        true: by the id of a video, its true label if it counts; empty unless whole videos are evaluated.
    """

    per_person: bool
    user_columns: Sequence[str]
    true: Mapping[str, str | None]


class Delivery:
    """Writes results as the options of ``cocon predict`` say."""

    def __init__(self, args: argparse.Namespace, layout: Layout) -> None:
        self._args = args
        self._layout = layout
        self._columns = columns_of_rows(args.timeline, layout.per_person)
        self._summary = Summary(layout.per_person, layout.user_columns, args.bin_duration)
        # With a file for the bins, the whole videos are enough on the terminal.
        self._shown_summary = Summary(layout.per_person, (), None if args.summary else args.bin_duration)
        outputs = list({path.resolve(): path for path in args.output}.values())
        self._tables = [path for path in outputs if path.suffix.lower() == ".csv"]
        self._other_outputs = [path for path in outputs if path not in self._tables]
        self._remarks = Remarks()
        self._totals = Totals()
        self._shown_rows: list[Row] = []
        self._shown_summary_rows: list[Row] = []
        self._videos: set[str] = set()
        self._count = 0
        self._failures: list[str] = []
        self._has_signals = False

    def deliver(self, results: Iterable[Result]) -> None:
        """Write decoded results to the outputs or the terminal, followed by their summary and warnings."""
        if self._other_outputs:
            results = Results(results, self._args.timeline)
        self._write_tables(results)
        if isinstance(results, Results):
            self._write_other_outputs(results)
        self._show()
        # They come last, where no long table pushes them off the screen.
        self._remarks.log(_SCREEN_ROWS // 2 if self._shows_totals else None)

    def raise_if_incomplete(self) -> None:
        """Raise IncompleteError if some of the delivered videos cannot be read."""
        if not self._failures:
            return
        named = list(self._failures)
        if len(named) > _NAMED_FAILURES and (self._tables or self._lists_rows):
            named[_NAMED_FAILURES:] = ["the others have a row with their reason too"]
        what = "recordings" if self._has_signals else "videos"
        heading = f"{len(self._failures)} of {self._count} {what} cannot be read:"
        raise IncompleteError("\n    ".join([heading, *named]))

    def _write_tables(self, results: Iterable[Result]) -> None:
        true_columns = [_TRUE_LABEL] if self._layout.true else []
        with contextlib.ExitStack() as files:
            writers = [_opened(files, path, [*self._columns, *true_columns, SEAL]) for path in self._tables]
            summary_file = self._args.summary
            write_summary = _opened(files, summary_file, self._summary.columns) if summary_file else None
            for result in results:
                rows = rows_of(result, self._columns, self._args.top_k or 1)
                true_label = {_TRUE_LABEL: self._layout.true.get(result.video)}
                for cells in sealed([format_cells(row | true_label) for row in rows]):
                    for write in writers:
                        write(cells)
                if write_summary:
                    for row in self._summary.rows_of(result):
                        write_summary(format_cells(row))
                self._note(result, rows)
        for path in filter(None, [*self._tables, summary_file]):
            log.info("wrote %s", path)

    def _write_other_outputs(self, results: Results) -> None:
        for path in self._other_outputs:
            if path.suffix.lower() == KEPT or any(result.usable for result in results):
                results.save(path)
                log.info("wrote %s", path)

    def _note(self, result: Result, rows: Sequence[Row]) -> None:
        """Keep of a result only what the terminal shows in the end."""
        self._count += 1
        self._videos.add(result.video)
        self._has_signals |= bool(result.signals)
        self._remarks.add(result)
        if not result.usable:
            self._failures.append(f"{result.video}: {result.reason}")
        self._totals.add_labels(result)
        summary_rows = self._shown_summary.rows_of(result)
        self._totals.add_timeline(summary_rows)
        if self._lists_rows:
            self._shown_rows += rows
        if not self._shows_totals:
            # A person has only few of the classes.
            is_per_person = self._layout.per_person
            self._shown_summary_rows += [
                row for row in summary_rows if row["total_duration"] or not is_per_person
            ]

    @property
    def _lists_rows(self) -> bool:
        """Whether the terminal gets the rows. Hundreds would bury the figures that were asked for."""
        args = self._args
        if args.output or (args.timeline and args.evaluate):
            return False
        # A program may read them from the command that writes a summary.
        return not (self._shows_totals and (sys.stdout.isatty() or wants_jobs(args)))

    @property
    def _shows_totals(self) -> bool:
        """Whether files hold the results so far, and these are too many for a screen."""
        args = self._args
        has_files = args.summary or (args.output and not args.bin_duration)
        rows = len(self._shown_summary_rows) if args.timeline else self._count
        return bool(has_files) and len(self._videos) > 1 and rows > _SCREEN_ROWS

    def _show(self) -> None:
        if self._lists_rows:
            say(as_text(self._shown_rows))
        if self._shows_totals or (self._args.output and not self._args.timeline):
            self._show_totals()
        elif self._shown_summary_rows:
            rows = self._shown_summary_rows
            if sys.stdout.isatty():  # the classes that do not occur would bury the others
                rows = [row for row in rows if row["count"] or row["total_duration"]] or rows
            rows = [{column: row[column] for column in self._shown_summary.fixed_columns} for row in rows]
            heading = "Summary of each class, in seconds; the latency is when it first begins:"
            self._show_table(heading, as_text(rows))

    def _show_totals(self) -> None:
        rows = self._totals.rows("persons" if self._layout.per_person else "videos")
        if not rows:
            return
        text = as_text(rows[:_SCREEN_ROWS])
        if len(rows) > _SCREEN_ROWS:
            text += f"\nand {len(rows) - _SCREEN_ROWS:,} smaller classes"
        unit = ", in seconds" if self._args.timeline else ""
        self._show_table(f"Totals of each class in {counted(len(self._videos), 'video')}{unit}:", text)

    def _show_table(self, heading: str, text: str) -> None:
        """Print a table below the rows. A program that reads them gets no second one, and no heading."""
        if sys.stdout.isatty():
            say(f"\n{heading}\n{text}")
        elif self._args.timeline and not self._lists_rows:
            say(text)
        else:
            for line in text.splitlines():
                log.info("%s", line)


def _opened(files: contextlib.ExitStack, path: Path, columns: Sequence[str]) -> RowWriter:
    """Begin a table, which gets its name when ``files`` closes without an error."""
    files.enter_context(replacing(path))
    return files.enter_context(csv_writer(path, columns))
