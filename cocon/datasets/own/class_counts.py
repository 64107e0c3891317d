"""Shows the classes of a data set of clips, each with its number of clips in training and test."""

import textwrap
from collections import Counter
from collections.abc import Collection, Sequence

from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, splits_of
from cocon.text.terminal import aligned, printable

_HEADINGS = {TRAIN: "train", VALIDATION: "validation", TEST: "test", UNUSED: "unused"}
#: More classes than this are listed in running text, so that the first lines fit on a screen.
_MOST_ROWS = 25
_WIDTH = 100
_NO_LABEL = "(no label)"
#: Classes are unequal if the largest has this many times the clips of the smallest.
_UNEQUAL = 1.5


def are_unequal(sizes: Collection[int]) -> bool:
    """Return whether classes of these sizes differ so much that a plain accuracy hides the small ones."""
    return bool(sizes) and max(sizes) >= _UNEQUAL * min(sizes)


def classes_by_split(videos: Sequence[Video], *, multi_label: bool = False) -> str:
    """Return a table of the clips in each class and role of the first split, or "" if none has a label."""
    if not any(video.label for video in videos):
        return ""
    split, *other_splits = splits_of(videos)
    counts: Counter[tuple[str, str]] = Counter()
    for video in videos:
        several = labels_in(video.label) if multi_label else []
        counts.update((label, video.splits.get(split, UNUSED)) for label in several or [video.label])
    labels = sorted({label for label, _ in counts}, key=lambda label: (not label, label))
    roles = [
        role for role in _HEADINGS if role in (TRAIN, TEST) or any(counts[label, role] for label in labels)
    ]
    heading = [f"class (split {split})" if other_splits else "class", *(_HEADINGS[role] for role in roles)]
    rows = [
        [printable(label) or _NO_LABEL, *(f"{counts[label, role]:,}" for role in roles)] for label in labels
    ]
    if len(rows) <= _MOST_ROWS:
        return textwrap.indent(aligned([heading, *rows]), "  ")
    entries = ", ".join(f"{name} {'/'.join(numbers)}" for name, *numbers in rows)
    text = f"{heading[0]} {'/'.join(heading[1:])}: {entries}"
    return textwrap.fill(text, _WIDTH, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False)
