"""The accuracy of timelines on held-out time, and the file ``events.json`` that holds it."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Literal

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.fit import Prediction
from cocon.classifiers.timelines.intervals import covered, interpolated, merged
from cocon.classifiers.timelines.matching import Matches
from cocon.errors import DatasetError
from cocon.evaluation.timelines.metrics import Figures, figures_of, frames_in
from cocon.files.checked import read_object, reading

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
    """Views, their seconds of a core per second of video, and the mean of frame mAP and F1 on folds."""

    views: tuple[str, ...]
    cost: float
    score: float


class Classifier(Record):
    """A delivered classifier, its figures on held-out time, and the seconds that it has labelled itself."""

    views: tuple[str, ...]
    cost: float
    figures: Figures
    self_labelled: float


class Evaluation(Record):
    """The whole of ``events.json``.

    ``held_out`` is ``test`` for the table's test rows, else what the folds of a cross-validation consist of.
    ``background`` has the figures of a timeline in which nothing ever happens. With ``excerpts``, only
    short parts of the recordings are annotated.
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


def read_evaluation(path: Path) -> Evaluation:
    """Read ``events.json``; raises DatasetError if it is missing or damaged."""
    hint = "delete its folder, and run `cocon run` in the project"
    with reading(path, "evaluation of events", DatasetError, missing="run `cocon run` first", damaged=hint):
        return Evaluation.model_validate(read_object(path))


def measure(data: Annotated, points: Sequence[bool], prediction: Prediction | None) -> Figures:
    """The figures of a prediction of annotated time; without one, those of "always background"."""
    frames_N, classes = frames_in(data.known_K2), len(data.classes)
    found, scores_NC = [np.zeros((0, 2))] * classes, np.zeros((len(frames_N), classes))
    if prediction:
        (times_M, p_MC), found = prediction
        scores_NC = interpolated(frames_N, times_M, p_MC)
    return figures_of(data.classes, points, data.events, found, frames_N, scores_NC)


def timelines_of(data: Annotated, prediction: Prediction) -> Iterator[Timeline]:
    """Truth and prediction by recording, in its own time."""
    stops = [*list(data.offsets.values())[1:], np.inf]
    for (recording, offset), stop in zip(data.offsets.items(), stops, strict=True):

        def own(intervals_E2: np.ndarray, offset: float = offset, stop: float = stop) -> list[list[float]]:
            first, last = np.searchsorted(intervals_E2[:, 0], [offset - 1e-6, stop - 1e-6])
            return list((intervals_E2[first:last] - offset).round(3).tolist())

        if known := own(merged(data.known_K2)):
            true, found = (
                sorted((start, end, number) for number, e_E2 in enumerate(events) for start, end in own(e_E2))
                for events in (data.events, prediction.events)
            )
            yield Timeline.model_validate(
                {"recording": recording, "known": known, "true": true, "found": found}
            )


def worst_mistakes(data: Annotated, points: Sequence[bool], prediction: Prediction) -> list[Mistake]:
    """The missed events with the lowest scores, and the false alarms with the highest."""
    wrong = []
    for number, (true_E2, found_F2) in enumerate(zip(data.events, prediction.events, strict=True)):
        true_F = Matches.of(true_E2, found_F2, points[number]).true_F
        found_E = Matches.of(found_F2, true_E2, points[number]).true_F
        for missed, events_N2 in ((True, true_E2[found_E < 0]), (False, found_F2[true_F < 0])):
            for start, end in events_N2.tolist():
                score = float(prediction.curve.mean(start - 0.1, end + 0.1)[number])
                wrong.append((score if missed else 1 - score, missed, number, start, end, score))
    halves = [sorted(each for each in wrong if each[1] == missed) for missed in (True, False)]
    mistakes = []
    for _, missed, number, start, end, score in [each for half in halves for each in half[: _MISTAKES // 2]]:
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
