"""The figures of an ablation: the accuracy over a swept number, and the curves of its trainings."""

from collections.abc import Iterator, Sequence

from cocon.config.schema.config import SWEPT_LABELS
from cocon.config.sweeps import numeric_key, short_key
from cocon.errors import ConfigError
from cocon.evaluation.ablation import AblationResult
from cocon.evaluation.ablation_trainings import ACCURACY, LOSS, NEIGHBOURS, VALIDATION_LOSS, TrainingCurve
from cocon.evaluation.accuracy_table import ordered
from cocon.evaluation.paper_table.caption import setting_of
from cocon.evaluation.paper_table.figures import (
    Figure,
    as_title,
    figures_of,
    title_of_pretraining,
    title_of_protocol,
    title_of_view,
)
from cocon.evaluation.paper_table.layout import labels_shown
from cocon.grouping import grouped
from cocon.registry.pretrainings import TERMS
from cocon.registry.views import ENSEMBLES
from cocon.report.paper_figure import Charts, Line, Panel

#: The titles of the usual charts of a training. Each term of its loss has a further one.
_TITLES = {LOSS: "loss", ACCURACY: "positive first (%)", NEIGHBOURS: "same class near (%)"}


def sweep_charts(ablation: AblationResult, protocol: str) -> Charts:
    """Return a protocol's accuracy over the swept number: a panel per view, and a line per pretraining.

    Each value of a further swept key has lines of its own.

    Raises:
        ConfigError: the ablation sweeps no number, or lacks this protocol.
    """
    variants = ablation.variants
    swept = {key: [values[key] for values in variants.values()] for key in next(iter(variants.values()), {})}
    key = numeric_key(swept)
    figures = [figure for figure in figures_of([ablation]) if figure.cell.measure == protocol]
    if not key:
        raise ConfigError(
            "this ablation sweeps no number to draw a curve over", "draw its figure named training"
        )
    if not figures:
        raise ConfigError(
            f"this ablation has no protocol '{protocol}'", "name one of its protocols, or training"
        )
    values = list(dict.fromkeys(swept[key]))
    if key != SWEPT_LABELS:  # counts and shares of labels have no common order
        values.sort(key=float)

    def name_of(figure: Figure) -> str:
        others = [f"{short_key(other)}={text}" for other, text in figure.method.swept if other != key]
        return " ".join([figure.method.title, *others])

    def place_of(figure: Figure) -> int:
        return values.index(figure.method.value_of(key))

    panels = []
    views = ordered("view", (figure.column.view for figure in figures))
    for view in sorted(views, key=lambda view: view not in ENSEMBLES):
        of_view = sorted((figure for figure in figures if figure.column.view == view), key=place_of)
        lines = [
            _accuracies(name, points, list(map(place_of, points)))
            for name, points in grouped(of_view, name_of).items()
        ]
        first = of_view[0]
        panels.append(Panel(title_of_view(view), lines, first.column_words, chance=first.cell.chance))
    column = figures[0].column
    is_of_labels = key == SWEPT_LABELS
    shown = {figure.method.labels: labels_shown(figure) for figure in figures} if is_of_labels else {}
    tested = f" on {column.dataset}" if column.dataset else ""
    return Charts(
        panels,
        f"{title_of_protocol(column.protocol)}{tested}. {setting_of(figures)} Dotted: chance.",
        x_title="Training labels per class"
        if is_of_labels
        else as_title(key.rpartition(".")[2]).capitalize(),
        y_title=f"{column.measure[:1].upper()}{column.measure[1:]} (%)",
        ticks=[shown.get(value, value) for value in values],
    )


def _accuracies(name: str, figures: Sequence[Figure], places: Sequence[int]) -> Line:
    cells = [figure.cell for figure in figures]
    around = [cell.deviation for cell in cells if cell.deviation is not None]
    return Line(name, places, [cell.mean for cell in cells], around)


def training_charts(ablation: AblationResult) -> Charts:
    """Return the loss of each training, its terms, and what else its logs have measured."""
    curves = ablation.trainings
    by_training = grouped(curves, lambda curve: curve.training)
    panels = [panel for name in by_training for panel in _panels_of(name, by_training[name], ablation)]
    return Charts(panels, _about(curves), x_title="Step")


def _panels_of(training: str, curves: Sequence[TrainingCurve], ablation: AblationResult) -> Iterator[Panel]:
    pretraining, *values = training.split()
    name = " ".join([title_of_pretraining(pretraining, ablation.titles), *values])
    by_measure = grouped(curves, lambda curve: LOSS if curve.measure == VALIDATION_LOSS else curve.measure)
    for measure in [*filter(by_measure.__contains__, _TITLES), *sorted(by_measure.keys() - _TITLES.keys())]:
        lines = [
            Line(curve.view, curve.steps, curve.means, curve.sds, is_dashed=curve.measure == VALIDATION_LOSS)
            for curve in by_measure[measure]
        ]
        title = _TITLES.get(measure) or (TERMS[measure].title if measure in TERMS else f"L_{measure}")
        # The term cpc must not be taken for the pretraining of that name.
        word = measure if measure in _TITLES else f"L_{measure}"
        yield Panel(
            f"{name}: {title}",
            lines,
            frozenset([pretraining, *values, word]),
            is_percent=measure in (ACCURACY, NEIGHBOURS),
            is_usual=measure in _TITLES,
        )


def _about(curves: Sequence[TrainingCurve]) -> str:
    """Return the caption of the trainings' curves."""
    if not curves:
        return "The logs of the trainings are missing."
    runs = max(curve.runs for curve in curves)
    sentences = [f"Means of {runs} runs; band: standard deviation." if runs > 1 else "One run each."]
    if any(curve.measure == VALIDATION_LOSS for curve in curves):
        sentences.append("Dashed: validation videos.")
    if any(curve.measure == ACCURACY for curve in curves):
        sentences.append("Positive first: how often the contrastive loss ranks its positive highest.")
    return " ".join([*sentences, "Losses of different pretrainings cannot be compared."])
