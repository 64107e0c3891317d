"""Scores the labels that a finished model gives to new videos against their true ones."""

import logging
import os
from collections import Counter
from collections.abc import Collection, Sequence
from pathlib import Path, PurePosixPath
from typing import Any

import numpy as np

from cocon.datasets.label_sets import class_named
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.evaluation.intervals import interval_of, too_few_groups
from cocon.files.folders import shared_parts
from cocon.inference.outputs.result import Result
from cocon.inference.saved_model.learned import Learned
from cocon.own.folder.levels import group_in_name
from cocon.text.terminal import aligned, printable
from cocon.text.words import counted, per_cent

log = logging.getLogger(__name__)


class AllSeenError(DatasetError):
    """A model has learned from all the footage that it is to be scored on."""


def true_groups(videos: Sequence[Video], labels: Sequence[str | None]) -> list[str]:
    """Return the group of each video, or "", given the videos' true labels.

    A video from a table has the group of its row. Any other has that of its path, as in training: the folder
    below its class, or a part of its name.
    """
    below_classes = {}
    for index, (video, label) in enumerate(zip(videos, labels, strict=True)):
        parts = Path(os.path.abspath(video.path)).parts
        levels = [level for level, name in enumerate(parts[:-1]) if label and class_named(name, [label])]
        if levels and not video.origin:
            below_classes[index] = PurePosixPath(*parts[levels[-1] + 1 :])
    # A level that has one folder for all videos means nothing.
    shared = len(shared_parts(path.parent for path in below_classes.values()))
    groups = [video.group for video in videos]
    for index, path in below_classes.items():
        folders = path.parts[shared:-1]
        groups[index] = groups[index] or (folders[0] if folders else group_in_name(path))
    return groups


def warn_if_unknown(learned: Learned | None) -> None:
    """Warn if a model cannot tell whether it is being scored on its own training videos."""
    if learned is None:
        cause = "this model does not know its training videos"
    elif learned.unknown:
        cause = f"this model does not know {learned.unknown:,} of its training videos, whose files were gone"
    else:
        return
    log.warning("%s: if any of them is among these, the accuracy is too high", cause)


def all_seen(amount: str) -> AllSeenError:
    """Return the error for a model that has learned from the whole ``amount``, such as "3 videos"."""
    return AllSeenError(
        f"there is no accuracy, since the model was trained on all of this footage ({amount})",
        "score it on footage that it was neither trained on nor adapted to; the report has the accuracy of "
        "its project",
    )


def left_out_in_words(amount: str) -> str:
    """Return the sentence beside a figure on the ``amount`` of footage that it does not count."""
    return f"left out: {amount} that the model was trained on, with labels or without"


def unseen_labels(true: Sequence[Any], is_learned: Sequence[bool] | None) -> tuple[list[Any], int | None]:
    """Let only new videos into a figure: take their true labels from those that the model has learned.

    Returns:
        The labels, with None for these, and how many they are; None if ``is_learned`` is unknown.

    Raises:
        AllSeenError: there are labelled videos, but no new one.
    """
    if is_learned is None:
        return list(true), None
    labels = [None if is_seen else label for label, is_seen in zip(true, is_learned, strict=True)]
    new = sum(label not in (None, "") for label in labels)
    learned = sum(label not in (None, "") for label in true) - new
    if learned and not new:
        raise all_seen(counted(learned, "video"))
    return labels, learned


def classification_metrics(
    true: Sequence[Any],
    predicted: Sequence[Any],
    classes: Sequence[Any],
    is_learned: Sequence[bool] | None = None,
    groups: Sequence[str] = (),
) -> dict[str, Any]:
    """Compute accuracies, from 0 to 1, over the new videos that have a true label.

    A video that could not be read (its prediction is None), or is of an unknown class, counts as wrong.

    Args:
        true: the true label of each video, or None.
        predicted: the predicted label of each video.
        classes: the labels that the model knows.
        is_learned: whether the model was fitted on each video, which then does not count; None: unknown.
        groups: the group of each video, such as its person; "" for one that is independent of the others.

    Returns:
        ``n``, ``accuracy`` with its 95 % ``interval`` and the number of ``groups`` behind that,
        ``balanced_accuracy``, and by label ``classes``: ``n``, ``precision``, ``recall`` and ``f1``; None
        where nothing was predicted or true.
        ``learned`` is the number of videos that are left out, and ``others`` has the former keys once more.
        Both are None if that is unknown.

    Raises:
        DatasetError: no new video has a label.
    """
    true, learned = unseen_labels(true, is_learned)
    labelled = [number for number, label in enumerate(true) if label is not None]
    if not labelled:
        raise DatasetError("no video has a label")
    pairs = [(true[number], predicted[number]) for number in labelled]
    group_by_id = {f"#{number}": groups[number] if groups else "" for number in labelled}
    metrics = _accuracies(pairs, group_by_id, classes)
    if unknown := [label for label in metrics["classes"] if label not in classes]:
        log.warning("the model has no class %s: counted as wrong", printable(", ".join(map(repr, unknown))))
    return metrics | {"learned": learned, "others": None if learned is None else metrics}


def _accuracies(
    pairs: list[tuple[Any, Any]], groups: dict[str, str], classes: Sequence[Any]
) -> dict[str, Any]:
    """Return the figures of some videos, given the true and the predicted label of each, and its group."""
    hits_N = np.array([label == prediction for label, prediction in pairs], float)
    interval = interval_of(hits_N, list(groups), groups)
    true_counts = Counter(label for label, _ in pairs)
    predicted_counts = Counter(prediction for _, prediction in pairs)
    hits = Counter(label for label, prediction in pairs if label == prediction)
    unknown = [label for label in true_counts if label not in classes]
    by_class = {
        label: {
            "n": true_counts[label],
            "precision": hits[label] / predicted_counts[label] if predicted_counts[label] else None,
            "recall": hits[label] / true_counts[label] if true_counts[label] else None,
            "f1": 2 * hits[label] / (true_counts[label] + predicted_counts[label]),
        }
        for label in (*classes, *unknown)
        if true_counts[label] or predicted_counts[label]
    }
    return {
        "n": len(pairs),
        "accuracy": hits.total() / len(pairs),
        "interval": (interval.low, interval.high),
        "groups": interval.groups,
        "balanced_accuracy": sum(hits[label] / count for label, count in true_counts.items())
        / len(true_counts),
        "classes": by_class,
    }


def describe(metrics: dict[str, Any]) -> str:
    """Format the result of :func:`classification_metrics` for the terminal."""
    rows = [["class", "videos", "precision", "recall", "F1"]]
    for label, class_metrics in metrics["classes"].items():
        percentages = [per_cent(class_metrics[name]) for name in ("precision", "recall", "f1")]
        rows.append([printable(str(label)), str(class_metrics["n"]), *percentages])
    low, high = map(per_cent, metrics["interval"])
    has_groups = metrics["groups"] < metrics["n"]
    groups = f" from {counted(metrics['groups'], 'group')}" if has_groups else ""
    remark = "; the model was given none of these labels" if metrics["learned"] == 0 else ""
    lines = [
        aligned(rows),
        f"accuracy {per_cent(metrics['accuracy'])} % of {metrics['n']} videos{groups} "
        f"(95 % interval: {low} to {high}); balanced {per_cent(metrics['balanced_accuracy'])} %{remark}",
        too_few_groups(metrics["groups"], "videos") if has_groups else "",
        left_out_in_words(counted(metrics["learned"], "video")) if metrics["learned"] else "",
    ]
    return "\n".join(filter(None, lines))


def describe_refusals(true: Sequence[Any], results: Sequence[Result], classes: Collection[Any]) -> str:
    """Say how many readable videos a threshold has refused, of the model's classes and of other ones."""
    pairs = zip(true, results, strict=True)
    answers = [(label, result.label) for label, result in pairs if label is not None and result.usable]
    known = [(label, predicted) for label, predicted in answers if label in classes]
    hits = [label == predicted for label, predicted in known if predicted is not None]
    refused = len(known) - len(hits)
    text = f"the threshold refuses {refused:,} of {counted(len(known), 'video')} of the model's classes"
    if refused:
        text += ", counted as wrong above"
    if refused and hits:
        text += f"; the accuracy on the rest is {100 * np.mean(hits):.1f} %"
    if unknown := [predicted for label, predicted in answers if label not in classes]:
        text += f"\nit refuses {unknown.count(None):,} of {counted(len(unknown), 'video')} of other classes"
        right = sum(hits) + unknown.count(None)
        text += f"; with these, {right:,} of all {len(answers):,} get the right answer"
    return text
