"""Tells by the names of files which of them are cut from one recording."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from cocon.signals.finding import recording_name
from cocon.signals.recordings import signal_at

#: These match the suffix of a clip (rec1_003, rec1-part2, rec1_b) and the mark of a copy (rec1 (1)).
_CLIP = re.compile(
    r"[ ._-]+(?:(?:clip|part|seg|segment|scene|cut|take)[ ._-]*\d.*|\d+)$|(?<=\d)[ ._-]?[a-z]$"
)
_COPY = re.compile(r"^copy of |(?: ?\(\d+\)|[ _-]+copy(?: \d+)?)+$")
#: The day of a date is no number of a clip.
_DATE = re.compile(r"(?:19|20)\d\d[ ._-][01]\d[ ._-][0-3]\d$")
#: HMDB51 names a clip after its film, its class and some tags: Crash_stand_f_cm_np1_ri_bad_12.
_FILM = re.compile(r"(.+)_[^_]+_[a-z]_[cn]m_np\d+_[a-z]+_[a-z]+_\d+")
#: Cameras and editors put these words before a running number, as in IMG_0042.
_CAMERA_PREFIXES = ("clip", "dji", "dsc", "img", "mov", "movie", "mvi", "vid", "video")
#: A name that more than this share of the files have tells them from no others.
_LARGEST_SHARE = 0.9


def clips_of_recordings(paths: Sequence[Path], labels: Sequence[str]) -> Iterator[list[int]]:
    """Yield the positions of the files whose names show one recording, for each way of naming them.

    Args:
        paths: distinct files.
        labels: the class of each, or "". They only tell a word for a class from the name of a recording.
    """
    stems = [(recording_name(path) if signal_at(path) else path.stem).casefold() for path in paths]
    originals = [_COPY.sub("", stem) for stem in stems]
    yield from _members([film[1] if (film := _FILM.fullmatch(stem)) else "" for stem in originals]).values()

    before_class = [
        stem.rpartition(f"_{label.casefold()}_")[0] if label and not _FILM.fullmatch(stem) else ""
        for stem, label in zip(originals, labels, strict=True)
    ]
    before_number = [_CLIP.sub("", stem) if _is_numbered(stem) else "" for stem in originals]
    in_folder = [f"{path.parent}/{stem}" for path, stem in zip(paths, originals, strict=True)]
    class_sizes = Counter(labels)
    for names in (before_class, before_number, in_folder):
        for name, members in _members(names).items():
            classes = Counter(labels[member] for member in members)
            if _names_recording(name.rpartition("/")[2], classes, class_sizes):
                yield members


def _is_numbered(stem: str) -> bool:
    return bool(_CLIP.search(stem)) and not _DATE.search(stem)


def _members(names: Sequence[str]) -> dict[str, list[int]]:
    """Return the positions of each name that occurs several times."""
    positions = defaultdict(list)
    for position, name in enumerate(names):
        positions[name].append(position)
    return {name: members for name, members in positions.items() if name and len(members) > 1}


def _names_recording(name: str, classes: Counter[str], class_sizes: Counter[str]) -> bool:
    """Return whether a shared beginning is a recording's, and no word for a camera or for a class.

    Args:
        name: the beginning.
        classes: the number of its files in each class; "" counts those without a label.
        class_sizes: likewise of all files.
    """
    labels = classes.keys() - {""}
    if name in _CAMERA_PREFIXES or classes.total() > _LARGEST_SHARE * class_sizes.total():
        return False
    if len(labels) > 1:
        return True
    if name in map(str.casefold, labels):
        return False
    if classes[""]:  # without all labels, `walk_001` differs from `rec1_001` only by its lack of a number
        return any(map(str.isdigit, name))
    (label,) = labels
    return classes[label] <= _LARGEST_SHARE * class_sizes[label]
