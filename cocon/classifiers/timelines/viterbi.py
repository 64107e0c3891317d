"""The likeliest sequence of states with explicit durations: Viterbi decoding of a semi-Markov model."""

from collections.abc import Callable

import numpy as np

#: latest beginnings of each state that are kept apart; of the earlier ones only the best is
_OPEN = 64


def best_path(
    borders_M: np.ndarray,
    evidence_BS: np.ndarray,
    may_begin_BS: np.ndarray,
    changes_SS: np.ndarray,
    cost_of_lasting: Callable[[np.ndarray, np.ndarray], np.ndarray],
) -> np.ndarray:
    """The state of each of B blocks of time, (B,), on the path of most evidence less costs.

    Args:
        borders_M: when each block begins and the last one ends, (B + 1,), s.
        evidence_BS: for each state in each block, nats.
        may_begin_BS: whether a state may begin with a block.
        changes_SS: the cost of a change from one state to another, nats; the diagonal is not read.
        cost_of_lasting: nats (K, S), from the seconds that states last, (K, S), and whether the start or the
            end of all time cuts them short, (K, S).
    """
    blocks, states = evidence_BS.shape
    changes_SS, every_S = np.where(np.eye(states, dtype=bool), np.inf, changes_SS), np.arange(states)
    slots = min(blocks, _OPEN)
    # A row for each latest beginning, and a last one for the best of the earlier.
    gains_KS, firsts_KS = np.full((slots + 1, states), -np.inf), np.zeros((slots + 1, states), int)
    began_BS, before_BS = np.zeros((blocks, states), np.int32), np.zeros((blocks, states), np.uint16)
    entering_S, totals_KS = np.zeros(states), gains_KS
    for block in range(blocks):
        slot = block % slots
        better_S = totals_KS[slot] > totals_KS[-1]
        np.copyto(gains_KS[-1], gains_KS[slot], where=better_S)
        np.copyto(firsts_KS[-1], firsts_KS[slot], where=better_S)
        gains_KS[slot], firsts_KS[slot] = np.where(may_begin_BS[block], entering_S, -np.inf), block
        gains_KS += evidence_BS[block]
        cut_KS = (firsts_KS == 0) | (block == blocks - 1)
        totals_KS = gains_KS - cost_of_lasting(borders_M[block + 1] - borders_M[firsts_KS], cut_KS)
        best_S = totals_KS.argmax(0)
        began_BS[block] = firsts_KS[best_S, every_S]
        onward_SS = totals_KS[best_S, every_S, None] - changes_SS
        before_BS[block], entering_S = onward_SS.argmax(0), onward_SS.max(0)
    path_B, stop, state = np.zeros(blocks, int), blocks, totals_KS.max(0).argmax()
    while stop:
        first = began_BS[stop - 1, state]
        path_B[first:stop] = state
        stop, state = first, before_BS[first - 1, state]
    return path_B
