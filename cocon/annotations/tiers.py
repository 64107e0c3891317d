"""Which tiers of ELAN hold behaviours, and whether their values or their names are the labels.

One file says too little: all files of a folder are looked at together.
"""

import re
import statistics
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from cocon.annotations.annotation import Annotation, Export, NoAnnotationsError
from cocon.annotations.columns import named, to_type
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.words import listed, look_alike

#: among the names of the key ``label``: the names of the tiers are the labels
TIER = "tier"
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
                    f"add {to_type('label', next(iter(read), 'NAME'))}, or the name of another tier",
                )
            read = [tier for tier in tiers if tier in asked.values()]
        self.values = {tier: [] for tier in read}
        self.notes.append(f"the tiers {listed(read)}")
        if others := [tier for tier in tiers if tier not in read]:
            self.notes.append(f"not read: {listed(others)}")


def label_tiers(exports: Sequence[Tiers], columns: Columns) -> None:
    """Give the exports their annotations.

    Raises:
        DatasetError: a tier that the user has not named holds speech, or has the one value of other tiers.
    """
    foreign: dict[str, list[Annotation]] = defaultdict(list)
    for export in exports:
        for tier in export.values.keys() - export.own:
            foreign[tier] += export.values[tier]
    is_said = bool(set(columns.label) - {TIER})
    if TIER in columns.label and not named(foreign, [TIER]):
        by_name = set(foreign)
    else:
        if not is_said:
            _check_speech(dict(sorted(foreign.items())))
        by_name = _marked(dict(sorted(foreign.items())), is_said)
    for export in exports:
        for tier, annotations in export.values.items():
            for each in annotations:
                is_mark = each.label.lower() in _MARKS and each.label not in export.own
                label = tier if is_mark or (tier in by_name and tier not in export.own) else each.label
                coder = "" if is_said else each.coder or tier * bool(_CODER.search(tier))
                export.add(each._replace(label=label, coder=coder), typed=label != tier)
        if by_name & export.values.keys() - export.own:
            export.notes.append("the names of tiers are the labels")


def are_sentences(texts: Sequence[str], fewest: int = 6) -> bool:
    """Whether these are things that somebody says: hardly one is there twice, and they have several words."""
    if len(texts) < fewest or len(set(texts)) < 0.8 * len(texts):
        return False
    punctuated = statistics.mean(text.endswith(tuple(".?!。\uff1f\uff01")) for text in texts)
    return punctuated >= 0.5 or statistics.mean(len(text.split()) for text in texts) >= 3


def _check_speech(tiers: dict[str, list[Annotation]]) -> None:
    spoken = []
    for tier, annotations in tiers.items():
        texts = [each.label for each in annotations if each.label]
        by_name = _SPEECH.search(tier) and len(set(texts)) > max(2, len(texts) / 2)
        if by_name or are_sentences(texts):
            spoken.append(tier)
    if spoken:
        first = next(each for each in tiers[spoken[0]] if each.label)
        others = [tier for tier in tiers if tier not in spoken] or spoken
        raise DatasetError(
            f"{first.origin}: the values of {listed(spoken)} seem to be speech, as '{first.label[:40]}'",
            f"name the tiers that hold behaviours, of these: {to_type('label', *others[:12])}",
        )


def _marked(tiers: dict[str, list[Annotation]], is_said: bool) -> set[str]:
    """The tiers whose one value is that of other tiers too, and so no behaviour."""
    sharing: dict[str, list[str]] = defaultdict(list)
    for tier, annotations in tiers.items():
        if len(values := {each.label for each in annotations if each.label.lower() not in _MARKS}) == 1:
            sharing[values.pop()].append(tier)
    marked = set()
    for value, names in sharing.items():
        subjects = {tiers[name][0].subject or tiers[name][0].coder for name in names}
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
