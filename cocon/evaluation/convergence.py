"""Finds the fine-tunings that ended before they had converged, whose results show only a head start."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from pathlib import Path

from cocon.config.schema import Finetune
from cocon.evaluation.metrics import Task
from cocon.evaluation.training_notes import read_lines
from cocon.text.words import listed

#: In the last row of a fine-tuning's log: whether it has converged.
CONVERGED = "converged"
#: The least share of the way from a guess to 100 % that the training accuracy must cover. The loss is no
#: sign, since it levels off whenever the learning rate falls. In the miniature, rgb covers a sixth at most
#: after 10 epochs with a dropout of 0.7, and nearly two thirds after 40 with 0.2.
_LEAST_PROGRESS = 1 / 3


def has_converged(settings: Finetune, accuracy: float, labels: Collection[int]) -> bool:
    """Return whether a fine-tuning has fitted its training clips well enough to be compared with others.

    A head that starts as the fitted probe has nothing to catch up on, and one on a frozen network may be
    unable to fit them, so neither is judged.

    Args:
        settings: its protocol.
        accuracy: that of its last epoch on the training clips, from 0 to 1.
        labels: the class number of each training video.
    """
    if settings.head == "probe" or not settings.backbone_rate:
        return True
    guess = max(Counter(labels).values()) / len(labels)
    return accuracy - guess >= _LEAST_PROGRESS * (1 - guess)


def notes_on_convergence(metrics: Mapping[Task, Path]) -> list[str]:
    """Return a note on each protocol with trainings that have not converged, given the files of metrics."""
    accuracies: dict[str, dict[Task, float]] = defaultdict(dict)
    for task, path in metrics.items():
        log = path.with_suffix(".log.jsonl")
        rows = list(read_lines(log)) if log.is_file() else []
        if rows and not rows[-1].get(CONVERGED, True):
            accuracies[task.protocol][task] = rows[-1]["accuracy/train"]
    notes = []
    for protocol, by_task in accuracies.items():
        views = listed(dict.fromkeys(task.view for task in by_task), quoted=False)
        pretrainings = listed(dict.fromkeys(task.pretraining for task in by_task), quoted=False)
        notes.append(
            f"{protocol} has not converged for {views} of {pretrainings}: it ends with at most "
            f"{100 * max(by_task.values()):.0f} % on its own training clips, so a gain of pretraining may be "
            "a mere head start. Give that protocol more epochs, or less dropout."
        )
    return notes
