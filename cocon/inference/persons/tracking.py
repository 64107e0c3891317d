"""Links the detections of successive frames to persons, by their motion and their colours.

Confident detections are matched first, and weak ones only continue a track, as in ByteTrack (Zhang et al.
2022, arXiv 2110.06864). Axes: P detections, K tracks, B bins of a colour histogram.
"""

from bisect import bisect_left
from collections.abc import Sequence

import numpy as np

from cocon.inference.persons.detection import CONFIDENT, Detections
from cocon.inference.persons.person import Person
from cocon.video import Span
from cocon.video.tracks import greedy_matches, overlaps

#: A detection needs this score to continue a track. Only a confident one starts a track.
_WEAK = 0.1
#: A track counts as a person after so many confident detections.
_CONFIRMATIONS = 2
#: A person who is hidden for more seconds gets a new number.
PATIENCE = 2.0
#: A box whose intersection over union with a better one is higher shows the same person again.
_DUPLICATE_IOU = 0.6
#: How far a person may be from where they are expected, in their own sizes: at once, and more per second.
_REACH = 0.5
_REACH_PER_SECOND = 0.5
#: The lowest product of nearness and similarity of colours that continues a track.
_MIN_AFFINITY = 0.1
#: The weights of the latest detection in the moving averages.
_VELOCITY_UPDATE = 0.5
_COLOUR_UPDATE = 0.2


class Track:
    """The detections of what may be one person.

    Attributes:
        times: when it was detected, s.
        boxes: x1, y1, x2, y2 at each of these times, px.
        confirmations: how many of the detections were confident.
        number: the person's number, or 0 until the track is confirmed.
    """

    def __init__(self, time: float, box_4: np.ndarray, colours_B: np.ndarray) -> None:
        self.times = [time]
        self.boxes = [box_4]
        self.confirmations = 1
        self.number = 0
        self._colours_B = colours_B
        self._velocity_2 = np.zeros(2)

    def affinities(self, time: float, detections: Detections) -> np.ndarray:
        """Return how well each detection would continue this track, (P,), from 0 to 1."""
        seconds = time - self.times[-1]
        expected_4 = self.boxes[-1] + np.tile(self._velocity_2 * seconds, 2)
        size = max(*(expected_4[2:] - expected_4[:2]), 1.0)
        distances_P = np.linalg.norm(detections.boxes_P4 - expected_4, axis=1) / size
        nearness_P = np.exp(-np.square(distances_P / (_REACH + _REACH_PER_SECOND * seconds)))
        similarity_P = detections.colours_PB @ self._colours_B
        return np.asarray(nearness_P * similarity_P**2)

    def add(self, time: float, box_4: np.ndarray, score: float, colours_B: np.ndarray) -> None:
        """Continue the track with a later detection."""
        shift_2 = (box_4 - self.boxes[-1]).reshape(2, 2).mean(0)
        velocity_2 = shift_2 / (time - self.times[-1])
        self._velocity_2 += _VELOCITY_UPDATE * (velocity_2 - self._velocity_2)
        mixed_B = self._colours_B + _COLOUR_UPDATE * (colours_B - self._colours_B)
        self._colours_B = mixed_B / np.linalg.norm(mixed_B)
        self.confirmations += score >= CONFIDENT
        self.times.append(time)
        self.boxes.append(box_4)

    def person(self, span: Span) -> Person:
        """Return the person of a confirmed track, who is in view during ``span``."""
        return Person(self.number, span, np.array(self.times), np.array(self.boxes))


class Tracker:
    """Follows the persons of one video or stream.

    Attributes:
        confirmed: the tracks that count as persons, in the order of their numbers.
    """

    def __init__(self) -> None:
        self.confirmed: list[Track] = []
        self._active: list[Track] = []
        self._person_count = 0
        self._time = -np.inf

    def update(self, time: float, detections: Detections) -> None:
        """Add the detections of the next frame, which is shown at ``time`` seconds."""
        if time <= self._time:  # damaged files repeat timestamps
            return
        # Who was in the previous frame stays, however long ago that was: a slow model skips seconds.
        oldest = min(time - PATIENCE, self._time)
        self._active = [track for track in self._active if track.times[-1] >= oldest]
        self._time = time

        candidates = _without_duplicates(detections)
        confident = [index for index in candidates if detections.scores_P[index] >= CONFIDENT]
        weak = [index for index in candidates if index not in confident]
        unmatched = self._continue_tracks(detections, confident)
        self._continue_tracks(detections, weak)
        for index in sorted(unmatched, key=lambda index: detections.boxes_P4[index, 0]):
            self._active.append(Track(time, detections.boxes_P4[index], detections.colours_PB[index]))
        self.confirm(_CONFIRMATIONS)

    def confirm(self, min_confirmations: int) -> None:
        """Give a number to each current track that has so many confident detections."""
        for track in self._active:
            if not track.number and track.confirmations >= min_confirmations:
                self._person_count += 1
                track.number = self._person_count
                self.confirmed.append(track)

    def end_tracks(self) -> None:
        """Give everybody a new number from now on, since anybody may have come during a gap in the video."""
        self._active = []

    def forget_before(self, time: float) -> None:
        """Drop ended tracks, and earlier boxes except the last. This bounds the memory of a stream."""
        self.confirmed = [track for track in self.confirmed if track in self._active]
        for track in self._active:
            outdated = max(bisect_left(track.times, time) - 1, 0)
            del track.times[:outdated]
            del track.boxes[:outdated]

    def _continue_tracks(self, detections: Detections, indices: Sequence[int]) -> list[int]:
        """Match some detections to the tracks that have none of this frame, and return those left over."""
        waiting = [track for track in self._active if track.times[-1] < self._time]
        affinities_KP = np.array([track.affinities(self._time, detections)[indices] for track in waiting])
        unmatched = list(indices)
        for row, column in greedy_matches(affinities_KP, _MIN_AFFINITY).items():
            index = indices[column]
            score = float(detections.scores_P[index])
            waiting[row].add(self._time, detections.boxes_P4[index], score, detections.colours_PB[index])
            unmatched.remove(index)
        return unmatched


def _without_duplicates(detections: Detections) -> list[int]:
    """Return the indices of the detections that are at least weak, after non-maximum suppression."""
    overlap_PP = overlaps(detections.boxes_P4, detections.boxes_P4)
    kept: list[int] = []
    for index in np.argsort(-detections.scores_P).tolist():
        is_duplicate = (overlap_PP[index, kept] > _DUPLICATE_IOU).any()
        if detections.scores_P[index] >= _WEAK and not is_duplicate:
            kept.append(index)
    return kept
