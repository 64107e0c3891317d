"""The accuracy of timelines on held-out time, and the file ``events.json`` that holds it."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Literal

import numpy as np

from cocon.errors import DatasetError
from cocon.files.checked import read_object, reading
from cocon.migrations.timeline_results import upgraded_evaluation
from cocon.registry.protocols import STEP
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import covered, interpolated
from cocon.timelines.evaluation.failures import Failure
from cocon.timelines.evaluation.matching import in_annotated_time, untouched
from cocon.timelines.evaluation.metrics import (
    Figures,
    FrameSeconds,
    always,
    figures_of,
    frames_in,
    most_frequent,
)
from cocon.timelines.evaluation.prediction import Prediction, nothing

#: mistakes that are kept
_MISTAKES = 12

Interval = tuple[float, float, int]
"""Start and end in a recording, s, and the number of a class."""


class Timeline(Record):
    """Truth and prediction of a recording, in its annotated time ``known``."""

    recording: str
    known: tuple[tuple[float, float], ...]
    true: tuple[Interval, ...]
    found: tuple[Interval, ...]


class Mistake(Record):
    """A missed event, or a found one that is none; ``instead`` is the class on the other side."""

    recording: str
    start: float
    end: float
    kind: Literal["missed", "false alarm"]
    label: str
    instead: str | None
    score: float


class ViewSet(Record):
    """Views, their seconds of a core per second of video, and a probe's score on folds, from 0 to 1."""

    views: tuple[str, ...]
    cost: float
    score: float


class Delivered(Record):
    """A classifier of the model: its views, and their seconds of a core per second of video."""

    views: tuple[str, ...]
    cost: float


class Classifier(Delivered):
    """A classifier of the model, and its figures on held-out time."""

    figures: Figures


class Source(Record):
    """What one source of views adds: the video, a tracker or a sensor.

    Attributes:
        name: of the source.
        lacking: the number of recordings that lack it, in whole or in part.
        lacking_seconds: for how long they lack it.
        given: the metrics of the held-out recordings that have it beside another; None if there are none.
        without: the metrics of the same recordings when it is left out.
    """

    name: str
    lacking: int
    lacking_seconds: float
    given: Figures | None = None
    without: Figures | None = None


class Baseline(Record):
    """A timeline of the most frequent class throughout, where that is not the background."""

    label: str
    figures: Figures


class Agreement(Record):
    """The figures of the ``observers``, with the rows of the ``references`` as the truth.

    They are of the time that both have watched, in so many ``recordings``. Observers give no scores, so the
    average precisions mean nothing. ``kappa`` is Cohen's, of the frames of each class of the figures; None
    for points, and for a class that both always or never mark.
    """

    references: tuple[str, ...]
    observers: tuple[str, ...]
    recordings: int
    figures: Figures
    kappa: tuple[float | None, ...]


class CurvePoint(Record):
    """The frame accuracy and the F1@0.5 of a probe that has learned from so many recordings."""

    recordings: int
    frame_accuracy: float
    f1: float


class Evaluation(Record):
    """The whole of ``events.json``.

    ``held_out`` is ``test`` for test rows, which a run always has; else what the folds consist of.
    ``background`` has the figures of a timeline in which nothing ever happens. With ``excerpts``, only
    short parts of the recordings are annotated. ``shared_recordings`` have both training and test rows.
    ``seen_views`` are training views that the encoders have seen of held-out groups.
    With ``from_motifs``, the table is mostly the project's own timelines of motifs.
    ``time_step`` is in seconds. With ``unknown_gaps``, most events border on unknown time.
    """

    classes: tuple[str, ...]
    held_out: str
    folds: int
    excerpts: bool
    delivered: Classifier
    fast: Classifier | None
    background: Figures
    view_sets: tuple[ViewSet, ...]
    thresholds: tuple[float, ...]
    timelines: tuple[Timeline, ...]
    mistakes: tuple[Mistake, ...]
    shared_recordings: int = 0
    from_motifs: bool = False
    seen_views: tuple[str, ...] = ()
    baseline: Baseline | None = None
    learning_curve: tuple[CurvePoint, ...] = ()
    time_step: float = STEP
    unknown_gaps: bool = False
    failures: tuple[Failure, ...] = ()
    agreement: Agreement | None = None
    sources: tuple[Source, ...] = ()


class Unmeasured(Record):
    """The whole of ``events.json`` if no time could be held out; ``no_accuracy`` says why."""

    no_accuracy: str
    classes: tuple[str, ...]
    delivered: Delivered
    fast: Delivered | None
    time_step: float
    agreement: Agreement | None = None


def read_evaluation(path: Path) -> Evaluation | Unmeasured:
    """Read ``events.json``; raises DatasetError if it is missing or damaged."""
    hint = "delete its folder, and run `cocon run` in the project"
    with reading(path, "evaluation of events", DatasetError, missing="run `cocon run` first", damaged=hint):
        document = upgraded_evaluation(read_object(path))
        return (Unmeasured if "no_accuracy" in document else Evaluation).model_validate(document)


def measure(data: Annotated, prediction: Prediction, frame: FrameSeconds) -> Figures:
    """Return the metrics of a prediction.

    Args:
        data: the annotated time.
        prediction: on the clock of ``data``.
        frame: the seconds between two frames.
    """
    scores_NC = interpolated(frames_in(data.known_K2), prediction.curve.times_N, prediction.curve.p_NC)
    return figures_of(data, prediction.events, scores_NC, frame)


def baseline_of(tested: Annotated, training: Annotated, frame: FrameSeconds) -> Baseline | None:
    """Return the metrics of always predicting the most frequent class; None if that is the background.

    Args:
        tested: the time to measure on.
        training: the time that decides which class is most frequent.
        frame: the seconds between two frames.
    """
    if (number := most_frequent(training)) is None:
        return None
    found = nothing(tested)._replace(events=always(number, tested))
    return Baseline(label=tested.classes[number], figures=measure(tested, found, frame))


def timelines_of(data: Annotated, prediction: Prediction) -> Iterator[Timeline]:
    """Yield the truth and the prediction of each recording, in its own time."""
    stops = [*list(data.offsets.values())[1:], np.inf]
    shown = [in_annotated_time(found_F2, data.known_K2) for found_F2 in prediction.events]
    for (recording, offset), stop in zip(data.offsets.items(), stops, strict=True):
        known = _in_recording(data.known_K2, offset, stop)
        if known:
            true = _intervals(data.events, offset, stop)
            found = _intervals(shown, offset, stop)
            yield Timeline(recording=recording, known=known, true=true, found=found)


def _in_recording(spans_E2: np.ndarray, offset: float, stop: float) -> tuple[tuple[float, float], ...]:
    """Return the spans that begin between two times of the common clock, counted from the first."""
    first, last = np.searchsorted(spans_E2[:, 0], [offset - 1e-6, stop - 1e-6])
    return tuple((start, end) for start, end in (spans_E2[first:last] - offset).round(3).tolist())


def _intervals(events: Sequence[np.ndarray], offset: float, stop: float) -> tuple[Interval, ...]:
    """Return the events of all classes in one recording, in the order of time."""
    intervals = []
    for number, events_E2 in enumerate(events):
        intervals += [(start, end, number) for start, end in _in_recording(events_E2, offset, stop)]
    return tuple(sorted(intervals))


def worst_mistakes(data: Annotated, prediction: Prediction) -> list[Mistake]:
    """Return the missed events with the lowest scores, and the false alarms with the highest."""
    misses = []
    alarms = []
    for number, (true_E2, found_F2) in enumerate(zip(data.events, prediction.events, strict=True)):
        found_F2 = in_annotated_time(found_F2, data.known_K2)
        for missed, own_N2, others_M2 in ((True, true_E2, found_F2), (False, found_F2, true_E2)):
            for start, end in own_N2[untouched(own_N2, others_M2, data.points[number])].tolist():
                score = float(prediction.curve.mean(start, end)[number])
                if missed:
                    misses.append((score, missed, number, start, end, score))
                else:
                    alarms.append((1 - score, missed, number, start, end, score))
    worst = sorted(misses)[: _MISTAKES // 2] + sorted(alarms)[: _MISTAKES // 2]
    mistakes = []
    for _, missed, number, start, end, score in worst:
        others = prediction.events if missed else data.events
        seconds_C = [covered(events_E2, np.array([[start, end]]))[0] for events_E2 in others]
        recording = data.recording_at(start)
        mistakes.append(
            Mistake(
                recording=recording,
                start=round(start - data.offsets[recording], 3),
                end=round(end - data.offsets[recording], 3),
                kind="missed" if missed else "false alarm",
                label=data.classes[number],
                instead=data.classes[np.argmax(seconds_C)] if 2 * max(seconds_C) > end - start else None,
                score=score,
            )
        )
    return mistakes
