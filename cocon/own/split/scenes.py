"""Chooses the test videos that have the fewest clips of their scene in the training."""

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from cocon.datasets.scenes import SAME_SCENE, Pairs, neighbours

#: The weight of a pair is exp(-_DECAY * distance).
_DECAY = 4.0
#: Videos with consecutive names count as related if they are more alike by this many standard deviations.
_SIGNIFICANT = 3
#: This share of the consecutive pairs is then taken to come from one recording.
_LINKED_SHARE = 0.7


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


def choose_by_scenes(
    looks_ND: np.ndarray, labels: Sequence[str], groups: Sequence[int], share: float
) -> set[int]:
    """Choose whole groups to test.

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
        The indices of the videos to test.
    """
    pairs = neighbours(looks_ND, np.unique(labels, return_inverse=True)[1])
    sizes = Counter(filter(None, labels))
    clusters = _Clusters(labels, groups, pairs, sizes)
    closest = sorted(pairs, key=pairs.__getitem__)
    for pair in closest:
        if pairs[pair] < SAME_SCENE:
            clusters.join(*pair)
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

    return _choose_tested(sorted(candidates, key=priority), labels, share)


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
