"""Detects labels that are not one class: several labels for a video, or a placeholder such as "nan"."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from cocon.datasets.columns import EMPTY
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError

_SEPARATOR = re.compile(r"[;|,+&/\n]")
_SEVERAL_NUMBERS = re.compile(r"\d+( +\d+)+")
_BRACKETS_AND_SPACES = " \t\r[](){}'\""


def combined_labels(labels: Iterable[str]) -> dict[str, list[str]]:
    """Return the labels that combine several classes, each with its parts.

    A semicolon, ``|``, a line break or Python's list syntax always separates classes. A comma, a slash or the
    like may be part of a name. It separates only if the parts are classes too, or also occur in another
    order.
    """
    known = set(labels)
    parts_by_label = {}
    for label in sorted(known):
        pieces = (piece.strip(_BRACKETS_AND_SPACES) for piece in _SEPARATOR.split(label))
        parts_by_label[label] = [piece for piece in pieces if piece]
    sequences = {tuple(parts) for parts in parts_by_label.values()}
    order_counts = Counter(frozenset(parts) for parts in sequences)
    combined = {}
    for label, parts in parts_by_label.items():
        if len(set(parts)) < 2:
            continue
        is_clear_list = re.search(r"[;|\n]|^\[.*\]$", label)
        if is_clear_list or known >= set(parts) or order_counts[frozenset(parts)] > 1:
            combined[label] = parts
    return combined


def doubtful_labels(labels: set[str]) -> Iterator[str]:
    """Yield warnings about classes that may stand for no label, or for several."""
    if empty := sorted(labels & (EMPTY | {"NA", "N/A", "n/a", "null", "NULL"})):
        yield f"the label '{empty[0]}' is a class; if it stands for no label, empty its cells"
    numbers = sorted(filter(_SEVERAL_NUMBERS.fullmatch, labels))
    if combined := [*combined_labels(labels), *numbers]:
        yield f"cells with several labels are classes of their own: {', '.join(map(repr, combined[:3]))}"


def check_one_label(videos: Sequence[Video], *, literal: bool) -> None:
    """Check that no video has several labels.

    Args:
        videos: one for each row of a table.
        literal: the text of a cell is one label, whatever it is.

    Raises:
        DatasetError: a video has several labels. The message names its line.
    """
    combined = {} if literal else combined_labels(video.label for video in videos)
    first_by_id: dict[str, Video] = {}
    for video in videos:
        if video.label in combined:
            more = sum(other.label in combined for other in videos) - 1
            parts = " and ".join(combined[video.label])
            message = f"{video.origin}: '{video.label}' is several labels, {parts}"
            if more:
                message += f"; so {'are' if more > 1 else 'is'} {more:,} more"
            raise DatasetError(
                message,
                "a video has one class: keep one label, or cut it with the columns 'start' and 'end'; with "
                "'literal_labels: true' in the settings of the dataset, each combination is a class",
            )
        other = first_by_id.setdefault(video.id, video)
        if other.label != video.label and other.location == video.location:
            raise DatasetError(
                f"{video.origin}: {video.id} has several labels, '{video.label}' here and '{other.label}' in "
                f"{other.origin.rpartition(', ')[2]}",
                "a video has one class: keep one row, or give each a range in the columns 'start' and 'end'",
            )
