"""Chooses the groups that are tested: a quarter of each class's."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np

from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.own.split.held_out import groups_to_hold_out
from cocon.own.split.links import connected
from cocon.own.split.scenes import choose_by_scenes
from cocon.text.words import natural_key

#: One group in this many is tested.
TEST_ONE_IN = 4


def deal_by_scenes(videos: Sequence[Video], colours_ND: np.ndarray) -> list[str]:
    """Return a role for each video, so that the test shares the fewest scenes with the training.

    Where that leaves a class untested which :func:`deal_splits` tests, the roles are those.

    Args:
        videos: the videos with their labels and groups.
        colours_ND: the colour histogram of each; zeros if it shows no scene.
    """
    if colours_ND.any():  # a file that shows nothing can be neither learned nor tested
        shows_N = np.asarray(colours_ND.any(axis=1))
        videos = [
            video if shows else replace(video, label="") for video, shows in zip(videos, shows_N, strict=True)
        ]
    groups = [video.group for video in videos]
    labels = [video.label for video in videos]
    by_scenes = _roles(groups, labels, groups_unlike_the_others(videos, colours_ND))
    by_names = deal_splits(groups, labels, spare_rare=True)
    return max(by_scenes, by_names, key=lambda roles: len(on_both_sides(labels, roles)))


def groups_unlike_the_others(videos: Sequence[Video], colours_ND: np.ndarray) -> set[str]:
    """Return the groups that :func:`deal_by_scenes` would rather test."""
    order = [position for position, video in enumerate(videos) if video.label]
    if not order:
        return set()
    order.sort(key=lambda position: natural_key(str(videos[position].location)))
    labelled = [videos[position] for position in order]
    firsts = connected([video.group] for video in labelled)
    tested = choose_by_scenes(colours_ND[order], [video.label for video in labelled], firsts, 1 / TEST_ONE_IN)
    return {labelled[position].group for position in tested}


def deal_splits(groups: Sequence[str], labels: Sequence[str], *, spare_rare: bool = False) -> list[str]:
    """Return a role for each video. The last quarter of each class's groups is tested, but never all.

    A video without a label in a tested group has no role. With ``spare_rare``, a class passes over the groups
    that would leave another one less than half of its own to train on, unless it has no test group otherwise.
    """
    classes_by_group: dict[str, set[str]] = defaultdict(set)
    groups_by_class: dict[str, list[str]] = defaultdict(list)
    for group, label in zip(groups, labels, strict=True):
        if label and label not in classes_by_group[group]:
            classes_by_group[group].add(label)
            groups_by_class[label].append(group)
    training_groups = {label: len(names) for label, names in groups_by_class.items()}
    tested: set[str] = set()

    def test_more(label: str, wanted: int, kept_share: float) -> None:
        """Test up to ``wanted`` groups of a class, as long as every class keeps a share of its groups."""
        names = sorted(groups_by_class[label], key=natural_key, reverse=True)
        for name in names:
            if len(names) - training_groups[label] >= wanted:
                break
            needed = {
                other: max(1, kept_share * len(groups_by_class[other])) for other in classes_by_group[name]
            }
            if name not in tested and all(training_groups[other] - 1 >= needed[other] for other in needed):
                tested.add(name)
                for other in needed:
                    training_groups[other] -= 1

    # The class with the fewest groups has the least choice.
    for label in sorted(groups_by_class, key=lambda label: (training_groups[label], label)):
        test_more(label, round(len(groups_by_class[label]) / TEST_ONE_IN), 0.5 if spare_rare else 0)
        test_more(label, 1, 0)
    return _roles(groups, labels, tested)


def deal_label_sets(
    groups: Sequence[str], cells: Sequence[str], tested: Collection[str] = (), trained: Collection[str] = ()
) -> list[str]:
    """Return a role for each video that may have several labels. A quarter of the labelled groups is tested.

    Args:
        groups: the group of each video.
        cells: its labels, as in a manifest.
        tested: groups that are tested in any case.
        trained: groups that never are.
    """
    labels_by_group: dict[str, set[str]] = defaultdict(set)
    for group, cell in zip(groups, cells, strict=True):
        if cell:
            labels_by_group[group].update(labels_in(cell) or [cell])
    last_first = {group: labels_by_group[group] for group in sorted(labels_by_group, key=natural_key)[::-1]}
    return _roles(groups, cells, {*tested, *groups_to_hold_out(last_first, TEST_ONE_IN, tested, trained)})


def _roles(groups: Sequence[str], labels: Sequence[str], tested: Collection[str]) -> list[str]:
    roles = []
    for group, label in zip(groups, labels, strict=True):
        if group in tested:
            roles.append(TEST if label else UNUSED)
        else:
            roles.append(TRAIN)
    return roles


def on_both_sides(labels: Sequence[str], split: Sequence[str]) -> set[str]:
    """Return the classes that have both training and test videos."""
    pairs = set(zip(labels, split, strict=True))
    return {label for label, role in pairs if label and role == TRAIN and (label, TEST) in pairs}
