"""A result told by class: recall and precision, and what a threshold on the score would change.

Only test clips count. The encoders have seen the training clips, so their folds would flatter a class.

The run names a class without test clips. A warning calls a class *seldom found* if its recall is at most 50 %
and the recall's 95 % interval ends below 75 %, as with one hit among four clips.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.datasets.label_counts import are_unequal
from cocon.evaluation.intervals import Interval, Sample, class_mean_interval
from cocon.evaluation.scores import ClassScores
from cocon.text.terminal import printable
from cocon.text.words import listed

_THRESHOLDS = (0.0, 0.3, 0.5, 0.7, 0.9)
#: The likelier of two classes always has a score of 0.5.
_THRESHOLDS_OF_TWO = (0.0, 0.6, 0.7, 0.8, 0.9)


@dataclass(frozen=True)
class Answer:
    """A test clip's label, and the classifier's likeliest class with its score."""

    label: str
    predicted: str
    score: float


@dataclass(frozen=True)
class ClassCounts:
    """How one class fares.

    Attributes:
        name: the class.
        clips: the number of its test clips, which may be 0.
        found: how many of these got its label.
        false_alarms: how many clips of other classes got its label.
    """

    name: str
    clips: int
    found: int
    false_alarms: int

    @property
    def recall(self) -> float | None:
        """The share of its clips that were found; None without any."""
        return self.found / self.clips if self.clips else None

    @property
    def precision(self) -> float | None:
        """The share of right ones among the clips that got its label; None if that says nothing."""
        predicted = self.found + self.false_alarms
        return self.found / predicted if self.clips and predicted else None


@dataclass(frozen=True)
class ThresholdCounts:
    """What becomes of the test clips if scores below a threshold mean "none of the classes".

    Attributes:
        threshold: the least score of a label.
        clips: the number of all clips.
        refused: how many of them get no label.
        right: how many get the right one.
        events: the counts of the rarest of unequal classes, or of both of two equal ones.
        mean_recall: of more than two classes, the mean share of their clips that get the right label.
    """

    threshold: float
    clips: int
    refused: int
    right: int
    events: list[ClassCounts]
    mean_recall: float | None = None


@dataclass(frozen=True)
class ClassMean:
    """The mean accuracy per class on the test clips, its 95 % interval, and what any guess reaches.

    It lacks the ``untested`` classes, which have no test clip.
    """

    value: float
    interval: Interval
    chance: float
    untested: tuple[str, ...] = ()

    @property
    def title(self) -> str:
        """The name of the figure, with the classes that it lacks."""
        lacking = f", without {printable(listed(self.untested, 3))}" if self.untested else ""
        return f"Mean accuracy per class{lacking}"

    @property
    def in_words(self) -> str:
        """The figure with its name and its interval."""
        interval = f"95 % interval {100 * self.interval.low:.1f} to {100 * self.interval.high:.1f}"
        return f"{self.title}: {100 * self.value:.1f} % on the test clips ({interval})"


@dataclass(frozen=True)
class ByClass:
    """The result of a model's classifier by class.

    Attributes:
        classes: the counts of each class, the lowest recall first.
        thresholds: the counts at a few thresholds, of which the first refuses nothing.
        mean: the mean over the classes, if classes are unequal or untested.
    """

    classes: list[ClassCounts]
    thresholds: list[ThresholdCounts]
    mean: ClassMean | None


def judge_classes(
    tests: Sequence[ClassScores],
    sizes: Mapping[str, int],
    groups: Mapping[str, str],
) -> ByClass | None:
    """Count a classifier's answers by class and by threshold, or return None if there are none.

    Args:
        tests: its scores in each split. A clip that several of them test is counted once.
        sizes: the number of labelled clips of each class.
        groups: the group of each clip.
    """
    tested = {clip: answer for scores in reversed(tests) for clip, answer in answers_by_clip(scores)}
    if not tested:
        return None
    classes = _count(tested.values(), sizes)
    classes.sort(key=lambda counts: (counts.recall or 0, counts.precision or 0, counts.name))
    tested_sizes = [counts.clips for counts in classes if counts.clips]
    untested = tuple(sorted(counts.name for counts in classes if not counts.clips))
    has_mean = untested or are_unequal(sizes.values()) or are_unequal(tested_sizes)
    class_mean = _class_mean(tests, groups, untested) if has_mean else None
    return ByClass(classes, list(_at_thresholds(tested.values(), sizes)), class_mean)


def answers_by_clip(scores: ClassScores) -> Iterator[tuple[str, Answer]]:
    """Yield the id of each test clip, with the classifier's answer."""
    for clip, probabilities_C, label in zip(scores.ids, scores.probabilities, scores.labels, strict=True):
        predicted = scores.classes[int(probabilities_C.argmax())]
        yield clip, Answer(scores.classes[label], predicted, float(probabilities_C.max()))


def _count(answers: Collection[Answer], names: Iterable[str], threshold: float = 0.0) -> list[ClassCounts]:
    """Return the counts of the named classes, in their order."""
    clips = Counter(answer.label for answer in answers)
    accepted = [answer for answer in answers if answer.score >= threshold]
    hits = Counter(answer.predicted for answer in accepted if answer.predicted == answer.label)
    false_alarms = Counter(answer.predicted for answer in accepted if answer.predicted != answer.label)
    return [ClassCounts(name, clips[name], hits[name], false_alarms[name]) for name in names]


def _at_thresholds(answers: Collection[Answer], sizes: Mapping[str, int]) -> Iterator[ThresholdCounts]:
    judged = sorted({answer.label for answer in answers} & sizes.keys())
    events = judged if len(sizes) == 2 else []
    if are_unequal(sizes.values()):
        events = sorted(judged, key=sizes.__getitem__)[:1]
    for threshold in _THRESHOLDS_OF_TWO if len(sizes) == 2 else _THRESHOLDS:
        classes = _count(answers, judged, threshold)
        recalls = [counts.found / counts.clips for counts in classes]
        hits = [answer.predicted == answer.label for answer in answers if answer.score >= threshold]
        yield ThresholdCounts(
            threshold=threshold,
            clips=len(answers),
            refused=len(answers) - len(hits),
            right=sum(hits),
            events=[counts for counts in classes if counts.name in events],
            mean_recall=float(np.mean(recalls)) if len(recalls) == len(sizes) > 2 else None,
        )


def _class_mean(
    tests: Sequence[ClassScores], groups: Mapping[str, str], untested: tuple[str, ...]
) -> ClassMean:
    """Return the mean accuracy per class, over the test clips of all splits together."""
    hits: dict[str, dict[str, list[bool]]] = {}
    for scores in tests:
        for clip, answer in answers_by_clip(scores):
            of_class = hits.setdefault(answer.label, {})
            of_class.setdefault(clip, []).append(answer.predicted == answer.label)
    # The classes take the place of splits, of which a sample gives each the same weight.
    means = {
        name: {clip: np.mean(repeated, keepdims=True) for clip, repeated in of_class.items()}
        for name, of_class in hits.items()
    }
    value = Sample.of(means, groups).mean
    return ClassMean(value, class_mean_interval(means, groups), 1 / len(hits), untested)
