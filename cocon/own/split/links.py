"""Follows the links between clips."""

from collections.abc import Hashable, Iterable, Sequence

from cocon.grouping import lists_by_key


def connected(keys: Iterable[Iterable[Hashable]]) -> list[int]:
    """Return for each item, given its keys, the position of the first one that shared keys lead to."""
    parents: list[int] = []
    first_by_key: dict[Hashable, int] = {}

    def root(item: int) -> int:
        while parents[item] != item:
            parents[item] = parents[parents[item]]
            item = parents[item]
        return item

    for item, keys_of_item in enumerate(keys):
        parents.append(item)
        for key in keys_of_item:
            other = first_by_key.setdefault(key, item)
            if other != item:
                first, later = sorted((root(other), root(item)))
                parents[later] = first
    return list(map(root, range(len(parents))))


class Sets:
    """Disjoint sets of items, which are numbered from 0.

    Args:
        firsts: for each item, the first one of its set, as :func:`connected` gives it.

    Attributes:
        first: likewise, after all joins.
        members: the items of each set, by its entry in ``first``.
    """

    def __init__(self, firsts: Sequence[int]) -> None:
        self.first = list(firsts)
        self.members = lists_by_key((first, item) for item, first in enumerate(firsts))

    def size(self, item: int) -> int:
        """Return the number of items in the set of one."""
        return len(self.members[self.first[item]])

    def join(self, a: int, b: int) -> None:
        """Make one set of those of two items. It keeps the entry in ``first`` that the larger one has."""
        small, large = sorted((self.first[a], self.first[b]), key=self.size)
        if small != large:
            for item in self.members[small]:
                self.first[item] = large
            self.members[large] += self.members.pop(small)
