"""Tests the classifier of several labels on a split, and collects the splits into one result.

The folds of a cross-validation are scored together.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from statistics import fmean
from typing import Self

import numpy as np

from cocon.classifiers.clips.multi_label import fit_multi_label
from cocon.datasets.label_sets import cell_of, indicators, labels_in
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.evaluation.intervals import too_few_groups
from cocon.evaluation.metrics import Task
from cocon.evaluation.multi_label_metrics import Figure, MultiLabelMetrics
from cocon.features.clips.table import Features, in_all
from cocon.files import atomic_path, write_csv, write_json
from cocon.files.checked import as_type, read_npz, read_object, reading
from cocon.registry.pretrainings import RANDOM


@dataclass(frozen=True)
class LabelScores:
    """The scores of the N test videos of a split, for C labels.

    Attributes:
        task: which encoders and which split they are of.
        weights: the share of each view.
        thresholds: that of each label, in the order of the columns.
        ids: the videos.
        scores_NC: their probabilities.
    """

    task: Task
    weights: dict[str, float]
    thresholds: dict[str, float]
    ids: list[str]
    scores_NC: np.ndarray

    @classmethod
    def of_split(cls, task: Task, features: Mapping[str, Features], videos: Sequence[Video]) -> Self:
        """Fit on the training videos of a manifest, and score its test videos.

        Raises:
            DatasetError: the split lacks either.
        """
        split = labelled_split(videos, task.split)
        classes = labels_in(*split.classes)
        classifier = fit_multi_label(
            features, [video for video in videos if video.id in split.train], classes
        )
        ids = in_all(features, list(split.test))
        if not ids:
            raise DatasetError(f"split {split.name}: no test video can be read", "see `cocon shards info`")
        scores_NC = classifier.probabilities_of(features, ids)
        thresholds = dict(zip(classes, classifier.thresholds_C.tolist(), strict=True))
        return cls(task, classifier.weights, thresholds, ids, scores_NC)

    def save(self, path: Path) -> None:
        """Write a ``.json`` file, and the scores beside it as ``.npz``."""
        classes = list(self.thresholds)
        with atomic_path(path.with_suffix(".npz")) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, ids=self.ids, classes=classes, scores=self.scores_NC)
        write_json(path, {"task": asdict(self.task), "weights": self.weights, "thresholds": self.thresholds})

    @classmethod
    def load(cls, path: Path) -> Self:
        """Read what :meth:`save` has written. Raises DatasetError if a file is missing or damaged."""
        hint = "delete it and run the evaluation again"
        with reading(path, "file of scores of several labels", DatasetError, missing=hint, damaged=hint):
            document = read_object(path)
            arrays = read_npz(path.with_suffix(".npz"))
            thresholds = {name: document["thresholds"][name] for name in arrays["classes"].tolist()}
            task = as_type(Task, document["task"])
            return cls(task, document["weights"], thresholds, arrays["ids"].tolist(), arrays["scores"])

    def without(self, left_out: Collection[str]) -> Self:
        """Return the scores of all videos but some."""
        rows = [row for row, clip in enumerate(self.ids) if clip not in left_out]
        return replace(self, ids=[self.ids[row] for row in rows], scores_NC=self.scores_NC[rows])

    def by_video(self) -> dict[str, dict[str, float]]:
        """Return the score of each label, by video."""
        rows = (dict(zip(self.thresholds, row, strict=True)) for row in self.scores_NC.tolist())
        return dict(zip(self.ids, rows, strict=True))

    def given(self, scores: Mapping[str, float]) -> str:
        """Return the labels that a video with these scores gets, as the cell of a manifest."""
        return cell_of(name for name, score in scores.items() if score >= self.thresholds[name])


@dataclass(frozen=True)
class MultiLabelResult:
    """The result of a data set, on the test videos of all its splits together.

    Attributes:
        metrics: those of the model's encoders.
        weights: the share of each view in the first split.
        untrained_map: the mAP with untrained encoders in their place, if it was measured.
        thresholds: that of each label in the tests, averaged over the splits; empty if they are unknown.
    """

    metrics: MultiLabelMetrics
    weights: dict[str, float]
    untrained_map: Figure | None = None
    thresholds: dict[str, float] = field(default_factory=dict)

    @classmethod
    def of(cls, tests: Sequence[LabelScores], videos: Sequence[Video]) -> Self:
        """Score the tests of a pretraining, and any of untrained encoders, by the labels of a manifest."""
        main = _of_model(tests)
        untrained = [test for test in tests if test.task.pretraining != main[0].task.pretraining]
        untrained_map = _metrics(untrained, videos).map if untrained else None
        metrics = _metrics(main, videos)
        thresholds = {}
        for name in metrics.classes:
            thresholds[name] = fmean(test.thresholds[name] for test in main if name in test.thresholds)
        return cls(metrics, main[0].weights, untrained_map, thresholds)

    def lines(self) -> list[str]:
        """Return the main figures, a line for each."""
        baseline = [f"mAP without pretraining: {self.untrained_map}"] if self.untrained_map else []
        return [*self.metrics.lines(), *baseline]

    def warnings(self) -> list[str]:
        """Return the sentences that belong beside the figures."""
        metrics = self.metrics
        warnings = [too_few_groups(metrics.groups, "test clips")]
        if metrics.map.low <= metrics.chance:
            warnings.append("The mAP is not clearly better than chance.")
        warnings.append(metrics.note_on_untested)
        return list(filter(None, warnings))


def write_label_predictions(path: Path, tests: Sequence[LabelScores], videos: Sequence[Video]) -> None:
    """Write a CSV file with the true and the given labels of each test clip, and the score of every label."""
    by_id = {video.id: video for video in videos}
    rows = []
    for test in _of_model(tests):
        for clip, scores in test.by_video().items():
            row = {
                "split": test.task.split,
                "id": clip,
                "path": by_id[clip].path,
                "true_label": by_id[clip].label,
                "label": test.given(scores),
                "correct": int(test.given(scores) == by_id[clip].label),
            }
            rows.append(row | {f"score of {name}": f"{score:.4f}" for name, score in scores.items()})
    write_csv(path, rows, list(dict.fromkeys(column for row in rows for column in row)))


def _of_model(tests: Sequence[LabelScores]) -> list[LabelScores]:
    return [test for test in tests if test.task.pretraining != RANDOM] or list(tests)


def _metrics(tests: Sequence[LabelScores], videos: Sequence[Video]) -> MultiLabelMetrics:
    by_id = {video.id: video for video in videos}
    classes = sorted({name for test in tests for name in test.thresholds})
    tested = []
    given = []
    rows = []
    for test in tests:
        for clip, scores in test.by_video().items():
            tested.append(by_id[clip])
            given.append(test.given(scores))
            rows.append([scores.get(name, 0.0) for name in classes])
    true_NC = indicators([video.label for video in tested], classes)
    groups = [video.group or video.id for video in tested]
    return MultiLabelMetrics.of(classes, true_NC, np.array(rows), indicators(given, classes), groups)
