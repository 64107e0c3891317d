"""Chooses the pieces that are extracted, where there are more hours than the budget."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np

from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.recording import Recording, length
from cocon.files import fingerprint


def within_budget(
    recordings: Mapping[str, Recording], pieces: Mapping[str, Sequence[Video]], budget: float
) -> tuple[set[str], set[str]]:
    """The ids of the pieces that are pretrained on, and of all that are stored: ``budget`` seconds at most.

    One half is a sample that no label changes. The other goes to pieces with events, of rare classes first.
    """
    spans = {p.id: recordings[name].span_of(p) for name, own in pieces.items() for p in own}
    if sum(map(length, spans.values())) <= budget:
        return set(spans), set(spans)
    counts = Counter(row.label for each in recordings.values() for row in each.marked)
    rarest: dict[str, float] = {}
    for name, each in recordings.items():
        ends_P = np.array([spans[piece.id].end for piece in pieces[name]])
        for row in each.marked:
            first, last = np.searchsorted(ends_P, each.span_of(row))
            for piece in pieces[name][first : last + 1]:
                rarest[piece.id] = min(counts[row.label], rarest.get(piece.id, math.inf))

    def filling(ids: list[str], seconds: float) -> list[str]:
        fitting = np.cumsum([length(spans[each]) for each in ids]) <= seconds
        return ids[: max(1, int(fitting.sum()))]

    shuffled = sorted(spans, key=fingerprint)
    sample = filling(shuffled, budget / 2)
    others = sorted(shuffled[len(sample) :], key=lambda each: rarest.get(each, math.inf))
    return set(sample), set(filling([*sample, *others], budget))
