"""Divides the words of a name into those that say which take a file shows, and those that say its medium."""

import re
import unicodedata
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from pathlib import PurePath
from string import digits

from pydantic import BaseModel

from cocon.signals.finding import without_additions
from cocon.signals.formats.points import SENSORS
from cocon.text.words import listed, look_alike

Words = tuple[str, ...]

#: The media that a camera records beside its colour picture.
BESIDE_COLOUR = frozenset({"depth", "disparity", "confidence", "ir", "infrared", "thermal"})
#: These name the place of a camera, but are also part of many classes, such as side_kick.
PLACES = frozenset({"front", "side", "top"})
#: These words usually say what a file holds or which camera has made it.
_MEDIUM = re.compile(
    rf"{SENSORS}|{'|'.join(sorted(BESIDE_COLOUR | PLACES))}|colou?r|rgb|videos?|frames|flow|masks?"
    r"|tracks?|tracking|trajectories|poses?|keypoints|skeletons?|dlc|sleap|predictions|kin(ematics)?"
    r"|data|csv|h5|[23]d|inertial|e[cem]g|(cam|camera|view|kinect)\d*"
)
#: Any other word is taken for such a one only if this many names have it. NTU RGB+D calls a camera C002.
_FEWEST_NAMES = 3
_MAY_BE_MEDIUM = re.compile(r"\D+|c\d+")
#: The share of the videos that must have such a word. A folder of files may hold up to four views.
_SHARE_OF_VIDEOS = 0.9
_SHARE_OF_FILES = 0.2


class Naming(BaseModel, frozen=True):
    """How the files of a view are named after their videos. A training learns it, and its model keeps it.

    Attributes:
        video_words: the words that only videos have, as ``chest`` in ``a_chest.mp4``.
        file_words: those that only the files have, as ``watch`` in ``a_watch.csv``.
        take_words: words that seem to name a medium, but tell takes apart, as ``side`` in ``side_kick``.
        foreign_words: those of other views in the same folder, as ``ir`` beside ``depth``.
        own_folders: whether the files and their videos are sorted into different folders.
    """

    video_words: Words = ()
    file_words: Words = ()
    take_words: Words = ()
    foreign_words: Words = ()
    own_folders: bool = False

    def guesses(self) -> Iterator[str]:
        """Yield what the names cannot prove. If that is wrong, videos get the files of other takes."""
        if unknown := [word for word in (*self.video_words, *self.file_words) if not is_medium(word)]:
            yield f"read as devices, and not as persons or days: {listed(unknown)}"
        if self.own_folders:
            yield "the folders differ from those of the videos, and are assumed not to name persons or days"


def words_in(text: str, phrases: Words = ()) -> Words:
    """Return the words of a text in small letters, with each of the ``phrases`` as a single one.

    A word has the number that follows it, so ``S001C002_rgb`` has three.
    """
    return tuple(_word_pattern(phrases).findall(plain(text)))


def words_of(path: PurePath, phrases: Words = ()) -> Words:
    """Return the :func:`words_in` a file's name, without its type and what trackers add."""
    return words_in(without_additions(path), phrases)


def key_of(words: Sequence[str]) -> str:
    """Return what all spellings of some words have in common, such as ``mouse_01`` and ``Mouse1``."""
    return look_alike("_".join(words))


def plain(text: str) -> str:
    """Return a text in small letters, with ``cam1`` for ``Cam_1``."""
    text = unicodedata.normalize("NFKC", text).casefold()
    return re.sub(r"(?<![^\W_])(cam|camera|view)[ _-](?=\d(?!\d))", r"\1", text)


@cache
def _word_pattern(phrases: Words) -> re.Pattern[str]:
    whole = "|".join([*map(re.escape, phrases), "[23]d"])
    return re.compile(rf"(?<![^\W_])(?:{whole})(?![^\W_])|[^\W\d_]+\d*|\d+")


def is_medium(word: str) -> bool:
    """Return whether a word usually names a medium or a camera."""
    return bool(_MEDIUM.fullmatch(word))


def unnumbered(word: str) -> str:
    """Return what ``cam1`` and ``cam2`` have in common."""
    return word.rstrip(digits)


def learn_words(videos: Sequence[Words], files: Sequence[Words], titles: Words) -> Naming:
    """Find the words by which the names of a view's files differ from those of the videos.

    Args:
        videos: the words of each video's name.
        files: the words of each file's name.
        titles: the names of the view and of its folder.
    """
    in_videos = Counter(word for words in videos for word in set(words))
    in_files = Counter(word for words in files for word in set(words))
    shared = in_videos.keys() & in_files.keys()
    shared_names = set(map(key_of, videos)) & set(map(key_of, files))
    shared.update(*(words for words in (*videos, *files) if key_of(words) in shared_names))
    take_words = {
        unnumbered(word)
        for word in shared
        if (is_medium(word) or word in titles) and in_videos[word] + in_files[word] < len(videos) + len(files)
    }

    def frequent(counts: Counter[str], fewest: float) -> set[str]:
        words = {word for word in counts.keys() - shared if counts[word] >= fewest}
        may_be_media = {word for word in words if is_medium(word) or _MAY_BE_MEDIUM.fullmatch(word)}
        return {word for word in may_be_media if unnumbered(word) not in take_words}

    own_titles = (in_files.keys() - shared) & set(titles)
    # Beside wrist/wrist_a.csv, a single ankle_a.csv shows that its first word is the medium.
    fewest_videos = min(len(videos), _FEWEST_NAMES) if own_titles else _FEWEST_NAMES
    video_words = frequent(in_videos, max(fewest_videos, _SHARE_OF_VIDEOS * len(videos)))
    file_words = own_titles | frequent(in_files, max(_FEWEST_NAMES, _SHARE_OF_FILES * len(files)))
    return Naming(
        video_words=tuple(sorted(video_words)),
        file_words=tuple(sorted(file_words)),
        take_words=tuple(sorted(take_words)),
    )


def medium_words(
    naming: Naming, in_videos: set[str], in_files: set[str], titles: Collection[str]
) -> set[str]:
    """Return the words that do not count when the names of videos and files are compared.

    Args:
        naming: what the training has shown.
        in_videos: all words in the names of the videos.
        in_files: all words in the names of the files.
        titles: the names of the view and of its folder.
    """
    one_sided = {word for word in in_videos ^ in_files if is_medium(word) or word in titles}
    usual = {word for word in one_sided if unnumbered(word) not in naming.take_words}
    return usual.union(naming.video_words, naming.file_words)
