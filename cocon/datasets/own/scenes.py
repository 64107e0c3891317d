"""Finds clips of one scene by their colours, and chooses test videos that have no such clip in training.

No fixed limit tells scenes apart: all clips of a fixed camera look alike. So a distance counts relative to
those of both videos to their nearest neighbours (local scaling, Zelnik-Manor and Perona 2004).
"""

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise

import numpy as np

#: of hue, saturation and value
_BINS = (30, 10, 8)
_SIZE = (64, 48)  # px
_NEIGHBOURS = 12
#: of the median distance to all videos: the least scale, for scenes with more clips than neighbours
_LEAST_SCALE = 0.2
#: relative distance below which a split keeps two videos together; generous, as a false pair costs little
_SAME = 0.75
#: factor on the distance of videos of two classes
_OTHER_CLASS = 1.5
#: the weight of a pair is exp(-_FALL * distance)
_FALL = 4.0
#: standard deviations by which neighbours by name must look more alike than other videos
_SIGNIFICANT = 3
#: share of those neighbours that are then taken for one recording
_IN_RUNS = 0.7
_ROWS_AT_ONCE = 512

Pairs = dict[tuple[int, int], float]
"""Distances by the numbers of two videos, the smaller one first."""


def colour_histogram(frames: Sequence[np.ndarray]) -> np.ndarray:
    """The colours of RGB frames, ``uint8`` (H, W, 3): ``float32`` (D,) of norm 1; zeros without frames."""
    import cv2  # not at the top: the workflow imports this package

    if not len(frames):
        return np.zeros(math.prod(_BINS), np.float32)
    small = np.concatenate([cv2.resize(frame, _SIZE, interpolation=cv2.INTER_AREA) for frame in frames])
    counts = cv2.calcHist(
        [cv2.cvtColor(small, cv2.COLOR_RGB2HSV)], [0, 1, 2], None, _BINS, [0, 180, 0, 256, 0, 256]
    )
    # Which colours occur says more than how much of the picture they fill.
    look = counts.ravel() ** 0.25
    return np.asarray(look / np.linalg.norm(look), np.float32)


def same_scene(looks_ND: np.ndarray, limit: float = _SAME) -> list[tuple[int, int, float]]:
    """The pairs of videos that may show one scene: their rows and relative distance, closest first."""
    pairs = _neighbours(looks_ND, np.zeros(len(looks_ND), int))
    return sorted(((*pair, d) for pair, d in pairs.items() if d < limit), key=lambda found: found[2])


def _neighbours(looks_ND: np.ndarray, classes_N: np.ndarray) -> Pairs:
    """The relative distances of each video to its nearest ones, among all and in its class."""
    known = np.flatnonzero(looks_ND.any(axis=1))
    looks_ND, classes_N, count = looks_ND[known], classes_N[known], min(_NEIGHBOURS, len(known) - 1)
    if count < 1:
        return {}
    raw: Pairs = {}
    scales_N = np.zeros(len(known))
    for first in range(0, len(known), _ROWS_AT_ONCE):
        for row, distances_N in enumerate(1 - looks_ND[first : first + _ROWS_AT_ONCE] @ looks_ND.T, first):
            distances_N[row] = np.inf
            own = np.flatnonzero((classes_N == classes_N[row]) & (distances_N < np.inf))
            nearest = np.argsort(distances_N, kind="stable")[:count]
            typical = _LEAST_SCALE * np.median(np.delete(distances_N, row))
            scales_N[row] = max(distances_N[nearest].mean(), typical, 0.01)
            for other in (*nearest, *own[np.argsort(distances_N[own], kind="stable")[:count]]):
                raw[min(row, other), max(row, other)] = max(float(distances_N[other]), 0)
    pairs = {
        (a, b): distance
        / math.sqrt(scales_N[a] * scales_N[b])
        * (1 if classes_N[a] == classes_N[b] else _OTHER_CLASS)
        for (a, b), distance in raw.items()
    }
    return {(int(known[a]), int(known[b])): distance for (a, b), distance in pairs.items()}


def split_by_scenes(
    looks_ND: np.ndarray, labels: Sequence[str], groups: Sequence[int], share: float
) -> tuple[list[int], set[int]]:
    """Join groups that show one scene, and choose those to be tested.

    Clusters grow by single linkage, up to half of a class. Tested are, in each class, those that are tied
    least to other videos, per video: a recording with many clips as readily as a video that stands alone.
    Where the names count the clips as they were cut, neighbours come from one recording even if the colours
    do not show it: then the last runs of neighbours are tested.

    Args:
        looks_ND: :func:`colour_histogram` of the videos, in the order of their names.
        labels: their classes; a video without one is not chosen by itself.
        groups: for each video, the number of a video that stands for all that must stay with it.
        share: of each class, to be tested.

    Returns:
        The joined groups, in the same form, and the videos to be tested.
    """
    pairs = _neighbours(looks_ND, np.unique(labels, return_inverse=True)[1])
    sizes = Counter(filter(None, labels))
    clusters = _Clusters(labels, groups, pairs, sizes)
    closest = sorted(pairs, key=pairs.__getitem__)
    for pair in (pair for pair in closest if pairs[pair] < _SAME):
        clusters.join(*pair)
    scenes = list(clusters.root)
    if _cut_in_order(looks_ND, labels):
        for pair in _runs(looks_ND, labels):
            clusters.join(*pair)
        candidates = [(-float(min(c[1])), *c[1:]) for c in map(clusters.candidate, clusters.members)]
    else:
        candidates = [clusters.candidate(root) for root in clusters.members]
        candidates += [clusters.candidate(clusters.root[a]) for a, b in closest if clusters.join(a, b)]
    # Nothing is known of a video that cannot be decoded. Among equals, the last names are tested.
    candidates.sort(key=lambda c: (not looks_ND[c[1][0]].any(), round(c[0], 6), -c[1][0]))
    wanted = {label: max(1, round(size * share)) for label, size in sizes.items()}
    tested: set[int] = set()
    counts = Counter[str]()
    # At first no class gets much more than its share; then those with far too few take what they can get.
    for enough, most in ((1.0, 1.0), (0.5, 2.0), (0.0, math.inf)):
        for _, members, length, classes in candidates:
            short = (counts[label] < max(1, enough * wanted[label]) for label in classes)
            if not any(short) or any(n > most * wanted[label] + 1 for label, n in classes.items()):
                continue
            new = [video for video in members[:length] if video not in tested]
            after = Counter(labels[video] for video in new if labels[video])
            if all(
                counts[label] + n <= min(most * wanted[label] + (sizes[label] > 7), sizes[label] - 1)
                for label, n in after.items()
            ):
                tested.update(new)
                counts += after
    return scenes, tested


def _cut_in_order(looks_ND: np.ndarray, labels: Sequence[str]) -> bool:
    """Whether videos that follow each other in a class look more alike than distant ones (a sign test)."""
    signs: list[float] = []
    classes_N = np.array(labels)
    for label in set(labels):
        x_MD = looks_ND[classes_N == label]
        following, distant = ((x_MD * np.roll(x_MD, -step, 0)).sum(1) for step in (1, len(x_MD) // 2))
        signs += np.sign(following - distant)[:-1].tolist() if len(x_MD) > 3 else []
    return sum(signs) > _SIGNIFICANT * math.sqrt(len(signs))


def _runs(looks_ND: np.ndarray, labels: Sequence[str]) -> list[tuple[int, int]]:
    """The pairs of consecutive videos of a class that look most alike, closest first."""
    pairs = [(a, b) for a, b in pairwise(range(len(labels))) if labels[a] == labels[b]]
    pairs.sort(key=lambda pair: -float(looks_ND[pair[0]] @ looks_ND[pair[1]]))
    return pairs[: int(_IN_RUNS * len(pairs))]


class _Clusters:
    """Disjoint sets of videos, each with the weight of the pairs that lead out of it."""

    def __init__(
        self, labels: Sequence[str], groups: Sequence[int], pairs: Pairs, sizes: Counter[str]
    ) -> None:
        self.root, self._sizes = list(groups), sizes
        self.members: dict[int, list[int]] = defaultdict(list)
        self._classes: dict[int, Counter[str]] = defaultdict(Counter)
        self._ties: dict[int, list[tuple[int, float]]] = defaultdict(list)
        self._cut: dict[int, float] = defaultdict(float)
        for video, (root, label) in enumerate(zip(groups, labels, strict=True)):
            self.members[root].append(video)
            self._classes[root].update([label] if label else [])
        for (a, b), distance in pairs.items():
            for video, other in ((a, b), (b, a)) if groups[a] != groups[b] else ():
                self._ties[video].append((other, weight := math.exp(-_FALL * distance)))
                self._cut[groups[video]] += weight

    def join(self, a: int, b: int) -> bool:
        """Join the clusters of two videos, unless they are one, or would hold more than half of a class."""
        small, large = sorted((self.root[a], self.root[b]), key=lambda root: len(self.members[root]))
        classes = self._classes[small] + self._classes[large]
        if small == large or any(2 * n > self._sizes[label] for label, n in classes.items()):
            return False
        moved = self.members.pop(small)
        between = sum(w for video in moved for other, w in self._ties[video] if self.root[other] == large)
        self._cut[large] += self._cut[small] - 2 * between
        self._classes[large] = classes
        self.members[large] += moved  # only ever appended to, so that a candidate is a length of it
        for video in moved:
            self.root[video] = large
        return True

    def candidate(self, root: int) -> tuple[float, list[int], int, Counter[str]]:
        """A cluster's ties per video, a list that begins with its videos, their number, and classes."""
        members = self.members[root]
        return self._cut[root] / len(members), members, len(members), self._classes[root]
