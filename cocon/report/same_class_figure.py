"""The figure of ``cocon curves``: the share of same-class nearest videos over the steps of trainings.

Bringing videos of one class together raises the share; pushing them apart, as false negatives, lowers it.
Read from the logs: ``neighbours/<view>`` of the probe (:mod:`cocon.training.probe`).
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from statistics import mean

from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.ablation_trainings import NEIGHBOURS, TrainingCurve, mean_curve
from cocon.evaluation.accuracy_table import ordered, rank
from cocon.evaluation.paper_table.figures import title_of_pretraining, title_of_view
from cocon.evaluation.training_notes import read_lines
from cocon.files.checked import number, reading
from cocon.grouping import grouped
from cocon.registry.pretrainings import PRESETS, STAGE1, start_of
from cocon.report.paper_figure import Charts, Line, Panel

_MEASURE = f"{NEIGHBOURS}/"
_CHANCE = "chance"


@dataclass
class TrainingLog:
    """A log of a training.

    Attributes:
        path: the file.
        pretraining: what was trained.
        steps: in all.
        views: by view, step and share of the epochs that were measured.
        chance: what the share would be in a random order, each time it was measured.
    """

    path: Path
    pretraining: str
    steps: int = 0
    views: dict[str, dict[int, tuple[int, float]]] = field(default_factory=lambda: defaultdict(dict))
    chance: list[float] = field(default_factory=list)


def read_log(path: Path) -> TrainingLog:
    """Read ``<pretraining>/log.jsonl``, or ``stage1/<view>.log.jsonl``.

    Raises:
        ConfigError: the file has another name.
        DatasetError: it is missing or of another kind.
    """
    name = path.parent.name
    is_log = path.name.endswith(".log.jsonl") if name == STAGE1 else path.name == "log.jsonl"
    if not is_log or not name:
        raise ConfigError(
            f"cannot tell from the path which pretraining wrote {path}",
            f"give <pretraining>/log.jsonl, or {STAGE1}/<view>.log.jsonl",
        )
    log = TrainingLog(path, name)
    hint = "give the log of a finished pretraining"
    with reading(path, "log of a pretraining", DatasetError, missing=hint, damaged=hint):
        rows = list(read_lines(path))
        if not rows:
            raise ValueError("it has no row")
        for row in rows:
            epoch, step = (int(number(row[key], 0)) for key in ("epoch", "step"))
            log.steps = max(log.steps, step)
            for key, value in row.items():
                if key == _MEASURE + _CHANCE:
                    log.chance.append(number(value, 0, 1))
                elif key.startswith(_MEASURE):
                    log.views[key.removeprefix(_MEASURE)][epoch] = step, number(value, 0, 1)
    return log


def curves_of(logs: Sequence[TrainingLog]) -> list[TrainingCurve]:
    """Return the mean curve of each pretraining and view, in the order of the table of pretrainings.

    A run's curve begins after the steps of the stage 1 that it starts from. Runs are averaged epoch by epoch;
    an epoch that only some of them have measured is left out.

    Raises:
        ConfigError: the log of a stage 1 is needed and not given, or runs have no epoch in common.
    """
    stage1 = {log.path: log.steps for log in logs if log.pretraining == STAGE1}
    runs: dict[tuple[str, str], list[dict[int, tuple[int, float]]]] = defaultdict(list)
    for log in logs:
        for view, measured in log.views.items():
            before = _steps_before(log, view, stage1)
            shifted = {epoch: (before + step, share) for epoch, (step, share) in measured.items()}
            runs[log.pretraining, view].append(shifted)
    order = sorted(runs, key=lambda key: (rank("pretraining", key[0]), rank("view", key[1])))
    curves = [mean_curve(name, NEIGHBOURS, view, runs[name, view]) for name, view in order]
    if empty := [curve.training for curve in curves if not curve.steps]:
        hint = "give logs of equal length and probe_every"
        raise ConfigError(f"the runs of {empty[0]} have no measured epoch in common", hint)
    return curves


def _steps_before(log: TrainingLog, view: str, stage1: Mapping[Path, int]) -> int:
    """Return the steps of the stage 1 that a training continues, or 0 if it continues none."""
    if log.pretraining not in PRESETS or start_of(log.pretraining) != STAGE1:
        return 0
    path = log.path.parent.parent / STAGE1 / f"{view}.log.jsonl"
    if path not in stage1:
        raise ConfigError(
            f"{log.path} continues from stage 1, whose number of steps is unknown", f"give {path} as well"
        )
    return stage1[path]


def charts_of(curves: Sequence[TrainingCurve], logs: Sequence[TrainingLog]) -> Charts:
    """Return a panel for each view with a line for each pretraining.

    Args:
        curves: what is drawn.
        logs: what they were made from. Pretrainings whose logs have no such measurement are named.
    """
    chances = [chance for log in logs for chance in log.chance]
    chance = mean(chances) if chances else None
    panels = [
        Panel(title_of_view(view), list(map(_line, of_view)), frozenset([view]), chance=chance)
        for view, of_view in grouped(curves, lambda curve: curve.view).items()
    ]
    caption = "; ".join(
        [f"Same class among the 5 nearest videos: {_about(curves, chance)}", *_unmeasured(logs)]
    )
    return Charts(panels, f"{caption}.", x_title="Step", y_title="Same class (%)")


def _unmeasured(logs: Sequence[TrainingLog]) -> list[str]:
    """Return a line that names the pretrainings whose logs lack the measurement, if there are any.

    The logs of stage 1 are there for its steps, and need none.
    """
    counted = [log for log in logs if log.pretraining != STAGE1]
    total = Counter(log.pretraining for log in counted)
    without = Counter(log.pretraining for log in counted if not log.views)
    names = [
        name if without[name] == total[name] else f"{name} ({without[name]} of {total[name]} runs)"
        for name in ordered("pretraining", without)
    ]
    return [f"not measured (see probe_every): {', '.join(names)}"] if names else []


def _about(curves: Sequence[TrainingCurve], chance: float | None) -> str:
    """Return the caption that explains the lines."""
    runs = sorted({curve.runs for curve in curves})
    if not runs:
        return "no run has been measured"
    if runs == [1]:
        lines = "one run each"
    else:
        counted = f"{runs[0]}" if len(runs) == 1 else f"{runs[0]} to {runs[-1]}"
        lines = f"means of {counted} runs, band: standard deviation"
    return lines if chance is None else f"{lines}; dotted: chance, {100 * chance:.3g} %"


def _line(curve: TrainingCurve) -> Line:
    return Line(title_of_pretraining(curve.training, {}), curve.steps, curve.means, curve.sds)
