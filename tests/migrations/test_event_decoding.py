from itertools import product

import numpy as np
import pytest

from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.migrations.event_decoding import FormerDecoding, _positive_intervals
from cocon.timelines.migrations.event_transitions import Transitions


def test_the_path_is_the_best_of_all() -> None:
    random = np.random.default_rng(0)
    states, members_SC = ((), (0,), (1,), (0, 1)), np.array([[0, 0], [1, 0], [0, 1], [1, 1]])
    for _ in range(5):
        costs_SS, margins_NC = random.uniform(0, 2, (4, 4)) * (1 - np.eye(4)), random.normal(size=(6, 2))
        model = Transitions(
            states=states,
            costs=costs_SS.tolist(),
            sharpness=(1,) * 4,
            has_background=True,
            empty_seconds=2,
            flicker=0,
            going_on=0,
            motionless=(),
            unattended=(),
        )
        paths_PN = np.array(list(product(range(4), repeat=6)))
        gains_P = (members_SC[paths_PN] * margins_NC).sum((1, 2)) - costs_SS[
            paths_PN[:, :-1], paths_PN[:, 1:]
        ].sum(1)
        events = model.events(np.arange(6.0), margins_NC, margins_NC, np.zeros(6, bool))
        active_NC = [[any(a <= time <= b for a, b in own) for own in events] for time in range(6)]
        assert np.array_equal(active_NC, members_SC[paths_PN[gains_P.argmax()]])


def test_in_models_of_0_6_0_classes_that_never_overlap_exclude_each_other() -> None:
    times_T = np.arange(20) / 5
    p_TC = np.stack([np.where(times_T < 3, 0.7, 0), np.where(times_T > 0.9, 0.5, 0)], axis=1)
    scores = Curve.of([TrackScores(0, 4, times_T, p_TC)], smoothing=0)
    keys = {"smoothing": 0, "thresholds": (0.25, 0.25), "shortest": (0, 0), "pauses": (0, 0)}
    first, second = FormerDecoding(**keys, points=(False, False), overlaps=()).events(scores)
    assert (first[0, 0], first[0, 1], second[0, 1]) == pytest.approx((0, second[0, 0], 4))
    both = FormerDecoding(**keys, points=(False, False), overlaps=((0, 1),)).events(scores)
    assert both[1][0] == pytest.approx((0.9, 4))


def test_boundaries_lie_between_the_points_of_a_curve() -> None:
    assert _positive_intervals(np.arange(5.0), np.array([-1, 3, -1, 1, -1.0])).tolist() == [
        [0.25, 1.75],
        [2.5, 3.5],
    ]
