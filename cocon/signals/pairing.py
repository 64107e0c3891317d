"""Pairs clips with the files of another view, whose names may differ: ``a1_color.avi``, ``a1_depth.avi``."""

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from pathlib import Path, PurePath

from cocon.errors import DatasetError
from cocon.signals.matching import CONTENT_WORDS, nearest_recordings, recording_name
from cocon.text.words import listed

#: Letters with the number that follows them, or a number alone: S001C002_rgb has three words.
_WORD = re.compile(r"[^\W\d_]+\d*|\d+")
#: These words say what a file holds or which camera has made it, and not which clip it is.
_MEDIUM = re.compile(
    rf"{CONTENT_WORDS}|colou?r|rgb|video|frames|depth|ir|infrared|thermal|inertial|skeleton|flow|masks?"
    r"|front|side|top|(cam|camera|view|kinect)\d*"
)
#: Any other word is taken for such a one only if this many names have it. NTU RGB+D calls a camera C002.
_FEWEST_NAMES = 3
_MAY_BE_MEDIUM = re.compile(r"\D+|c\d+")
#: The share of the clips that must have such a word. A folder of files may hold up to four views.
_SHARE_OF_CLIPS = 0.9
_SHARE_OF_FILES = 0.2

Words = tuple[str, ...]


def pair_files(clips: Collection[str], files: Iterable[Path], folder: Path, view: str) -> dict[str, Path]:
    """Return the file of each clip that has one.

    Names are compared by their words, without those that only tell the two views apart. Folders decide
    between equal names. Of several files, the one with the view's name in its own is taken.

    Args:
        clips: their paths or ids, such as ``wave/a1_color.avi``.
        files: the files of the view, or its folders of frames.
        folder: where these lie. If it is a file, it belongs to a single clip whatever its name.
        view: the name of the view.

    Raises:
        DatasetError: a file fits several clips, or two files fit one.
    """
    if folder.is_file():
        if len(set(clips)) == 1:
            return dict.fromkeys(clips, folder)
        folder = folder.parent
    clip_words = {clip: words_of(PurePath(clip)) for clip in clips}
    file_words = {file: words_of(file) for file in files}
    clip_medium = _medium_words(clip_words.values(), file_words.values(), _SHARE_OF_CLIPS, view)
    file_medium = _medium_words(file_words.values(), clip_words.values(), _SHARE_OF_FILES, view)

    clips_by_key = defaultdict(list)
    for clip, words in clip_words.items():
        clips_by_key[_key(PurePath(clip), words, clip_medium)].append(clip)
    subfolders = {file.parent.name for file in file_words}
    candidates = defaultdict(list)
    for file, words in file_words.items():
        owners = nearest_recordings(file, folder, clips_by_key[_key(file, words, file_medium)])
        # walk/1.mp4 does not get run/1.csv, if the view has a folder walk too.
        parents = {clip: PurePath(clip).parent.name for clip in owners}
        owners = [
            clip for clip, parent in parents.items() if parent in file.parts or parent not in subfolders
        ]
        owners = [clip for clip in owners if PurePath(clip).stem == file.stem] or owners
        if len(owners) > 1:
            raise DatasetError(
                f"{file} may belong to several videos: {listed(owners, 3)}",
                "give it the name and the folder that its video has",
            )
        if owners:
            candidates[owners[0]].append(file)
    return {clip: _best_file(clip, candidates[clip], view) for clip in clips if clip in candidates}


def words_of(path: PurePath) -> Words:
    """Return the words of a file's name in small letters, without its type and what trackers add."""
    name = unicodedata.normalize("NFC", recording_name(path)).casefold()
    name = re.sub(r"(?<![^\W_])(cam|camera|view)[ _-](?=\d(?!\d))", r"\1", name)
    return tuple(_WORD.findall(name))


def is_named_after(file: PurePath, view: str) -> bool:
    """Return whether a file has the name of a view in its own, as ``a1_depth.avi`` has ``depth``."""
    return set(_WORD.findall(view.casefold())) <= set(_WORD.findall(file.name.casefold()))


def _medium_words(
    names: Collection[Words], other_names: Iterable[Words], share: float, view: str
) -> set[str]:
    """Return the words that at least this share of one view's names have, and none of the other's."""
    other_words = set[str]().union(*other_names)
    counts = Counter(word for words in names for word in set(words) - other_words)
    medium = set()
    for word, count in counts.items():
        is_frequent = count >= max(_FEWEST_NAMES, share * len(names))
        is_known = word == view.casefold() or _MEDIUM.fullmatch(word)
        if is_known or (is_frequent and _MAY_BE_MEDIUM.fullmatch(word)):
            medium.add(word)
    return medium


def _key(path: PurePath, words: Words, medium: set[str]) -> Words:
    """Return the words that tell which clip a file is. For ``take3/depth.avi``, they are its folder's."""
    return tuple(word for word in words if word not in medium) or words_of(path.parent)


def _best_file(clip: str, files: list[Path], view: str) -> Path:
    ranks = {
        file: (file.parent.name == PurePath(clip).parent.name, is_named_after(file, view)) for file in files
    }
    best = [file for file in files if ranks[file] == max(ranks.values())]
    if len(best) > 1:
        raise DatasetError(
            f"{best[0]} and {best[1]} both belong to '{clip}'",
            f"move one of them out of the folder of the view '{view}'",
        )
    return best[0]
