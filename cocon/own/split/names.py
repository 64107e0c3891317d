"""Reads the parts of files' paths that may name a person, an animal, a recording or a take.

A *reading* is one way to take such a part from every path. Its name is what the key ``group_by`` takes.
:mod:`cocon.own.split.readings` decides which of them make the groups.
"""

import re
import string
from collections import Counter
from collections.abc import Collection, Sequence
from enum import IntEnum
from functools import lru_cache
from typing import NamedTuple

from cocon.own.tables.group_column import INDIVIDUALS, without_padding

SUBFOLDER = "subfolder"
_BEGINNING = "beginning"
SAME_TAKE = "same_take"

#: Before a number, these words only count the files of a person or a camera, as in take2 and IMG_0042.
_COUNTING = {
    *("clip", "part", "seg", "segment", "scene", "cut", "take", "trial", "rep", "sample", "c", "r", "t", "v"),
    *("dji", "dsc", "img", "mov", "movie", "mvi", "vid", "video"),
}
_OF_INDIVIDUALS = {*INDIVIDUALS, "sub", "user"}
_CAMERA = re.compile(r"(cam|camera|view|angle)[a-z]?\d*|left|right|front|frontal|back|rear|side|top")
#: A blank, a hyphen or an underscore may stand between these words and their number.
_BEFORE_NUMBER = {*_COUNTING, *_OF_INDIVIDUALS, "cam", "camera", "view", "angle"}
_COPY = re.compile(r"^copy of |(?: ?\(\d+\)|[ _-]+copy(?: \d+)?)+$")
_DATE = re.compile(
    r"(?<!\d)((?:19|20)\d\d)[._-]?([01]\d)[._-]?([0-3]\d)(?:[ t_-](\d\d)[._:h-]?(\d\d)[._:m-]?(\d\d))?"
)
#: HMDB51 names a clip after its film, its class and some tags: Crash_stand_f_cm_np1_ri_bad_12.
_FILM = re.compile(r"(.+)_[^_]+_[a-z]_[cn]m_np\d+_[a-z]+_[a-z]+_\d+")
_CAPITAL = re.compile(r"(?<=[a-z]{2})(?=[A-Z][a-z]{2})")
_OF_TIME = re.compile(r"\d{8}|(day|week|session)\d+")
_NUMBERED = re.compile(r"([^\W\d_]+)(\d+)")
#: The most words that the name of a class is looked for in.
_LONGEST_CLASS = 5
#: If this share of the names has as many words, each place in them has a meaning.
_REGULAR = 0.8


class Rank(IntEnum):
    """How likely a reading is to be the group. Of two that exclude each other, the lower counts."""

    INDIVIDUAL = 0
    OTHER = 1
    #: a running number, such as that of a take
    COUNTER = 2


class _Name(NamedTuple):
    """A path in lower case, without the names of classes and cameras.

    Attributes:
        folders: its folders.
        words: the words of the file's name, after those of its folder if it only has a number.
        numbered: the words such as ``subject03`` in both, by their letters.
        take: the path with its classes, which all cameras and copies of a take share.
    """

    folders: list[str]
    words: list[str]
    numbered: dict[str, str]
    take: str


class Names:
    """The paths of some files, without their suffixes; "" stands for one whose name says nothing.

    Args:
        paths: the paths, with ``/``.
        classes: the names of all classes.
    """

    def __init__(self, paths: Sequence[str], classes: Collection[str]) -> None:
        spelt = {"".join(_words(name.casefold())) for name in classes}
        self._classes = {name for name in spelt if not name.isdecimal()}
        self._names = list(map(self._parsed, paths))
        self.has_films = any(_FILM.fullmatch(path.casefold()) for path in paths)

    def readings(self) -> dict[str, Rank]:
        """Return the readings that these paths allow, each with its rank."""
        count = len(self._names)
        ranks = {}
        for letters, files in sorted(Counter(key for name in self._names for key in name.numbered).items()):
            if letters in _OF_INDIVIDUALS:
                ranks[f"{letters}#"] = Rank.INDIVIDUAL
            elif 2 * files >= count:  # random names have all kinds of letters before a digit
                ranks[f"{letters}#"] = Rank.COUNTER if letters in _COUNTING else Rank.OTHER
        depth = max(len(name.folders) for name in self._names)
        ranks |= {f"folder{level}": Rank.OTHER for level in range(1, depth + 1)}
        ranks[_BEGINNING] = ranks[SAME_TAKE] = Rank.OTHER

        lengths = Counter(len(_beginning(name.words)) for name in self._names)
        length, files = lengths.most_common(1)[0]
        places = length + 1 if files >= _REGULAR * count else 1
        is_last = True
        for place in range(places, 0, -1):
            words = [name.words[place - 1] for name in self._names if len(name.words) >= place]
            counters = sum(_is_counter(word) and (is_last or not word.isdecimal()) for word in words)
            ranks[f"word{place}"] = Rank.COUNTER if 2 * counters >= len(words) else Rank.OTHER
            is_last = is_last and len(set(words)) < 2
        return ranks

    def parts(self, reading: str) -> list[str]:
        """Return what a reading takes from each path, or "" where it finds nothing."""
        if reading == _BEGINNING:
            return ["_".join(_beginning(name.words)) for name in self._names]
        if reading == SAME_TAKE:
            return [name.take for name in self._names]
        if reading.endswith("#"):
            return [name.numbered.get(reading[:-1].casefold(), "") for name in self._names]
        if reading.startswith("word"):
            place = int(reading.removeprefix("word"))
            return ["".join(name.words[place - 1 : place]) for name in self._names]
        level = int(reading.removeprefix("folder"))
        return [name.folders[-level] if len(name.folders) >= level else "" for name in self._names]

    def _parsed(self, path: str) -> _Name:
        *folders, stem = _CAPITAL.sub(" ", path).casefold().split("/")
        stem = _COPY.sub("", stem)
        film = _FILM.fullmatch(stem)
        words = [film[1]] if film else self._telling(stem)
        in_folders = [self._telling(folder) for folder in folders]
        is_named = not all(_is_counter(word) or word in _COUNTING for word in words)
        numbered: dict[str, str] = {}
        for word in (word for part in (*in_folders, words) for word in part):
            if match := _NUMBERED.fullmatch(word):
                numbered.setdefault(match[1], word)
        filmed = ["_".join(self._telling(part, keep_classes=True)) for part in (*folders, stem)]
        take = "/".join(filter(None, filmed)) if (words or is_camera(stem)) and not film else ""
        if in_folders and not is_named:  # as in anna_session1/video.mp4
            words = [*in_folders[-1], *words]
        return _Name(["_".join(part) for part in in_folders], words, numbered, take)

    def _telling(self, name: str, *, keep_classes: bool = False) -> list[str]:
        """Return the words of a name without those for cameras and, unless they are kept, for classes."""
        words = list(_words(name))
        telling = []
        while words:
            lengths = range(min(len(words), _LONGEST_CLASS), 0, -1)
            length = next((length for length in lengths if "".join(words[:length]) in self._classes), 0)
            if length:
                telling += words[:length] if keep_classes else []
                del words[:length]
                continue
            word = words.pop(0)
            match = _NUMBERED.fullmatch(word)
            if match and match[1] in self._classes and not keep_classes:
                telling.append(match[2])
            elif not _CAMERA.fullmatch(word):
                telling.append(word)
        return telling


def is_camera(name: str) -> bool:
    """Return whether a name, such as ``Camera 2`` or ``side_view``, only says from where a take is filmed."""
    words = _words(name.casefold())
    return bool(words) and all(map(_CAMERA.fullmatch, words))


def is_time(name: str) -> bool:
    """Return whether a name, such as ``2024-03-01`` or ``Day 2``, only says when a take was filmed."""
    return bool(_OF_TIME.fullmatch("".join(_words(name.casefold()))))


def key_of(part: str) -> str:
    """Return what the spellings of a part share: ``Subject03`` is ``subject3``."""
    return without_padding(part.casefold())


@lru_cache(maxsize=1024)  # the folders recur
def _words(name: str) -> tuple[str, ...]:
    """Split a name in lower case. A date and a time are a word each, and ``s1t2`` is two."""
    name = _DATE.sub(lambda date: f" {''.join(date.groups('')[:3])} {''.join(date.groups('')[3:])} ", name)
    words: list[str] = []
    for word in re.findall(r"[^\W_]+", name):
        if word.isdecimal() and words and words[-1] in _BEFORE_NUMBER:
            words[-1] += word
        elif not _NUMBERED.sub("", word):
            words += [match[0] for match in _NUMBERED.finditer(word)]
        else:
            words.append(word)
    return tuple(words)


def _is_counter(word: str) -> bool:
    match = _NUMBERED.fullmatch(word)
    return word.isdecimal() or bool(match and match[1] in _COUNTING)


def _beginning(words: list[str]) -> list[str]:
    """Return the words without a last counter, as in ``rec1_003``, ``rec1_b`` and ``anna2``."""
    is_lettered = len(words) > 1 and len(words[-1]) == 1 and words[-2][-1].isdecimal()
    if not words or is_lettered or _is_counter(words[-1]):
        return words[:-1]
    match = _NUMBERED.fullmatch(words[0])
    return [match[1]] if len(words) == 1 and match and len(match[1]) > 1 else words


def reading_in_words(reading: str) -> str:
    """Return what the files of a group share under a reading, with its name."""
    if reading.endswith("#"):
        return f"the number after '{reading[:-1]}' ({reading})"
    kind = reading.rstrip(string.digits)
    number = reading.removeprefix(kind)
    words = {
        SUBFOLDER: "the folder below their class",
        _BEGINNING: "the beginning of their names",
        SAME_TAKE: "their path but for the camera",
        "word": f"word {number} of their names",
        "folder": "their folder" if number == "1" else f"the folder {number} levels up",
    }
    return f"{words[kind]} ({reading})"
