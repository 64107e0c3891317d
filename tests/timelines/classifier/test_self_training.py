"""Learning from the unknown time around marked excerpts."""

from dataclasses import replace

import numpy as np
import pytest

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated, Stretch
from cocon.timelines.classifier.fit import FULL, PROBE, fit
from cocon.timelines.classifier.intervals import covered, within
from cocon.timelines.classifier.self_training import (
    suits_self_training,
    with_pseudo_labels,
)
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import Event
from tests.timelines.classifier.made_up import annotated
from tests.timelines.classifier.test_fit import PROJECTIONS

#: Three classes take turns every 10 s.
ROUTINE = [(start, start + 10, "abc"[start // 10 % 3]) for start in range(0, 240, 10)]
WHOLE = annotated({"x": ROUTINE, "y": ROUTINE}, 240)
#: Excerpts of the first recording, none of which shows a whole event.
MARKED = WHOLE.part([Stretch(start, start + 4, 0) for start in (8, 23, 48, 63, 88, 103)])


def extended(data: Annotated) -> Annotated:
    return with_pseudo_labels(data, fit(data, PROJECTIONS, PROBE))


def test_the_model_learns_durations_that_no_excerpt_shows() -> None:
    (without,), (learned,) = (fit(MARKED, PROJECTIONS, effort).decoding.exclusive for effort in (PROBE, FULL))
    assert all(short < 3 and long > 1000 for short, long in without.durations[1:])
    assert all(6 < short < 10 < long < 15 for short, long in learned.durations[1:])
    assert not learned.has_background


def test_the_regressions_learn_from_more_than_the_marked_steps() -> None:
    marked_steps = np.diff(MARKED.known_K2).sum() / MARKED.step
    assert len(fit(MARKED, PROJECTIONS, FULL).heads[0].kernel.landmarks_MD) > marked_steps


def test_marked_time_keeps_its_events_even_against_the_teacher() -> None:
    contrary = replace(MARKED, events=MARKED.events[::-1])
    data = with_pseudo_labels(contrary, fit(MARKED, PROJECTIONS, PROBE))
    assert data.known_K2.tolist() == [[0, 240]]
    for true_E2, all_E2 in zip(contrary.events, data.events, strict=True):
        assert within(all_E2, MARKED.known_K2).tolist() == true_E2.tolist()


def test_only_marked_recordings_are_labelled_and_only_near_excerpts(monkeypatch: pytest.MonkeyPatch) -> None:
    assert extended(MARKED).known_K2.tolist() == [[0, 240]]
    monkeypatch.setattr(constants, "SELF_TRAINED_STEPS", 120)
    assert np.diff(extended(MARKED).known_K2).sum() == pytest.approx(24 + 120 / 5)


def test_whole_recordings_and_many_excerpts_need_none(monkeypatch: pytest.MonkeyPatch) -> None:
    assert suits_self_training(MARKED)
    assert not suits_self_training(WHOLE)
    monkeypatch.setattr(constants, "FEW_MARKED_STEPS", 100)
    assert not suits_self_training(MARKED)


@pytest.mark.parametrize("last_split", ["train", "test"])
def test_tested_time_of_the_same_recording_is_not_learned_from(last_split: str) -> None:
    rows = [Event("x", start + 3, start + 7, label, "train", "x") for start, _, label in ROUTINE[::2]]
    rows[-1] = rows[-1]._replace(split=last_split)
    components = {"x": WHOLE.tracks[0].components["rgb"]}
    features = StepFeatures({"x": np.arange(1201) / 5}, components, PROJECTIONS["rgb"])
    for training, tested in HeldOut.of(rows, {"rgb": features}).pairs():
        learned_K2 = extended(training).known_K2
        assert np.diff(learned_K2).sum() > 200
        assert not covered(learned_K2, tested.known_K2).any()


@pytest.mark.parametrize(("seconds", "expected"), [(0, False), (0.6, False), (2, True)])
def test_points_and_brief_events_are_not_blurred_by_it(seconds: float, expected: bool) -> None:
    data = annotated({"x": [(start + 9, start + 9 + seconds, "a") for start in range(0, 240, 20)]}, 240)
    assert suits_self_training(data.part(MARKED.stretches)) == expected


def test_a_remnant_at_the_edge_of_an_excerpt_does_not_raise_the_rate() -> None:
    data = annotated({"x": [(0, 120, "a"), (120, 240, "b")]}, 240)
    marked = data.part([Stretch(start, start + 4, 0) for start in (20, 116.2, 200)])
    (plain,), (capped,) = (fit(marked, PROJECTIONS, effort).decoding.exclusive for effort in (PROBE, FULL))
    assert capped.rate <= 4.5 < plain.rate
