"""Detects labels that are not one class: several labels, a measurement, or a placeholder such as "nan"."""

import re
import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from cocon.datasets.columns import EMPTY
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.text.words import listed

CLEAR_LIST = re.compile(r"[;|\n]|^\[.*\]$")
_SEPARATOR = re.compile(r"[;|,+&/\n]")
_SEVERAL_NUMBERS = re.compile(r"\d+( +\d+)+")
_NUMBERS = re.compile(r"[-+]?\d+([.,]\d+)?( +\d*\.\d+)*")
_FRACTION = re.compile(r"\.\d*[1-9]|,\d+[1-9]")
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
        if CLEAR_LIST.search(label) or known >= set(parts) or order_counts[frozenset(parts)] > 1:
            combined[label] = parts
    return combined


def doubtful_labels(labels: Iterable[str], *, multi_label: bool = False) -> Iterator[str]:
    """Yield warnings about classes that may be none, given the labels of all clips."""
    counts = Counter(filter(None, labels))
    classes = set(counts)
    if empty := sorted(classes & (EMPTY | {"NA", "N/A", "n/a", "null", "NULL"})):
        remedy = "write none" if multi_label else "empty its cells"
        yield f"the label '{empty[0]}' is a class; if it stands for no label, {remedy}"
    single = sum(count == 1 for count in counts.values())
    are_mostly_single = single > max(2, len(counts) / 2)
    are_numbers = len(classes) > 2 and all(map(_NUMBERS.fullmatch, classes))
    if are_numbers and (are_mostly_single or any(map(_FRACTION.search, classes))):
        yield (
            f"the labels are numbers, such as {listed(sorted(classes), 3)}, and each is a class of its own; "
            "no quantity is predicted, so sort measurements into a few ranges"
        )
        return
    if are_mostly_single:
        yield f"{single:,} of {len(counts):,} classes have only one clip, too few to learn and to test"
    elif multi_label and single:
        rare = sorted(label for label, count in counts.items() if count == 1)
        yield f"only one clip has {listed(rare, 3)}, too few to learn; is it misspelled?"
    if combined := _possibly_combined(classes):
        separator = _SEPARATOR.search(combined[0])
        option = shlex.quote(f"separator={separator[0].strip() or ';' if separator else 'space'}")
        yield (
            f"cells with several labels are classes of their own: {', '.join(map(repr, combined[:3]))}; "
            f"to learn the single labels, add --column {option}"
        )


def _possibly_combined(classes: set[str]) -> list[str]:
    """Return the classes that are made of other classes, or of a few parts that recur in others."""
    parts = {name: {part.strip() for part in _SEPARATOR.split(name)} for name in classes}
    part_counts = Counter(part for of_class in parts.values() for part in of_class)
    vocabulary = {word for name in classes for word in name.split()}
    combined = list(combined_labels(classes))
    for name in sorted(classes - set(combined)):
        words = name.split()
        has_recurring_parts = len(parts[name]) > 1 and all(part_counts[part] > 1 for part in parts[name])
        is_of_labels = len(words) > 1 and (classes.issuperset(words) or len(vocabulary) < len(classes))
        if has_recurring_parts or is_of_labels or _SEVERAL_NUMBERS.fullmatch(name):
            combined.append(name)
    return combined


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
                "keep one label; to learn each of them, add --column 'separator=;'; to make each combination "
                "a class, write 'literal_labels: true' in the settings of the dataset",
            )
        other = first_by_id.setdefault(video.id, video)
        if other.label != video.label and other.location == video.location:
            raise DatasetError(
                f"{video.origin}: {video.id} has several labels, '{video.label}' here and '{other.label}' in "
                f"{other.origin.rpartition(', ')[2]}",
                "keep one row, or give each a range in the columns 'start' and 'end'; of several observers, "
                "choose one with --column reference=NAME; to learn all labels, add --column 'separator=;'",
            )
