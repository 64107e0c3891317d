"""What an ablation keeps of the logs of its trainings: their mean curves, and each warning once."""

import math
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, stdev

from cocon.evaluation.accuracy_table import rank
from cocon.evaluation.training_notes import notes_of_training, read_lines
from cocon.grouping import grouped, lists_by_key
from cocon.registry.pretrainings import STAGE1, TERMS
from cocon.text.words import counted, listed

LOSS = "loss"
VALIDATION_LOSS = "validation/loss"
#: The measures that a log has for each view, as ``accuracy/rgb``.
ACCURACY = "accuracy"
NEIGHBOURS = "neighbours"
#: Names the figure of these curves, as a protocol names that of its accuracies.
TRAINING_FIGURE = "training"
_MOST_POINTS = 100

#: By epoch, the step and the value.
_Points = dict[int, tuple[int, float]]


@dataclass(frozen=True)
class TrainingCurve:
    """One measure of a training, averaged over its runs: the seeds, and the splits with their own encoders.

    Attributes:
        training: the pretraining, and the swept values that set this training apart.
        measure: :data:`LOSS`, :data:`VALIDATION_LOSS`, :data:`ACCURACY`, :data:`NEIGHBOURS`, or a term.
        view: the view or the pair of views, or "" for the loss of all views together.
        steps: the steps of this stage before each point.
        means: the mean of the runs at each point.
        sds: their sample standard deviation; empty of a single run.
        runs: the number of runs.
    """

    training: str
    measure: str
    view: str
    steps: list[float]
    means: list[float]
    sds: list[float]
    runs: int


def trainings_in(logs_by_variant: Mapping[str, Sequence[Path]]) -> dict[str, list[Path]]:
    """Return the logs of each training, by a name such as "cocon views=rgb+flow".

    A training that several variants share is named only by the swept values that they have in common.

    Args:
        logs_by_variant: by the label of a variant, or by "" without a sweep, the files
            ``<pretraining>/log.jsonl`` and ``stage1/<view>.log.jsonl``. Those that do not exist are left out.
    """
    pairs = ((log, label) for label, logs in logs_by_variant.items() for log in logs)
    users = lists_by_key((log, label) for log, label in pairs if log.is_file())

    def name_of(log: Path) -> str:
        words = [label.split() for label in users[log]]
        is_shared_by_all = len(users[log]) == len(logs_by_variant)
        common = [word for word in words[0] if all(word in others for others in words)]
        # A view that only one set has is still trained alone in stage 1.
        common = [word for word in common if log.parent.name != STAGE1 or not word.startswith("views=")]
        return " ".join([log.parent.name, *([] if is_shared_by_all else common)])

    return grouped(sorted(users, key=lambda log: rank("pretraining", log.parent.name)), name_of)


def curves_of(trainings: Mapping[str, Sequence[Path]]) -> list[TrainingCurve]:
    """Return the mean curves of the trainings that :func:`trainings_in` has found."""
    curves = []
    for name, logs in trainings.items():
        runs = lists_by_key(line for log in logs for line in _lines_in(log).items())
        for measure, view in sorted(runs, key=lambda line: rank("view", line[1]) if line[1] else (-1, "")):
            curves.append(mean_curve(name, measure, view, runs[measure, view]))
    return [curve for curve in curves if curve.steps]


def _view_of(log: Path) -> str:
    """Return the view of a log of stage 1, and "" for another log."""
    return log.name.removesuffix("log.jsonl").rstrip(".")


def _lines_in(log: Path) -> dict[tuple[str, str], _Points]:
    """Return the finite values of a log, by measure and view."""
    lines: dict[tuple[str, str], _Points] = defaultdict(dict)
    for row in read_lines(log):
        numbers = {key: value for key, value in row.items() if isinstance(value, int | float)}
        if not {"epoch", "step"} <= numbers.keys():
            continue
        for key, value in numbers.items():
            measure, _, view = key.partition("/")
            point = int(numbers["step"]), value
            if math.isfinite(value) and key in (LOSS, VALIDATION_LOSS):
                lines[key, _view_of(log)][int(numbers["epoch"])] = point
            elif math.isfinite(value) and measure in (ACCURACY, NEIGHBOURS, *TERMS) and view != "chance":
                lines[measure, view][int(numbers["epoch"])] = point
    return lines


def mean_curve(training: str, measure: str, view: str, runs: Sequence[_Points]) -> TrainingCurve:
    """Average the runs over the epochs that all have. Of a long training, evenly spaced epochs are kept."""
    epochs = sorted(set.intersection(*map(set, runs)))
    epochs = sorted({*epochs[:: math.ceil(len(epochs) / _MOST_POINTS) or 1], *epochs[-1:]})
    steps = [float(mean(run[epoch][0] for run in runs)) for epoch in epochs]
    values = [[float(run[epoch][1]) for run in runs] for epoch in epochs]
    sds = list(map(stdev, values)) if len(runs) > 1 else []
    return TrainingCurve(training, measure, view, steps, list(map(mean, values)), sds, len(runs))


def warnings_of(trainings: Mapping[str, Sequence[Path]]) -> list[str]:
    """Return each kind of warning once: as its first run has it, with the other trainings that have it."""
    notes_by_kind: dict[str, list[tuple[str, str]]] = defaultdict(list)
    for training, logs in trainings.items():
        for log in logs:
            name = f"{training} {_view_of(log)}".strip()
            for note in notes_of_training(log, name):
                kind = re.sub(r"-?\d+(\.\d+)?(e[-+]?\d+)?", "", note.removeprefix(f"{name}: "))
                notes_by_kind[kind].append((name, note))
    warnings = []
    for (name, note), *others in notes_by_kind.values():
        if others and note.startswith(f"{name}: "):
            names = listed(dict.fromkeys(other for other, _ in others), quoted=False)
            note += f" (likewise in {counted(len(others), 'more run')}, of {names})"
        warnings.append(note)
    return warnings
