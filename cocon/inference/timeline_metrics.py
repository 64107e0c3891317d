"""Scores the timelines that a finished model gives to new recordings against their annotations."""

import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.intervals import are_points, merged
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.own.untrimmed.time_step import frame_seconds
from cocon.evaluation.timelines.metrics import Figures, always, figures_of, frames_in, most_frequent
from cocon.evaluation.timelines.summary import always_in_words, class_tables, figures_table
from cocon.features.steps.tracks import Track
from cocon.inference.outputs.result import Result
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted

log = logging.getLogger(__name__)


class TimelineMetrics(NamedTuple):
    """The metrics of the model and of a baseline, and of how many recordings they are.

    The baseline always says the most frequent class of these recordings; None is the background.
    """

    model: Figures
    baseline: Figures
    most_frequent: str | None
    recordings: int

    def describe(self) -> str:
        """The tables for the terminal."""
        events = counted(sum(row.events for row in self.model.classes), "event")
        recordings = counted(self.recordings, "recording")
        overview = figures_table(
            {"this model": self.model, always_in_words(self.most_frequent): self.baseline}
        )
        tables = "\n\n".join(map(aligned, [*class_tables(self.model), overview]))
        return f"{events} in the annotated {duration(self.model.seconds)} of {recordings}\n{tables}"


def timeline_metrics(
    annotated: Mapping[Path, Sequence[Event]], results: Iterable[Result], classes: Sequence[str]
) -> TimelineMetrics:
    """Compare timelines with the annotated time, by the measures of the report.

    The events of a recording without a timeline, and those of a class that the model lacks, count as missed.

    Args:
        annotated: events and background by resolved path, from
            :func:`~cocon.datasets.own.untrimmed.listing.annotated_time`.
        results: with their segments.
        classes: of the model, in the order of its scores.
    """
    unknown = sorted({row.label for rows in annotated.values() for row in rows} - {NONE, *classes})
    if unknown:
        log.warning("the model has no class %s: counted as missed", printable(", ".join(map(repr, unknown))))
    labels, result_of = [*classes, *unknown], {str(result.path.resolve()): result for result in results}
    scored = {name: result.over_time for name, result in result_of.items() if result.over_time}
    truth = Annotated.of(
        [row._replace(recording=str(path)) for path, rows in annotated.items() for row in rows],
        {name: [Track(scores.times[:, 0], scores.span[1], {})] for name, scores in scored.items()},
        labels,
        folds=False,
    )
    frames_N, spans = frames_in(truth.known_K2), defaultdict(list)
    scores_NC = np.zeros((len(frames_N), len(labels)))
    for name in truth.offsets.keys() & scored.keys():
        offset = truth.offsets[name]
        rows = slice(*np.searchsorted(frames_N, np.add(scored[name].span, offset)))
        scores_NC[rows, : len(classes)] = scored[name].at(frames_N[rows] - offset)
        for segment in result_of[name].segments:
            spans[segment.label].append(np.add(segment[:2], offset))
    found = [merged(np.array(spans[label])) for label in labels]
    points = [are_points(t_E2 if len(t_E2) else f_F2) for t_E2, f_F2 in zip(truth.events, found, strict=True)]
    truth = replace(truth, points=tuple(points))
    frame = {str(path): frame_seconds([path]) for path in annotated}
    number = most_frequent(truth)
    return TimelineMetrics(
        figures_of(truth, found, scores_NC, frame),
        figures_of(truth, always(number, truth), np.zeros_like(scores_NC), frame),
        None if number is None else labels[number],
        len(annotated),
    )
