"""Splits a folder's videos so that copies, and clips of one recording, are not in both train and test."""

import contextlib
import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import numpy as np

from cocon.datasets.copies import BEGINNING, FPS, find_copies, signature, small_frames
from cocon.datasets.scenes import colour_histogram, split_by_scenes
from cocon.own.split.grouping import connected
from cocon.signals.finding import recording_name
from cocon.signals.recordings import signal_at
from cocon.text.progress import READING, progress_of
from cocon.video import Span, VideoError, duration

#: The number of frames in a video's colour histogram.
_COLOUR_FRAMES = 6
#: Progress is logged rarely, since only the beginning of each video is decoded.
_MIN_PROGRESS_STEP = 100
#: These match the suffix of a clip (rec1_003, rec1-part2, rec1_b) and the mark of a copy (rec1 (1)).
_CLIP = re.compile(
    r"[ ._-]+(?:(?:clip|part|seg|segment|scene|cut|take)[ ._-]*\d.*|\d+)$|(?<=\d)[ ._-]?[a-z]$"
)
_COPY = re.compile(r"^copy of |(?: ?\(\d+\)|[ _-]+copy(?: \d+)?)+$")
#: Cameras and editors put these words before a running number, as in IMG_0042.
_CAMERA_PREFIXES = ("clip", "dji", "dsc", "img", "mov", "movie", "mvi", "vid", "video")
#: A recording with more than this share of a class's videos would leave too few others for a test.
_LARGEST_SHARE = 0.9


def _colours_and_signature(path: Path) -> tuple[np.ndarray, np.ndarray]:
    """Return a video's colour histogram and its signature for finding copies."""
    frames = [] if signal_at(path) else small_frames(path)
    chosen = frames[:: math.ceil(len(frames) / _COLOUR_FRAMES) or 1]
    with contextlib.suppress(VideoError):
        # A long video may begin with a title.
        if len(frames) == BEGINNING and (length := duration(path)) > 2 * BEGINNING / FPS:
            starts = (length * (n + 1) / _COLOUR_FRAMES for n in range(_COLOUR_FRAMES - 1))
            later = [frame for start in starts for frame in small_frames(path, Span(start, math.inf), 1)]
            chosen = [frames[-1], *later]
    return colour_histogram(chosen), signature(frames)


def split_by_recordings(
    paths: Sequence[Path], labels: Sequence[str], groups: Sequence[str], share: float
) -> tuple[list[int], set[int]]:
    """Group videos by names and content, and choose whole groups to be tested.

    Files of tracks or sensors show no scene, so only their names count.

    Args:
        paths: the videos, sorted by name.
        labels: their classes.
        groups: their known groups, which stay together in any case.
        share: the share of each class to test.

    Returns:
        For each video the number of the first one of its group, and the numbers of those to be tested.
    """
    contents = progress_of(
        map(_colours_and_signature, paths), len(paths), READING, min_step=_MIN_PROGRESS_STEP
    )
    histograms, signatures = zip(*contents, strict=True)
    decoded = {str(video): frames for video, frames in enumerate(signatures) if len(frames)}
    copies = [(int(a), int(b)) for a, b, _ in find_copies(decoded, decoded)]
    roots = _joined_by_names(paths, labels, groups, copies)
    roots, tested = split_by_scenes(np.stack(histograms), labels, roots, share)
    return connected([root] for root in roots), tested


def _joined_by_names(
    paths: Sequence[Path], labels: Sequence[str], groups: Sequence[str], copies: Iterable[tuple[int, int]]
) -> list[int]:
    """Return for each video the number of the first one that its group, its name or a copy links it to."""
    given_links = _links_by_key(groups)
    inferred_links = list(copies)
    for names in _recording_names(paths, labels):
        inferred_links += _links_by_key(names)
    roots = _connected_components(len(paths), given_links + inferred_links)
    # These links are guesses, which must not make a class one group. Equal files are among the given ones.
    group_counts = Counter(label for label, _ in set(zip(labels, roots, strict=True)))
    untestable = {label for label, count in group_counts.items() if count == 1}
    kept_links = [(a, b) for a, b in inferred_links if untestable.isdisjoint((labels[a], labels[b]))]
    return _connected_components(len(paths), given_links + kept_links)


def _recording_names(paths: Sequence[Path], labels: Sequence[str]) -> Iterator[list[str]]:
    """Yield, for each naming convention, every video's recording name, or "" where it does not apply.

    A camera's prefix, the class's name, and a name that nearly all of a class has are no recording's.
    """
    stems = [(recording_name(path) if signal_at(path) else path.stem).casefold() for path in paths]
    original_stems = [_COPY.sub("", stem) for stem in stems]
    # As HMDB51 has it, the film stands before the class: Crash_stand_f_cm_np1_ri_bad_12
    films = [stem.rpartition(f"_{label.casefold()}_")[0] for stem, label in zip(stems, labels, strict=True)]
    recordings = [_CLIP.sub("", stem) if _CLIP.search(stem) else "" for stem in original_stems]
    class_sizes = Counter(labels)
    originals = [f"{path.parent}/{stem}" for path, stem in zip(paths, original_stems, strict=True)]
    for names in (films, recordings, originals):
        counts = Counter(zip(names, labels, strict=True))
        ignored = {
            (name, label)
            for (name, label), count in counts.items()
            if Path(name).name in (*_CAMERA_PREFIXES, label.casefold())
            or (count > 1 and count > _LARGEST_SHARE * class_sizes[label])
        }
        yield ["" if (name, label) in ignored else name for name, label in zip(names, labels, strict=True)]


def _links_by_key(keys: Sequence[str]) -> list[tuple[int, int]]:
    """Return index pairs that link each video to the first with the same key, unless that is empty."""
    first: dict[str, int] = {}
    return [(first.setdefault(key, video), video) for video, key in enumerate(keys) if key != ""]


def _connected_components(count: int, pairs: Iterable[tuple[int, int]]) -> list[int]:
    """Return for each video the lowest index that the pairs connect it to."""
    pairs_by_video: list[list[tuple[int, int]]] = [[] for _ in range(count)]
    for pair in pairs:
        for video in pair:
            pairs_by_video[video].append(pair)
    return connected(pairs_by_video)
