"""Joins the clips whose names say that they were cut from one recording, as ``rec1_001`` and ``rec1_002``."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from cocon.datasets.grouping import connected
from cocon.signals.finding import recording_name
from cocon.signals.recordings import signal_at

#: These match the suffix of a clip (rec1_003, rec1-part2, rec1_b) and the mark of a copy (rec1 (1)).
_CLIP = re.compile(
    r"[ ._-]+(?:(?:clip|part|seg|segment|scene|cut|take)[ ._-]*\d.*|\d+)$|(?<=\d)[ ._-]?[a-z]$"
)
_COPY = re.compile(r"^copy of |(?: ?\(\d+\)|[ _-]+copy(?: \d+)?)+$")
#: Cameras and editors put these words before a running number, as in IMG_0042.
_CAMERA_PREFIXES = ("clip", "dji", "dsc", "img", "mov", "movie", "mvi", "vid", "video")
#: A recording with more than this share of a class's videos would leave too few others for a test.
_LARGEST_SHARE = 0.9


def joined_by_names(
    paths: Sequence[Path],
    labels: Sequence[str],
    groups: Sequence[str],
    copies: Iterable[tuple[int, int]] = (),
    *,
    needs_digit: bool = False,
) -> list[int]:
    """Return for each video the number of the first one that its group, its name or a copy links it to.

    Args:
        paths: the videos, or files of tracks or sensors.
        labels: their classes.
        groups: their known groups, which stay together in any case.
        copies: the numbers of videos that look like copies of each other.
        needs_digit: whether only a name such as ``rec1`` counts, which is surer than one such as ``sample``.
    """
    given_links = _links_by_key(groups)
    inferred_links = list(copies)
    for names in _recording_names(paths, labels):
        if needs_digit:
            names = [name if re.search(r"\d", Path(name).name) else "" for name in names]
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
