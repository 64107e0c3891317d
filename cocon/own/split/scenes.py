"""Offers the dealer first those videos that have the fewest clips of their scene among the others."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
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

Labels = tuple[str, ...]
"""The classes of a clip, the rarest first; none if it is not labelled."""


def class_sizes(labels: Iterable[Labels]) -> Counter[str]:
    """Return the number of clips in each class, given the labels of each clip."""
    return Counter(label for classes in labels for label in classes)


class Candidate(NamedTuple):
    """Some whole groups that could be tested together.

    Attributes:
        members: a list that begins with their videos. It grows when their cluster is joined with others.
        length: the number of their videos.
        classes: the number of their videos in each class.
    """

    members: list[int]
    length: int
    classes: Counter[str]


def candidates_by_scenes(
    colours_ND: np.ndarray, labels: Sequence[Labels], groups: Sequence[Sequence[int]]
) -> list[Candidate]:
    """Return clusters of groups, those with the weakest ties to other videos first.

    Clusters grow by single linkage, up to half of a class. Ties are counted per video, so a large recording
    is chosen as readily as a lone clip.

    If clips are numbered in the order in which they were cut, consecutive ones come from one recording even
    where the colours do not show it. The last runs of consecutive clips then come first.

    Args:
        colours_ND: the :func:`~cocon.datasets.scenes.colour_histogram` of each video, sorted by name.
        labels: their classes.
        groups: the labelled videos of each group.
    """
    videos = [video for video, classes in enumerate(labels) if classes]
    looks_ND = colours_ND[videos]
    strata = [labels[video][0] for video in videos]
    distances = neighbours(looks_ND, np.unique(strata, return_inverse=True)[1])
    pairs = {(videos[a], videos[b]): distance for (a, b), distance in distances.items()}
    clusters = _Clusters(labels, groups, pairs)
    closest = sorted(pairs, key=pairs.__getitem__)
    for pair in closest:
        if pairs[pair] < SAME_SCENE:
            clusters.join(*pair)
    if _are_named_in_order(looks_ND, strata):
        for a, b in _consecutive_pairs(looks_ND, strata):
            clusters.join(videos[a], videos[b])
        offers = [(-float(min(clusters.members[root])), clusters.offer(root)[1]) for root in clusters.members]
    else:
        offers = [clusters.offer(root) for root in clusters.members]
        for a, b in closest:
            if clusters.join(a, b):
                offers.append(clusters.offer(clusters.root[a]))
    offers.sort(key=lambda offer: (round(offer[0], 6), -offer[1].members[0]))  # among equals, the last names
    return [candidate for _, candidate in offers]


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

    def __init__(self, labels: Sequence[Labels], groups: Sequence[Sequence[int]], pairs: Pairs) -> None:
        self.members = {videos[0]: list(videos) for videos in groups}
        self.root = {video: root for root, videos in self.members.items() for video in videos}
        self._sizes = class_sizes(labels)
        self._classes = {
            root: class_sizes(labels[video] for video in videos) for root, videos in self.members.items()
        }
        self._ties: dict[int, list[tuple[int, float]]] = defaultdict(list)
        self._outgoing_weight: dict[int, float] = defaultdict(float)
        for (a, b), distance in pairs.items():
            if self.root[a] == self.root[b]:
                continue
            weight = math.exp(-_DECAY * distance)
            for video, other in ((a, b), (b, a)):
                self._ties[video].append((other, weight))
                self._outgoing_weight[self.root[video]] += weight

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

    def offer(self, root: int) -> tuple[float, Candidate]:
        """Return a cluster's ties to other videos, per video, and its current state."""
        members = self.members[root]
        candidate = Candidate(members, len(members), self._classes[root])
        return self._outgoing_weight[root] / len(members), candidate
