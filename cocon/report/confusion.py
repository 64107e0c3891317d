"""Confusion matrices, and the gain of pretraining per class."""

from dataclasses import dataclass, field

import numpy as np
from markupsafe import Markup

from cocon.registry.pretrainings import RANDOM
from cocon.report.charts import element, shades
from cocon.report.inputs import ENSEMBLE, UNREADABLE, Inputs, PageSection

_LABELLED = 32
"""Up to this many classes, the matrix names its rows and columns and writes counts into its cells."""


@dataclass(frozen=True)
class ClassAccuracy:
    """Accuracy of one class, and of the untrained encoder on it (None when that is not known)."""

    name: str
    n: int
    accuracy: float
    untrained: float | None
    confused_with: str
    confusions: int

    @property
    def gain(self) -> float | None:
        """Difference to the untrained encoder."""
        return None if self.untrained is None else self.accuracy - self.untrained


@dataclass(frozen=True)
class Matrix:
    """The confusion matrix of one view as a drawing, and its rows as a table."""

    view: str
    split: str
    accuracy: float
    drawing: Markup
    rows: list[ClassAccuracy]


@dataclass
class ConfusionSection(PageSection):
    """One matrix per view; the ensemble comes first."""

    matrices: list[Matrix] = field(default_factory=list)


def section(inputs: Inputs) -> ConfusionSection:
    """Read the linear probes' scores of every view, and of the untrained encoder."""
    page = ConfusionSection("confusion", "Confusion and per-class accuracy", "Confusion")
    for view in (ENSEMBLE, *inputs.views):
        with page.on_failure(f"The linear probe of {inputs.pretraining}, {view}, has no scores to show"):
            split, scores = inputs.scores(inputs.pretraining, view, "linear")
            counts_CC, names = count(scores)
            accuracy = float(np.trace(counts_CC) / max(1, counts_CC.sum()))
            rows = _class_rows(counts_CC, names, _untrained(inputs, view, names))
            page.matrices.append(Matrix(view, split, accuracy, draw(counts_CC, names), rows))
    return page


def count(scores: dict[str, np.ndarray]) -> tuple[np.ndarray, list[str]]:
    """Confusion counts (true class, predicted class), and the names of the classes."""
    names = [str(name) for name in scores["classes"]]
    counts_CC = np.zeros((len(names), len(names)), np.int64)
    np.add.at(counts_CC, (scores["labels"], scores["probabilities"].argmax(axis=1)), 1)
    return counts_CC, names


def _untrained(inputs: Inputs, view: str, names: list[str]) -> np.ndarray | None:
    if inputs.pretraining == RANDOM:
        return None
    try:
        counts_CC, other_names = count(inputs.scores(RANDOM, view, "linear")[1])
    except UNREADABLE:
        return None
    return counts_CC if other_names == names else None


def _class_rows(
    counts_CC: np.ndarray, names: list[str], untrained_CC: np.ndarray | None
) -> list[ClassAccuracy]:
    rows = []
    for index, name in enumerate(names):
        n = int(counts_CC[index].sum())
        if n == 0:
            continue
        wrong_C = counts_CC[index].copy()
        wrong_C[index] = 0
        worst = int(wrong_C.argmax())
        before = None
        if untrained_CC is not None and untrained_CC[index].sum():
            before = float(untrained_CC[index, index] / untrained_CC[index].sum())
        confusions = int(wrong_C[worst])
        accuracy, confused = float(counts_CC[index, index] / n), names[worst] if confusions else ""
        rows.append(ClassAccuracy(name, n, accuracy, before, confused, confusions))
    return sorted(rows, key=lambda row: (-(row.gain or 0), -row.accuracy, row.name))


def draw(counts_CC: np.ndarray, names: list[str]) -> Markup:
    """The matrix, rows normalised."""
    classes = len(names)
    labelled = classes <= _LABELLED
    cell = float(np.clip(400 / classes, 21, 44)) if labelled else max(1.5, 640 / classes)
    margin = 10 + 7.2 * max(len(name) for name in names) if labelled else 4.0
    share_CC = counts_CC / np.maximum(counts_CC.sum(axis=1, keepdims=True), 1)
    parts = [shades(share_CC, cell, margin)]
    if labelled:
        at_C = margin + (np.arange(classes) + 0.5) * cell
        for at, name in zip(at_C + 4, names, strict=True):
            upright = f"translate({at:.1f} {margin - 7:.1f}) rotate(-90)"
            parts.append(element("text", "axis", name, x=margin - 7, y=at, text_anchor="end"))
            parts.append(element("text", "axis", name, transform=upright))
        for row, column in np.argwhere(counts_CC):
            kind = "count strong" if share_CC[row, column] > 0.5 else "count weak"
            text = str(counts_CC[row, column])
            parts.append(element("text", kind, text, x=at_C[column], y=at_C[row] + 4, text_anchor="middle"))
    return Markup(
        '<svg class="matrix" viewBox="0 0 {s:.0f} {s:.0f}" style="max-width:{s:.0f}px" role="img"'
        ' aria-label="Confusion matrix, rows are true classes, columns predicted classes">{}'
        '<rect class="frame" x="{m}" y="{m}" width="{side}" height="{side}"/></svg>'
    ).format(Markup("").join(parts), m=margin, side=cell * classes, s=margin + cell * classes + 2)
