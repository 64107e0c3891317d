"""Tells the classes that have been renamed as a whole, by their folders or in a table."""

from collections import Counter
from collections.abc import Collection, Iterable

from cocon.grouping import lists_by_key


def renamed_classes(moves: Iterable[tuple[str, str]], classes: Collection[str]) -> dict[str, str]:
    """Return the new name of each class that is gone, and most of whose clips have gone into one other.

    Args:
        moves: the former and the present class of each clip.
        classes: all classes of today.
    """
    renamed = {}
    for former, counts in _counts_by_first(moves).items():
        name, count = counts.most_common(1)[0]
        if former and name and former not in classes and 2 * count > counts.total():
            renamed[former] = name
    return renamed


def renamed_in_table(clips: Collection[tuple[str, str]]) -> dict[str, str]:
    """Return the folders that the user has relabelled as a whole, given each clip's folder and label.

    A new name needs most of a folder's clips. The name of another folder, or none, needs all of them.
    """
    folders = {folder for folder, _ in clips}
    labels = {}
    for folder, counts in _counts_by_first(clips).items():
        label, count = counts.most_common(1)[0]
        is_new_name = bool(label) and label not in folders
        is_whole = 2 * count > counts.total() if is_new_name else count == counts.total()
        if folder and label != folder and count > 1 and is_whole:
            labels[folder] = label
    return labels


def _counts_by_first(pairs: Iterable[tuple[str, str]]) -> dict[str, Counter[str]]:
    return {first: Counter(seconds) for first, seconds in lists_by_key(pairs).items()}
