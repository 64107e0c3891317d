"""Tracks persons from frame to frame by their boxes."""

import numpy as np

#: Boxes of the same person in two frames overlap by at least this ratio of intersection to union.
_MIN_IOU = 0.2
#: Frames without detection after which a person is dropped.
_PATIENCE = 15


class Tracks:
    """Gives each person of a video a number, and the same number in later frames.

    A person who is hidden for a moment keeps the number.
    """

    def __init__(self) -> None:
        self._numbers = np.zeros(0, int)
        self._boxes_P4 = np.zeros((0, 4))
        self._frames_unseen = np.zeros(0, int)
        self._next_number = 0

    def follow(self, boxes_P4: np.ndarray) -> np.ndarray:
        """Return the numbers of the persons in the next frame, int (P,), from their boxes x1, y1, x2, y2."""
        numbers_P = np.full(len(boxes_P4), -1)
        self._frames_unseen += 1
        for person, track in pairs(boxes_P4, self._boxes_P4, _MIN_IOU).items():
            numbers_P[person] = self._numbers[track]
            self._boxes_P4[track] = boxes_P4[person]
            self._frames_unseen[track] = 0
        new_P = np.flatnonzero(numbers_P < 0)
        numbers_P[new_P] = self._next_number + np.arange(len(new_P))
        self._next_number += len(new_P)
        kept = self._frames_unseen <= _PATIENCE
        self._numbers = np.concatenate([self._numbers[kept], numbers_P[new_P]])
        self._boxes_P4 = np.concatenate([self._boxes_P4[kept], boxes_P4[new_P]])
        self._frames_unseen = np.concatenate([self._frames_unseen[kept], np.zeros(len(new_P), int)])
        return numbers_P


def pairs(boxes_P4: np.ndarray, others_Q4: np.ndarray, least: float) -> dict[int, int]:
    """Match boxes greedily by overlap, and return the index of each matched box's partner.

    Args:
        boxes_P4: boxes as x1, y1, x2, y2.
        others_Q4: the boxes to match them with.
        least: the smallest intersection over union of a match.
    """
    return greedy_matches(overlaps(boxes_P4, others_Q4), least)


def greedy_matches(similarity_PQ: np.ndarray, least: float) -> dict[int, int]:
    """Match rows to columns, the most similar first, down to a similarity of ``least``."""
    remaining_PQ = similarity_PQ.copy()
    matches: dict[int, int] = {}
    while remaining_PQ.size and remaining_PQ.max() >= least:
        row, column = divmod(int(remaining_PQ.argmax()), remaining_PQ.shape[1])
        matches[row] = column
        remaining_PQ[row] = -1
        remaining_PQ[:, column] = -1
    return matches


def overlaps(boxes_P4: np.ndarray, others_Q4: np.ndarray) -> np.ndarray:
    """Return the intersection over union of each pair of boxes, (P, Q)."""
    low_PQ2 = np.maximum(boxes_P4[:, None, :2], others_Q4[None, :, :2])
    high_PQ2 = np.minimum(boxes_P4[:, None, 2:], others_Q4[None, :, 2:])
    intersection_PQ = np.prod(np.clip(high_PQ2 - low_PQ2, 0, None), axis=2)
    area_P = np.prod(boxes_P4[:, 2:] - boxes_P4[:, :2], axis=1)
    area_Q = np.prod(others_Q4[:, 2:] - others_Q4[:, :2], axis=1)
    result: np.ndarray = intersection_PQ / np.maximum(area_P[:, None] + area_Q - intersection_PQ, 1e-9)
    return result
