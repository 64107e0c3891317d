"""Warns of labels that may be misread, and advises how to have them read rightly."""

import re
import shlex
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence

from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.label_sets import SEPARATOR, labels_in
from cocon.datasets.manifest import Video
from cocon.grouping import sets_by_key
from cocon.own.labels.cells import AUTO, SIGN, combined_labels, items_of, manifest_cells
from cocon.own.tables.columns import EMPTY
from cocon.text.words import counted, listed

_SEVERAL_NUMBERS = re.compile(r"\d+( +\d+)+")
_NUMBERS = re.compile(r"[-+]?\d+([.,]\d+)?( +\d*\.\d+)*")
_FRACTION = re.compile(r"\.\d*[1-9]|,\d+[1-9]")
_AND = re.compile(r",?\s+and\s+|,\s*")
_ROW = re.compile(r", (line|entry) \d+$")
#: Among many classes, a few share their parts by chance, as "adult+male+singing" of Moments in Time does.
_BY_CHANCE = 0.1


def doubtful_labels(
    labels: Iterable[str], *, multi_label: bool = False, written: Collection[str] = ()
) -> Iterator[str]:
    """Yield warnings about classes that may be none.

    Args:
        labels: every label of every clip.
        multi_label: whether a clip may have several.
        written: the cells that they come from, if those are not the labels themselves.
    """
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
            + ("; if commas separate classes, add --column separator=," if "," in "".join(classes) else "")
        )
        return
    if are_mostly_single:
        yield f"{single:,} of {len(counts):,} classes have only one clip, too few to learn and to test"
    elif multi_label and single:
        rare = sorted(label for label, count in counts.items() if count == 1)
        yield f"only one clip has {listed(rare, 3)}, too few to learn; is it misspelled?"
    if combined := _possibly_combined(classes):
        yield (
            f"cells with several labels are classes of their own: {', '.join(map(repr, combined[:3]))}; "
            f"to learn the single labels, {advice_to_separate(written or classes)}"
        )


def advice_to_separate(cells: Collection[str]) -> str:
    """Return a clause on how to have these cells read as single labels. Any option in it has been tried."""
    filled = set(cells) - {""}
    combined = set(_possibly_combined(filled))
    signs = sorted(set(SIGN.findall("".join(combined))) - {"\n"})
    for separator in (SEPARATOR, *signs, AUTO, "and", "space"):
        read = manifest_cells(filled, Columns(separator=separator))
        labels = set(labels_in(*read.values()))
        # Names such as "sit down" and "I/O" must stay whole.
        torn = [cell for cell in filled - combined if len(labels_in(read[cell])) > 1]
        if separator in signs:
            torn = [cell for cell in torn if filled.isdisjoint(labels_in(read[cell]))]
        if not torn and labels.isdisjoint(combined) and not _possibly_combined(labels):
            return f"add --column {shlex.quote(f'separator={separator}')}"
    return "write a semicolon between them, and add --column 'separator=;'"


def _possibly_combined(classes: set[str]) -> list[str]:
    """Return the classes that are made of other classes, or of a few parts that recur in others."""
    combined = list(combined_labels(classes))
    parts = {name: {part.strip() for part in SIGN.split(name)} for name in sorted(classes - set(combined))}
    part_counts = Counter(part for of_class in parts.values() for part in of_class)
    classes_by_word = sets_by_key((word, name) for name in classes for word in name.split())
    recurring = []
    for name in parts:
        words = name.split()
        # Words that never occur apart, as those of "sit down", are one name.
        occur_apart = any(classes_by_word[word] != classes_by_word[words[0]] for word in words)
        is_of_words = occur_apart and (classes.issuperset(words) or len(classes_by_word) < len(classes))
        is_enumeration = " and " in name and classes.issuperset(_AND.split(name))
        is_list = items_of(name) is not None and name.endswith(("']", '"]', "'}", "',)"))
        if is_of_words or is_enumeration or is_list or _SEVERAL_NUMBERS.fullmatch(name):
            combined.append(name)
        elif len(parts[name]) > 1 and all(part_counts[part] > 1 for part in parts[name]):
            recurring.append(name)
    return combined + (recurring if len(recurring) > _BY_CHANCE * len(classes) else [])


def notes_on_reading(settings: FolderDataset, videos: Sequence[Video]) -> Iterator[str]:
    """Yield a warning if cells are ambiguous, and for each key of ``columns`` that has no effect."""
    columns = settings.columns
    if settings.untrimmed and columns.separator:
        yield "--column separator is ignored: it applies only to clips"
    if columns.empty == "none" and not settings.is_multi_label:
        yield "--column empty is ignored: it applies only to clips with several labels"
    if columns.unit != "auto" and not settings.untrimmed and not any(video.span for video in videos):
        yield "--column unit is ignored: the table has no times"
    empty = [video for video in videos if not video.label and _ROW.search(video.origin)]
    if empty and settings.is_multi_label:
        yield (
            f"an empty cell is read as not labelled yet, for {counted(len(empty), 'clip')} from "
            f"{empty[0].origin} on; if it means none of the labels, add --column empty=none"
        )
    if settings.is_multi_label:
        yield from _labels_among_groups(videos)


def _labels_among_groups(videos: Sequence[Video]) -> Iterator[str]:
    """Yield a warning if a list without quotation marks seems to have run into the column of groups."""
    names = {label for label in labels_in(*(video.label for video in videos)) if not label.isdecimal()}
    for video in videos:
        if video.group in names and video.group not in (video.id, *labels_in(video.label)):
            yield (
                f"{video.origin}: the group '{video.group}' is also a label; if it is meant as one, "
                "separate the labels by semicolons"
            )
            return
