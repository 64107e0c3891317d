"""Finds the animals in the names of keypoints, such as ``mouse1_nose`` or SimBA's ``Resident_Nose_1``."""

import re
from collections.abc import Sequence

from cocon.signals.formats.columns import Columns, words

_ANIMAL = r"(?:animal|ind|individual|track|subject|person|mouse|rat|fly|fish|bird)[_ ]?\d+|resident|intruder"
_USUAL_NAME = re.compile(rf"(?P<who>{_ANIMAL}|male|female)[\s_.:-]+(?P<part>.+)", re.I)
_SIMBA_NUMBER = re.compile(r"(?P<part>.+)_(?P<who>\d)")
#: Any name before or behind the body part. SimBA also appends the animal's number.
_ANY_NAMES = (
    re.compile(r"(?P<who>[^\s_.:-]+(?:[_ ]\d+)?)[\s_.:-]+(?P<part>.+)"),
    re.compile(r"(?P<who>[^\s_.:-]+(?:[_ ]\d+)?)[\s_.:-]+(?P<part>.+)_\d+"),
    re.compile(r"(?P<who>[^_]+_[^_]+)_(?P<part>.+?)(?:_\d+)?"),
    re.compile(r"(?P<part>.+)[\s_.:-](?P<who>[^\s_.:-]+)"),
)
#: A body has only one of these, so two of them belong to two animals.
_UNIQUE_PART = re.compile(r"nose|snout|head|beak|thorax|neck|cent(er|re|roid)|tail ?base")
#: Words that tell apart the sides, the cameras or the versions of one body.
_NOT_AN_ANIMAL = re.compile(
    r"\b(left|right|l|r|front|back|rear|hind|fore|top|bottom|bot|side|upper|lower|base|tip|mid|end|start"
    r"|cam|camera|view|mirror|raw|filtered|smooth(ed)?|world|px|mm|cm|head|body|tail)\b"
)


def split_individuals(names: Sequence[str], columns: Columns) -> dict[str, tuple[str, str]]:
    """Return the animal and the body part in each name that has both; nothing if there is one animal."""
    if keys := _split(_USUAL_NAME, names):
        return keys
    is_simba = bool(names) and f"{names[0]}_p" in columns.names
    keys = _split(_SIMBA_NUMBER, names)
    if is_simba and len(keys) == len(names):  # Beside other points, Tail_1 and Tail_2 are of one animal.
        return keys
    for pattern in _ANY_NAMES:
        matches = [match for match in map(pattern.fullmatch, names) if match]
        animals = {match["who"] for match in matches if _UNIQUE_PART.fullmatch(words(match["part"]))}
        numbered = {(match["who"], match[0].rpartition("_")[2]) for match in matches}
        if is_simba and sorted(number for _, number in numbered) == list("123456789"[: len(numbered)]):
            animals = {animal for animal, _ in numbered}  # Each name has a number of its own.
        if any(_NOT_AN_ANIMAL.search(words(animal)) for animal in animals):
            continue
        keys = _split(pattern, [match[0] for match in matches if match["who"] in animals])
        if 2 * len(keys) > len(names):
            return keys
    return {}


def _split(pattern: re.Pattern[str], names: Sequence[str]) -> dict[str, tuple[str, str]]:
    """Split the names that match, provided that this gives several animals with the same body parts."""
    keys = {match[0]: (match["who"], match["part"]) for match in map(pattern.fullmatch, names) if match}
    animals = {animal for animal, _ in keys.values()}
    parts = {part for _, part in keys.values()}
    are_alike = len(animals) * len(parts) == len(set(keys.values())) == len(keys)
    return keys if len(animals) > 1 and are_alike else {}
