"""Checks the figures and the advice on a classifier of clips against the truth, in simulated projects.

    python -m benchmarks.figures [--draws 40] [--seed 0] [--cases NAME ...]

Each draw fits the default classifier on made-up features, audits its labels, and tests it. Many clips of new
groups give the truth. The largest case gets an eighth of the draws. All figures are in per cent or points,
and "-" stands for a figure that the product leaves out. The last line is one JSON object.

top-1, mean:   how often the 95 % intervals of top-1 and of the mean per class hold the truth.
score:         a label's mean score less its share of right answers, over all draws, for the worst label.
labels off:    the share of labels for which that exceeds 10 points.
one model:     the size of that gap in a single draw, in the mean over its answers.
recall:        the mean error of the recall in the rows of the rarest classes.
precision:     the same for their precision.
threshold:     the mean error of the recalls that the table of thresholds gives for 0.7.
seldom:        how often a class with a true recall above 85 % is called seldom found.
advised:       how often the report says whether more labels would help.
ill advised:   how often twice the labels then gain less than 1 point after a yes, or over 3 after a no.
"""

import argparse
import json
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property

import numpy as np

from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.labelled_split import Split
from cocon.evaluation.audit import Audit
from cocon.evaluation.by_class import ByClass, judge_classes
from cocon.evaluation.class_tables import is_seldom_found
from cocon.evaluation.intervals import interval_of
from cocon.evaluation.label_quality import check_labels
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features
from cocon.text.terminal import aligned
from tests.simulated_clips import CASES, VIEW, Case, Clips, World

COLUMNS = (
    *("top-1", "mean", "score", "labels off", "one model", "recall", "precision", "threshold"),
    *("seldom", "advised", "ill advised"),
)
_SETTINGS = EnsembleSettings(ensemble_views="weighted", self_training=True)
_TASK = Task("simulated", "random", "ensemble", "linear", "1")
_THRESHOLD = 0.7
_TEST_SETS = 20
_MANY_CLIPS = 5000

#: A column, a value, and the weight of that value in the column's mean.
Finding = tuple[str, float, float]


class Project:
    """A classifier that is fitted on some clips, labelled as the case says, and its true figures.

    Attributes:
        confusion_CC: the share of each class's new clips that gets each label.
        accepted_C: the recall of each class at the threshold.
        excess_C: the sum of each label's scores less its right answers, per new clip of a class.
    """

    def __init__(self, world: World, clips: Clips) -> None:
        self._world = world
        self._clips = clips
        sizes = (np.bincount(clips.labels_N) - world.case.unlabelled).tolist()
        classes = len(sizes)
        ids = [f"train{row}" for row in range(len(clips.x_ND))]
        labels = some_of_each(dict(zip(ids, clips.labels_N.tolist(), strict=True)), sizes, seed=0)
        self._split = Split("1", tuple(map(str, range(classes))), labels, {})
        self._unlabelled = [clip for clip in ids if clip not in labels]
        self._groups = dict(zip(ids, map(str, clips.groups_N), strict=True))
        self._features = {VIEW: Features.of_vectors(ids, clips.x_ND, VIEW, "random")}
        training = TrainingSet(self._features, labels, self._groups, self._unlabelled, _SETTINGS)
        self._classifier = training.classifier(classes)

        per_class = max(4000 // classes, 200)
        new = world.clips([per_class] * classes, independent=True)
        p_NC = self._classifier.probabilities({VIEW: new.x_ND})
        predicted_N = p_NC.argmax(1)
        hits_N = predicted_N == new.labels_N
        self.confusion_CC = np.zeros((classes, classes))
        np.add.at(self.confusion_CC, (new.labels_N, predicted_N), 1)
        self.confusion_CC /= per_class
        self.accepted_C = np.bincount(new.labels_N, hits_N & (p_NC.max(1) >= _THRESHOLD)) / per_class
        self.excess_C = np.bincount(predicted_N, p_NC.max(1) - hits_N, classes) / per_class

    @cached_property
    def audit(self) -> Audit:
        """The audit of the labels."""
        return check_labels(self._split, self._groups, self._features, _SETTINGS, self._unlabelled)

    def check_advice(self) -> Iterator[Finding]:
        """Compare the advice on more labels with what twice as many give."""
        would_help = self.audit.more_labels_help
        yield "advised", would_help is not None, 1
        if would_help is not None:
            more = self._world.clips(self._world.case.train)
            larger = Project(self._world, self._clips.joined(more))
            gain = (larger.confusion_CC - self.confusion_CC).diagonal().mean()
            yield "ill advised", gain < 0.01 if would_help else gain > 0.03, 1

    def check_test_set(self) -> Iterator[Finding]:
        """Draw test clips, and compare all that is printed about them with the truth."""
        case = self._world.case
        names = self._split.classes
        clips = self._world.clips(case.test)
        ids = [f"test{row}" for row in range(len(clips.x_ND))]
        groups = dict(zip(ids, map(str, clips.groups_N), strict=True))
        p_NC = self._classifier.probabilities({VIEW: clips.x_ND})
        scores = ClassScores(_TASK, ids, names, clips.labels_N, p_NC, len(ids), 1 / len(names))
        sizes = dict(zip(names, np.add(case.train, case.test).tolist(), strict=True))
        result = judge_classes([scores], sizes, groups)
        assert result
        recall_C = self.confusion_CC.diagonal()
        interval = interval_of(scores.hits(), ids, groups)
        yield "top-1", interval.low <= float(np.average(recall_C, weights=case.test)) <= interval.high, 1
        if result.mean:
            yield "mean", result.mean.interval.low <= recall_C.mean() <= result.mean.interval.high, 1
        yield from self._check_rows(result)
        (counts,) = (counts for counts in result.thresholds if counts.threshold == _THRESHOLD)
        for event in counts.events:
            yield "threshold", event.found / event.clips - self.accepted_C[int(event.name)], 1
        if counts.mean_recall is not None:
            yield "threshold", counts.mean_recall - self.accepted_C.mean(), 1

    def _check_rows(self, result: ByClass) -> Iterator[Finding]:
        case = self._world.case
        for counts in result.classes:
            label = int(counts.name)
            recall = self.confusion_CC[label, label]
            if recall > 0.85:
                yield "seldom", is_seldom_found(counts), 1
            if case.train[label] > 2 * min(case.train) or not counts.clips:
                continue
            yield "recall", counts.found / counts.clips - recall, 1
            alarms_C = np.array(case.test) * self.confusion_CC[:, label]
            if counts.precision is not None and alarms_C.any():
                alarms = counts.found + counts.false_alarms
                yield "precision", counts.precision - alarms_C[label] / alarms_C.sum(), alarms


def some_of_each(
    labels: Mapping[str, int], sizes: Sequence[int], seed: int | np.random.Generator
) -> dict[str, int]:
    """Draw up to ``sizes[c]`` clips of each class c."""
    counts = Counter[int]()
    drawn = {}
    for clip in np.random.default_rng(seed).permutation(list(labels)).tolist():
        label = labels[clip]
        counts[label] += 1
        if counts[label] <= sizes[label]:
            drawn[clip] = label
    return drawn


def measure(case: Case, seeds: Sequence[int]) -> dict[str, float]:
    """Return those of the :data:`COLUMNS` that a case has, from one project per seed."""
    findings: list[Finding] = []
    excess_C = np.zeros(len(case.train))
    answers_C = np.zeros(len(case.train))
    for seed in seeds:
        world = World(case, seed)
        project = Project(world, world.clips([size + case.unlabelled for size in case.train]))
        for _ in range(_TEST_SETS):
            findings += project.check_test_set()
        findings += project.check_advice()
        findings.append(("one model", np.abs(project.excess_C).mean(), 1))
        excess_C += project.excess_C
        answers_C += project.confusion_CC.sum(0)
    gaps = excess_C[answers_C > 0] / answers_C[answers_C > 0]
    findings.append(("score", max(gaps, key=abs), 1))
    findings += [("labels off", abs(gap) > 0.1, 1) for gap in gaps]
    sums: dict[str, float] = defaultdict(float)
    weights: dict[str, float] = defaultdict(float)
    for column, value, weight in findings:
        sums[column] += weight * float(value)
        weights[column] += weight
    return {column: round(100 * sums[column] / weights[column], 1) for column in sums}


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--draws", type=int, default=40, help="projects of each case")
    parser.add_argument("--seed", type=int, default=0, help="that of the first draw")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), help="default: all")
    args = parser.parse_args(arguments)
    results = {}
    table = [["case", *COLUMNS]]
    for name in args.cases:
        draws = args.draws if sum(CASES[name].train) < _MANY_CLIPS else max(args.draws // 8, 1)
        results[name] = measure(CASES[name], range(args.seed, args.seed + draws))
        table.append([name, *(str(results[name].get(column, "-")) for column in COLUMNS)])
    print(aligned(table))
    print(json.dumps(results))


if __name__ == "__main__":
    main()
