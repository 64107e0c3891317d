"""Decides which tiers of ELAN hold behaviours, and whether their values or their names are the labels.

One file says too little: all files of a folder are looked at together.
"""

import re
import statistics
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import REMARKS, named, to_type
from cocon.text.words import listed, look_alike
from cocon.timelines.annotations.annotation import Annotation, Export, NoAnnotationsError

#: With ``--column label=tier``, the names of the tiers are the labels.
TIER = "tier"
#: We write the scores of the tier ``groom`` into the tier ``groom (score)``.
SCORE = "score"
#: The milliseconds of a point event, since ELAN has no annotation without a length.
POINT = 1
#: These values are marks: they only say that the behaviour of their tier occurs.
_MARKS = {"", "x", "+", "yes", "true"}
#: These values are marks if several tiers have no other value.
_LIKELY_MARK = re.compile(r"\d+|\S|on|ok|ja|oui|present|event|behaviou?r|bout", re.IGNORECASE)
_SPEECH = re.compile(r"transcri|speech|utterance|translation|words?\b", re.IGNORECASE)
_CODER = re.compile(r"coder|rater|observer|annotator|scorer", re.IGNORECASE)
#: Matches what tells mouse 1 from mouse 2, and child A from child B.
_NUMBERING = re.compile(r"\d+|(?<![^\W_])[A-Z]$")


@dataclass
class Tiers(Export):
    """An export whose annotations have no labels yet.

    Attributes:
        values: by the name of each tier that is read, its annotations with their values as labels.
        own: the tiers that we wrote, one for each class.
    """

    values: dict[str, list[Annotation]] = field(default_factory=dict)
    own: set[str] = field(default_factory=set)

    def choose(self, tiers: Sequence[str], remarks: Collection[str], columns: Columns) -> None:
        """Note in ``values`` which tiers to read: those that are named, or else all but the remarks.

        Args:
            tiers: the names of all tiers of the file.
            remarks: the names of those that hold remarks.
            columns: has the tiers that the user has named.

        Raises:
            NoAnnotationsError: tiers are named, and the file has none of them.
        """
        asked = named(tiers, columns.label)
        self.named |= {*asked, *({TIER} & set(columns.label))}
        read = [tier for tier in tiers if tier not in remarks]
        if set(columns.label) - {TIER} and not self.ours:
            if not asked:
                raise NoAnnotationsError(
                    f"{self.place} has no tier {listed(columns.label)}; it has {listed(tiers)}",
                    f"name the tiers that are there, as in {to_type('label', next(iter(read), 'NAME'))}",
                )
            read = [tier for tier in tiers if tier in asked.values()]
        self.values = {tier: [] for tier in read}
        if others := [tier for tier in tiers if tier not in read]:
            self.notes.append(f"not read: {listed(others)}")

    def note(self, tier: str, annotation: Annotation) -> None:
        """Add an annotation to the ``values`` of its tier; one of :data:`POINT` ms ends when it starts."""
        is_point = abs(1000 * (annotation.end - annotation.start) - POINT) < 0.5
        self.values[tier].append(annotation._replace(end=annotation.start) if is_point else annotation)


def is_remark(name: str, values: set[str], kind: str = "") -> bool:
    """Return whether a tier holds remarks or scores, and no behaviours.

    Args:
        name: the tier's name.
        values: its values. A behaviour may be called "score", and then that is its only value.
        kind: its linguistic type.
    """
    return values != {name} and any(REMARKS.fullmatch(word) or word.lower() == SCORE for word in (name, kind))


def label_tiers(exports: Sequence[Tiers], columns: Columns) -> list[DatasetError]:
    """Give the exports their annotations; return the refusal of the tiers of speech, if there are any.

    Raises:
        DatasetError: the user has named no tier, and all hold speech, or several have one word as only value.
    """
    user_tiers: dict[str, list[Annotation]] = defaultdict(list)
    for export in exports:
        for tier, annotations in export.values.items():
            if tier not in export.own:
                user_tiers[tier] += annotations
    tiers_are_named = bool(set(columns.label) - {TIER})
    spoken = [] if tiers_are_named else _spoken(user_tiers)
    left_out = []
    if spoken:
        left_out.append(_on_speech(user_tiers, spoken, has_own=any(export.own for export in exports)))
    user_tiers = {tier: annotations for tier, annotations in user_tiers.items() if tier not in spoken}
    by_name = (
        set(user_tiers)
        if TIER in columns.label and TIER not in user_tiers
        else _marked(user_tiers, tiers_are_named)
    )
    for export in exports:
        read = [tier for tier in export.values if tier in export.own or tier not in spoken]
        export.notes.insert(0, f"the tiers {listed(read)}" if read else "no tier")
        for tier in read:
            # That a name means a coder is only a guess, and the user wants all named tiers to be learned.
            coder = tier if _CODER.search(tier) and not tiers_are_named else ""
            for event in export.values[tier]:
                is_mark = event.label.lower() in _MARKS and event.label not in export.own
                label = tier if is_mark or (tier in by_name and tier not in export.own) else event.label
                export.add(event._replace(label=label, observer=event.observer or coder), typed=label != tier)
        if by_name & export.values.keys() - export.own:
            export.notes.append("the names of tiers are the labels")
    return left_out


def are_sentences(texts: Sequence[str]) -> bool:
    """Return whether texts are speech: hardly one occurs twice, and they are long or punctuated."""
    if not _all_differ(texts, 6):
        return False
    punctuated = statistics.mean(text.endswith(tuple(".?!。\uff1f\uff01")) for text in texts)
    return punctuated >= 0.5 or statistics.mean(len(text.split()) for text in texts) >= 3


def _all_differ(texts: Sequence[str], fewest: int) -> bool:
    return len(texts) >= fewest and len(set(texts)) >= 0.8 * len(texts)


def _spoken(tiers: dict[str, list[Annotation]]) -> list[str]:
    """Return the tiers of sentences and, beside such, those of words and glosses, which seldom repeat."""
    texts = {
        tier: [event.label for event in annotations if event.label] for tier, annotations in tiers.items()
    }
    spoken = [
        tier
        for tier, values in texts.items()
        if are_sentences(values) or (_SPEECH.search(tier) and len(set(values)) > max(2, len(values) / 2))
    ]
    return [tier for tier, values in texts.items() if tier in spoken or (spoken and _all_differ(values, 10))]


def _on_speech(tiers: dict[str, list[Annotation]], spoken: Sequence[str], *, has_own: bool) -> DatasetError:
    """Return the refusal of the tiers of speech, or raise it if no other tier is left."""
    first = next(event for event in tiers[spoken[0]] if event.label)
    sentence = f"{first.origin}: the values of {listed(spoken)} seem to be speech, as '{first.label[:40]}'"
    hint = f"if they are behaviours, name all tiers to read: {to_type('label', *list(tiers)[:12])}"
    if not has_own and not any(annotations for tier, annotations in tiers.items() if tier not in spoken):
        raise DatasetError(sentence, hint)
    return DatasetError(sentence, hint)


def _marked(tiers: dict[str, list[Annotation]], tiers_are_named: bool) -> set[str]:
    """Return the tiers whose only value is that of other tiers too, and so a mark and no behaviour."""
    tiers_by_value: dict[str, list[str]] = defaultdict(list)
    for tier, annotations in tiers.items():
        values = {event.label for event in annotations if event.label.lower() not in _MARKS}
        if len(values) == 1:
            tiers_by_value[values.pop()].append(tier)
    marked = set()
    for value, names in tiers_by_value.items():
        subjects = {tiers[name][0].subject or tiers[name][0].observer for name in names}
        are_subjects = len(subjects) == len(names) or len({_NUMBERING.sub("", name) for name in names}) == 1
        is_class = look_alike(value) in map(look_alike, names) or any(map(_CODER.search, names))
        if len(names) < 2 or is_class or (are_subjects and not _LIKELY_MARK.fullmatch(value)):
            continue
        if _LIKELY_MARK.fullmatch(value):
            marked |= set(names)
        elif not tiers_are_named:
            raise DatasetError(
                f"{tiers[names[0]][0].origin}: the tiers {listed(names)} have only the value '{value}'",
                f"if their names are the behaviours, add {to_type('label', TIER)}; if the value is, "
                + to_type("label", *tiers),
            )
    return marked
