"""Finds clips of one scene by their colours, and chooses test videos that have no such clip in training.

No fixed limit tells scenes apart: all clips of a fixed camera look alike. So a distance counts relative to
those of both videos to their nearest neighbours (local scaling, Zelnik-Manor and Perona 2004).
"""

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

#: The histogram's bins for hue, saturation and value.
_BINS = (30, 10, 8)
_SIZE = (64, 48)  # px
_NEIGHBOURS = 12
#: A video's scale is at least this share of its median distance, for scenes with more clips than neighbours.
_MIN_SCALE = 0.2
#: Videos closer than this relative distance stay together. It is generous, as a false pair costs little.
_SAME_SCENE = 0.75
#: The distance between videos of different classes is multiplied by this.
_OTHER_CLASS = 1.5
#: The weight of a pair is exp(-_DECAY * distance).
_DECAY = 4.0
#: Videos with consecutive names count as related if they are more alike by this many standard deviations.
_SIGNIFICANT = 3
#: This share of the consecutive pairs is then taken to come from one recording.
_LINKED_SHARE = 0.7
_ROWS_AT_ONCE = 512

Pairs = dict[tuple[int, int], float]
"""Distances by the numbers of two videos, the smaller one first."""


class _Candidate(NamedTuple):
    """A cluster that could be tested.

    Attributes:
        cost: its ties to other videos, per video. The lowest is tested first.
        members: a list that begins with its videos. It grows when the cluster is joined with others.
        length: the number of its videos.
        classes: the number of its videos in each class.
    """

    cost: float
    members: list[int]
    length: int
    classes: Counter[str]


def colour_histogram(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Return the HSV histogram of ``uint8`` RGB frames as a unit vector, or zeros without frames."""
    import cv2  # not at the top: the workflow imports this package

    if not len(frames):
        return np.zeros(math.prod(_BINS), np.float32)
    small = np.concatenate([cv2.resize(frame, _SIZE, interpolation=cv2.INTER_AREA) for frame in frames])
    counts = cv2.calcHist(
        [cv2.cvtColor(small, cv2.COLOR_RGB2HSV)], [0, 1, 2], None, _BINS, [0, 180, 0, 256, 0, 256]
    )
    # Which colours occur says more than how much of the picture they fill.
    histogram = counts.ravel() ** 0.25
    return np.asarray(histogram / np.linalg.norm(histogram), np.float32)


def same_scene(looks_ND: np.ndarray, limit: float = _SAME_SCENE) -> list[tuple[int, int, float]]:
    """Return the pairs of colour histograms that may show one scene, as (row, row, distance), sorted."""
    pairs = _neighbours(looks_ND, np.zeros(len(looks_ND), int))
    close = [(a, b, distance) for (a, b), distance in pairs.items() if distance < limit]
    return sorted(close, key=lambda pair: pair[2])


def _neighbours(looks_ND: np.ndarray, classes_N: np.ndarray) -> Pairs:
    """Return each video's relative distances to its nearest neighbours, overall and in its class."""
    decoded = np.flatnonzero(looks_ND.any(axis=1))
    looks_ND = looks_ND[decoded]
    classes_N = classes_N[decoded]
    count = min(_NEIGHBOURS, len(decoded) - 1)
    if count < 1:
        return {}
    distances: Pairs = {}
    scales_N = np.zeros(len(decoded))
    for first in range(0, len(decoded), _ROWS_AT_ONCE):
        for row, distances_N in enumerate(1 - looks_ND[first : first + _ROWS_AT_ONCE] @ looks_ND.T, first):
            distances_N[row] = np.inf
            classmates = np.flatnonzero((classes_N == classes_N[row]) & (distances_N < np.inf))
            nearest = _smallest(distances_N, count)
            min_scale = _MIN_SCALE * np.median(np.delete(distances_N, row))
            scales_N[row] = max(distances_N[nearest].mean(), min_scale, 0.01)
            nearest_classmates = classmates[_smallest(distances_N[classmates], count)]
            for other in (*nearest, *nearest_classmates):
                distances[min(row, other), max(row, other)] = max(float(distances_N[other]), 0)
    pairs = {}
    for (a, b), distance in distances.items():
        relative_distance = distance / math.sqrt(scales_N[a] * scales_N[b])
        if classes_N[a] != classes_N[b]:
            relative_distance *= _OTHER_CLASS
        pairs[int(decoded[a]), int(decoded[b])] = relative_distance
    return pairs


def _smallest(values_N: np.ndarray, count: int) -> np.ndarray:
    """Return the indices of the smallest values as a stable sort does, without sorting all."""
    limit = np.partition(values_N, count)[count] if count < len(values_N) else np.inf
    candidates = np.flatnonzero(values_N <= limit)
    return candidates[np.argsort(values_N[candidates], kind="stable")[:count]]


def split_by_scenes(
    looks_ND: np.ndarray, labels: Sequence[str], groups: Sequence[int], share: float
) -> tuple[list[int], set[int]]:
    """Join groups that show one scene, and choose the videos to test.

    Clusters grow by single linkage, up to half of a class. Each class tests the clusters with the weakest
    ties to other videos. Ties are counted per video, so a large recording is chosen as readily as a lone
    clip.

    If clips are numbered in the order in which they were cut, consecutive ones come from one recording even
    where the colours do not show it. The last runs of consecutive clips are then tested.

    Args:
        looks_ND: the :func:`colour_histogram` of each video, sorted by name.
        labels: their classes. An unlabelled video is tested only as part of a cluster.
        groups: for each video, the index of the video that represents its group.
        share: the share of each class to test.

    Returns:
        The joined groups, in the same form, and the indices of the videos to test.
    """
    pairs = _neighbours(looks_ND, np.unique(labels, return_inverse=True)[1])
    sizes = Counter(filter(None, labels))
    clusters = _Clusters(labels, groups, pairs, sizes)
    closest = sorted(pairs, key=pairs.__getitem__)
    for pair in closest:
        if pairs[pair] < _SAME_SCENE:
            clusters.join(*pair)
    scenes = list(clusters.root)
    if _are_named_in_order(looks_ND, labels):
        for pair in _consecutive_pairs(looks_ND, labels):
            clusters.join(*pair)
        candidates = [
            clusters.candidate(root)._replace(cost=-float(min(members)))
            for root, members in clusters.members.items()
        ]
    else:
        candidates = [clusters.candidate(root) for root in clusters.members]
        for a, b in closest:
            if clusters.join(a, b):
                candidates.append(clusters.candidate(clusters.root[a]))

    def priority(candidate: _Candidate) -> tuple[bool, float, int]:
        """Put videos that cannot be decoded last. Among equals, prefer the last names."""
        first = candidate.members[0]
        return not looks_ND[first].any(), round(candidate.cost, 6), -first

    return scenes, _choose_tested(sorted(candidates, key=priority), labels, share)


def _choose_tested(candidates: Sequence[_Candidate], labels: Sequence[str], share: float) -> set[int]:
    """Take clusters in the given order until each class has about its share of test videos."""
    sizes = Counter(filter(None, labels))
    wanted = {label: max(1, round(size * share)) for label, size in sizes.items()}
    tested: set[int] = set()
    counts = Counter[str]()
    # At first no class gets much more than its share; then those with far too few take what they can get.
    for min_factor, max_factor in ((1.0, 1.0), (0.5, 2.0), (0.0, math.inf)):
        limits = {}
        for label, size in sizes.items():
            slack = 1 if size > 7 else 0
            limits[label] = min(max_factor * wanted[label] + slack, size - 1)
        for _, members, length, classes in candidates:
            if all(counts[label] >= max(1, min_factor * wanted[label]) for label in classes):
                continue  # its classes have enough
            if any(count > max_factor * wanted[label] + 1 for label, count in classes.items()):
                continue  # it is too large
            new_videos = [video for video in members[:length] if video not in tested]
            new_counts = Counter(labels[video] for video in new_videos if labels[video])
            if all(counts[label] + count <= limits[label] for label, count in new_counts.items()):
                tested.update(new_videos)
                counts += new_counts
    return tested


def _are_named_in_order(looks_ND: np.ndarray, labels: Sequence[str]) -> bool:
    """Return whether consecutive videos of a class look more alike than distant ones (a sign test)."""
    signs: list[float] = []
    classes_N = np.array(labels)
    for label in set(labels):
        x_MD = looks_ND[classes_N == label]
        if len(x_MD) > 3:
            to_next_M = (x_MD * np.roll(x_MD, -1, 0)).sum(1)
            to_distant_M = (x_MD * np.roll(x_MD, -(len(x_MD) // 2), 0)).sum(1)
            signs += np.sign(to_next_M - to_distant_M)[:-1].tolist()
    return sum(signs) > _SIGNIFICANT * math.sqrt(len(signs))


def _consecutive_pairs(looks_ND: np.ndarray, labels: Sequence[str]) -> list[tuple[int, int]]:
    """Return the pairs of consecutive videos of a class that look most alike, the closest first."""
    pairs = [(a, b) for a, b in pairwise(range(len(labels))) if labels[a] == labels[b]]
    pairs.sort(key=lambda pair: -float(looks_ND[pair[0]] @ looks_ND[pair[1]]))
    return pairs[: int(_LINKED_SHARE * len(pairs))]


class _Clusters:
    """Disjoint sets of videos, each with the weight of the pairs that lead out of it."""

    def __init__(
        self, labels: Sequence[str], groups: Sequence[int], pairs: Pairs, sizes: Counter[str]
    ) -> None:
        self.root = list(groups)
        self._sizes = sizes
        self.members: dict[int, list[int]] = defaultdict(list)
        self._classes: dict[int, Counter[str]] = defaultdict(Counter)
        self._ties: dict[int, list[tuple[int, float]]] = defaultdict(list)
        self._outgoing_weight: dict[int, float] = defaultdict(float)
        for video, (root, label) in enumerate(zip(groups, labels, strict=True)):
            self.members[root].append(video)
            self._classes[root].update([label] if label else [])
        for (a, b), distance in pairs.items():
            if groups[a] == groups[b]:
                continue
            weight = math.exp(-_DECAY * distance)
            for video, other in ((a, b), (b, a)):
                self._ties[video].append((other, weight))
                self._outgoing_weight[groups[video]] += weight

    def join(self, a: int, b: int) -> bool:
        """Join the clusters of two videos, unless they are one, or would hold more than half of a class."""
        small, large = sorted((self.root[a], self.root[b]), key=lambda root: len(self.members[root]))
        classes = self._classes[small] + self._classes[large]
        if small == large or any(2 * count > self._sizes[label] for label, count in classes.items()):
            return False
        moved = self.members.pop(small)
        between = sum(
            weight for video in moved for other, weight in self._ties[video] if self.root[other] == large
        )
        self._outgoing_weight[large] += self._outgoing_weight[small] - 2 * between
        self._classes[large] = classes
        self.members[large] += moved  # only append: earlier candidates refer to prefixes of this list
        for video in moved:
            self.root[video] = large
        return True

    def candidate(self, root: int) -> _Candidate:
        """Return the current state of a cluster."""
        members = self.members[root]
        return _Candidate(
            self._outgoing_weight[root] / len(members), members, len(members), self._classes[root]
        )
