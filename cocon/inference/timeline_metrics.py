"""Scores the timelines that a finished model gives to new recordings against their annotations."""

import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.datasets.label_sets import class_named
from cocon.inference.metrics import all_seen, left_out_in_words
from cocon.inference.outputs.result import Result
from cocon.inference.saved_model.learned import Learned
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.intervals import are_points, merged
from cocon.timelines.evaluation.metrics import Figures, always, figures_of, frames_in, most_frequent
from cocon.timelines.evaluation.summary import always_in_words, class_tables, figures_table
from cocon.timelines.features.tracks import Track
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.time_step import frame_seconds

log = logging.getLogger(__name__)


class TimelineMetrics(NamedTuple):
    """The accuracy of a model's timelines, beside that of a constant baseline.

    Attributes:
        model: the metrics of the model.
        baseline: the metrics of always predicting the most frequent class.
        most_frequent: that class, or None for the background.
        recordings: the number of annotated recordings.
        learned: the annotated seconds that are left out; None if the model does not know what it has learned.
    """

    model: Figures
    baseline: Figures
    most_frequent: str | None
    recordings: int
    learned: float | None = None

    def as_dict(self) -> dict[str, Any]:
        """Return the model's figures, with ``learned``, and once more as ``others`` if that is known."""
        figures = self.model.model_dump(mode="json")
        return figures | {"learned": self.learned, "others": None if self.learned is None else figures}

    def describe(self) -> str:
        """Format the metrics as tables for the terminal."""
        events = counted(sum(row.events for row in self.model.classes), "event")
        recordings = counted(self.recordings, "recording")
        overview = figures_table(
            {"this model": self.model, always_in_words(self.most_frequent): self.baseline}
        )
        tables = "\n\n".join(map(aligned, [*class_tables(self.model), overview]))
        text = f"{events} in the annotated {duration(self.model.seconds)} of {recordings}\n{tables}"
        if self.learned == 0:
            return f"all of this time is new to the model:\n{text}"
        return f"{text}\n{left_out_in_words(duration(self.learned))}" if self.learned else text


def scored_timelines(
    annotated: Mapping[Path, Sequence[Event]],
    results: Sequence[Result],
    classes: Sequence[str],
    learned: Learned | None,
) -> TimelineMetrics:
    """Return the :func:`timeline_metrics` of the time that the model has not ``learned``.

    Raises:
        AllSeenError: there is no such time.
    """
    labels = {row.label for rows in annotated.values() for row in rows} - {NONE}
    spelled = {label: class_named(label, classes) for label in labels}
    annotated = {
        path: [row._replace(label=spelled.get(row.label) or row.label) for row in rows]
        for path, rows in annotated.items()
    }
    if unknown := _unknown_classes(annotated, classes):
        log.warning("the model has no class %s: counted as missed", printable(", ".join(map(repr, unknown))))
    if learned is None:
        return timeline_metrics(annotated, results, classes)
    new = learned.other_time(annotated)
    if not new:
        raise all_seen(duration(_seconds(annotated)))
    return timeline_metrics(new, results, classes)._replace(learned=_seconds(annotated) - _seconds(new))


def _seconds(annotated: Mapping[Path, Sequence[Event]]) -> float:
    """Return the length of all annotated time. Events may overlap."""
    spans = (merged(np.array([(row.start, row.end) for row in rows])) for rows in annotated.values())
    return float(sum(np.diff(spans_K2).sum() for spans_K2 in spans))


def _unknown_classes(annotated: Mapping[Path, Sequence[Event]], classes: Sequence[str]) -> list[str]:
    return sorted({row.label for rows in annotated.values() for row in rows} - {NONE, *classes})


def timeline_metrics(
    annotated: Mapping[Path, Sequence[Event]], results: Iterable[Result], classes: Sequence[str]
) -> TimelineMetrics:
    """Compare timelines with the annotated time, by the measures of the report.

    The events of a recording without a timeline, and those of a class that the model lacks, count as missed.

    Args:
        annotated: events and background by resolved path, from
            :func:`~cocon.timelines.recordings.listing.annotated_time`.
        results: the predictions, with their decoded segments.
        classes: the model's classes, in the order of its scores.
    """
    labels = [*classes, *_unknown_classes(annotated, classes)]
    results_by_path = {str(result.path.resolve()): result for result in results}
    scored = {name: result.over_time for name, result in results_by_path.items() if result.over_time}
    truth = Annotated.of(
        [row._replace(recording=str(path)) for path, rows in annotated.items() for row in rows],
        {name: [Track(scores.times[:, 0], scores.span[1], {})] for name, scores in scored.items()},
        labels,
        folds=False,
    )

    # Put the predicted scores and segments on the clock of the annotations.
    frames_N = frames_in(truth.known_K2)
    spans = defaultdict(list)
    scores_NC = np.zeros((len(frames_N), len(labels)))
    for name in truth.offsets.keys() & scored.keys():
        offset = truth.offsets[name]
        rows = slice(*np.searchsorted(frames_N, np.add(scored[name].span, offset)))
        scores_NC[rows, : len(classes)] = scored[name].at(frames_N[rows] - offset)
        for segment in results_by_path[name].segments:
            spans[segment.label].append(np.add(segment[:2], offset))
    predicted = [merged(np.array(spans[label])) for label in labels]

    points = []
    for true_E2, predicted_E2 in zip(truth.events, predicted, strict=True):
        points.append(are_points(true_E2 if len(true_E2) else predicted_E2))
    truth = replace(truth, points=tuple(points))
    frame_durations = {str(path): frame_seconds([path]) for path in annotated}
    baseline_class = most_frequent(truth)
    return TimelineMetrics(
        figures_of(truth, predicted, scores_NC, frame_durations),
        figures_of(truth, always(baseline_class, truth), np.zeros_like(scores_NC), frame_durations),
        None if baseline_class is None else labels[baseline_class],
        len(annotated),
    )
