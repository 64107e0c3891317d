"""Curves from the ``log.jsonl`` files of pretraining and fine-tuning."""

from operator import attrgetter
from pathlib import Path

from cocon.evaluation.accuracy_table import column_title, ordered
from cocon.evaluation.training_notes import read_lines
from cocon.grouping import grouped
from cocon.registry.pretrainings import PAIRS, RANDOM, STAGE1, TERMS, WITHOUT_STAGE1
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import MOBILENET
from cocon.report.charts import HUGE, Scale, Series, line_chart
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.style import line_style

#: The title, the scale and the note of a chart.
_Chart = tuple[str, Scale, str]
_PROBE = "linear"
_UNTRAINED = "untrained"
_VALIDATION = "validation"
_OTHER_CHARTS: dict[str, _Chart] = {
    "loss": ("Total loss", "number", "weighted sum of all terms"),
    "learning_rate": ("Learning rate", "log", "after each epoch, logarithmic"),
    "alike": (
        "Mean cosine of different clips",
        "number",
        "near 1, all share one direction; by itself no fault",
    ),
    "consistency": (
        "Consistency within a clip",
        "number",
        "mean cosine of a clip's centred instances; near 0, the features ignore the clip",
    ),
    "agreement": (
        "Agreement of the views",
        "number",
        "correlation of the cosines between centred instances, per pair of views",
    ),
    "knn": ("Probe: nearest neighbours", "percent", "5-NN among the training videos of other groups"),
    "group_knn": (
        "Probe: nearest neighbours of other groups",
        "percent",
        "5-NN on labelled training videos; the mean over the views selects the epoch",
    ),
    "neighbours": ("Probe: same class among the 5 nearest", "percent", "share of the videos of other groups"),
    "cosine_same": ("Probe: cosines, same class", "number", "mean over pairs of the same class"),
    "cosine_other": ("Probe: cosines, other classes", "number", "mean over pairs of different classes"),
}
_CHARTS_OF_FINETUNING: dict[str, _Chart] = {
    "accuracy": ("Accuracy", "percent", "on the augmented training clips, with dropout"),
    "loss": ("Loss", "number", "cross-entropy"),
    "learning_rate": _OTHER_CHARTS["learning_rate"],
}

Lines = dict[tuple[str, str], list[tuple[float, float]]]
"""Points (epoch, value) of one term, by the name of the line and what it compares: see ``Series``."""


def _charts() -> dict[str, _Chart]:
    """Return the charts in their order, by the name of their values in a log."""
    return {
        _PROBE: (
            "Probe: linear",
            "percent",
            "accuracy on held-out training groups; dotted: untrained encoders",
        ),
        **{name: (term.title, "number", term.note) for name, term in TERMS.items() if term.of != PAIRS},
        "accuracy": (
            "Accuracy",
            "percent",
            "how often a positive ranks first among all candidates, per view",
        ),
        **{name: (term.title, "number", term.note) for name, term in TERMS.items() if term.of == PAIRS},
        **_OTHER_CHARTS,
    }


def _read_log(path: Path, terms: dict[str, Lines], view: str = "") -> None:
    """Add what ``cocon.training.log`` wrote to ``terms``; ``view`` names lines that name none themselves."""
    charts = _charts()
    for number, line in enumerate(read_lines(path), start=1):
        epoch = line.get("epoch", number)
        for key, value in line.items():
            term, name, compares = _line_of(key)
            if term in charts and _is_number(epoch) and _is_number(value):
                terms.setdefault(term, {}).setdefault((name or view, compares), []).append((epoch, value))


def _line_of(key: str) -> tuple[str, str, str]:
    """Return the chart and the line of a log's key, and ``validation`` or ``untrained`` for a dotted line."""
    term, _, name = key.removesuffix("/train").partition("/")
    if term == _UNTRAINED:
        return _PROBE, name, _UNTRAINED
    if term == _VALIDATION:
        term, _, name = name.partition("/")
        return term, name, _VALIDATION
    return term, name, ""


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and abs(value) < HUGE


def section(inputs: Inputs, missing: Missing) -> Values:
    """Find the logs of stage 1 and of every pretraining of stage 2, and draw them."""
    folder = inputs.encoders
    runs: list[Values] = []
    stage1: dict[str, Lines] = {}
    for path in sorted((folder / "stage1").glob("[!.]*.log.jsonl")):
        with missing.on_failure(f"The log {path} cannot be read"):
            _read_log(path, stage1, view=path.name.removesuffix(".log.jsonl"))
    stage1.pop("loss", None)  # a single term: the same as L_cpc
    logs = {path.parent.name: path for path in folder.glob("*/log.jsonl")}
    teaching_log = logs.pop("taught", None)
    trained = logs.keys() | set(inputs.summary.pretrainings) - {RANDOM}
    if stage1:
        runs.append(_run(inputs, "Stage 1: every view alone", stage1, unfolded=True))
    elif trained - WITHOUT_STAGE1:
        missing.append(f"There is no stage-1 log ({folder / 'stage1'}/<view>.log.jsonl).")
    if not logs and trained - {STAGE1}:
        missing.append(f"There is no stage-2 log ({folder}/<pretraining>/log.jsonl).")
    for name in sorted(ordered("pretraining", logs), key=lambda name: name != inputs.pretraining):
        log: dict[str, Lines] = {}
        with missing.on_failure(f"The log {logs[name]} cannot be read"):
            _read_log(logs[name], log)
            if log:
                shown = name == inputs.pretraining or len(logs) == 1
                runs.append(_run(inputs, f"Stage 2: all views together, {name}", log, unfolded=shown))
            else:
                missing.append(f"The log {logs[name]} has no epoch yet.")
    if teaching_log:
        with missing.on_failure(f"The log {teaching_log} cannot be read"):
            teaching: dict[str, Lines] = {}
            _read_log(teaching_log, teaching, view=MOBILENET)
            runs.append(
                _run(inputs, "Distillation: training MobileNet's heatmap head", teaching, unfolded=not runs)
            )
    runs += _finetunings(inputs, missing)
    if not runs and not missing:
        missing.append("No encoder was trained, so there are no training curves.")
    return {"runs": runs}


def _finetunings(inputs: Inputs, missing: Missing) -> list[Values]:
    """Draw the first split's training of each protocol on frames and each pretraining, a line per view."""
    tasks = [row.task for row in inputs.summary.results]
    runs = []
    for (protocol, pretraining), trained in grouped(tasks, attrgetter("protocol", "pretraining")).items():
        log: dict[str, Lines] = {}
        for view in dict.fromkeys(task.view for task in trained):
            folder = inputs.results / "evaluation" / pretraining / view
            path = folder / f"{protocol}_split{trained[0].split}.log.jsonl"
            if path.is_file():
                with missing.on_failure(f"The log {path} cannot be read"):
                    _read_log(path, log, view)
        if log:
            title = PROTOCOLS[protocol].title if protocol in PROTOCOLS else protocol
            name = f"{title}: {column_title(pretraining)}"
            runs.append(_run(inputs, name, log, unfolded=False, charts=_CHARTS_OF_FINETUNING))
    return runs


def _run(
    inputs: Inputs,
    name: str,
    log: dict[str, Lines],
    *,
    unfolded: bool,
    charts: dict[str, _Chart] | None = None,
) -> Values:
    """Return the charts of one training, by default those of a pretraining, each with its title and note."""
    panels = []
    drawn = []
    for term, (title, scale, note) in (charts or _charts()).items():
        lines = _lines(log.get(term, {}), inputs.views)
        if chart := line_chart(lines, scale):
            panels.append((title, note, chart))
            drawn += lines
    is_validated = any(line.compares == _VALIDATION for line in drawn)
    epochs = max((int(x) for line in drawn for x in line.x), default=0)
    return {"name": name, "unfolded": unfolded, "epochs": epochs, "panels": panels, "validated": is_validated}


def _lines(term: Lines, views: tuple[str, ...]) -> list[Series]:
    """Return a line per view or pair of views; a single one if all are equal, as learning rates are."""
    if len(term) > 1 and all(points == next(iter(term.values())) for points in term.values()):
        term = {("", ""): next(iter(term.values()))}

    def places(label: str) -> list[int]:
        return [views.index(view) if view in views else len(views) for view in label.split("-")]

    series = []
    for label, compares in sorted(term, key=lambda key: (places(key[0]), key)):
        x, y = zip(*term[label, compares], strict=True)
        name = label.replace("-", "\N{EN DASH}")
        series.append(Series(name, x, y, line_style(label, views), dashed=bool(compares), compares=compares))
    return series
