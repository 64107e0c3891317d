"""Chooses the chunks that are extracted, where there are more hours than the budget."""

import math
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.files import fingerprint
from cocon.timelines.recordings.recording import Recording, length


class Budget(NamedTuple):
    """The ids of chunks. Each set is a part of the next.

    Attributes:
        pretrained: a random sample that no label changes.
        sampled: the largest random sample that is stored. Only there are events as frequent as they are.
        stored: also the chunks that were preferred for their events.
    """

    pretrained: set[str]
    sampled: set[str]
    stored: set[str]


def within_budget(
    recordings: Mapping[str, Recording],
    chunks: Mapping[str, Sequence[Video]],
    budget: float,
    first_ids: Mapping[str, str],
) -> Budget:
    """Choose the chunks that are stored.

    One half is a sample that no label changes. The other goes to chunks with events, to each class in turn,
    so that rare ones keep all theirs.

    Args:
        recordings: the recordings by id.
        chunks: the chunks of each recording, in order.
        budget: the seconds that may be stored.
        first_ids: the ids that known recordings had at first, so that a new name draws no other sample.
    """
    spans = {chunk.id: recordings[name].span_of(chunk) for name in chunks for chunk in chunks[name]}
    if sum(map(length, spans.values())) <= budget:
        return Budget(set(spans), set(spans), set(spans))
    labels: dict[str, set[str]] = defaultdict(set)
    for name, recording in recordings.items():
        ends_P = np.array([spans[chunk.id].end for chunk in chunks[name]])
        for row in recording.marked:
            first, last = np.searchsorted(ends_P, recording.span_of(row))
            for chunk in chunks[name][first : last + 1]:
                labels[chunk.id].add(row.label)

    def filling(ids: list[str], seconds: float) -> list[str]:
        """Return the first chunks that fit into so many seconds, and at least one."""
        fitting = np.cumsum([length(spans[chunk_id]) for chunk_id in ids]) <= seconds
        return ids[: max(1, int(fitting.sum()))]

    lots = {
        chunk.id: fingerprint(first_ids.get(name, name) + chunk.id.removeprefix(name))
        for name in chunks
        for chunk in chunks[name]
    }
    shuffled = sorted(spans, key=lots.__getitem__)
    sample = filling(shuffled, budget / 2)
    turns: Counter[str] = Counter()
    ranks = {}
    for chunk_id in shuffled:
        turns.update(labels[chunk_id])
        ranks[chunk_id] = min((turns[label] for label in labels[chunk_id]), default=math.inf)
    others = sorted(shuffled[len(sample) :], key=ranks.__getitem__)
    stored = set(filling([*sample, *others], budget))
    return Budget(set(sample), set(takewhile(stored.__contains__, shuffled)), stored)
