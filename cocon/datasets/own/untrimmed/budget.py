"""Chooses the chunks that are extracted, where there are more hours than the budget."""

import math
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.recording import Recording, length
from cocon.files import fingerprint


def within_budget(
    recordings: Mapping[str, Recording],
    chunks: Mapping[str, Sequence[Video]],
    budget: float,
    by_rows: bool = False,
) -> tuple[set[str], set[str]]:
    """The ids of the chunks that are pretrained on, and of all that are stored: ``budget`` seconds at most.

    One half is a sample that no label changes. The other goes to chunks with events, to each class in turn,
    so that rare ones keep all theirs. With ``by_rows``, all of the class with the fewest rows come first.
    """
    spans = {p.id: recordings[name].span_of(p) for name, own in chunks.items() for p in own}
    if sum(map(length, spans.values())) <= budget:
        return set(spans), set(spans)
    counts = Counter(row.label for each in recordings.values() for row in each.marked)
    labels: dict[str, set[str]] = defaultdict(set)
    for name, each in recordings.items():
        ends_P = np.array([spans[chunk.id].end for chunk in chunks[name]])
        for row in each.marked:
            first, last = np.searchsorted(ends_P, each.span_of(row))
            for chunk in chunks[name][first : last + 1]:
                labels[chunk.id].add(row.label)

    def filling(ids: list[str], seconds: float) -> list[str]:
        fitting = np.cumsum([length(spans[each]) for each in ids]) <= seconds
        return ids[: max(1, int(fitting.sum()))]

    shuffled = sorted(spans, key=fingerprint)
    sample = filling(shuffled, budget / 2)
    turns: Counter[str] = Counter()
    ranks = {}
    for chunk_id in shuffled:
        turns.update(labels[chunk_id])
        ranks[chunk_id] = min(((counts if by_rows else turns)[c] for c in labels[chunk_id]), default=math.inf)
    others = sorted(shuffled[len(sample) :], key=ranks.__getitem__)
    return set(sample), set(filling([*sample, *others], budget))
