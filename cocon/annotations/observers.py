"""Recordings that several observers have scored: one is learned from, and the others are second opinions."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import combinations
from typing import NamedTuple

from cocon.annotations.annotation import NONE, Annotation, Export
from cocon.annotations.columns import to_type
from cocon.errors import DatasetError
from cocon.text.words import counted, listed, look_alike

_ROLE = (
    "observer|coder|rater|annotator|scorer|label+er|reviewer|assessor|evaluator|judge|analyst|"
    "beobachter(?:in)?|kodierer|bewerter|observateur|codeur|observador|osservatore"
)
_DONE = "observed|coded|rated|annotated|scored|label+ed|marked|reviewed|analy[sz]ed|created|completed"
#: of the letters of a column's name, the likeliest first
_COLUMNS = [
    re.compile(rf"(?:(?:name|id|initials)(?:of)?)?(?:{role})s?(?:id|name|initials?|code|number|num|no|nr)?")
    for role in (rf"{_ROLE}|(?:{_DONE})by", "user|author|experimenter|researcher|initials")
]
#: in the name of a folder, a file or a sheet: ``rater_2``, ``Observer Anna``
_IN_PATH = re.compile(rf"(?<![a-z])(?:{_ROLE})(?:[ _-][^\W_]+|\d+|[a-z](?![a-z]))", re.IGNORECASE)
#: fewer events that only one observer has are a disagreement, and no share of the work
_FEWEST = 5


class SecondOpinion(NamedTuple):
    """What two observers say about the recordings that both have scored.

    Attributes:
        reference: the observer who is learned from.
        observer: the other.
        learned: the annotations of the first.
        compared: those of the other.
    """

    reference: str
    observer: str
    learned: list[Annotation]
    compared: list[Annotation]

    @property
    def content(self) -> list[object]:
        """What the agreement depends on besides the rows that are learned from; no places in files."""
        return [self.reference, self.observer, sorted(each[:4] for each in self.compared)]

    def __str__(self) -> str:
        recordings = counted(len({each.video for each in self.learned}), "recording")
        return (
            f"'{self.reference}' and '{self.observer}' have scored {recordings} twice: there, only the rows "
            f"of '{self.reference}' are used ({to_type('reference', self.observer)} changes this)"
        )


def observer_column(columns: Sequence[str]) -> str:
    """The column with a usual name for who has scored, as ``Observer ID`` or ``coded_by``; else empty."""
    found = (c for usual in _COLUMNS for c in columns if usual.fullmatch(re.sub(r"[\W_]", "", c.lower())))
    return next(found, "")


def observer_in(place: str) -> str:
    """The observer whom the path of a file or the name of its sheet names; else empty."""
    return "".join(_IN_PATH.findall(place)[-1:])


def interleave(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    """Whether two lists of events are about the same stretch of time."""
    (start, end), (other_start, other_end) = _stretch(one), _stretch(other)
    return (start < other_end and other_start < end) or start == other_start


def take_second_opinions(exports: Sequence[Export], reference: str = "") -> list[SecondOpinion]:
    """Leave one observer's annotations of each recording in the exports, and return the others.

    That is the ``reference``; else whoever has scored far more of this recording, or the most recordings, or
    comes first. Observers who never mark one behaviour in the same stretch have divided the work, and all
    their annotations stay.

    Raises:
        DatasetError: no observer has the name ``reference``.
    """
    scorings = _scorings([each for export in exports for each in export.annotations if each.observer])
    work = Counter(name for scoring in scorings for name in scoring)
    chosen = _named(reference, list(work))
    order = [name for name, _ in work.most_common()]
    rivals = {
        frozenset(two)
        for own in scorings
        for two in combinations(own, 2)
        if _repeat(own[two[0]], own[two[1]])
    }
    ethograms = {name: _behaviours(e for own in scorings for e in own.get(name, ())) for name in order}
    opinions: dict[tuple[str, str], SecondOpinion] = {}
    for own in scorings:
        for first in sorted(own, key=lambda name: (name != chosen, order.index(name))):
            for other in [name for name in own if first in own and {first, name} in rivals]:
                if first == chosen or (other != chosen and _covers(own[first], own[other], ethograms[first])):
                    opinion = opinions.setdefault((first, other), SecondOpinion(first, other, [], []))
                    opinion.learned.extend(own[first])
                    opinion.compared.extend(own.pop(other))
    taken = {id(each) for opinion in opinions.values() for each in opinion.compared}
    for export in exports:
        export.annotations = [each for each in export.annotations if id(each) not in taken]
    return list(opinions.values())


def _scorings(annotations: Sequence[Annotation]) -> list[dict[str, list[Annotation]]]:
    """The annotations by observer of each recording or, where all of them name one, of each subject in it."""
    unnamed = {each.video for each in annotations if not each.subject}
    spelt: dict[str, str] = {}
    found: dict[tuple[str, str], dict[str, list[Annotation]]] = defaultdict(dict)
    for each in annotations:
        observer = spelt.setdefault(look_alike(each.observer), each.observer)
        subject = "" if each.video in unnamed else look_alike(each.subject)
        found[each.video, subject].setdefault(observer, []).append(each)
    return [{name: own for name, own in by.items() if any(e.label for e in own)} for by in found.values()]


def _named(reference: str, observers: Sequence[str]) -> str:
    found = next((name for name in observers if look_alike(name) == look_alike(reference)), "")
    if reference and not found:
        raise DatasetError(
            f"there is no observer '{reference}'; the annotations name {listed(observers) or 'none'}",
            f"add {to_type('reference', next(iter(observers), ''))}",
        )
    return found


def _behaviours(annotations: Iterable[Annotation]) -> dict[str, list[Annotation]]:
    found = defaultdict(list)
    for each in annotations:
        if each.label not in ("", NONE):
            found[look_alike(each.label)].append(each)
    return found


def _repeat(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    """Whether both mark some behaviour in the same stretch."""
    first, second = _behaviours(one), _behaviours(other)
    return any(interleave(first[label], second[label]) for label in first.keys() & second.keys())


def _covers(one: Sequence[Annotation], other: Sequence[Annotation], ethogram: Iterable[str]) -> bool:
    """Whether the first observer has looked for most events of the other: at their time, and their kind."""
    start, end = _stretch([each for each in one if each.label])
    events = _behaviours(other)
    within = sum(start <= e.end and e.start <= end for label in ethogram for e in events.get(label, ()))
    return sum(map(len, events.values())) - within < max(_FEWEST, within)


def _stretch(events: Sequence[Annotation]) -> tuple[float, float]:
    return min(each.start for each in events), max(each.end for each in events)
