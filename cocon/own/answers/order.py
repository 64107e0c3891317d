"""Lays answers over each other by their times, and finds where two sets of them differ."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import NamedTuple

from cocon.grouping import sets_by_key

#: Tables have times in milliseconds, so a shorter difference is rounding, s.
_ROUNDING = 0.0025
#: A point event that has changed is answered anew together with so much time, s.
_POINT = 0.01

Range = tuple[float, float]
Ranges = Mapping[str, Sequence[Range]]
"""Sorted times that do not overlap, by item."""


class Mark(NamedTuple):
    """A label of some seconds of a recording, or of a clip. An empty label makes them unknown again."""

    start: float
    end: float
    label: str
    split: str = ""


class Answer(NamedTuple):
    """What was said at one time about a clip, or about parts of a recording.

    Attributes:
        item: the clip or the recording.
        time: when it was said, in seconds since 1970; 0 if that is not known.
        marks: they replace whatever was said earlier about their time, and may overlap each other.
        table: the file from which it was read.
    """

    item: str
    time: float
    marks: tuple[Mark, ...]
    table: str = ""


def as_answers(marks: Iterable[tuple[str, float, Mark]]) -> list[Answer]:
    """Return one answer for the marks of each item and time."""
    by_answer = sets_by_key(((item, time), mark) for item, time, mark in marks)
    return [Answer(item, time, tuple(sorted(said))) for (item, time), said in by_answer.items()]


def last_of(answers: Iterable[Answer]) -> list[Answer]:
    """Return what later answers have left of each one. Of two with one time, the one listed later counts."""
    answered: dict[str, list[Range]] = defaultdict(list)
    points: set[tuple[str, float, str]] = set()
    last = []
    for answer in sorted(answers, key=lambda answer: answer.time)[::-1]:
        taken = answered[answer.item]
        labelled = _merged([*taken, *(mark[:2] for mark in answer.marks if mark.label)])
        marks = []
        for mark in answer.marks:
            if mark.start < mark.end:
                parts = _outside(mark[:2], taken if mark.label else labelled)
                marks += [mark._replace(start=start, end=end) for start, end in parts]
            elif mark.label and not _holds(taken, mark.start):
                marks += [] if (answer.item, mark.start, mark.label) in points else [mark]
                points.add((answer.item, mark.start, mark.label))
        answered[answer.item] = _merged([*taken, *(mark[:2] for mark in answer.marks)])
        if marks:
            last.append(answer._replace(marks=tuple(marks)))
    return last


def differences(one: Iterable[Answer], other: Iterable[Answer]) -> Ranges:
    """Return the times in which two sets of answers have different labels, however these are cut up."""
    ones = _by_label(one)
    others = _by_label(other)
    differing: dict[str, list[Range]] = defaultdict(list)
    for item, label in ones.keys() | others.keys():
        sides = ones.get((item, label), set()), others.get((item, label), set())
        first, second = map(_merged, sides)
        for ranges, rest in ((first, second), (second, first)):
            parts = (part for whole in ranges for part in _outside(whole, rest))
            differing[item] += [(start, end) for start, end in parts if end - start > _ROUNDING]
        points = {start for start, end in sides[0] ^ sides[1] if start == end}
        differing[item] += [(point, round(point + _POINT, 3)) for point in points]
    return {item: _merged(ranges) for item, ranges in sorted(differing.items()) if ranges}


def ranges_of(answers: Iterable[Answer]) -> Ranges:
    """Return the times about which some answers say anything."""
    ranges = defaultdict(list)
    for answer in answers:
        for start, end, *_ in answer.marks:
            ranges[answer.item].append((start, end if start < end else round(start + _POINT, 3)))
    return {item: _merged(times) for item, times in ranges.items()}


def within(answers: Iterable[Answer], ranges: Ranges) -> list[Answer]:
    """Return the parts of some answers that lie in some times."""
    parts = []
    for answer in answers:
        if not (wanted := ranges.get(answer.item)):
            continue
        marks = [mark for mark in answer.marks if mark.start == mark.end and _holds(wanted, mark.start)]
        for mark in answer.marks:
            inside = _outside(mark[:2], list(_outside(mark[:2], wanted)))
            marks += [mark._replace(start=start, end=end) for start, end in inside]
        if marks:
            parts.append(answer._replace(marks=tuple(sorted(marks))))
    return parts


def _by_label(answers: Iterable[Answer]) -> dict[tuple[str, str], set[Range]]:
    marks = [(answer.item, mark) for answer in answers for mark in answer.marks if mark.label]
    return sets_by_key(((item, mark.label), mark[:2]) for item, mark in marks)


def _merged(ranges: Iterable[Range]) -> list[Range]:
    """Join the ranges that touch, and leave out points."""
    merged: list[Range] = []
    for start, end in sorted(ranges):
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        elif start < end:
            merged.append((start, end))
    return merged


def _outside(whole: Range, merged: Sequence[Range]) -> Iterator[Range]:
    """Yield the parts of a range that some merged ones leave."""
    start, end = whole
    place = bisect_right(merged, start, key=itemgetter(1))
    while place < len(merged) and merged[place][0] < end:
        if start < merged[place][0]:
            yield start, merged[place][0]
        start = merged[place][1]
        place += 1
    if start < end:
        yield start, end


def _holds(merged: Sequence[Range], moment: float) -> bool:
    place = bisect_right(merged, moment, key=itemgetter(1))
    return place < len(merged) and merged[place][0] <= moment
