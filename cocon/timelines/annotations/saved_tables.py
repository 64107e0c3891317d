"""Recognises and joins the tables that the marking page saves.

Such a table says exactly which time was watched: a row without a label leaves the rest of each recording
unknown. So the tables of several people or sittings are joined stretch by stretch, and not by recording.
Each also carries the rows of earlier rounds, which are copies and no second opinion.
A row whose label has been emptied withdraws the earlier answers about its time.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations, product
from pathlib import Path
from typing import NamedTuple

from cocon.grouping import grouped
from cocon.own.tables.columns import saved_rows
from cocon.text.words import look_alike
from cocon.timelines.annotations.annotation import NONE, ROUNDING, Annotation, Export, span_of
from cocon.timelines.annotations.observers import SecondOpinion
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

#: `cocon suggest` gives these names to its columns of times in a project whose settings name other columns or
#: units. They tell that those settings are not meant for this table.
SAVED_TIME_COLUMNS = ("start_seconds", "end_seconds")


def saved_marks(path: Path, start: str, end: str) -> list[dict[str, str]]:
    """Return the rows of a saved table whose times are in these columns, as "start" and "end"; or none."""
    rows = saved_rows(path, ["video", start, end, "label"], ["split"], ["split", "group"])
    lists_recordings = not all(row["label"] for row in rows)
    return [row | {"start": row[start], "end": row[end]} for row in rows] if lists_recordings else []


class _Author(NamedTuple):
    """One observer of one table.

    Attributes:
        table: the index of the table among the exports.
        observer: the name, which may be empty.
        behaviours: all that they mark in this table.
        times: those at which their rows were accepted.
    """

    table: int
    observer: str
    behaviours: frozenset[str]
    times: frozenset[str]

    @property
    def last_accepted(self) -> str:
        """The latest of these times; empty if no row has one."""
        return max(self.times, default="")


class _Answer(NamedTuple):
    """What one author says about a stretch of a recording."""

    author: _Author
    accepted_at: str
    span: Span
    rows: list[Annotation]

    @property
    def is_carried(self) -> bool:
        """Whether it is known to be a copy from an earlier round."""
        return self.says_carried or bool(self.author.last_accepted and not self.accepted_at)

    @property
    def says_carried(self) -> bool:
        """Whether its rows say that they are such a copy."""
        return any(row.is_carried for row in self.rows)

    @property
    def recency(self) -> tuple[str, bool, bool, str]:
        """Sorts answers from the first to the last. An edit or a copy comes after its original."""
        is_edited = any(row.is_edited for row in self.rows)
        return self.accepted_at, is_edited, self.says_carried, self.author.last_accepted


def join_saved_tables(exports: Sequence[Export], reference: str = "") -> list[SecondOpinion]:
    """Leave one answer for each moment in the saved tables among the exports, and return the second opinions.

    The answer that counts is that of the ``reference`` or else of the first observer, and of their answers
    the one that was accepted last. The rows of a recording are moved into one export.
    """
    saved = {number: export for number, export in enumerate(exports) if _is_saved(export)}
    opinions: dict[tuple[str, str], SecondOpinion] = {}
    for video, answers in _answers_by_video(saved).items():
        if len({(answer.author, answer.accepted_at) for answer in answers}) == 1:
            continue
        answers.sort(key=lambda answer: answer.recency, reverse=True)
        answers.sort(key=lambda answer: _rank(answer.author.observer, reference))
        for number in {answer.author.table for answer in answers}:
            rows = saved[number].annotations
            saved[number].annotations = [row for row in rows if row.video != video or not row.label]
        first = answers[0].author
        kept = [row for answer in _overlaid(answers) for row in answer.rows if row.label]
        saved[first.table].annotations += [row._replace(observer=first.observer) for row in kept]
        saved[first.table].doubts += _contradictions(answers)
        for one, other, span in _watched_independently(answers):
            names = one.author.observer, other.author.observer
            opinion = opinions.setdefault(names, SecondOpinion(*names, [], [], in_excerpts=True))
            rest_is_unknown = one.rows[0]._replace(start=0.0, end=math.inf, label="")
            opinion.learned.extend([rest_is_unknown, *_clipped(one.rows, span)])
            opinion.compared.extend([rest_is_unknown, *_clipped(other.rows, span)])
    return list(opinions.values())


def _is_saved(export: Export) -> bool:
    """Return whether an export has the rows by which the page leaves the rest of a recording unknown."""
    rows = export.annotations
    if any(row.subject or "split" not in row.cells for row in rows):
        return False
    return any((row.start, row.end, row.label) == (0, math.inf, "") for row in rows)


def _rank(observer: str, reference: str) -> tuple[bool, str]:
    return look_alike(observer) != look_alike(reference), observer


def _answers_by_video(saved: dict[int, Export]) -> dict[str, list[_Answer]]:
    """Return the answers of all tables, about the recordings whose rest each leaves unknown."""
    spellings: dict[str, str] = {}
    rows_by_author = defaultdict(list)
    for number, export in saved.items():
        partly_watched = {row.video for row in export.annotations if not row.label and row.end == math.inf}
        for row in export.annotations:
            is_withdrawn = row.end < math.inf and (row.accepted_at or row.is_edited)
            if (row.label or is_withdrawn) and row.video in partly_watched:
                observer = spellings.setdefault(look_alike(row.observer), row.observer)
                rows_by_author[number, observer].append(row)

    answers = defaultdict(list)
    for (number, observer), rows in rows_by_author.items():
        behaviours = frozenset(look_alike(row.label) for row in rows if row.label not in ("", NONE))
        times = frozenset(row.accepted_at for row in rows if row.accepted_at)
        author = _Author(number, observer, behaviours, times)
        accepted_together = grouped(rows, lambda row: (row.video, row.accepted_at))
        for (video, accepted_at), accepted in accepted_together.items():
            for stretch in _stretches_of(accepted):
                answers[video].append(_Answer(author, accepted_at, span_of(stretch), stretch))
    return answers


def _stretches_of(rows: Iterable[Annotation]) -> list[list[Annotation]]:
    """Group rows into stretches of uninterrupted time, in their order."""
    stretches: list[list[Annotation]] = []
    end = -math.inf
    for row in sorted(rows, key=lambda row: row.start):
        if row.start > end + ROUNDING:
            stretches.append([])
        stretches[-1].append(row)
        end = max(end, row.end)
    return stretches


def _clipped(rows: Iterable[Annotation], span: Span) -> list[Annotation]:
    """Return the parts of rows that lie in a span. A point at its end lies outside."""
    parts = []
    for row in rows:
        start = max(row.start, span.start)
        end = min(row.end, span.end)
        if start < end or span.start <= row.start < span.end:
            parts.append(row._replace(start=start, end=end))
    return parts


def _contested(one: _Answer, other: _Answer) -> Span | None:
    """Return the time in which only one of two answers can count, if there is any."""
    if one.span.end <= other.span.start + ROUNDING or other.span.end <= one.span.start + ROUNDING:
        return None
    if one.author == other.author and not (one.accepted_at and other.accepted_at):
        return None  # a row was added to an excerpt in a spreadsheet
    if one.author == other.author and one.says_carried and other.says_carried:
        return None  # they stood side by side in the project's table
    if _are_divided_by_behaviour(one, other):
        return None
    return Span(max(one.span.start, other.span.start), min(one.span.end, other.span.end))


def _are_divided_by_behaviour(one: _Answer, other: _Answer) -> bool:
    """Return whether two answers are about different behaviours, and neither can correct the other."""
    if one.says_carried or other.says_carried or one.author.times & other.author.times:
        return False
    ethograms = one.author.behaviours, other.author.behaviours
    return all(ethograms) and frozenset.isdisjoint(*ethograms)


def _agree(one: _Answer, other: _Answer, span: Span) -> bool:
    """Return whether two answers have exactly the same events in a span."""

    def events(answer: _Answer) -> set[tuple[float, float, str]]:
        return {(row.start, row.end, row.label) for row in _clipped(answer.rows, span) if row.label != NONE}

    return events(one) == events(other)


def _overlaid(answers: Sequence[_Answer]) -> list[_Answer]:
    """Return what is left of each answer outside the time of those before it."""
    kept: list[_Answer] = []
    for answer in answers:
        taken = [earlier.span for earlier in kept if _contested(earlier, answer)]
        for free in gaps(taken, Span(0.0, math.inf), ROUNDING):
            if rows := _clipped(answer.rows, free):
                kept.append(answer._replace(span=span_of(rows), rows=rows))
    return kept


def _contradictions(answers: Sequence[_Answer]) -> Iterator[str]:
    """Yield a warning for each answer that gives way to a different one, and is no second opinion."""
    kept = _overlaid(answers)
    for answer, used in product(answers, kept):
        span = _contested(used, answer)
        is_one_observer = used.author.observer == answer.author.observer
        if span and (is_one_observer or used.is_carried) and not _agree(used, answer, span):
            row = answer.rows[0]
            hint = "" if row.observer else "; the folders observer_1 and observer_2 would compare two people"
            yield (
                f"{row.origin}: {row.video} from {span.start:g} to {span.end:g} s is marked differently in "
                f"{used.rows[0].origin}, which is used{hint}"
            )


def _watched_independently(answers: Sequence[_Answer]) -> Iterator[tuple[_Answer, _Answer, Span]]:
    """Yield the answers of two named observers about the same time, unless one is a copy, and that time."""
    signed = [answer for answer in answers if answer.author.observer and not answer.is_carried]
    by_observer = grouped(signed, lambda answer: answer.author.observer)
    for first, second in combinations(map(_overlaid, by_observer.values()), 2):
        for one, other in product(first, second):
            span = _contested(one, other)
            if span and not _is_copy(one, other, span):
                yield one, other, span


def _is_copy(one: _Answer, other: _Answer, span: Span) -> bool:
    """Return whether two answers have one origin. Without times of acceptance, equal ones may have."""
    if one.accepted_at and other.accepted_at:
        return one.accepted_at == other.accepted_at
    return _agree(one, other, span)
