"""Labels that are not one class: several in a cell or in the rows of one video, and pandas' empty cell."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from cocon.annotations.columns import EMPTY
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError

_BETWEEN = re.compile(r"[;|,+&/\n]")
_AROUND = " \t\r[](){}'\""


def combined_labels(labels: Iterable[str]) -> dict[str, list[str]]:
    """The labels that consist of several, with these.

    A semicolon, ``|`` or a new line between words, or a list as Python prints it, is enough. With a comma,
    a slash or the like, which names of classes have too, the parts must be classes or stand in another order.
    """
    known = set(labels)
    parts_of = {
        label: [part for piece in _BETWEEN.split(label) if (part := piece.strip(_AROUND))]
        for label in sorted(known)
    }
    orders = Counter(frozenset(parts) for parts in {tuple(parts) for parts in parts_of.values()})
    return {
        label: parts
        for label, parts in parts_of.items()
        if len(set(parts)) > 1
        and (re.search(r"[;|\n]|^\[.*\]$", label) or known >= set(parts) or orders[frozenset(parts)] > 1)
    }


def doubtful_labels(labels: set[str]) -> Iterator[str]:
    """Sentences on classes that may be no label, or several."""
    if empty := sorted(labels & (EMPTY | {"NA", "N/A", "n/a", "null", "NULL"})):
        yield f"the label '{empty[0]}' is a class; if it stands for no label, empty its cells"
    if combined := list(combined_labels(labels)):
        yield f"cells with several labels are classes of their own: {', '.join(map(repr, combined[:3]))}"


def check_one_label(videos: Sequence[Video], *, literal: bool) -> None:
    """Check that no video has several labels.

    Args:
        videos: one for each row of a table.
        literal: the text of a cell is one label, whatever it is.

    Raises:
        DatasetError: with the first such line, and the labels.
    """
    combined = {} if literal else combined_labels(video.label for video in videos)
    first: dict[str, Video] = {}
    for video in videos:
        if video.label in combined:
            more = sum(other.label in combined for other in videos) - 1
            raise DatasetError(
                f"{video.origin}: '{video.label}' is several labels, {' and '.join(combined[video.label])}"
                + (f"; so {'are' if more > 1 else 'is'} {more:,} more" if more else ""),
                "a video has one class: keep one label, or cut it with the columns 'start' and 'end'; with "
                "'literal_labels: true' in the settings of the data set, each combination is a class",
            )
        other = first.setdefault(video.id, video)
        if other.label != video.label and other.location == video.location:
            raise DatasetError(
                f"{video.origin}: {video.id} has several labels, '{video.label}' here and '{other.label}' in "
                f"{other.origin.rpartition(', ')[2]}",
                "a video has one class: keep one row, or give each a range in the columns 'start' and 'end'",
            )
