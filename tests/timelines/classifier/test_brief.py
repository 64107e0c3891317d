"""Events of tracks or sensors that last for only a few frames."""

from dataclasses import replace

import numpy as np
import pytest

from cocon.inference.events import StepScores
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.brief_threshold import threshold_of_equal_time
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.fit import Effort, fit
from cocon.timelines.classifier.tuning import decoding_of
from cocon.timelines.evaluation.prediction import predict
from cocon.timelines.features.components import Projection
from tests.timelines.classifier.made_up import Marked, annotated, curve, during

VIEW = "tracks.measures"
SINGLE_FRAMES = [(at, at + 0.2, "visit") for at in range(2, 38, 2)]


def tracked(marked: Marked) -> Annotated:
    """Return three recordings of tracks at 5 Hz, each with these events."""
    data = annotated(dict.fromkeys("xyz", marked), 40)
    tracks = [track._replace(components={VIEW: track.components["rgb"]}) for track in data.tracks]
    return replace(data, tracks=tracks)


def test_events_of_one_frame_are_found_with_their_boundaries() -> None:
    training, tested = tracked(SINGLE_FRAMES).in_turn[0]
    fitted = fit(training, {VIEW: Projection.keeping(np.ones(8))}, Effort(400, 50, 4))
    stored = StepClassifier.from_arrays(fitted.arrays())
    assert stored.decoding.thresholds[0] > 0.5  # The weight of a rare class raises its scores.
    assert predict(tested, stored).events[0] == pytest.approx(tested.events[0], abs=0.05)


def test_kept_scores_give_an_event_the_time_and_the_score_of_its_frame() -> None:
    decoding = decoding_of(tracked(SINGLE_FRAMES))
    times_T2 = (np.arange(20)[:, None] + [0, 1]) / 5
    p_T1 = during(4, (2, 2.2))[:, None].astype(np.float32)
    segments = StepScores(("visit",), times_T2, p_T1, decoding.model_dump_json()).segments()
    assert [segment.end for segment in segments] == pytest.approx([2, 2.2, 4])
    assert segments[1][2:] == ("visit", 1)


@pytest.mark.parametrize(
    "marked",
    [
        pytest.param([(at, at + 0.3, "visit") for at in range(2, 38, 2)], id="two frames in a step"),
        pytest.param([(at, at + 3, "rest") for at in range(2, 36, 6)], id="long"),
        pytest.param([*SINGLE_FRAMES, (5, 5, "peck")], id="points"),
    ],
)
def test_other_tables_keep_their_scores_centred_on_the_steps(marked: Marked) -> None:
    assert decoding_of(tracked(marked)).delay == 0


@pytest.mark.parametrize(("inside", "beside", "expected"), [(0.8, 0.6, 0.7), (0.4, 0.2, 0.3), (0, 0, 0.25)])
def test_the_threshold_divides_an_event_from_its_flanks(
    inside: float, beside: float, expected: float
) -> None:
    scores_N = np.array([0, beside, inside, inside, beside, 0])
    targets_N = np.array([0, 0, 1, 1, 0, 0])
    assert threshold_of_equal_time(scores_N, targets_N, np.ones(6), events=100_000) == expected
    assert threshold_of_equal_time(scores_N, targets_N, np.ones(6), events=10) == (expected + 0.5) / 2


def test_a_thinly_sampled_step_stands_for_several() -> None:
    scores_N = np.array([0.7, 0.6, 0.5, 0.4])
    targets_N = np.array([0, 1, 1, 0])
    inclusion_N = np.array([0.5, 1, 1, 0.5])
    assert threshold_of_equal_time(scores_N, targets_N, inclusion_N, events=100_000) == 0.65


def test_each_class_has_its_own_threshold_unless_one_is_given() -> None:
    decoding = decoding_of(tracked([*SINGLE_FRAMES, *((at, at + 0.2, "bite") for at in range(3, 38, 2))]))
    class_set = decoding.exclusive[0].model_copy(update={"own_thresholds": {0: 0.3, 1: 0.7}})
    decoding = decoding.model_copy(update={"exclusive": (class_set,)})
    scores = curve(0.4 * during(10, (2, 3)), 0.6 * during(10, (6, 7)))
    assert [*map(len, decoding.events(scores))] == [1, 0]
    assert [*map(len, decoding.events(scores, threshold=0.5))] == [0, 1]


def test_events_of_a_fast_camera_do_not_make_flicker_count() -> None:
    data = replace(tracked([(at, at + 0.04, "visit") for at in range(2, 38, 2)]), step=0.04)
    p_T = 0.52 * during(10, (2, 2.2)) + during(10, (6, 6.2))
    assert len(decoding_of(data).events(curve(p_T))[0]) == 1
