"""Made-up features of clips, of which any number can be drawn, so that a classifier's true figures are known.

Axes: N clips, D features, C classes, G groups.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

VIEW = "flow"
_FEATURES = 128
#: The deviation of what a person adds to all their clips, and of their way of doing each action. Noise has 1.
_PERSONAL = 0.4


class Case(NamedTuple):
    """A kind of project.

    Attributes:
        train: the number of labelled training clips of each class.
        test: the number of test clips of each class.
        separation: the deviation of the classes' centres. Each class has 0.85 to 1.15 times as much.
        takes: this many clips of a class are one group.
        persons: if not 0, the clips of all classes are shared among this many groups instead.
        unlabelled: the number of clips per class for self-training.
    """

    train: Sequence[int]
    test: Sequence[int]
    separation: float
    takes: int = 1
    persons: int = 0
    unlabelled: int = 0


_TAIL = np.geomspace(2, 60, 20).round().astype(int).tolist()
CASES = {
    "2 equal": Case([40, 40], [15, 15], 0.2),
    "2, one rare": Case([6, 120], [3, 100], 0.35),
    "2, one rare and hard": Case([6, 120], [2, 40], 0.22),
    "2, one rare, in takes": Case([16, 120], [4, 40], 0.35, takes=4),
    "2, two labels": Case([2, 2], [10, 10], 0.4, unlabelled=40),
    "2, two labels, hard": Case([2, 2], [10, 10], 0.2, unlabelled=40),
    "2, one rare, nothing to learn": Case([12, 60], [4, 20], 0, takes=4),
    "3, one rare": Case([8, 80, 80], [2, 25, 25], 0.3),
    "5, two clips": Case([2] * 5, [2] * 5, 0.5),
    "5, four clips": Case([4] * 5, [1] * 5, 0.4),
    "5, two labels": Case([2] * 5, [5] * 5, 0.45, unlabelled=30),
    "5, three labels, 6 persons": Case([3] * 5, [6] * 5, 0.5, persons=6, unlabelled=30),
    "5, easy": Case([80] * 5, [25] * 5, 0.6),
    "6, 3 persons": Case([9, 9, 30, 30, 30, 30], [3, 3, 9, 9, 9, 9], 0.4, persons=3),
    "6, 20 persons": Case([20] * 6, [8] * 6, 0.3, persons=20),
    "20, long tail": Case(_TAIL, [max(size // 3, 1) for size in _TAIL], 0.5),
    "200, two clips": Case([2] * 200, [1] * 200, 0.8),
    "200, half rare": Case([4, 16] * 100, [1, 5] * 100, 0.65),
    "200, 10,000 clips": Case([38] * 200, [12] * 200, 0.45),
}


class Clips(NamedTuple):
    """The features, classes and groups of some clips."""

    x_ND: np.ndarray
    labels_N: np.ndarray
    groups_N: np.ndarray

    def joined(self, other: "Clips") -> "Clips":
        """Return these clips and others, whose groups stay apart."""
        groups_N = np.r_[self.groups_N, self.groups_N.max() + 1 + other.groups_N]
        return Clips(np.r_[self.x_ND, other.x_ND], np.r_[self.labels_N, other.labels_N], groups_N)


class World:
    """One draw of a case's classes."""

    def __init__(self, case: Case, seed: int) -> None:
        self.case = case
        self._random = np.random.default_rng(seed)
        classes = len(case.train)
        distinctness_C1 = np.resize([1, 0.85, 1.15], (classes, 1))
        self._centres_CD = case.separation * distinctness_C1 * self._noise(classes)

    def clips(self, sizes: Sequence[int], *, independent: bool = False) -> Clips:
        """Draw this many clips of each class from new groups; ``independent`` ones have a group each."""
        labels_N = np.repeat(np.arange(len(sizes)), sizes)
        rows_N = np.arange(len(labels_N))
        if independent:
            groups_N = rows_N
        elif self.case.persons:
            groups_N = rows_N % self.case.persons
        else:
            groups_N = rows_N // self.case.takes
        ways_N = np.unique(groups_N * len(sizes) + labels_N, return_inverse=True)[1]
        personal_ND = self._noise(groups_N.max() + 1)[groups_N] + self._noise(ways_N.max() + 1)[ways_N]
        x_ND = self._centres_CD[labels_N] + _PERSONAL * personal_ND + self._noise(len(labels_N))
        return Clips(x_ND, labels_N, groups_N)

    def _noise(self, rows: int) -> np.ndarray:
        return self._random.standard_normal((rows, _FEATURES), np.float32)
