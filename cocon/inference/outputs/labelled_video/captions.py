"""Says what a labelled video shows at each time: the labels of the picture, its arenas or its persons."""

import math
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cocon.inference.outputs.result import Result
from cocon.inference.persons.person import Person
from cocon.own.tables.frame_numbers import FrameNumbers
from cocon.text.words import clauses_of
from cocon.timelines.annotations.subtitles import POINT_SHOWN
from cocon.timelines.prediction.scores import NONE
from cocon.video import Footage, Region, Span

#: The end of the id of a range, in seconds or with "f" in frames.
_RANGE = re.compile(r"@(f?)(\d+(?:\.\d+)?)-(?:f?(\d+(?:\.\d+)?)|end)$")
#: In seconds. Tables and Matroska round times to milliseconds.
_ROUNDING = 0.0011


class Subject(NamedTuple):
    """What a label is about. Without arena and person, it is the whole picture."""

    arena: Region | None
    person: Person | None


class Caption(NamedTuple):
    """What is shown of a subject for a span of time. Each of its texts may be empty."""

    subject: Subject
    span: Span
    label: str = ""
    score: str = ""
    note: str = ""


class Captions:
    """The captions of all results of one recording.

    Attributes:
        all: in the order of the results.
        classes: the names of the model's classes, in its order.
    """

    def __init__(self, results: Sequence[Result]) -> None:
        self.all = [caption for result in results for caption in _captions_of(result)]
        class_lists = (result.over_time.classes if result.over_time else result.scores for result in results)
        self.classes = list(map(str, max(class_lists, key=len)))
        self._spans_N2 = np.array([caption.span for caption in self.all]).reshape(-1, 2) - _ROUNDING
        self._changes = np.unique(self._spans_N2) + _ROUNDING

    def at(self, seconds: float) -> list[Caption]:
        """Return the captions of the frame that begins at a time."""
        is_shown_N = (self._spans_N2[:, 0] <= seconds) & (seconds < self._spans_N2[:, 1])
        return [self.all[index] for index in np.flatnonzero(is_shown_N)]

    def changes_between(self, start: float, end: float) -> list[float]:
        """Return the seconds after ``start`` and before ``end`` at which a caption appears or disappears."""
        first, stop = np.searchsorted(self._changes, [start + _ROUNDING, end])
        return list(self._changes[first:stop])


def _captions_of(result: Result) -> Iterator[Caption]:
    subject = Subject(Footage.of(result.path).region, result.person)
    span = result.person.span if result.person else _range_of(result)
    has_answer = bool(result.scores or result.over_time)

    def labelled(span: Span, label: object, score: float) -> Caption:
        doubt = "?" if result.warnings else ""
        if label is None:
            return Caption(subject, span, NONE, doubt)
        return Caption(subject, span, str(label), f"{score:.2f}{doubt}")

    note = ""
    if result.warnings:
        note = f"{'uncertain' if has_answer else 'no label'}: {clauses_of(result.warnings[0])[0]}"
    yield Caption(subject, span, note=note)
    for label in result.labels:
        yield labelled(span, label, result.scores[label])
    if result.scores and not result.labels:
        yield labelled(span, None, max(result.scores.values()))
    for start, end, label, score in result.segments:
        yield labelled(Span(start, end if end > start else start + POINT_SHOWN), label, score)


def _range_of(result: Result) -> Span:
    """Return the time that a result is about. Of a clip within a file, only the id tells it."""
    if result.over_time:
        return Span(*result.over_time.span)
    match = _RANGE.search(result.video)
    if not match or result.path.name.endswith(match[0]):
        return Span(0.0, math.inf)
    is_in_frames, start, end = match.groups()
    span = Span(float(start), float(end or math.inf))
    if is_in_frames and result.usable:
        return Span(*FrameNumbers(result.path).in_seconds(*span, result.video))
    return span
