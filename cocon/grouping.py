"""Collects things under their keys. Keys and things keep the order in which they come."""

from collections.abc import Callable, Iterable
from typing import TypeVar

T = TypeVar("T")
KeyT = TypeVar("KeyT")


def grouped(items: Iterable[T], key: Callable[[T], KeyT]) -> dict[KeyT, list[T]]:
    """Group items by a key."""
    return lists_by_key((key(item), item) for item in items)


def lists_by_key(pairs: Iterable[tuple[KeyT, T]]) -> dict[KeyT, list[T]]:
    """Return the values of each key, given pairs of a key and a value."""
    groups: dict[KeyT, list[T]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups


def sets_by_key(pairs: Iterable[tuple[KeyT, T]]) -> dict[KeyT, set[T]]:
    """Return the distinct values of each key, given pairs of a key and a value."""
    return {key: set(values) for key, values in lists_by_key(pairs).items()}
