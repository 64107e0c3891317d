"""Recordings that several observers have scored: one is learned from, and the others are second opinions."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import combinations
from typing import NamedTuple

from cocon.errors import DatasetError
from cocon.grouping import grouped
from cocon.own.tables.columns import to_type
from cocon.text.words import counted, listed, look_alike
from cocon.timelines.annotations.annotation import NONE, Annotation, Export, span_of

_ROLE = (
    "observer|coder|rater|annotator|scorer|label+er|reviewer|assessor|evaluator|judge|analyst|"
    "beobachter(?:in)?|kodierer|bewerter|observateur|codeur|observador|osservatore"
)
_DONE = "observed|coded|rated|annotated|scored|label+ed|marked|reviewed|analy[sz]ed|created|completed"
#: Patterns for the letters of an observer column's name, the likeliest first.
_COLUMNS = [
    re.compile(rf"(?:(?:name|id|initials)(?:of)?)?(?:{role})s?(?:id|name|initials?|code|number|num|no|nr)?")
    for role in (rf"{_ROLE}|(?:{_DONE})by", "user|author|experimenter|researcher|initials")
]
#: Matches an observer in the name of a folder, a file or a sheet: ``rater_2``, ``Observer Anna``.
_IN_PATH = re.compile(rf"(?<![a-z])(?:{_ROLE})(?:[ _-][^\W_]+|\d+|[a-z](?![a-z]))", re.IGNORECASE)
#: Fewer events that only one observer has are a disagreement, and no division of the work.
_FEWEST = 5


class SecondOpinion(NamedTuple):
    """What two observers say about the recordings that both have scored.

    Attributes:
        reference: the observer who is learned from.
        observer: the second observer.
        learned: the annotations of the reference.
        compared: the annotations of the second observer.
        in_excerpts: whether they share only these stretches, and both are learned from elsewhere.
    """

    reference: str
    observer: str
    learned: list[Annotation]
    compared: list[Annotation]
    in_excerpts: bool = False

    @property
    def content(self) -> list[object]:
        """The names and events on which the agreement depends, besides the rows that are learned from."""
        return [self.reference, self.observer, sorted(event[:4] for event in self.compared)]

    def __str__(self) -> str:
        recordings = counted(len({event.video for event in self.learned}), "recording")
        if self.in_excerpts:
            recordings = f"excerpts of {recordings}"
        return (
            f"'{self.reference}' and '{self.observer}' have scored {recordings} twice: there, only the rows "
            f"of '{self.reference}' are used ({to_type('reference', self.observer)} changes this)"
        )


def observer_column(columns: Sequence[str]) -> str:
    """Return the column that says who has scored, such as ``Observer ID`` or ``coded_by``, or ""."""
    for pattern in _COLUMNS:
        for column in columns:
            if pattern.fullmatch(re.sub(r"[\W_]", "", column.lower())):
                return column
    return ""


def observer_in(place: str) -> str:
    """Return the last observer that the path of a file or the name of its sheet mentions, or ""."""
    observers: list[str] = _IN_PATH.findall(place)
    return observers[-1] if observers else ""


def interleave(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    """Return whether two lists of events are about the same stretch of time."""
    start, end = span_of(one)
    other_start, other_end = span_of(other)
    return (start < other_end and other_start < end) or start == other_start


def take_second_opinions(exports: Sequence[Export], reference: str = "") -> list[SecondOpinion]:
    """Leave one observer's annotations of each recording in the exports, and return the others.

    That is the ``reference``; else whoever has scored far more of this recording, or the most recordings, or
    comes first. Observers who never mark one behaviour in the same stretch have divided the work, and all
    their annotations stay.

    Raises:
        DatasetError: no observer has the name ``reference``.
    """
    scorings = _scorings([event for export in exports for event in export.annotations if event.observer])
    recordings_scored = Counter(name for scoring in scorings for name in scoring)
    chosen = _named(reference, list(recordings_scored))
    order = [name for name, _ in recordings_scored.most_common()]
    overlapping_pairs = {
        frozenset((first, other))
        for by_observer in scorings
        for first, other in combinations(by_observer, 2)
        if _repeat(by_observer[first], by_observer[other])
    }
    ethograms = {
        name: _behaviours(event for by_observer in scorings for event in by_observer.get(name, ()))
        for name in order
    }
    opinions: dict[tuple[str, str], SecondOpinion] = {}
    for by_observer in scorings:
        for first in sorted(by_observer, key=lambda name: (name != chosen, order.index(name))):
            if first not in by_observer:  # This observer has already become a second opinion.
                continue
            for other in [name for name in by_observer if {first, name} in overlapping_pairs]:
                if first == chosen or (
                    other != chosen and _covers(by_observer[first], by_observer[other], ethograms[first])
                ):
                    opinion = opinions.setdefault((first, other), SecondOpinion(first, other, [], []))
                    opinion.learned.extend(by_observer[first])
                    opinion.compared.extend(by_observer.pop(other))
    taken = {id(event) for opinion in opinions.values() for event in opinion.compared}
    for export in exports:
        export.annotations = [event for event in export.annotations if id(event) not in taken]
    return list(opinions.values())


def _scorings(annotations: Sequence[Annotation]) -> list[dict[str, list[Annotation]]]:
    """Group annotations by observer for each recording or, where all name a subject, for each subject."""
    without_subject = {event.video for event in annotations if not event.subject}
    first_spellings: dict[str, str] = {}
    scorings: dict[tuple[str, str], dict[str, list[Annotation]]] = defaultdict(dict)
    for event in annotations:
        observer = first_spellings.setdefault(look_alike(event.observer), event.observer)
        subject = "" if event.video in without_subject else look_alike(event.subject)
        scorings[event.video, subject].setdefault(observer, []).append(event)
    return [
        {name: events for name, events in by_observer.items() if any(event.label for event in events)}
        for by_observer in scorings.values()
    ]


def _named(reference: str, observers: Sequence[str]) -> str:
    """Return the observer that the user means by ``reference``, or "" if none is given."""
    observer = next((name for name in observers if look_alike(name) == look_alike(reference)), "")
    if reference and not observer:
        raise DatasetError(
            f"there is no observer '{reference}'; the annotations name {listed(observers) or 'none'}",
            f"add {to_type('reference', next(iter(observers), ''))}",
        )
    return observer


def _behaviours(annotations: Iterable[Annotation]) -> dict[str, list[Annotation]]:
    events = [event for event in annotations if event.label not in ("", NONE)]
    return grouped(events, lambda event: look_alike(event.label))


def _repeat(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    """Return whether two observers both mark some behaviour in the same stretch."""
    first = _behaviours(one)
    second = _behaviours(other)
    return any(interleave(first[label], second[label]) for label in first.keys() & second.keys())


def _covers(one: Sequence[Annotation], other: Sequence[Annotation], ethogram: Iterable[str]) -> bool:
    """Return whether most events of the other observer lie in the time and the ethogram of the first."""
    start, end = span_of([event for event in one if event.label])
    events = _behaviours(other)
    in_ethogram = [event for label in ethogram for event in events.get(label, ())]
    within = sum(start <= event.end and event.start <= end for event in in_ethogram)
    outside = sum(map(len, events.values())) - within
    return outside < max(_FEWEST, within)
