"""Confusion matrices, and the gain of pretraining per class."""

from contextlib import suppress

import numpy as np
from markupsafe import Markup

from cocon.errors import CoConError
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED, view_named
from cocon.report.charts import element, shades, svg
from cocon.report.inputs import Inputs, Missing, Values

_LABELLED = 32
"""Up to this many classes, the matrix names its rows and columns and writes counts into its cells."""


def section(inputs: Inputs, missing: Missing) -> Values:
    """Read the scores of the model's protocol: of the ensemble, every view and the untrained encoder."""
    matrices = {}
    views = [*inputs.ensembles, *inputs.evaluated]
    classifier = "linear probe"
    if inputs.summary.protocol:  # frozen views are not fine-tuned
        finetuned = {
            row.task.view for row in inputs.summary.results if row.task.protocol == inputs.summary.protocol
        }
        views = [view for view in views if view in finetuned]
        classifier = "fine-tuned classifier"
    for view in views:
        with missing.on_failure(f"The {classifier} of {inputs.pretraining}, {view}, has no scores to show"):
            split, counts_CC, names = _counts(inputs, inputs.pretraining, view)
            matrices[view] = {
                "split": split,
                "accuracy": np.trace(counts_CC) / max(1, counts_CC.sum()),
                "drawing": draw(counts_CC, names),
                "rows": _class_rows(counts_CC, names, _untrained(inputs, view, names)),
            }
    return {"matrices": matrices} if matrices else {}


def _counts(inputs: Inputs, pretraining: str, view: str) -> tuple[str, np.ndarray, list[str]]:
    """Return the split, the confusion counts (true class, predicted class), and the class names."""
    split, scores = inputs.scores(pretraining, view, inputs.summary.protocol or "linear")
    names = scores["classes"].tolist()
    counts_CC = np.zeros((len(names), len(names)), np.int64)
    np.add.at(counts_CC, (scores["labels"], scores["probabilities"].argmax(axis=1)), 1)
    return split, counts_CC, names


def _accuracies(counts_CC: np.ndarray) -> dict[int, float]:
    """Return the accuracy of each class that has test videos, by its number."""
    return {index: float(row_C[index] / row_C.sum()) for index, row_C in enumerate(counts_CC) if row_C.any()}


def _untrained(inputs: Inputs, view: str, names: list[str]) -> dict[int, float]:
    """Return the untrained encoder's accuracy by class number, or nothing if it cannot be compared."""
    if view == ENSEMBLE and any(view_named(member).is_frozen for member in inputs.evaluated):
        return {}  # its gain would include that of views which were not trained here
    with suppress(CoConError, KeyError):
        _, counts_CC, other_names = _counts(inputs, RANDOM, ENSEMBLE if view == ENSEMBLE_TRAINED else view)
        if inputs.pretraining != RANDOM and other_names == names:
            return _accuracies(counts_CC)
    return {}


def _class_rows(counts_CC: np.ndarray, names: list[str], untrained: dict[int, float]) -> list[Values]:
    """Return a row per class, the largest gain first; ``confusions`` counts its commonest mistake."""
    wrong_CC = counts_CC - np.diag(counts_CC.diagonal())
    rows: list[Values] = [
        {
            "name": names[index],
            "n": counts_CC[index].sum(),
            "accuracy": accuracy,
            "untrained": untrained.get(index),
            "gain": accuracy - untrained.get(index, accuracy),
            "confused_with": names[wrong_CC[index].argmax()],
            "confusions": wrong_CC[index].max(),
        }
        for index, accuracy in _accuracies(counts_CC).items()
    ]
    return sorted(rows, key=lambda row: (-row["gain"], -row["accuracy"], row["name"]))


def draw(counts_CC: np.ndarray, names: list[str]) -> Markup:
    """Draw a confusion matrix, shaded by the share of each true class."""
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
    parts.append(element("rect", "frame", x=margin, y=margin, width=cell * classes, height=cell * classes))
    side = f"{margin + cell * classes + 2:.0f}"
    about = "Confusion matrix, rows are true classes, columns predicted classes"
    return svg("matrix", f"0 0 {side} {side}", about, parts, style=f"max-width:{side}px")
