"""Finds out from a table of events which classes are mutually exclusive."""

from collections.abc import Mapping

import numpy as np

from cocon.timelines.classifier.intervals import covered

#: An event overlaps another class if that covers more than this fraction of it. Less is imprecise annotation.
_CARELESS = 0.25
#: Two classes overlap if their events do so more often than this fraction of chance. Fewer are mistakes.
_MISTAKES = 0.15
#: The accepted probability that any two independent classes of a table are taken to be exclusive.
_BY_CHANCE = 0.02


def exclusive_sets(events: Mapping[int, np.ndarray], seconds: float) -> list[tuple[int, ...]]:
    """Divide classes into sets in which no two overlap.

    In a table with overlaps, two rare classes may just never have met. So sets are joined only while chance
    would have made them overlap.

    Args:
        events: the starts and ends of the events, (E, 2), in seconds, by class index.
        seconds: the total annotated time.
    """
    if not events:
        return []
    durations = [np.diff(events_E2)[:, 0] for events_E2 in events.values()]
    observed_CC = np.zeros((len(events), len(events)), int)
    for row, events_E2 in enumerate(events.values()):
        for column, others_F2 in enumerate(events.values()):
            observed_CC[row, column] = (covered(others_F2, events_E2) > _CARELESS * durations[row]).sum()

    event_counts = [len(durations_E) for durations_E in durations]
    time_fractions = [durations_E.sum() / seconds for durations_E in durations]
    by_chance_CC = np.outer(event_counts, time_fractions)
    expected_CC = (1 - _CARELESS) * (by_chance_CC + by_chance_CC.T)
    overlap_CC = np.maximum(observed_CC, observed_CC.T) > _MISTAKES * expected_CC
    if not np.triu(overlap_CC, 1).any():
        return [tuple(events)]

    # Join the two sets whose lack of overlaps is most significant, for as long as it is significant.
    sets = [[number] for number in events]
    pair_count = len(events) * (len(events) - 1) / 2
    min_expected = np.log(pair_count / _BY_CHANCE)
    expected_CC[overlap_CC | np.eye(len(events), dtype=bool)] = -np.inf
    while expected_CC.max() >= min_expected:
        first, second = np.unravel_index(expected_CC.argmax(), expected_CC.shape)
        sets[first] = sets[first] + sets[second]
        sets[second] = []
        expected_CC[first] = expected_CC[:, first] = expected_CC[first] + expected_CC[second]
        expected_CC[second] = expected_CC[:, second] = -np.inf
    return [tuple(sorted(classes)) for classes in sets if classes]
