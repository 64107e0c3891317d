"""Which classes of a table exclude each other."""

from collections.abc import Mapping

import numpy as np

from cocon.classifiers.timelines.intervals import covered

#: an event overlaps another class if that covers more than this share of it; less is careless annotation
_CARELESS = 0.25
#: two classes overlap if more of their events do than this share of what chance gives; fewer are mistakes
_MISTAKES = 0.15
#: the chance that any two independent classes of a table are taken to exclude each other
_BY_CHANCE = 0.02


def exclusive_sets(events: Mapping[int, np.ndarray], seconds: float) -> list[tuple[int, ...]]:
    """Divide classes into sets in which no two overlap.

    In a table with overlaps, two rare classes may just never have met. So sets are joined only while chance
    would have made them overlap.

    Args:
        events: (E, 2) by the number of the class, s.
        seconds: of the annotated time.
    """
    if not events:
        return []
    lengths = [np.diff(events_E2)[:, 0] for events_E2 in events.values()]
    met_CC = np.array(
        [
            [(covered(other_F2, own_E2) > _CARELESS * own_E).sum() for other_F2 in events.values()]
            for own_E2, own_E in zip(events.values(), lengths, strict=True)
        ]
    )
    within_CC = np.outer([len(own_E) for own_E in lengths], [own_E.sum() / seconds for own_E in lengths])
    expected_CC = (1 - _CARELESS) * (within_CC + within_CC.T)
    overlap_CC = np.maximum(met_CC, met_CC.T) > _MISTAKES * expected_CC
    if not np.triu(overlap_CC, 1).any():
        return [tuple(events)]
    sets, enough = [[number] for number in events], np.log(len(events) * (len(events) - 1) / 2 / _BY_CHANCE)
    expected_CC[overlap_CC | np.eye(len(events), dtype=bool)] = -np.inf
    while expected_CC.max() >= enough:
        first, second = np.unravel_index(expected_CC.argmax(), expected_CC.shape)
        sets[first], sets[second] = sets[first] + sets[second], []
        expected_CC[first] = expected_CC[:, first] = expected_CC[first] + expected_CC[second]
        expected_CC[second] = expected_CC[:, second] = -np.inf
    return [tuple(sorted(classes)) for classes in sets if classes]
