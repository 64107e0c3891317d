from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pytest

from cocon.inference.outputs.result import Result
from cocon.inference.timeline_metrics import scored_timelines, timeline_metrics
from cocon.timelines.prediction.scores import Scores, Segment
from cocon.timelines.recordings.events import NONE, Event

A, B = Path("/a.mp4"), Path("/b.mp4")


@dataclass(frozen=True, eq=False)
class Constant(Scores):
    def segments(self, threshold: float | None = None, min_duration: float | None = None) -> list[Segment]:
        raise AssertionError("the segments of the result count")


def rows(*events: tuple[float, float, str]) -> list[Event]:
    return [Event("", *event, "test", "") for event in events]


def timeline(path: Path, *segments: tuple[float, float, str | None]) -> Result:
    scores = Constant(("a", "b"), np.array([[0.0, 10.0]]), np.full((1, 2), 0.5))
    return Result(path.name, path, over_time=scores, segments=[Segment(*each, 1.0) for each in segments])


def test_the_figures_against_values_by_hand() -> None:
    found = timeline(A, (0, 1.5, "a"), (1.5, 2, "b"), (2, 5, "a"), (5, 7, None), (7, 10, "b"))
    metrics = timeline_metrics({A: rows((0, 4, "a"), (4, 6, NONE), (6, 10, "b"))}, [found], "ab")
    assert metrics.model.frame_accuracy == pytest.approx(0.75)
    assert metrics.model.f1 == pytest.approx((4 / 6, 4 / 6, 2 / 6)), "a true event is found once"
    assert (metrics.most_frequent, metrics.baseline.frame_accuracy) == ("a", pytest.approx(0.4))


def test_unknown_time_is_left_out_and_an_unreadable_recording_is_missed() -> None:
    annotated = {A: rows((0, 2, "a"), (2, 4, NONE)), B: rows((0, 4, "a"))}
    results = [timeline(A, (0, 2, "a"), (6, 9, "b")), Result("b", B, "damaged")]
    figures = timeline_metrics(annotated, results, "ab").model
    assert [(row.events, row.found) for row in figures.classes] == [(2, 1), (0, 0)]
    assert (figures.seconds, figures.frame_accuracy) == pytest.approx((8, 0.5))


def test_events_name_their_classes_in_any_spelling() -> None:
    annotated = {A: rows((0, 4, "A"), (4, 10, "b_"))}
    scored = scored_timelines(annotated, [timeline(A, (0, 4, "a"), (4, 10, "b"))], "ab", None)
    assert scored.model.frame_accuracy == 1


def test_a_point_event_may_be_half_a_second_off() -> None:
    annotated = {A: rows((0, 10, NONE), (2, 2, "a"), (7, 7, "a"))}
    figures = timeline_metrics(annotated, [timeline(A, (2.4, 2.4, "a"), (7.7, 7.7, "a"))], "ab").model
    assert (figures.classes[0].recall, figures.frame_accuracy) == (0.5, 1)
