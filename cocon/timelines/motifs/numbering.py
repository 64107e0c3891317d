"""Gives motifs the numbers of the former ones that they match, so that notes and names stay valid.

New recordings change the encoders, so the features of two runs cannot be compared. Their timelines can: two
motifs match as far as they cover the same time. A number is never given to another motif.

Axes: K new motifs, F former ones.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cocon.timelines.classifier.intervals import covered, merged, within
from cocon.timelines.motifs.result import Bout, Motifs

#: Two motifs match if the time that they share is at least this part of their mean time (Dice's coefficient).
_MATCHING = 0.4
#: With less, the user is told to look at the motif again.
_UNCHANGED = 0.75

_Recorded = Mapping[str, Sequence[tuple[float, float]]]


class Numbering(NamedTuple):
    """The number of each motif, the highest that was ever given, and lines on what has changed."""

    numbers: list[int]
    highest: int
    changes: tuple[str, ...] = ()


def numbered_name(number: int) -> str:
    """Return the label of a motif that nobody has named."""
    return f"motif_{number:02d}"


def number_motifs(found: Sequence[Sequence[Bout]], recorded: _Recorded, former: Motifs | None) -> Numbering:
    """Number some motifs, so that as much time as possible keeps its number.

    Args:
        found: the bouts of each motif. Those that match none are numbered in this order.
        recorded: the stored parts of each recording, s.
        former: the result of the last run, if there was one.
    """
    from scipy.optimize import linear_sum_assignment

    if former is None:
        return Numbering(list(range(1, len(found) + 1)), len(found))
    former_numbers = list(former.bouts_by_number)
    shared_KF, overlaps_KF = _overlaps(found, recorded, former)
    is_match_KF = overlaps_KF >= _MATCHING
    pairs = zip(*linear_sum_assignment(is_match_KF * (1 + shared_KF), maximize=True), strict=True)
    partners = {new: old for new, old in pairs if is_match_KF[new, old]}

    highest = former.highest_number
    numbers = []
    kept = {}
    for new in range(len(found)):
        if new in partners:
            numbers.append(former_numbers[partners[new]])
            kept[numbers[-1]] = overlaps_KF[new, partners[new]]
        else:
            highest += 1
            numbers.append(highest)
    return Numbering(numbers, highest, _changes(former_numbers, numbers, kept))


def _overlaps(
    found: Sequence[Sequence[Bout]], recorded: _Recorded, former: Motifs
) -> tuple[np.ndarray, np.ndarray]:
    """Return the shared seconds and Dice's coefficient, (K, F) each, in the time that both runs have."""
    common = sorted(recorded.keys() & former.recorded.keys())
    longest = max(spans[-1][1] for spans in (*recorded.values(), *former.recorded.values()))
    offsets = {recording: place * (longest + 1) for place, recording in enumerate(common)}

    def stored(parts: _Recorded) -> np.ndarray:
        return merged(np.array([np.add(span, offsets[name]) for name in common for span in parts[name]]))

    both_S2 = within(stored(recorded), stored(former.recorded))

    def times(bouts: Sequence[Bout]) -> np.ndarray:
        spans = [np.add((start, end), offsets[name]) for name, start, end, _ in bouts if name in offsets]
        return within(merged(np.array(spans)), both_S2)

    former_bouts = list(former.bouts_by_number.values())
    new_times = list(map(times, found))
    old_times = list(map(times, former_bouts))
    shared_KF = np.array([[covered(new, old).sum() for old in old_times] for new in new_times])
    totals_KF = np.array(
        [[np.diff(new).sum() + np.diff(old).sum() for old in old_times] for new in new_times]
    )
    # A cluster that the classifier never predicts would otherwise get a new number in every run.
    are_empty_KF = np.array([[not (new or old) for old in former_bouts] for new in found])
    return shared_KF, np.where(are_empty_KF, 1, 2 * shared_KF / totals_KF.clip(1e-6))


def _changes(former: Collection[int], numbers: Collection[int], kept: Mapping[int, float]) -> tuple[str, ...]:
    """Return lines on the motifs that have changed, are new or are gone, given the overlaps of the kept."""
    kinds = {
        "Changed, with the time in common": [
            f"{numbered_name(number)} ({100 * overlap:.0f} %)"
            for number, overlap in sorted(kept.items())
            if overlap < _UNCHANGED
        ],
        "New": [numbered_name(number) for number in numbers if number not in kept],
        "No longer found": [numbered_name(number) for number in former if number not in kept],
    }
    lines = [f"{kind}: {', '.join(names)}." for kind, names in kinds.items() if names]
    return (
        f"{len(kept)} of the {len(former)} former motifs are found again, and keep their numbers.",
        *lines,
    )
