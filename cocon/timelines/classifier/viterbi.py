"""Viterbi decoding of a semi-Markov model: the likeliest sequence of states with explicit durations.

Axes: B blocks of time, M = B + 1 borders, R recordings, S states, K hypotheses of when a state began.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

#: For each state, this many recent beginnings are tracked. Of the earlier ones only the best is kept.
_OPEN = 64
#: This many recordings are decoded together, because one block of one is too little work for numpy.
_TOGETHER = 16

CostOfLasting = Callable[[np.ndarray, np.ndarray], np.ndarray]
"""A function that returns the cost in nats of the durations of states.

It takes the durations in seconds, and whether the recording's start or end cuts them short. All three arrays
are (..., S).
"""


class Blocks(NamedTuple):
    """A recording as B blocks of time.

    Attributes:
        borders_M: when each block begins and the last one ends, in seconds.
        evidence_BS: the log likelihood of each state in each block, in nats.
        may_begin_BS: whether a state may begin with a block.
    """

    borders_M: np.ndarray
    evidence_BS: np.ndarray
    may_begin_BS: np.ndarray


def best_paths(
    recordings: Sequence[Blocks], changes_SS: np.ndarray, cost_of_lasting: CostOfLasting
) -> list[np.ndarray]:
    """Return, for each recording, the states of its blocks, (B,), that maximise evidence minus costs.

    Args:
        recordings: the evidence.
        changes_SS: the cost in nats of going from one state to another. The diagonal is ignored.
        cost_of_lasting: the cost of a state's duration.
    """
    changes_SS = np.where(np.eye(len(changes_SS), dtype=bool), np.inf, changes_SS)
    lengths = [len(recording.evidence_BS) for recording in recordings]
    waiting = sorted(range(len(lengths)), key=lengths.__getitem__)
    paths = dict[int, np.ndarray]()
    while waiting:
        # Recordings of similar length waste little work on padding.
        batch = [number for number in waiting[:_TOGETHER] if lengths[number] <= 2 * lengths[waiting[0]]]
        batch_paths = _decode_batch([recordings[number] for number in batch], changes_SS, cost_of_lasting)
        paths.update(zip(batch, batch_paths, strict=True))
        del waiting[: len(batch)]
    return [paths[number] for number in range(len(lengths))]


def _stack_padded(arrays: Sequence[np.ndarray]) -> np.ndarray:
    """Stack arrays along axis 1, repeating their final rows up to the length of the last array."""
    rows = np.arange(len(arrays[-1]))
    return np.stack([array.take(rows, axis=0, mode="clip") for array in arrays], axis=1)


def _decode_batch(
    recordings: Sequence[Blocks], changes_SS: np.ndarray, cost_of_lasting: CostOfLasting
) -> Iterator[np.ndarray]:
    """Yield the best path of each recording. The last recording must be the longest."""
    borders_MR = _stack_padded([recording.borders_M for recording in recordings])
    evidence_BRS = _stack_padded([recording.evidence_BS for recording in recordings])
    may_begin_BRS = _stack_padded([recording.may_begin_BS for recording in recordings])
    block_count, recording_count, state_count = evidence_BRS.shape
    every_R1 = np.arange(recording_count)[:, None]
    every_S = np.arange(state_count)
    slots = min(block_count, _OPEN)
    last_R1 = np.array([[len(recording.evidence_BS) - 1] for recording in recordings])

    # The hypotheses are a ring buffer of recent beginnings, plus a last row for the best earlier one.
    # A total is the gain minus the cost of the duration so far.
    gains_KRS = totals_KRS = np.full((slots + 1, recording_count, state_count), -np.inf)
    first_blocks_KRS = np.zeros(gains_KRS.shape, np.int32)
    start_times_KRS = np.zeros_like(gains_KRS) + borders_MR[0, :, None]
    began_BRS = np.zeros(evidence_BRS.shape, np.int32)
    previous_state_BRS = np.zeros(evidence_BRS.shape, np.uint16)
    entering_RS, final_RS = np.zeros((2, recording_count, state_count))
    for block in range(block_count):
        slot = block % slots
        ends_R1 = last_R1 == block
        # Keep the hypothesis that leaves the ring buffer if it beats the best earlier one.
        better_RS = totals_KRS[slot] > totals_KRS[-1]
        for x_KRS in (gains_KRS, first_blocks_KRS, start_times_KRS):
            np.copyto(x_KRS[-1], x_KRS[slot], where=better_RS)
        gains_KRS[slot] = np.where(may_begin_BRS[block], entering_RS, -np.inf)
        first_blocks_KRS[slot] = block
        start_times_KRS[slot] = borders_MR[block, :, None]
        gains_KRS += evidence_BRS[block]
        seconds_KRS = borders_MR[block + 1, :, None] - start_times_KRS
        totals_KRS = gains_KRS - cost_of_lasting(seconds_KRS, (first_blocks_KRS == 0) | ends_R1)
        best = totals_KRS.argmax(0), every_R1, every_S
        began_BRS[block] = first_blocks_KRS[best]
        total_RS = totals_KRS[best]
        np.copyto(final_RS, total_RS, where=ends_R1)
        onward_RSS = total_RS[..., None] - changes_SS
        previous_state_BRS[block] = onward_RSS.argmax(1)
        entering_RS = onward_RSS.max(1)

    # Trace each path back from its own last block, so that the padding has no effect.
    for number, stop in enumerate(last_R1[:, 0] + 1):
        path_B = np.zeros(stop, int)
        state = final_RS[number].argmax()
        while stop:
            first = began_BRS[stop - 1, number, state]
            path_B[first:stop] = state
            stop = first
            state = previous_state_BRS[first - 1, number, state]
        yield path_B
