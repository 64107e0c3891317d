"""The result of an evaluation as one typed row: accuracy, its interval, coverage and chance."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from statistics import stdev
from typing import Annotated, Any

import numpy as np
from pydantic import Field

from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, FAST, UNTAUGHT
from cocon.evaluation.intervals import Interval
from cocon.files.checked import as_type

_RANK = re.compile(r"r[0-9]{1,9}")

OPTIONAL = (
    "mean_class",
    "left_out",
    "seen",
    "copies",
    "top1_without_copies",
    "same_scene",
    "top1_without_same_scene",
)
"""The figures that a row has only where they apply."""

TRADEOFFS = {
    ALL_VIEWS: "all views",
    DELIVERED: "the model",
    FAST: "the model with --fast",
    UNTAUGHT: "the model without distillation",
}
"""The titles of the classifiers whose accuracy is compared with their cost, by name."""

Fraction = Annotated[float, Field(ge=0, le=1)]


@dataclass(frozen=True)
class Task:
    """The evaluated task: one encoder, on one view, by one protocol, on one split of one data set."""

    dataset: str
    pretraining: str
    view: str
    protocol: str
    split: str
    seed: int = 0


@dataclass(frozen=True)
class Tradeoff:
    """A classifier's views, their cost in seconds of a core per second of video, and its test accuracy.

    ``answers`` tells for each test video whether it was right. They are stored with the scores, not in a row.
    """

    views: tuple[str, ...]
    cost: float
    top1: Fraction
    answers: Mapping[str, bool] = field(default_factory=dict, compare=False, repr=False)


@dataclass(frozen=True)
class Result:
    """One row of ``summary.json``. Accuracies are fractions in [0, 1].

    Attributes:
        task: what was evaluated.
        top1: the accuracy.
        ci95: its 95 % interval, see :mod:`cocon.evaluation.intervals`.
        coverage: the fraction of the listed test videos that could be evaluated.
        n: the number of these videos.
        chance: the share of the most frequent class.
        recall: R@k by k, for retrieval only.
        weights: the weight of each view, for an ensemble only.
        mean_class: the mean accuracy per class; None if all classes have the same size.
        left_out: the number of further test videos, which do not count because the training has seen them.
        seen: in a split that stays whole, the number of its test videos that were pretrained on.
        copies: in such a split, the number of those that are copies of training videos; None if none is.
        top1_without_copies: the accuracy on the others; None if no video is a copy, or all are.
        same_scene: like ``copies``, but also counting test videos that show the scene of a training video.
        top1_without_same_scene: the accuracy without these.
        tradeoffs: the accuracy and cost of each classifier in :data:`TRADEOFFS`, if views were chosen by
            their cost. The other figures are then those of the model's default classifier.
        groups: the number of groups that ``ci95`` rests on; None if it counts all videos as independent.
        all_splits: in a summary of several splits or seeds, the interval of the mean of this cell's rows.
    """

    task: Task
    top1: Fraction
    ci95: tuple[Fraction, Fraction]
    coverage: Fraction
    n: int
    chance: Fraction
    recall: Mapping[int, Fraction] = field(default_factory=dict)
    weights: Mapping[str, float] = field(default_factory=dict)
    mean_class: Fraction | None = None
    left_out: int | None = None
    seen: int | None = None
    copies: int | None = None
    top1_without_copies: Fraction | None = None
    same_scene: int | None = None
    top1_without_same_scene: Fraction | None = None
    tradeoffs: Mapping[str, Tradeoff] = field(default_factory=dict)
    groups: int | None = None
    all_splits: Interval | None = None

    def row(self) -> dict[str, Any]:
        """Return the result as a flat mapping for JSON, in which R@k is the column ``r<k>``."""
        identity = asdict(self.task)
        seed = identity.pop("seed")
        row = {
            **identity,
            "top1": self.top1,
            "ci95": list(self.ci95),
            "coverage": self.coverage,
            "n": self.n,
            "chance": self.chance,
            "seed": seed,
        }
        if self.weights:
            row["weights"] = dict(self.weights)
        row |= {f"r{k}": value for k, value in sorted(self.recall.items())}
        row |= {key: getattr(self, key) for key in OPTIONAL if getattr(self, key) is not None}
        if self.tradeoffs:
            row["tradeoffs"] = {
                name: {"views": list(tradeoff.views), "cost": tradeoff.cost, "top1": tradeoff.top1}
                for name, tradeoff in self.tradeoffs.items()
            }
        if self.groups:
            row["groups"] = self.groups
        if self.all_splits:
            row["all_splits"] = asdict(self.all_splits)
        return row

    @classmethod
    def from_row(cls, row: Mapping[str, Any]) -> Result:
        """Restore a result from the mapping that :meth:`row` returned.

        Raises:
            ValueError: The mapping is not a row of metrics.
        """
        recall = {key[1:]: row[key] for key in row if _RANK.fullmatch(key)}
        return as_type(cls, {**row, "task": row, "recall": recall})


def mean_class_accuracy(labels_N: np.ndarray, hits_N: np.ndarray) -> float | None:
    """Return the balanced accuracy, or None if all classes have the same number of videos."""
    _, class_N, counts_C = np.unique(labels_N, return_inverse=True, return_counts=True)
    return float((np.bincount(class_N, hits_N) / counts_C).mean()) if np.ptp(counts_C) else None


def deviation(figures: Sequence[float]) -> float | None:
    """Return the sample standard deviation, or None for a single figure."""
    return stdev(figures) if len(figures) > 1 else None


def ranks_of(results: Sequence[Result]) -> list[int]:
    """Return, in order, every k for which any of the results has an R@k."""
    return sorted({k for result in results for k in result.recall})
