"""Chooses the groups to test where a clip may have several labels."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping


def groups_to_hold_out(
    labels_by_group: Mapping[str, set[str]], one_in: int, tested: Collection[str], trained: Collection[str]
) -> set[str]:
    """Return one in so many groups, which show as many labels as they can, and leave them to train on.

    Dealing each label its own share, as with one class per clip, would test up to half of the groups.

    Args:
        labels_by_group: the labels of each group's clips. Among equals, earlier groups are tested.
        one_in: 4 tests a quarter.
        tested: groups that are tested in any case.
        trained: groups that never are.
    """
    groups_by_label: dict[str, list[str]] = defaultdict(list)
    for group, labels in labels_by_group.items():
        for label in labels:
            groups_by_label[label].append(group)
    chosen = {group for group in labels_by_group if group in tested}
    tests = Counter(label for group in chosen for label in labels_by_group[group])
    wanted = max(1, round(len(labels_by_group) / one_in))

    def is_open(group: str) -> bool:
        return len(chosen) < wanted and group not in chosen and group not in trained

    def stays_trained(label: str) -> bool:
        return tests[label] + 1 < len(groups_by_label[label])

    def lacks_its_share(label: str) -> bool:
        return tests[label] < round(len(groups_by_label[label]) / one_in)

    def untested_labels(group: str) -> int:
        return sum(not tests[label] for label in labels_by_group[group])

    def choose(group: str) -> None:
        chosen.add(group)
        tests.update(labels_by_group[group])

    # The label with the fewest groups has the least choice.
    for label in sorted(groups_by_label, key=lambda label: (len(groups_by_label[label]), label)):
        open_groups = [] if tests[label] else filter(is_open, groups_by_label[label])
        candidates = [group for group in open_groups if all(map(stays_trained, labels_by_group[group]))]
        if candidates:
            choose(max(candidates, key=untested_labels))
    # The rest is filled up under ever weaker conditions.
    for quantifier, condition in ((all, lacks_its_share), (all, stays_trained), (any, stays_trained)):
        for group, labels in labels_by_group.items():
            if is_open(group) and quantifier(map(condition, labels)):
                choose(group)
    return chosen
