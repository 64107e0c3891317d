"""Shows the classes of a data set of clips, each with its number of clips in training and test."""

import textwrap
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, splits_of
from cocon.text.terminal import aligned, printable

_HEADINGS = {TRAIN: "train", VALIDATION: "validation", TEST: "test", UNUSED: "unused"}
#: More classes than this are listed in running text, so that the first lines fit on a screen.
_MOST_ROWS = 25
#: Of more classes than this, only the largest and the smallest are listed.
_MOST_LISTED = 120
_EXTREMES = 10
_WIDTH = 100
_NO_LABEL = "(no label)"
#: Classes are unequal if the largest has this many times the clips of the smallest.
_UNEQUAL = 1.5


def are_unequal(sizes: Collection[int]) -> bool:
    """Return whether classes of these sizes differ so much that a plain accuracy hides the small ones."""
    return bool(sizes) and max(sizes) >= _UNEQUAL * min(sizes)


def videos_by_label(videos: Sequence[Video], *, multi_label: bool) -> dict[str, list[Video]]:
    """Return the clips of each label, and under "" those that nobody has labelled."""
    by_label = defaultdict(list)
    for video in videos:
        several = labels_in(video.label) if multi_label else []
        for label in several or [video.label]:
            by_label[label].append(video)
    return dict(by_label)


def classes_by_split(videos: Sequence[Video], *, multi_label: bool = False) -> str:
    """Return a table of the clips in each class and role of the first split, or "" if none has a label."""
    if not any(video.label for video in videos):
        return ""
    split, *other_splits = splits_of(videos)
    by_label = videos_by_label(videos, multi_label=multi_label)
    counts = Counter(
        (label, video.splits.get(split, UNUSED)) for label in by_label for video in by_label[label]
    )
    labels = sorted(by_label, key=lambda label: (not label, label))
    roles = [
        role for role in _HEADINGS if role in (TRAIN, TEST) or any(counts[label, role] for label in labels)
    ]
    heading = [f"class (split {split})" if other_splits else "class", *(_HEADINGS[role] for role in roles)]
    rows = [
        [printable(label) or _NO_LABEL, *(f"{counts[label, role]:,}" for role in roles)] for label in labels
    ]
    if len(rows) <= _MOST_ROWS:
        return textwrap.indent(aligned([heading, *rows]), "  ")
    entries = {
        label: f"{name} {'/'.join(numbers)}" for label, (name, *numbers) in zip(labels, rows, strict=True)
    }
    shown = list(entries.values())
    if len(labels) > _MOST_LISTED:
        by_size = [entries[label] for label in sorted(labels, key=lambda label: -len(by_label[label]))]
        between = f"{len(labels) - 2 * _EXTREMES:,} more that `cocon data check` lists"
        shown = [*by_size[:_EXTREMES], between, *by_size[-_EXTREMES:]]
    text = f"{heading[0]} {'/'.join(heading[1:])}: {', '.join(shown)}"
    return textwrap.fill(text, _WIDTH, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False)
