"""Timelines from made-up features: each class adds a direction of its own to noise."""

import subprocess
from collections.abc import Sequence

import numpy as np
import pytest

from cocon.evaluation.intervals import interval_of
from cocon.evaluation.metrics import Task
from cocon.timelines.annotations import NONE
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import Curve
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.timelines.classifier.fit import Effort
from cocon.timelines.evaluation import learning_curve, probe, protocol
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.protocol import train, train_unmeasured
from cocon.timelines.evaluation.result import Evaluation
from cocon.timelines.evaluation.summary import caveat, format_evaluation, held_out_in_words, overview
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span
from tests import warm

CLASSES = ("groom", "jump", "peck", "rear")
#: in every 40 s: a long event with another one inside it, and a moment
PATTERN = [(5.03, 13.11, "groom"), (9.5, 12.0, "rear"), (20.0, 23.0, "rear"), (30.0, 30.0, "peck")]


def made_up(
    names: Sequence[str], seconds: int = 120, tested: str = "", noise: dict[str, float] | None = None
) -> tuple[list[Event], dict[str, StepFeatures]]:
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
        instants[view] = StepFeatures.compute(dict.fromkeys(names, times), features.__getitem__, list(names))
    return rows, instants


@pytest.fixture(autouse=True)
def small(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fewer instants than the recordings have, as of many hours."""
    for module, name in ((protocol, "FULL"), (protocol, "PROBE"), (probe, "PROBE")):
        monkeypatch.setattr(module, name, Effort(900, 300, 16))
    monkeypatch.setattr(learning_curve, "PROBE", Effort(300, 100, 16))


def f1_of(evaluation: Evaluation) -> dict[str, float | None]:
    return {row.label: row.f1 for row in evaluation.delivered.figures.classes}


def test_overlapping_rare_and_point_events_are_found_between_time_steps() -> None:
    rows, instants = made_up("abcd")
    evaluation, classifiers = train(rows, instants, framing="whole")
    assert (evaluation.held_out, evaluation.folds) == ("recordings", 4)
    assert f1_of(evaluation) == dict.fromkeys(CLASSES, 1.0)
    assert all((row.boundary_error or 0) < 0.25 for row in evaluation.delivered.figures.classes)
    assert evaluation.background.frame_accuracy == pytest.approx(1 - (3 * 11.08 + 0.6) / 120, abs=0.005)

    classifier = StepClassifier.from_arrays(classifiers[EVENTS].arrays())
    assert not any({0, 3} <= {*each.classes} for each in classifier.decoding.exclusive)
    assert list(classifier.decoding.peaks) == [2]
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


def test_the_labels_of_a_fold_change_nothing_in_its_timeline() -> None:
    rows, instants = made_up("ab", noise={"flow": 1.5})
    fewer = [row._replace(label=NONE) if row.recording == "a" and row.start > 40 else row for row in rows]
    first, second = (train(each, instants, "whole")[0].timelines[0] for each in (rows, fewer))
    assert first.true != second.true
    assert first.found == second.found != ()


def test_no_result_depends_on_the_threads() -> None:
    assert train(*made_up("ab"), "whole")[0] == train(*made_up("ab"), "whole", threads=3)[0]


def test_forked_workers_give_that_result_too() -> None:
    """The process of the tests may have threads, and then it is not forked."""
    code = (
        "from tests.timelines.evaluation import test_protocol as t; t.test_no_result_depends_on_the_threads()"
    )
    subprocess.run(warm.python("-c", code), check=True)


def test_one_recording_is_enough() -> None:
    evaluation, _ = train(*made_up("a", seconds=200), framing="whole")
    assert (evaluation.held_out, f1_of(evaluation)["groom"], evaluation.learning_curve) == (
        "stretches",
        1,
        (),
    )


def test_test_rows_beside_training_rows_get_a_gap_and_a_caveat() -> None:
    rows, instants = made_up("ab")
    rows = [row._replace(split="test") if row.recording == "b" and row.start >= 85 else row for row in rows]
    held_out = HeldOut.of(rows, instants)
    assert held_out.training.known_K2[-1, 1] - held_out.training.offsets["b"] == pytest.approx(82.03)
    said = caveat(train(rows, instants, framing="whole")[0])
    assert "Test rows share 1 recording with training rows" in said


def test_without_background_the_baseline_is_the_most_frequent_class() -> None:
    rows, instants = made_up("ab")
    evaluation, _ = train(
        [row._replace(label="walk") if row.label == NONE else row for row in rows], instants, "whole"
    )
    assert overview(evaluation)[-1][:2] == ["always walk", "71.8 %"]


def test_the_probe_scores_frames_and_names_their_groups() -> None:
    rows, instants = made_up("abc", noise={"flow": 0.15, "rgb": 30})
    task = Task("x", "cmc", "flow", "segmentation", "1")
    good, blind = (probe.evaluate(task, rows, {view: instants[view]}) for view in instants)
    assert (len(good.ids), good.ids[1], set(good.groups.values())) == (720, "a@0.550-1.050", set("abc"))
    assert good.classes[good.labels[20]] == "groom;rear"
    assert good.hits().mean() > 0.93
    assert blind.hits().mean() < good.chance + 0.03


def test_the_recordings_of_one_group_count_as_one_group() -> None:
    rows, instants = made_up("ab")
    of_one_mouse = [row._replace(group="mouse") for row in rows]
    scores = probe.evaluate(Task("x", "cmc", "flow", "segmentation", "1"), of_one_mouse, instants)
    assert len(set(scores.groups.values())) == 2
    assert interval_of(scores.hits(), scores.ids, scores.groups).groups == 1


def test_unknown_time_is_no_background() -> None:
    rows, instants = made_up("abc")
    evaluation, _ = train(
        [row for row in rows if row.end <= 45.03 or row.recording == "a"], instants, "whole"
    )
    assert evaluation.delivered.figures.seconds == pytest.approx(120 + 2 * 45.03, abs=0.2)
    assert f1_of(evaluation)["groom"] == 1


@pytest.mark.thorough
def test_a_model_has_all_views_and_cost_chooses_only_the_fast_ones() -> None:
    evaluation, classifiers = train(*made_up("abc", noise={"rgb": 30, "flow": 0.15, "xclip": 0.15}), "whole")
    assert evaluation.delivered.views == tuple(classifiers[EVENTS].projections) == ("rgb", "flow", "xclip")
    assert "flow" in classifiers[FAST_EVENTS].projections
    assert "xclip" not in classifiers[FAST_EVENTS].projections
    assert [point.recordings for point in evaluation.learning_curve] == [1, 2]


def test_there_is_no_fast_classifier_that_loses_much() -> None:
    assert list(train(*made_up("abc", noise={"rgb": 30, "flow": 0.15}), "whole")[1]) == [EVENTS]


def test_without_time_to_hold_out_the_classifiers_are_the_same_and_there_is_no_figure() -> None:
    rows, instants = made_up("ab")
    result, classifiers = train_unmeasured(rows, instants, "whole", None, 1, "There is none.")
    assert format_evaluation(result) == f"There is none.\nViews: {', '.join(instants)}"
    assert "figures" not in result.model_dump_json()
    expected = train(rows, instants, "whole")[1][EVENTS].arrays()
    np.testing.assert_equal(classifiers[EVENTS].arrays(), expected)


@pytest.mark.parametrize(
    ("tested", "heading", "note"),
    [
        ("", "of training excerpts of 3 recordings, cross-validated", "they come from selected excerpts"),
        ("c", "of excerpts of 1 recording, kept for the test", "from test excerpts alone"),
    ],
)
def test_figures_say_which_kind_of_excerpts_they_are_of(tested: str, heading: str, note: str) -> None:
    rows, instants = made_up("abc", tested=tested)
    evaluation, _ = train([row for row in rows if 13 < row.start % 40 < 23], instants, framing="whole")
    assert heading in held_out_in_words(evaluation)
    assert note in caveat(evaluation)
