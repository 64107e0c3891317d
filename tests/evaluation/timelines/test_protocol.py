"""Timelines from made-up features: each class adds a direction of its own to noise."""

from collections.abc import Sequence

import numpy as np
import pytest

from cocon.annotations import NONE
from cocon.classifiers.timelines import fit
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import NO_FOLD, InstantClassifier
from cocon.classifiers.timelines.decoding import Curve, Decoding, TrackScores
from cocon.classifiers.timelines.files import EVENTS, FAST_EVENTS
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.evaluation.timelines.protocol import recordings_in, train
from cocon.evaluation.timelines.result import Evaluation
from cocon.features.steps.components import Instants
from cocon.video import Span

CLASSES = ("groom", "jump", "peck", "rear")
#: in every 40 s: a long event with another one inside it, and a moment
PATTERN = [(5.03, 13.11, "groom"), (9.5, 12.0, "rear"), (20.0, 23.0, "rear"), (30.0, 30.0, "peck")]


def made_up(
    names: Sequence[str], seconds: int = 120, tested: str = "", noise: dict[str, float] | None = None
) -> tuple[list[Event], dict[str, Instants]]:
    """A recording has one jump, of 0.6 s."""
    marked = [(at + start, at + end, label) for at in range(0, seconds, 40) for start, end, label in PATTERN]
    marked.append((75.0, 75.6, "jump"))
    background = [(*span, NONE) for span in gaps((Span(a, b) for a, b, _ in marked), Span(0, seconds))]
    rows = [
        Event(n, *row, "test" if n == tested else "train", n) for n in names for row in marked + background
    ]
    times, signal_TD = np.arange(5 * seconds + 1) / 5, np.zeros((5 * seconds, 4), np.float32)
    for start, end, label in marked:
        margin = 0.2 * (start == end)
        inside_T = np.minimum(times[:-1] + 0.1, end + margin) - np.maximum(times[:-1] - 0.1, start - margin)
        signal_TD[:, CLASSES.index(label)] += 5 * inside_T.clip(0)
    signal_TD = np.repeat(signal_TD, 12, axis=1)
    random, instants = np.random.default_rng(0), {}
    for view, level in (noise or {"flow": 0.15}).items():
        features = {
            n: signal_TD + random.normal(0.0, level, signal_TD.shape).astype(np.float32) for n in names
        }
        instants[view] = Instants.compute(dict.fromkeys(names, times), features.__getitem__, list(names))
    return rows, instants


@pytest.fixture(autouse=True)
def small(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fewer instants than the recordings have, as of many hours."""
    for name, value in {
        "_INSTANTS": 900,
        "_LANDMARKS": 300,
        "_TRIAL_INSTANTS": 600,
        "_TRIAL_LANDMARKS": 150,
    }.items():
        monkeypatch.setattr(fit, name, value)


def f1_of(evaluation: Evaluation) -> dict[str, float | None]:
    return {row.label: row.f1 for row in evaluation.delivered.figures.classes}


def test_overlapping_rare_and_point_events_are_found_between_instants() -> None:
    rows, instants = made_up("abcd")
    evaluation, classifiers = train(rows, instants, framing="whole")
    assert (evaluation.held_out, evaluation.folds) == ("recordings", 4)
    assert f1_of(evaluation) == dict.fromkeys(CLASSES, 1.0)
    assert all((row.boundary_error or 0) < 0.25 for row in evaluation.delivered.figures.classes)
    assert evaluation.background.frame_accuracy == pytest.approx(1 - (3 * 11.08 + 0.6) / 120, abs=0.005)

    classifier = InstantClassifier.from_arrays(classifiers[EVENTS].arrays())
    assert (classifier.decoding.overlaps, classifier.decoding.points) == (
        ((0, 3),),
        (False, False, True, False),
    )
    scores = classifier.scores(recordings_in(instants)["a"][0])
    groom, _, peck, rear = classifier.decoding.events(Curve.of([scores], classifier.decoding.smoothing))
    assert (groom[0], rear[0]) == (pytest.approx((5.03, 13.11), abs=0.25), pytest.approx((9.5, 12), abs=0.1))
    assert peck[:, 0] == pytest.approx([30, 70, 110], abs=0.21)
    assert np.array_equal(peck[:, 0], peck[:, 1])


def test_test_rows_are_measured_and_change_no_choice() -> None:
    rows, instants = made_up("abc", tested="c")
    swapped = {"groom": "rear", "rear": "groom"}
    wrong = [
        row._replace(label=swapped.get(row.label, row.label)) if row.split == "test" else row for row in rows
    ]
    right, misled = (train(each, instants, framing="whole")[0] for each in (rows, wrong))
    assert [timeline.recording for timeline in right.timelines] == ["c"]
    assert (f1_of(right)["groom"], f1_of(misled)["groom"]) == (1, 0)
    assert misled.timelines[0].found == right.timelines[0].found
    mistake = next(each for each in misled.mistakes if each.kind == "missed")
    assert (mistake.recording, mistake.label, mistake.instead, mistake.start % 40) == (
        "c",
        "groom",
        "rear",
        20,
    )


def test_one_recording_has_folds_of_stretches_with_gaps() -> None:
    rows, instants = made_up("a", seconds=200)
    data = Annotated.of(rows, recordings_in(instants), CLASSES)
    assert [stretch[:2] for stretch in data.stretches] == [(at, at + 40) for at in range(0, 200, 40)]
    folds_N = data.sample(["flow"], 1000)[0].folds_N
    assert folds_N[180:220].tolist() == [0] * 6 + [NO_FOLD] * 29 + [1] * 5
    assert f1_of(train(rows, instants, framing="whole")[0])["groom"] == 1


def test_unknown_time_is_no_background() -> None:
    rows, instants = made_up("abc")
    evaluation, _ = train(
        [row for row in rows if row.end <= 45.03 or row.recording == "a"], instants, "whole"
    )
    assert evaluation.delivered.figures.seconds == pytest.approx(120 + 2 * 45.03, abs=0.2)
    assert f1_of(evaluation)["groom"] == 1


def test_a_model_pays_for_the_views_that_help() -> None:
    rows, instants = made_up("abc", noise={"rgb": 30, "flow": 0.15, "xclip": 0.15})
    evaluation, classifiers = train(rows, instants, framing="whole")
    assert (evaluation.delivered.views, list(classifiers)) == (("flow",), [EVENTS])
    trials = [
        fit.Trial(("rgb",), 0.04, 0.6),
        fit.Trial(("flow",), 0.17, 0.83),
        fit.Trial(("pose",), 0.45, 0.895),
    ]
    trials.append(fit.Trial(("xclip",), 0.6, 0.91))
    assert fit.choose_views(trials, events=30) == (trials[2], [trials[1]])
    assert fit.choose_views(trials, events=300) == (trials[3], [trials[1]]), "more events show the difference"
    f1 = dict(zip(trials, [0.7, 0.82, 0.9, 0.85], strict=True))
    assert fit.choose_fast(trials[3], trials[:3], f1.get) == trials[1]
    assert fit.choose_fast(trials[2], trials[:2], f1.get) == trials[1], "none is near: the best"
    assert FAST_EVENTS not in classifiers


def test_classes_that_never_overlap_exclude_each_other() -> None:
    times_T = np.arange(20) / 5
    p_TC = np.stack([np.where(times_T < 3, 0.7, 0), np.where(times_T > 0.9, 0.5, 0)], axis=1)
    curve = Curve.of([TrackScores(0, 4, times_T, p_TC)], smoothing=0)
    keys = {
        "smoothing": 0,
        "thresholds": (0.25, 0.25),
        "shortest": (0, 0),
        "pauses": (0, 0),
        "points": (False, False),
    }
    first, second = Decoding(**keys, overlaps=()).events(curve)
    assert (first[0, 0], first[0, 1], second[0, 1]) == pytest.approx((0, second[0, 0], 4))
    assert Decoding(**keys, overlaps=((0, 1),)).events(curve)[1][0] == pytest.approx((0.9, 4))


def test_self_training_labels_unknown_time_and_never_a_test_recording() -> None:
    rows, instants = made_up("abcd", tested="d")
    rows = [row for row in rows if row.recording in "ab" or (row.recording == "d" and row.end < 50)]
    evaluation, classifiers = train(rows, instants, framing="whole", self_training=True)
    assert 100 < evaluation.delivered.self_labelled < 140
    guessed = pseudo_labelled(rows, recordings_in(instants), classifiers[EVENTS], CLASSES)
    assert {row.recording for row in guessed} == {"c"}
    groomed = [row[1:3] for row in guessed if row.label == "groom" and row.end < 40]
    assert groomed == [pytest.approx((5.03, 13.11), abs=0.25)]
