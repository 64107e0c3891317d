"""Scores the timelines that a finished model gives to new recordings against their annotations."""

import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines.intervals import are_moments, merged, within
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.evaluation.timelines.metrics import Figures, always, figures_of, frames_in, most_frequent
from cocon.evaluation.timelines.summary import always_in_words, class_table, figures_table
from cocon.inference.outputs.result import Result
from cocon.text.terminal import aligned, duration, printable
from cocon.text.words import counted

log = logging.getLogger(__name__)

#: s between two recordings on a common clock, so that no event matches one of the next
_APART = 10.0


class TimelineMetrics(NamedTuple):
    """The metrics of the model and of a baseline, and of how many recordings they are.

    The baseline always says the most frequent class of these recordings; None is the background.
    """

    model: Figures
    baseline: Figures
    most_frequent: str | None
    recordings: int

    def describe(self) -> str:
        """Two tables for the terminal."""
        events = counted(sum(row.events for row in self.model.classes), "event")
        recordings = counted(self.recordings, "recording")
        overview = figures_table(
            {"this model": self.model, always_in_words(self.most_frequent): self.baseline}
        )
        return (
            f"{events} in the annotated {duration(self.model.seconds)} of {recordings}\n"
            f"{aligned(class_table(self.model))}\n\n{aligned(overview)}"
        )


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
    labels, result_of = [*classes, *unknown], {result.path.resolve(): result for result in results}
    true: dict[str, list[np.ndarray]] = defaultdict(list)
    found: dict[str | None, list[np.ndarray]] = defaultdict(list)
    frames, scores, known, offsets, offset = [], [], [], [], 0.0
    for path, rows in annotated.items():
        known_K2 = merged(np.array([(row.start, row.end) for row in rows]), 1e-3)
        own_N = frames_in(known_K2)
        scores_NC = np.zeros((len(own_N), len(labels)))
        for row in rows:
            true[row.label].append(np.array([row.start, row.end]) + offset)
        if (result := result_of.get(path)) and result.over_time:
            scores_NC[:, : len(classes)] = result.over_time.at(own_N)
            for segment in result.segments:
                found[segment.label] += [*within(np.array([segment[:2]]), known_K2) + offset]
        frames.append(own_N + offset)
        scores.append(scores_NC)
        known.append(known_K2 + offset)
        offsets.append(offset)
        offset += known_K2[-1, 1] + _APART
    true_C, found_C = (
        [merged(np.array(spans)) for spans in each]
        for each in ([true[label] for label in labels], [found[label] for label in labels])
    )
    points = [are_moments(t_E2 if len(t_E2) else f_F2) for t_E2, f_F2 in zip(true_C, found_C, strict=True)]
    frames_N, scores_NC = np.concatenate(frames), np.concatenate(scores)
    number = most_frequent(points, true_C, np.concatenate(known))
    always_C = always(number, len(labels), np.concatenate(known))
    return TimelineMetrics(
        figures_of(labels, points, true_C, found_C, frames_N, scores_NC, offsets),
        figures_of(labels, points, true_C, always_C, frames_N, np.zeros_like(scores_NC), offsets),
        None if number is None else labels[number],
        len(annotated),
    )
