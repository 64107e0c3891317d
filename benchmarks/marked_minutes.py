"""The part of ``benchmarks.few_labels`` for recordings: what some minutes of annotation gain.

The project's table answers in place of a user, without mistakes. Only annotated seconds count, including
those that ``cocon suggest`` draws for its own test. Each split tests the model on a third of the groups.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest
from pathlib import Path

import numpy as np

from cocon.datasets.chunks import range_id
from cocon.datasets.manifest import TRAIN
from cocon.labelling.events.excerpts import EXCERPT_SECONDS, ExcerptChooser
from cocon.timelines.classifier.annotated import Annotated, classes_in
from cocon.timelines.classifier.fit import FULL, Effort, fit
from cocon.timelines.classifier.intervals import merged
from cocon.timelines.evaluation.prediction import predict
from cocon.timelines.evaluation.result import Figures, measure
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.marking.recordings import read_features
from cocon.timelines.recordings.events import Event, read_events
from cocon.video import Span

#: Excerpts of a round, as on the page by default.
_ROUND = 20

Answer = list[Event]
"""The events and the background of one excerpt."""


class Simulation:
    """One split of a project, and the ways to annotate its training groups.

    Args:
        events: all annotated time.
        features: the stored features by view.
        number: index of the split; three consecutive ones test every group once.
    """

    def __init__(self, events: Sequence[Event], features: Mapping[str, StepFeatures], number: int) -> None:
        groups = np.random.default_rng(number // 3).permutation(sorted({event.group for event in events}))
        if len(groups) < 3:
            raise SystemExit("the table must have events of three groups or recordings")
        tested_groups = set(groups[number % 3 :: 3])
        self.features = features
        self.seed = number
        self.tracks = recordings_in(features)
        self.training = [event for event in events if event.group not in tested_groups]
        self.tested = Annotated.of(
            [event for event in events if event.group in tested_groups],
            self.tracks,
            classes_in(events),
            folds=False,
            step=next(iter(features.values())).step,
        )
        self.truth: dict[str, list[Event]] = defaultdict(list)
        for event in self.training:
            self.truth[event.recording].append(event)

    def answer(self, recording: str, span: Span, split: str = TRAIN) -> Answer:
        """Return what the table says about an excerpt."""
        return [
            event._replace(start=max(event.start, span.start), end=min(event.end, span.end), split=split)
            for event in self.truth[recording]
            if event.start < span.end and (span.start < event.end or span.start == event.start)
        ]

    def suggested(self) -> Iterator[Answer]:
        """Yield the answers to one page of ``cocon suggest`` after another."""
        chooser = ExcerptChooser(self.features, {event.recording: event.group for event in self.training})
        marked: list[Event] = []
        shown: set[str] = set()
        while excerpts := chooser.choose(marked, _ROUND, shown):
            if all(range_id(excerpt.recording, excerpt.span) in shown for excerpt in excerpts):
                return
            for excerpt in excerpts:
                shown.add(range_id(excerpt.recording, excerpt.span))
                answer = self.answer(excerpt.recording, excerpt.span, excerpt.split)
                marked += answer
                yield answer

    def drawn(self) -> Iterator[Answer]:
        """Yield the answers to excerpts in random order."""
        excerpts = [(recording, span) for recording in self.truth for span in self._spans(recording)]
        for index in np.random.default_rng(self.seed).permutation(len(excerpts)):
            yield self.answer(*excerpts[index])

    def one_class_each(self) -> Iterator[Answer]:
        """Yield random excerpts that have their most frequent class throughout."""
        for answer in filter(None, self.drawn()):
            milliseconds: Counter[str] = Counter()
            for event in answer:
                milliseconds[event.label] += round(1000 * (event.end - event.start))
            ((label, _),) = milliseconds.most_common(1)
            yield [event._replace(label=label) for event in answer]

    def continuous(self) -> Iterator[Answer]:
        """Yield three random recordings side by side from their beginnings, and then the next three."""
        recordings = np.random.default_rng(self.seed).permutation(sorted(self.truth)).tolist()
        for first in range(0, len(recordings), 3):
            three = recordings[first : first + 3]
            for spans in zip_longest(*map(self._spans, three)):
                yield from (self.answer(name, span) for name, span in zip(three, spans, strict=True) if span)

    def _spans(self, recording: str) -> list[Span]:
        end = max(event.end for event in self.truth[recording])
        return [Span(start, start + EXCERPT_SECONDS) for start in np.arange(0, end, EXCERPT_SECONDS).tolist()]

    def f1(self, marked: Sequence[Event]) -> float:
        """Return the F1@0.5 on the tested groups of a model that learns from these rows."""
        return self.figures(marked, FULL).f1[-1]

    def figures(self, marked: Sequence[Event], effort: Effort) -> Figures:
        """Return all figures on the tested groups of a classifier that learns from these rows."""
        annotated = Annotated.of(marked, self.tracks, self.tested.classes, step=self.tested.step)
        projections = {view: stored.projection for view, stored in self.features.items()}
        classifier = fit(annotated, projections, effort) if classes_in(marked) else None
        return measure(self.tested, predict(self.tested, classifier), self.tested.step)


def at_budgets(answers: Iterable[Answer], budgets: Sequence[int]) -> Iterator[list[Event]]:
    """Yield the rows that have been marked after each of some rising numbers of seconds."""
    remaining = filter(None, answers)
    marked: list[Event] = []
    seconds = 0.0
    for budget in budgets:
        while seconds < budget - EXCERPT_SECONDS / 2 and (answer := next(remaining, None)):
            marked += answer
            seconds += np.diff(merged(np.array([(event.start, event.end) for event in answer]))).sum()
        yield sorted(marked)


def measure_recordings(
    results: Path, budgets: Sequence[int], splits: int
) -> tuple[dict[str, dict[int, float]], float]:
    """Return the mean F1@0.5 by way of annotating and annotated seconds, and that with all labels.

    Args:
        results: the results folder of a project with a complete table.
        budgets: rising numbers of seconds.
        splits: how many are averaged.
    """
    events = read_events(results / "events.csv")
    features = read_features(results)
    figures = defaultdict(list)
    with_all = []
    for number in range(splits):
        simulation = Simulation(events, features, number)
        ways = {
            "suggested excerpts": simulation.suggested(),
            "random excerpts": simulation.drawn(),
            "one class per excerpt": simulation.one_class_each(),
            "three recordings": simulation.continuous(),
        }
        for way, answers in ways.items():
            figures[way].append([simulation.f1(marked) for marked in at_budgets(answers, budgets)])
        with_all.append(simulation.f1(simulation.training))
    means = {way: np.mean(scores, 0).round(3).tolist() for way, scores in figures.items()}
    curves = {way: dict(zip(budgets, scores, strict=True)) for way, scores in means.items()}
    return curves, round(float(np.mean(with_all)), 3)
