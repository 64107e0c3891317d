"""The figures of an ablation: the accuracy over a swept number, and the curves of its trainings."""

from collections.abc import Sequence
from dataclasses import replace

from markupsafe import Markup

from cocon.config.schema.config import SWEPT_LABELS
from cocon.config.sweeps import numeric_key, short_key
from cocon.errors import ConfigError
from cocon.evaluation.ablation import AblationCell, AblationResult
from cocon.evaluation.ablation_tables import means_of, setting_of
from cocon.evaluation.ablation_trainings import ACCURACY, LOSS, NEIGHBOURS, VALIDATION_LOSS, TrainingCurve
from cocon.evaluation.accuracy_table import grouped, heading, ordered
from cocon.registry.views import ENSEMBLES
from cocon.report.charts import Axes, Scale, Series
from cocon.report.panel_figure import Panel, figure
from cocon.report.style import numbered_look

#: The title, the scale and the measures of each chart of a training.
_CHARTS: tuple[tuple[str, Scale, tuple[str, ...]], ...] = (
    ("loss", "number", (LOSS, VALIDATION_LOSS)),
    ("positive ranked first", "percent", (ACCURACY,)),
    ("same class among the 5 nearest", "percent", (NEIGHBOURS,)),
)


def sweep_figure(ablation: AblationResult, protocol: str) -> Markup:
    """Draw a protocol's accuracy over the swept number: a panel per view, and a line per pretraining.

    Each value of a further swept key has lines of its own.

    Raises:
        ConfigError: the ablation sweeps no number, or lacks this protocol.
    """
    variants = ablation.variants
    swept = {key: [values[key] for values in variants.values()] for key in next(iter(variants.values()), {})}
    key = numeric_key(swept)
    cells = [cell for cell in ablation.cells if cell.measure == protocol]
    if not key:
        raise ConfigError(
            "this ablation sweeps no number to draw a curve over", "draw its figure named training"
        )
    if not cells:
        raise ConfigError(
            f"this ablation has no protocol '{protocol}'", "name one of its protocols, or training"
        )
    ticks = list(dict.fromkeys(swept[key]))
    if key != SWEPT_LABELS:  # counts and shares of labels have no common order
        ticks.sort(key=float)

    def name_of(cell: AblationCell) -> str:
        others = [
            f"{short_key(other)}={text}" for other, text in variants[cell.variant].items() if other != key
        ]
        return " ".join([cell.pretraining, *others])

    def place_of(cell: AblationCell) -> int:
        return ticks.index(variants[cell.variant][key])

    legend = {}
    for number, name in enumerate(dict.fromkeys(map(name_of, cells))):
        style, shape = numbered_look(number)
        legend[name] = Series(name, (), (), style, marker=shape)
    by_view: dict[str, list[Series]] = {}
    for view in sorted(
        ordered("view", (cell.view for cell in cells)), key=lambda view: view not in ENSEMBLES
    ):
        of_view = sorted((cell for cell in cells if cell.view == view), key=place_of)
        by_view[view] = [
            _accuracies(legend[name], points, list(map(place_of, points)))
            for name, points in grouped(of_view, name_of).items()
        ]
    chance = cells[0].chance
    axes = Axes([line for lines in by_view.values() for line in lines], "percent", "", [chance], names=ticks)
    return figure(
        heading(protocol),
        f"{setting_of(ablation)} Points: {means_of(cells[0])}. Dotted: chance.".strip(),
        [Panel(view, lines, axes, chance) for view, lines in by_view.items()],
        x_title="training labels per class" if key == SWEPT_LABELS else key,
        legend=list(legend.values()),
    )


def _accuracies(look: Series, cells: Sequence[AblationCell], places: Sequence[int]) -> Series:
    """Return the line through some cells. It has no name of its own, since the legend has it."""
    around = [cell.deviation for cell in cells if cell.deviation is not None]
    return replace(look, name="", x=places, y=[cell.mean for cell in cells], around=around)


def training_figure(ablation: AblationResult) -> Markup:
    """Draw the loss of each training and what else its logs have measured, each over axes of its own."""
    curves = ablation.trainings
    views = ordered("view", (curve.view for curve in curves if curve.view))
    panels = []
    for training, its_curves in grouped(curves, lambda curve: curve.training).items():
        for title, scale, measures in _CHARTS:
            lines = [_line(curve, views) for curve in its_curves if curve.measure in measures]
            if lines:
                panels.append(Panel(f"{training}: {title}", lines, Axes(lines, scale, "")))
    return figure("Training curves", _about(curves), panels, x_title="step")


def _line(curve: TrainingCurve, views: Sequence[str]) -> Series:
    style = numbered_look(views.index(curve.view))[0] if curve.view else "of-ink"
    is_validation = curve.measure == VALIDATION_LOSS
    return Series(curve.view, curve.steps, curve.means, style, dashed=is_validation, around=curve.sds)


def _about(curves: Sequence[TrainingCurve]) -> str:
    """Return the caption of the trainings' curves."""
    if not curves:
        return "The logs of the trainings are missing."
    runs = max(curve.runs for curve in curves)
    sentences = [f"Means of {runs} runs; band: standard deviation." if runs > 1 else "One run each."]
    if any(curve.measure == VALIDATION_LOSS for curve in curves):
        sentences.append("Dashed: validation videos.")
    return " ".join([*sentences, "Losses of different pretrainings cannot be compared."])
