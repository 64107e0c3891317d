"""Finds the series of numbered pictures in a folder, such as ``rgb_1.png`` and ``depth_1.png``."""

import os
import re
from collections.abc import Sequence
from itertools import pairwise, takewhile
from pathlib import Path

from cocon.grouping import lists_by_key
from cocon.system import SYSTEM_FOLDERS
from cocon.video.reading import current_reading

PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".bmp", ".tif", ".tiff", ".webp", ".pgm", ".ppm")
_NUMBER = re.compile("[0-9]+")
#: A time with a fraction, as the last number of a name: 1700000000.25, or RealSense's 1700000000250.75.
_DECIMAL = re.compile(r"(.*?)(?<![0-9.])([0-9]+)\.([0-9]+)[^0-9]*")
#: Unix times in seconds have so many digits, and those in ms, µs and ns three more each.
_UNIX_DIGITS = 10
_WORD = re.compile(r"[^\W\d_]+")
_CAMERA = re.compile(r"(?<![a-z])(?:cam|camera|view|kinect|ch|channel)[ _-]?0*([0-9]+)", re.IGNORECASE)
_COLOUR = re.compile("rgb|colou?r")
_OTHER_MEDIUM = re.compile(
    "depth|disparity|infrared|thermal|flow|mask|label|confidence|(?<![a-z])(d|ir|seg|x|y)(?![a-z])"
)

Series = dict[str, list[str]]
"""The names of pictures by their pattern: the stem in small letters, with 0 for each number.

Where only a camera's number or the file type tells series apart, it follows a slash: ``cam0_0/2``, ``0/png``.
"""


def series_in(folder: Path) -> Series:
    """Return the numbered pictures of a folder, unsorted; none if it has subfolders or cannot be read."""
    try:
        entries = [entry for entry in os.scandir(folder) if not entry.name.startswith(".")]
        if any(entry.is_dir() and entry.name.lower() not in SYSTEM_FOLDERS for entry in entries):
            return {}
    except OSError:
        return {}
    series: Series = {}
    for entry in entries:
        stem, suffix = os.path.splitext(entry.name)
        if suffix.lower() in PICTURE_SUFFIXES and _NUMBER.search(stem) and entry.is_file():
            series.setdefault(_NUMBER.sub("0", stem.lower()), []).append(entry.name)
    return {pattern + tag: part for pattern, names in series.items() for tag, part in _parts(names).items()}


def _parts(names: list[str]) -> Series:
    """Divide the names of one pattern by their cameras, or by their types if the stems repeat."""
    if _CAMERA.search(names[0]):
        tags = [_CAMERA.findall(name)[0] for name in names]
    elif 3 * len({name.rpartition(".")[0] for name in names}) < 2 * len(names):
        tags = [name.rpartition(".")[2].lower() for name in names]
    else:
        return {"": names}
    parts = lists_by_key((f"/{tag}", name) for tag, name in zip(tags, names, strict=True))
    # In cam_0001.png, the number counts the frames.
    return parts if 1 < len(parts) <= len(names) / 2 else {"": names}


def numbered_pictures(folder: Path) -> list[Path]:
    """Return an image sequence's files in numeric order (2 before 10), or [] for any other folder.

    Such a folder has no subfolders, and two or more pictures whose names differ only in numbers. Of several
    series, the :class:`~cocon.video.reading.Reading` chooses one.
    """
    series = series_in(folder)
    return in_order(folder, series.get(chosen_pattern(series, current_reading().series), []))


def in_order(folder: Path, names: list[str]) -> list[Path]:
    """Return the paths of a series' pictures in the order of their numbers or times."""
    if times := _decimal_times(names):
        return [Path(folder, name) for _, name in sorted(zip(times, names, strict=True))]
    return [Path(folder, name) for name in sorted(names, key=lambda name: (numbers_in(name), name))]


def _decimal_times(names: Sequence[str]) -> list[float]:
    """Return the times of pictures that are named like ``12.25.png``, or [] for other names.

    What follows the point is a decimal fraction, or else a count (of nanoseconds, or of frames) that lacks
    its leading zeros. Only the first can begin with a zero, and only the second ends with one.
    """
    matches = list(filter(None, takewhile(bool, map(_DECIMAL.fullmatch, names))))
    if len(matches) < len(names) or len({match[1] for match in matches}) != 1:
        return []
    fractions = [match[3] for match in matches if match[3] != "0"]
    width = max(map(len, fractions), default=1)
    as_decimals = [float(f"{match[2]}.{match[3]}") for match in matches]
    as_counts = [int(match[2]) + int(match[3]) / 10**width for match in matches]
    if any(fraction.startswith("0") for fraction in fractions):
        return as_decimals
    if any(fraction.endswith("0") for fraction in fractions):
        return as_counts
    return min(as_counts, as_decimals, key=_unevenness)


def _unevenness(times: list[float]) -> float:
    intervals = [later - earlier for earlier, later in pairwise(sorted(times))]
    return max(intervals, default=0) - min(intervals, default=0)


def counts_of(pictures: Sequence[Path]) -> list[int]:
    """Return the one number by which the names of a series differ, or [] if there are several."""
    columns = zip(*(numbers_in(picture.name) for picture in pictures), strict=True)
    changing = [column for column in columns if len(set(column)) > 1]
    return list(changing[0]) if len(changing) == 1 else []


def clock_times(pictures: Sequence[Path]) -> list[float]:
    """Return the seconds of pictures that are named by the Unix time, or [] for others."""
    stamps: Sequence[float] = _decimal_times([picture.name for picture in pictures]) or counts_of(pictures)
    further_digits = len(str(int(min(stamps, default=0)))) - _UNIX_DIGITS
    if further_digits not in (0, 3, 6, 9):
        return []
    return [stamp / 10**further_digits for stamp in stamps]


def numbers_in(name: str) -> list[int]:
    """Return the numbers in a picture's name."""
    return [int(number) for number in _NUMBER.findall(name)]


def chosen_pattern(series: Series, wanted: str | None) -> str:
    """Return the pattern that has the ``wanted`` word, or else that of the colour frames; "" without any."""
    patterns = [pattern for pattern, names in series.items() if len(names) > 1]
    patterns.sort(key=lambda pattern: ("flow" in pattern, -len(series[pattern]), pattern))
    if not patterns:
        return ""
    if named := [pattern for pattern in patterns if wanted and has_word(pattern, wanted)]:
        return named[0]
    # A few thumbnails are not the video, whatever they are called.
    long_enough = [pattern for pattern in patterns if 2 * len(series[pattern]) >= len(series[patterns[0]])]
    return min(
        long_enough, key=lambda pattern: (len(_OTHER_MEDIUM.findall(pattern)), not _COLOUR.search(pattern))
    )


def names_medium(pattern: str) -> bool:
    """Return whether the names of a series say which camera or medium it is, such as depth."""
    return "/" in pattern or any(words.search(pattern) for words in (_CAMERA, _COLOUR, _OTHER_MEDIUM))


def has_word(pattern: str, word: str) -> bool:
    """Return whether the names of a series have a word, or all parts of one such as ``left_depth``."""
    camera = pattern.partition("/")[2]
    if camera.isdigit() and numbers_in(word) not in ([], [int(camera)]):
        return False
    return set(_WORD.findall(word.lower())) <= set(_WORD.findall(pattern))


def count_strays(folder: Path) -> int:
    """Count the pictures that are not read, but for whole series of another medium or camera."""
    series = series_in(folder)
    frames = series.pop(chosen_pattern(series, current_reading().series), [])
    return sum(len(names) for names in series.values() if len(names) < 2 or abs(len(names) - len(frames)) > 1)
