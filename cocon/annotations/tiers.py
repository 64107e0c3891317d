"""Which tiers of ELAN hold behaviours, and whether their values or their names are the labels.

One file says too little: all files of a folder are looked at together.
"""

import re
import statistics
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from cocon.annotations.annotation import Annotation, Export, NoAnnotationsError
from cocon.annotations.columns import REMARKS, named, to_type
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.words import listed, look_alike

#: among the names of the key ``label``: the names of the tiers are the labels
TIER = "tier"
#: we write the scores of the tier ``groom`` into the tier ``groom (score)``
SCORE = "score"
#: ms; ELAN has no annotation without a length, so this is a point event
POINT = 1
#: values that only say that the behaviour of their tier is there
_MARKS = {"", "x", "+", "yes", "true"}
#: the same, if several tiers have no other
_LIKELY_MARK = re.compile(r"\d+|\S|on|ok|ja|oui|present|event|behaviou?r|bout", re.IGNORECASE)
_SPEECH = re.compile(r"transcri|speech|utterance|translation|words?\b", re.IGNORECASE)
_CODER = re.compile(r"coder|rater|observer|annotator|scorer", re.IGNORECASE)
#: what tells mouse 1 from mouse 2, and child A from child B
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
        """Note in ``values`` the tiers to read: those that are named, else all but the remarks.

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
    """Whether a tier's name or type says so; a behaviour may be called score, and then is its value too."""
    return values != {name} and any(REMARKS.fullmatch(word) or word.lower() == SCORE for word in (name, kind))


def label_tiers(exports: Sequence[Tiers], columns: Columns) -> list[str]:
    """Give the exports their annotations; returns a sentence on the tiers of speech, which are left out.

    Raises:
        DatasetError: the user has named no tier, and all hold speech, or several have one word as only value.
    """
    foreign: dict[str, list[Annotation]] = defaultdict(list)
    for export in exports:
        for tier in (tier for tier in export.values if tier not in export.own):
            foreign[tier] += export.values[tier]
    is_said = bool(set(columns.label) - {TIER})
    spoken = [] if is_said else _spoken(foreign)
    left_out = [_on_speech(foreign, spoken, has_own=any(e.own for e in exports))] if spoken else []
    foreign = {tier: annotations for tier, annotations in foreign.items() if tier not in spoken}
    by_name = set(foreign) if TIER in columns.label and TIER not in foreign else _marked(foreign, is_said)
    for export in exports:
        read = {tier: own for tier, own in export.values.items() if tier in export.own or tier not in spoken}
        export.notes.insert(0, f"the tiers {listed(read)}" if read else "no tier")
        for tier, annotations in read.items():
            for each in annotations:
                is_mark = each.label.lower() in _MARKS and each.label not in export.own
                label = tier if is_mark or (tier in by_name and tier not in export.own) else each.label
                observer = "" if is_said else each.observer or tier * bool(_CODER.search(tier))
                export.add(each._replace(label=label, observer=observer), typed=label != tier)
        if by_name & export.values.keys() - export.own:
            export.notes.append("the names of tiers are the labels")
    return left_out


def are_sentences(texts: Sequence[str]) -> bool:
    """Whether these are things that somebody says: hardly one is there twice, and they have several words."""
    if not _all_differ(texts, 6):
        return False
    punctuated = statistics.mean(text.endswith(tuple(".?!。\uff1f\uff01")) for text in texts)
    return punctuated >= 0.5 or statistics.mean(len(text.split()) for text in texts) >= 3


def _all_differ(texts: Sequence[str], fewest: int) -> bool:
    return len(texts) >= fewest and len(set(texts)) >= 0.8 * len(texts)


def _spoken(tiers: dict[str, list[Annotation]]) -> list[str]:
    """The tiers of sentences and, beside such, those of words and glosses, which seldom repeat either."""
    texts = {tier: [each.label for each in annotations if each.label] for tier, annotations in tiers.items()}
    spoken = [
        tier
        for tier, own in texts.items()
        if are_sentences(own) or (_SPEECH.search(tier) and len(set(own)) > max(2, len(own) / 2))
    ]
    return [tier for tier, own in texts.items() if tier in spoken or (spoken and _all_differ(own, 10))]


def _on_speech(tiers: dict[str, list[Annotation]], spoken: Sequence[str], *, has_own: bool) -> str:
    first = next(each for each in tiers[spoken[0]] if each.label)
    sentence = f"{first.origin}: the values of {listed(spoken)} seem to be speech, as '{first.label[:40]}'"
    hint = f"if they are behaviours, name all tiers to read: {to_type('label', *list(tiers)[:12])}"
    if not has_own and not any(annotations for tier, annotations in tiers.items() if tier not in spoken):
        raise DatasetError(sentence, hint)
    return f"{sentence} ({hint})"


def _marked(tiers: dict[str, list[Annotation]], is_said: bool) -> set[str]:
    """The tiers whose one value is that of other tiers too, and so no behaviour."""
    sharing: dict[str, list[str]] = defaultdict(list)
    for tier, annotations in tiers.items():
        if len(values := {each.label for each in annotations if each.label.lower() not in _MARKS}) == 1:
            sharing[values.pop()].append(tier)
    marked = set()
    for value, names in sharing.items():
        subjects = {tiers[name][0].subject or tiers[name][0].observer for name in names}
        are_subjects = len(subjects) == len(names) or len({_NUMBERING.sub("", name) for name in names}) == 1
        is_class = look_alike(value) in map(look_alike, names) or any(map(_CODER.search, names))
        if len(names) < 2 or is_class or (are_subjects and not _LIKELY_MARK.fullmatch(value)):
            continue
        if _LIKELY_MARK.fullmatch(value):
            marked |= set(names)
        elif not is_said:
            raise DatasetError(
                f"{tiers[names[0]][0].origin}: the tiers {listed(names)} have only the value '{value}'",
                f"if their names are the behaviours, add {to_type('label', TIER)}; if the value is, "
                + to_type("label", *tiers),
            )
    return marked
