"""The figures of clips that may have several labels: mAP and F1 with intervals, and those of each label.

Axes: N videos, C labels.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

import numpy as np

from cocon.classifiers.clips.multi_label import average_precisions
from cocon.errors import DatasetError
from cocon.evaluation.intervals import jackknife_interval
from cocon.text.terminal import printable
from cocon.text.words import counted, listed, per_cent


@dataclass(frozen=True)
class Figure:
    """A value from 0 to 1, and the ends of its 95 % interval."""

    value: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{per_cent(self.value)} % (95 % interval {per_cent(self.low)} to {per_cent(self.high)})"


@dataclass(frozen=True)
class LabelFigures:
    """The figures of a label that ``n`` videos have; None where no video has it, or none was given it."""

    n: int
    average_precision: float | None
    precision: float | None
    recall: float | None
    f1: float | None


@dataclass(frozen=True)
class MultiLabelMetrics:
    """The result on some videos. Means are over the labels that at least one of them has.

    Attributes:
        n: the number of videos.
        groups: the number of their groups, on which the intervals rest.
        map: the mean average precision, which no threshold affects.
        macro_f1: the mean of the labels' F1.
        micro_f1: the F1 of all decisions together, in which frequent labels count more.
        chance: the mAP of constant scores, which is the mean frequency of the labels.
        classes: the figures of each label.
        map_without_none: the mAP of the videos that have any label, as the script of Charades computes it.
    """

    n: int
    groups: int
    map: Figure
    macro_f1: Figure
    micro_f1: Figure
    chance: float
    classes: dict[str, LabelFigures]
    map_without_none: float | None = None

    @classmethod
    def of(
        cls,
        classes: Sequence[str],
        true_NC: np.ndarray,
        scores_NC: np.ndarray,
        given_NC: np.ndarray,
        groups: Sequence[str],
    ) -> Self:
        """Compare the scores and the given labels, ``bool``, with the true ones. Each video has a group.

        Raises:
            DatasetError: no video has any label.
        """
        occurs_C = true_NC.any(0)
        if not occurs_C.any():
            raise DatasetError("none of the tested clips has a label", "test some that show the classes")
        names, groups_N = np.unique(groups, return_inverse=True)

        def precisions(rows: np.ndarray) -> np.ndarray:
            return average_precisions(true_NC[rows], scores_NC[rows])[occurs_C]

        def f1_by_label(rows: np.ndarray) -> np.ndarray:
            return _f1(true_NC[rows], given_NC[rows])[occurs_C]

        def pooled_f1(rows: np.ndarray) -> np.ndarray:
            return _f1(true_NC[rows].reshape(-1, 1), given_NC[rows].reshape(-1, 1))

        hits_C = (true_NC & given_NC).sum(0)
        figures_C4 = np.column_stack(
            [
                average_precisions(true_NC, scores_NC),
                _ratio(hits_C, given_NC.sum(0)),
                _ratio(hits_C, true_NC.sum(0)),
                _f1(true_NC, given_NC),
            ]
        )
        by_label = {
            name: LabelFigures(int(count), *(None if np.isnan(value) else float(value) for value in figures))
            for name, count, figures in zip(classes, true_NC.sum(0), figures_C4, strict=True)
        }
        return cls(
            n=len(true_NC),
            groups=len(names),
            map=_mean_figure(precisions, groups_N),
            macro_f1=_mean_figure(f1_by_label, groups_N),
            micro_f1=_mean_figure(pooled_f1, groups_N),
            chance=float(true_NC[:, occurs_C].mean()),
            classes=by_label,
            map_without_none=float(precisions(true_NC.sum(1) > 0).mean()),
        )

    @property
    def headline(self) -> str:
        """The main figures in a phrase."""
        figures = f"mAP {per_cent(self.map.value)} % and macro F1 {per_cent(self.macro_f1.value)} %"
        return f"{figures} on {counted(self.n, 'clip')}"

    @property
    def note_on_untested(self) -> str:
        """A sentence on the labels that no video has, or ""."""
        untested = [name for name, label in self.classes.items() if not label.n]
        return f"No test clip has {listed(untested)}, which the means leave out." if untested else ""

    def lines(self) -> list[str]:
        """Return the main figures with their intervals, a line for each."""
        basis = counted(self.n, "clip")
        if self.groups < self.n:
            basis += f" of {counted(self.groups, 'group')}"
        return [
            f"mAP on {basis}: {self.map}; by chance {per_cent(self.chance)} %",
            f"F1, mean of the labels (macro): {self.macro_f1}",
            f"F1 of all decisions (micro): {self.micro_f1}",
        ]

    def table(self, thresholds: Mapping[str, float] | None = None) -> list[list[str]]:
        """Return the headings and a row for each label, in per cent; the worst that occurs comes first.

        Any thresholds of the labels, from 0 to 1, are the last column.
        """
        rows = [["label", "clips", "AP", "precision", "recall", "F1"]]
        if thresholds:
            rows[0].append("threshold")
        for name, label in sorted(self.classes.items(), key=lambda item: (not item[1].n, item[1].f1 or 0)):
            shares = (label.average_precision, label.precision, label.recall, label.f1)
            rows.append([printable(name), f"{label.n:,}", *map(per_cent, shares)])
            if thresholds:
                rows[-1].append(f"{thresholds[name]:.3f}")
        return rows


def _mean_figure(by_label: Callable[[np.ndarray], np.ndarray], groups_N: np.ndarray) -> Figure:
    """Return the mean of a figure that ``by_label`` computes for the videos of a mask."""
    of_all_C = by_label(np.ones(len(groups_N), bool))

    def mean(rows: np.ndarray) -> float:
        values_C = by_label(rows)
        # A label keeps its value while all its videos are left out.
        return float(np.where(np.isnan(values_C), of_all_C, values_C).mean())

    interval = jackknife_interval(mean, groups_N)
    return Figure(float(of_all_C.mean()), interval.low, interval.high)


def _f1(true_NC: np.ndarray, given_NC: np.ndarray) -> np.ndarray:
    return _ratio(2 * (true_NC & given_NC).sum(0), true_NC.sum(0) + given_NC.sum(0))


def _ratio(counts_C: np.ndarray, totals_C: np.ndarray) -> np.ndarray:
    return np.asarray(counts_C / np.where(totals_C, totals_C, np.nan))
