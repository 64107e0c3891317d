"""Persons keep their numbers, and false detections get none."""

import numpy as np
import pytest

from cocon.inference.persons.detection import Detections
from cocon.inference.persons.tracking import Tracker

RED = 0
BLUE = 1


def detections(*persons: tuple[float, int], score: float = 0.5) -> Detections:
    """Persons of 40 x 100 px, each given by their left edge and their colour."""
    boxes_P4 = np.reshape([(x, 0.0, x + 40, 100.0) for x, _ in persons], (-1, 4))
    colours_PB = np.array([[0.96, 0.28], [0.28, 0.96]])[[colour for _, colour in persons]]
    return Detections(boxes_P4, np.full(len(persons), score), colours_PB)


def paths(frames: list[Detections], seconds: float = 0.2) -> dict[int, list[float]]:
    """The left edges of each number."""
    tracker = Tracker()
    for frame, detected in enumerate(frames):
        tracker.update(frame * seconds, detected)
    return {track.number: [box_4[0] for box_4 in track.boxes] for track in tracker.confirmed}


def test_equally_dressed_persons_who_cross_are_told_apart_by_their_motion() -> None:
    rightwards = list(range(0, 211, 30))
    frames = [detections((210 - x, RED), (x, RED)) for x in rightwards]
    assert paths(frames) == {1: rightwards, 2: rightwards[::-1]}


def test_persons_who_meet_and_turn_back_are_told_apart_by_their_colours() -> None:
    there_and_back = [30, 50, 70, 90, 70, 50]
    frames = [detections((x, RED), (200 - x, BLUE)) for x in there_and_back]
    assert paths(frames)[1] == there_and_back


@pytest.mark.parametrize(("hidden_frames", "numbers"), [(8, [1]), (12, [1, 2])])
def test_a_hidden_person_keeps_the_number_for_two_seconds(hidden_frames: int, numbers: list[int]) -> None:
    seen = [detections((0, RED))] * 2
    assert list(paths([*seen, *[detections()] * hidden_frames, *seen])) == numbers


def test_the_number_outlasts_the_pauses_of_a_slow_model() -> None:
    assert paths([detections((0, RED))] * 3, seconds=5) == {1: [0, 0, 0]}


def test_weak_detections_continue_a_person_but_make_none() -> None:
    weak = detections((0, RED), (300, BLUE), score=0.15)
    assert paths([*[detections((0, RED))] * 2, *[weak] * 3]) == {1: [0] * 5}


def test_a_single_detection_and_a_duplicate_are_no_persons() -> None:
    twice = detections((0, RED), (4, RED))
    assert list(paths([twice, twice, detections((0, RED), (300, BLUE))])) == [1]


def test_a_stream_keeps_only_recent_boxes_of_current_persons() -> None:
    tracker = Tracker()
    for second in range(100):
        tracker.update(second, detections((1000 * (second // 10), RED)))
        tracker.forget_before(second - 2)
    assert [(track.number, track.times) for track in tracker.confirmed] == [(10, [96, 97, 98, 99])]
