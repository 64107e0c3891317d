"""Splits the videos of a folder so that copies, and clips of one recording, stay on one side."""

import contextlib
import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path

import numpy as np

from cocon.datasets.own.copies import find_copies, signature
from cocon.datasets.own.scenes import colour_histogram, split_by_scenes
from cocon.datasets.progress import READING, progress_of
from cocon.video import Span, VideoError, duration, open_video

#: copies are recognised by their first frames at this rate
_FPS, _FRAMES = 10, 30
#: of the frames whose colours count
_LOOKS = 6
_SIZE = (64, 48)  # px
#: videos per line of progress, at least: only the beginning of each is decoded
_PER_LINE = 100
#: what tells the clips of a recording apart, or a file from its copy: rec1_003, rec1-part2, rec1 (1), rec1_b
_CLIP = re.compile(
    r"[ ._-]+(?:(?:clip|part|seg|segment|scene|cut|take)[ ._-]*\d.*|\d+)$|(?<=\d)[ ._-]?[a-z]$"
)
_COPY = re.compile(r"^copy of |(?: ?\(\d+\)|[ _-]+copy(?: \d+)?)+$")


def small_frames(path: Path, span: Span | None = None, count: int = _FRAMES) -> list[np.ndarray]:
    """The first frames of a video at 10 a second, RGB ``uint8`` (48, 64, 3); none if it cannot be decoded."""
    import cv2

    with contextlib.suppress(VideoError), open_video(path, span) as video:
        instants = islice(video.instants(_FPS), count)
        return [cv2.resize(instant.frame, _SIZE, interpolation=cv2.INTER_AREA) for instant in instants]
    return []


def _content(path: Path) -> tuple[np.ndarray, np.ndarray]:
    """The look and the signature of a video."""
    frames = small_frames(path)
    chosen = frames[:: math.ceil(len(frames) / _LOOKS) or 1]
    with contextlib.suppress(VideoError):
        # A long video may begin with a title.
        if len(frames) == _FRAMES and (length := duration(path)) > 2 * _FRAMES / _FPS:
            starts = (length * (n + 1) / _LOOKS for n in range(_LOOKS - 1))
            later = [frame for start in starts for frame in small_frames(path, Span(start, math.inf), 1)]
            chosen = [frames[-1], *later]
    return colour_histogram(chosen), signature(frames)


def split_by_recordings(
    paths: Sequence[Path], labels: Sequence[str], groups: Sequence[str], share: float
) -> tuple[list[int], set[int]]:
    """Group videos by names and content, and choose whole groups to be tested.

    Args:
        paths: of the videos, in the order of their names.
        labels: their classes.
        groups: videos of one group stay together in any case.
        share: of each class, to be tested.

    Returns:
        For each video the number of the first one of its group, and the numbers of those to be tested.
    """
    contents = progress_of(map(_content, paths), len(paths), len(paths), READING, _PER_LINE)
    looks, signatures = zip(*contents, strict=True)
    decoded = {str(video): found for video, found in enumerate(signatures) if len(found)}
    copies = [(int(a), int(b)) for a, b, _ in find_copies(decoded, decoded)]
    given = _sharing(groups)
    found = [*copies, *(pair for keys in _names(paths, labels) for pair in _sharing(keys))]
    roots = _joined(len(paths), [*given, *found])
    # A class that would be one group could not be tested at all; the audit of a run reports its copies.
    whole = {
        label
        for label, n in Counter(label for label, _ in {*zip(labels, roots, strict=True)}).items()
        if n == 1
    }
    kept = [(a, b) for a, b in found if whole.isdisjoint((labels[a], labels[b]))]
    roots, tested = split_by_scenes(np.stack(looks), labels, _joined(len(paths), [*given, *kept]), share)
    return _joined(len(paths), _sharing(roots)), tested


def _names(paths: Sequence[Path], labels: Sequence[str]) -> Iterator[list[str]]:
    """For each video the name of its recording, by several conventions; empty where one does not apply.

    A name that most videos of a class have, as ``IMG`` of ``IMG_0042``, is not that of a recording.
    """
    stems = [path.stem.casefold() for path in paths]
    plain = [_COPY.sub("", stem) for stem in stems]
    # As HMDB51 has it, the film stands before the class: Crash_stand_f_cm_np1_ri_bad_12
    films = [stem.rpartition(f"_{label.casefold()}_")[0] for stem, label in zip(stems, labels, strict=True)]
    recordings = [_CLIP.sub("", stem) if _CLIP.search(stem) else "" for stem in plain]
    sizes = Counter(labels)
    for names in (
        films,
        recordings,
        [f"{path.parent}/{stem}" for path, stem in zip(paths, plain, strict=True)],
    ):
        counts = Counter(zip(names, labels, strict=True))
        common = {name for (name, label), count in counts.items() if 2 * count > sizes[label] > 1}
        yield ["" if name in common else name for name in names]


def _sharing(keys: Sequence[str | int]) -> list[tuple[int, int]]:
    """Pairs of numbers that link all videos of one key; an empty key links none."""
    first: dict[str | int, int] = {}
    return [(first.setdefault(key, video), video) for video, key in enumerate(keys) if key != ""]


def _joined(count: int, pairs: Iterable[tuple[int, int]]) -> list[int]:
    """For each video the first one that pairs link it to."""
    roots = list(range(count))

    def root(video: int) -> int:
        while roots[video] != video:
            roots[video] = video = roots[roots[video]]
        return video

    for pair in pairs:
        first, second = sorted(map(root, pair))
        roots[second] = first
    return [root(video) for video in range(count)]
