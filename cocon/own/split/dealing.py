"""The dealer: chooses the groups that are tested, so that each class has about a quarter in the test."""

import math
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from enum import IntEnum
from itertools import combinations
from typing import TypeVar

import numpy as np

from cocon.grouping import lists_by_key
from cocon.own.split.scenes import Candidate, Labels, candidates_by_scenes, class_sizes

#: One clip in this many is tested.
TEST_ONE_IN = 4
#: The test shares of a class that count as about a quarter.
FEWEST = 0.1
_MOST = 0.4
#: A class with a smaller test share takes further groups, even if that brings others beyond their quarter.
_SHORT = 0.2
#: Among so few groups one wrong choice can cost a class its quarter, so all small choices are tried.
_FEW_GROUPS = 12
#: Stands for all labelled clips together, where a clip may have several labels.
_ALL = ""

Group = TypeVar("Group", bound=Hashable)
_Counts = Mapping[str, float]


class Grade(IntEnum):
    """How well a split serves a class."""

    #: It has no test, or more test clips than training clips.
    LOPSIDED = 0
    UNEVEN = 1
    #: About a quarter is tested.
    FAIR = 2


def grades(labels: Sequence[Labels], is_tested: Iterable[bool]) -> dict[str, Grade]:
    """Return the grade of each class, given the labels of each clip and whether it is tested."""
    sizes = class_sizes(labels)
    tested = class_sizes(classes for classes, is_test in zip(labels, is_tested, strict=True) if is_test)
    return {label: _grade(tested[label], size) for label, size in sizes.items()}


def _grade(tested: int, size: int) -> Grade:
    if not 0 < 2 * tested <= size:
        return Grade.LOPSIDED
    return Grade.FAIR if FEWEST * size <= tested <= max(1, _MOST * size) else Grade.UNEVEN


def lopsided(labels: Sequence[Labels], is_tested: Iterable[bool]) -> set[str]:
    """Return the classes that have the worst of the :func:`grades`."""
    return {label for label, grade in grades(labels, is_tested).items() if grade == Grade.LOPSIDED}


def groups_to_test(
    groups: Sequence[Group],
    labels: Sequence[Labels],
    *,
    sides: Mapping[Group, bool] | None = None,
    colours_ND: np.ndarray | None = None,
) -> set[Group]:
    """Return the groups that are tested. Among equals, those that begin last are.

    Args:
        groups: the group of each clip.
        labels: the labels of each clip. One without any does not count.
        sides: for the groups that have a side already, whether that is the test.
        colours_ND: the colour histogram of each clip, with which the test shares the fewest scenes with the
            training. If a class would fare worse for that, the colours are not used.
    """
    sizes = class_sizes(labels)
    members = lists_by_key((group, clip) for clip, group in enumerate(groups) if labels[clip])
    singles = [
        Candidate(clips, len(clips), class_sizes(labels[clip] for clip in clips))
        for clips in reversed(members.values())
    ]
    decided = {clip: side for group, side in (sides or {}).items() for clip in members.get(group, ())}
    deals = [_deal([singles], labels, decided)]
    if colours_ND is not None and colours_ND.any() and members:
        clusters = candidates_by_scenes(colours_ND, labels, list(members.values()))
        deals.insert(0, _deal([clusters, singles], labels, decided))

    def merit(tested: Collection[int]) -> int:
        counts = class_sizes(labels[clip] for clip in tested)
        unlearned = sum(counts[label] == size for label, size in sizes.items())
        return sum(
            _grade(counts[label], size) for label, size in sizes.items()
        ) - unlearned * Grade.FAIR * len(sizes)

    best = max(deals, key=merit)
    undecided = [clips for group, clips in members.items() if group not in (sides or {})]
    if len(undecided) <= _FEW_GROUPS and merit(best) < Grade.FAIR * len(sizes):
        tested = {clip for clip, is_tested in decided.items() if is_tested}
        choices = (choice for count in (1, 2, 3) for choice in combinations(reversed(undecided), count))
        best = max([best, *(tested.union(*choice) for choice in choices)], key=merit)
    return {groups[clip] for clip in best}


def _deal(
    offers: Sequence[Sequence[Candidate]], labels: Sequence[Labels], decided: Mapping[int, bool]
) -> set[int]:
    """Return the clips to test. Each list of candidates is offered in turn, under ever weaker limits."""
    sizes = class_sizes(labels)
    tested = {clip for clip, is_tested in decided.items() if is_tested}
    if any(len(classes) > 1 for classes in labels):  # a quarter of each label could be half of all clips
        labels = [(*classes, _ALL) if classes else () for classes in labels]
        sizes[_ALL] = sum(map(bool, labels))
    counts = class_sizes(labels[clip] for clip in tested)
    undecided = sizes - class_sizes(labels[clip] for clip in decided)

    def take(candidates: Iterable[Candidate], enough: _Counts, most: _Counts) -> None:
        """Take those that a class below ``enough`` needs, unless they bring one beyond ``most``."""
        for members, length, classes in candidates:
            if all(counts[label] >= enough.get(label, 0) for label in (*classes, _ALL)):
                continue
            if any(count > most.get(label, math.inf) for label, count in classes.items()):
                continue
            clips = [clip for clip in members[:length] if clip not in tested]
            more = class_sizes(labels[clip] for clip in clips)
            fits = all(counts[label] + count <= most.get(label, math.inf) for label, count in more.items())
            if fits and decided.keys().isdisjoint(clips):
                tested.update(clips)
                counts.update(more)

    # Clips that are added to improve a class must not all fill up its test.
    wanted = {
        label: min(
            max(1, round(size / TEST_ONE_IN)), counts[label] + math.ceil(undecided[label] / TEST_ONE_IN)
        )
        for label, size in sizes.items()
    }
    short = {label: min(wanted[label], _SHORT * size) for label, size in sizes.items()}
    fair = {label: min(max(1, _MOST * size), size - 1) for label, size in sizes.items()}
    exact = {label: min(wanted[label] + (size > 7), fair[label]) for label, size in sizes.items()}
    in_all = {_ALL: wanted[_ALL]} if _ALL in sizes else {}
    any_test = dict.fromkeys(sizes, 1)
    if in_all:  # the frequent labels would fill the test
        exact = {label: min(wanted[label], fair[label]) for label in sizes}
        take(offers[0], any_test, any_test | in_all)
        take(offers[0], any_test, exact | in_all)
    for candidates in offers:
        take(candidates, wanted, exact | in_all)
        take(candidates, short, fair | in_all)
    smallest_first = sorted(offers[-1], key=lambda candidate: candidate.length)
    take(offers[-1], any_test, {label: size / 2 for label, size in sizes.items()} | in_all)
    take(smallest_first, any_test, {label: size - 1 for label, size in sizes.items()} | in_all)
    if in_all:  # every group may have a label that no other has
        take(offers[-1], {_ALL: short[_ALL]}, in_all)
        take(smallest_first, {_ALL: 1}, {_ALL: sizes[_ALL] - 1})
    return tested
