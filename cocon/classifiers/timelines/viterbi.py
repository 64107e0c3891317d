"""The likeliest sequence of states with explicit durations: Viterbi decoding of a semi-Markov model."""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

#: latest beginnings of each state that are kept apart; of the earlier ones only the best is
_OPEN = 64
#: recordings that are decoded side by side: a block of one is too little work for numpy
_TOGETHER = 16

CostOfLasting = Callable[[np.ndarray, np.ndarray], np.ndarray]
"""Nats, from the seconds that states last and whether the start or the end cuts them short; (..., S) each."""


class Blocks(NamedTuple):
    """A recording as B blocks of time.

    Attributes:
        borders_M: when each block begins and the last one ends, (B + 1,), s.
        evidence_BS: for each state in each block, nats.
        may_begin_BS: whether a state may begin with a block.
    """

    borders_M: np.ndarray
    evidence_BS: np.ndarray
    may_begin_BS: np.ndarray


def best_paths(
    recordings: Sequence[Blocks], changes_SS: np.ndarray, cost_of_lasting: CostOfLasting
) -> list[np.ndarray]:
    """The state of each block of each recording, (B,), on the path of most evidence less costs.

    ``changes_SS`` is the cost of a change from one state to another, nats; its diagonal is not read.
    """
    changes_SS = np.where(np.eye(len(changes_SS), dtype=bool), np.inf, changes_SS)
    lengths = [len(each.evidence_BS) for each in recordings]
    waiting, paths = sorted(range(len(lengths)), key=lengths.__getitem__), dict[int, np.ndarray]()
    while waiting:
        alike = [number for number in waiting[:_TOGETHER] if lengths[number] <= 2 * lengths[waiting[0]]]
        found = _side_by_side([recordings[number] for number in alike], changes_SS, cost_of_lasting)
        paths.update(zip(alike, found, strict=True))
        del waiting[: len(alike)]
    return [paths[number] for number in range(len(lengths))]


def _side_by_side(
    recordings: Sequence[Blocks], changes_SS: np.ndarray, cost_of_lasting: CostOfLasting
) -> Iterator[np.ndarray]:
    """The last of R recordings is the longest. The others are continued, which their paths never read."""
    borders_MR, evidence_BRS, may_begin_BRS = (
        np.stack([x.take(np.arange(len(own[-1])), 0, mode="clip") for x in own], 1)
        for own in zip(*recordings, strict=True)
    )
    blocks, count, states = evidence_BRS.shape
    every_R1, every_S, slots = np.arange(count)[:, None], np.arange(states), min(blocks, _OPEN)
    last_R1 = np.array([[len(each.evidence_BS) - 1] for each in recordings])
    # A row for each latest beginning, and a last one for the best of the earlier.
    gains_KRS = totals_KRS = np.full((slots + 1, count, states), -np.inf)
    firsts_KRS, starts_KRS = (
        np.zeros(gains_KRS.shape, np.int32),
        np.zeros_like(gains_KRS) + borders_MR[0, :, None],
    )
    began_BRS, before_BRS = np.zeros(evidence_BRS.shape, np.int32), np.zeros(evidence_BRS.shape, np.uint16)
    entering_RS, final_RS = np.zeros((2, count, states))
    for block in range(blocks):
        slot, ends_R1 = block % slots, last_R1 == block
        better_RS = totals_KRS[slot] > totals_KRS[-1]
        for x_KRS in (gains_KRS, firsts_KRS, starts_KRS):
            np.copyto(x_KRS[-1], x_KRS[slot], where=better_RS)
        gains_KRS[slot] = np.where(may_begin_BRS[block], entering_RS, -np.inf)
        firsts_KRS[slot], starts_KRS[slot] = block, borders_MR[block, :, None]
        gains_KRS += evidence_BRS[block]
        seconds_KRS = borders_MR[block + 1, :, None] - starts_KRS
        totals_KRS = gains_KRS - cost_of_lasting(seconds_KRS, (firsts_KRS == 0) | ends_R1)
        best = totals_KRS.argmax(0), every_R1, every_S
        began_BRS[block], total_RS = firsts_KRS[best], totals_KRS[best]
        np.copyto(final_RS, total_RS, where=ends_R1)
        onward_RSS = total_RS[..., None] - changes_SS
        before_BRS[block], entering_RS = onward_RSS.argmax(1), onward_RSS.max(1)
    for number, stop in enumerate(last_R1[:, 0] + 1):
        path_B, state = np.zeros(stop, int), final_RS[number].argmax()
        while stop:
            first = began_BRS[stop - 1, number, state]
            path_B[first:stop] = state
            stop, state = first, before_BRS[first - 1, number, state]
        yield path_B
