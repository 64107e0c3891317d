"""A result told by class: recall and precision, and what a threshold on the score would change.

A rare class has too few test clips to be judged by. Its training clips then count too, each with the answer
of a classifier that was fitted without its group.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from cocon.datasets.labels.counts import are_unequal
from cocon.evaluation.audit import Answer
from cocon.evaluation.intervals import Interval, Sample, class_mean_interval
from cocon.evaluation.scores import ClassScores
from cocon.text.terminal import printable
from cocon.text.words import listed

#: With fewer test clips, a single one moves the recall of a class by more than ten points.
FEWEST_TEST_CLIPS = 10
_ENOUGH_FOR_THRESHOLDS = 100
#: A precision depends on the mix of classes, so it needs answers for this share of the labelled clips.
_COMPLETE = 0.9
_THRESHOLDS = (0.0, 0.3, 0.5, 0.7, 0.9)
#: The likelier of two classes always has a score of 0.5.
_THRESHOLDS_OF_TWO = (0.0, 0.6, 0.7, 0.8, 0.9)


@dataclass(frozen=True)
class ClassCounts:
    """How one class fares.

    Attributes:
        name: the class.
        clips: the number of its clips that were judged; 0 if none could be held out.
        found: how many of these got its label.
        false_alarms: how many clips of other classes got its label; None if too many of them lack an answer.
        with_training: whether held-out training clips were judged beside the test clips.
    """

    name: str
    clips: int
    found: int
    false_alarms: int | None
    with_training: bool

    @property
    def recall(self) -> float | None:
        """The share of its clips that were found; None without any."""
        return self.found / self.clips if self.clips else None

    @property
    def precision(self) -> float | None:
        """The share of right ones among the clips that got its label; None if that says nothing."""
        if self.false_alarms is None:
            return None
        predicted = self.found + self.false_alarms
        return self.found / predicted if self.clips and predicted else None


@dataclass(frozen=True)
class ThresholdCounts:
    """What becomes of the held-out clips if scores below a threshold mean "none of the classes".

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
        thresholds: the counts at a few thresholds, of which the first refuses nothing. May be empty.
        mean: the mean over the classes, if there are test clips, and classes are unequal or untested.
        with_training: whether the thresholds count held-out training clips too.
    """

    classes: list[ClassCounts]
    thresholds: list[ThresholdCounts]
    mean: ClassMean | None
    with_training: bool


def judge_classes(
    tests: Sequence[ClassScores],
    held_out: Mapping[str, Answer],
    sizes: Mapping[str, int],
    groups: Mapping[str, str],
) -> ByClass | None:
    """Count a classifier's answers by class and by threshold, or return None if there are none.

    Args:
        tests: its scores in each split. A clip that several of them test is counted once.
        held_out: the answers for training clips, by id.
        sizes: the number of labelled clips of each class.
        groups: the group of each clip.
    """
    tested = {clip: answer for scores in reversed(tests) for clip, answer in answers_by_clip(scores)}
    with_training = {**held_out, **tested}
    if not with_training:
        return None
    on_test = _count(tested.values(), sizes, with_training=False)
    on_all = _count(with_training.values(), sizes, with_training=True)
    is_complete = len(with_training) >= _COMPLETE * sum(sizes.values())
    if not is_complete:
        on_all = [replace(counts, false_alarms=None) for counts in on_all]
    classes = []
    for of_test, of_all in zip(on_test, on_all, strict=True):
        needs_training = of_test.clips < min(FEWEST_TEST_CLIPS, of_all.clips)
        classes.append(of_all if needs_training else of_test)
    classes.sort(key=lambda counts: (counts.recall or 0, counts.precision or 0, counts.name))

    # Test clips are preferred, since the scores of the training clips were calibrated on these very clips.
    has_enough_tested = len(sizes) > 2 and len(tested) >= _ENOUGH_FOR_THRESHOLDS
    uses_training = is_complete and not has_enough_tested and any(counts.with_training for counts in classes)
    answers = (with_training if uses_training else tested).values()
    thresholds = list(_at_thresholds(answers, sizes, uses_training)) if answers else []
    tested_sizes = [counts.clips for counts in on_test if counts.clips]
    untested = tuple(sorted(counts.name for counts in on_test if not counts.clips))
    has_mean = tests and (untested or are_unequal(sizes.values()) or are_unequal(tested_sizes))
    class_mean = _class_mean(tests, groups, untested) if has_mean else None
    return ByClass(classes, thresholds, class_mean, uses_training)


def answer_of(probabilities_C: np.ndarray, label: int, classes: Sequence[str]) -> Answer:
    """Return the answer that the probabilities of ``classes`` give for a clip with this class index."""
    return Answer(classes[label], classes[int(probabilities_C.argmax())], float(probabilities_C.max()))


def answers_by_clip(scores: ClassScores) -> Iterator[tuple[str, Answer]]:
    """Yield the id of each test clip, with the classifier's answer."""
    for clip, probabilities_C, label in zip(scores.ids, scores.probabilities, scores.labels, strict=True):
        yield clip, answer_of(probabilities_C, label, scores.classes)


def _count(
    answers: Collection[Answer], names: Iterable[str], with_training: bool, threshold: float = 0.0
) -> list[ClassCounts]:
    """Return the counts of the named classes, in their order."""
    clips = Counter(answer.label for answer in answers)
    accepted = [answer for answer in answers if answer.score >= threshold]
    found = Counter(answer.predicted for answer in accepted if answer.predicted == answer.label)
    false_alarms = Counter(answer.predicted for answer in accepted if answer.predicted != answer.label)
    return [ClassCounts(name, clips[name], found[name], false_alarms[name], with_training) for name in names]


def _at_thresholds(
    answers: Collection[Answer], sizes: Mapping[str, int], with_training: bool
) -> Iterator[ThresholdCounts]:
    judged = sorted({answer.label for answer in answers} & sizes.keys())
    events = judged if len(sizes) == 2 else []
    if are_unequal(sizes.values()):
        events = sorted(judged, key=sizes.__getitem__)[:1]
    for threshold in _THRESHOLDS_OF_TWO if len(sizes) == 2 else _THRESHOLDS:
        classes = _count(answers, judged, with_training, threshold)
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
