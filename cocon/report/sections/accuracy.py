"""The result with its baselines and warnings, then the accuracy of every view and pretraining."""

from markupsafe import Markup

from cocon.classifiers.costs import COST_IN_WORDS
from cocon.config.schema import Retrieval
from cocon.evaluation.accuracy_table import (
    Accuracy,
    AccuracyTable,
    column_title,
    grouped,
    listed_splits,
    ordered,
    what_is_tested,
)
from cocon.evaluation.authors_code import ON_PURPOSE
from cocon.evaluation.headline import Headline
from cocon.evaluation.metrics import TRADEOFFS, ranks_of
from cocon.evaluation.paper import SOURCES, figures_beside
from cocon.registry.pretrainings import PRETRAININGS
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLES
from cocon.report.charts import element, marker, svg
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.style import mark_of

_WIDTH = 260.0
_MARGIN = 8.0
_LINE = 11.0


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return a table per protocol from the rows of ``summary.json``, and the figures of papers."""
    missing += inputs.missing["summary"]
    rows = inputs.summary.reported
    if not rows:
        return {}
    by_protocol = grouped(rows, lambda row: row.task.protocol)
    tables = {name: AccuracyTable(by_protocol[name]) for name in ordered("protocol", by_protocol)}
    kind = inputs.settings.kind
    reported = [figure for name in tables for figure in figures_beside(kind, name, inputs.summary.setting)]
    headline = inputs.summary.headline(inputs.pretraining)
    tradeoffs = headline.accuracy.tradeoffs
    return {
        "headline": headline,
        "figure_title": _figure_title(inputs, headline),
        "tested": what_is_tested(headline.table.protocol).replace("video", inputs.noun),
        "gain": inputs.summary.gain_of(headline),
        "warnings": inputs.summary.warnings_on(headline),
        "splits": listed_splits(headline.table.splits) if len(headline.table.splits) > 1 else "",
        "legend": {
            name: (column_title(name), *mark_of(name), PRETRAININGS.get(name)) for name in inputs.pretrainings
        },
        "tables": [(table, _standardised(inputs, protocol)) for protocol, table in tables.items()],
        "titles": {name: PROTOCOLS[name].title if name in PROTOCOLS else name for name in tables},
        "ensembles": ENSEMBLES,
        "tradeoffs": {title: tradeoffs[name] for name, title in TRADEOFFS.items() if name in tradeoffs},
        "cost_in_words": COST_IN_WORDS,
        "plot": _plot,
        "published": [(PROTOCOLS[figure.protocol].title, figure) for figure in reported],
        "sources": [SOURCES[figure.source] for figure in reported],
        "on_purpose": ON_PURPOSE,
        "ranks": ranks_of(rows),
    }


def _figure_title(inputs: Inputs, headline: Headline) -> str:
    """Return the name of the leading figure: a plain one for a user's model, and otherwise its protocol."""
    if headline.class_mean:
        return headline.class_mean.title
    summary = inputs.summary
    is_of_model = summary.own and summary.by_class and summary.is_main(inputs.pretraining)
    return "Accuracy" if is_of_model else headline.title


def _standardised(inputs: Inputs, protocol: str) -> bool:
    """Return whether the protocol is a kind of retrieval that standardises its features."""
    evaluation = inputs.settings.recipe.evaluation
    settings = evaluation.section(protocol) if protocol in (*PROTOCOLS, *evaluation.own) else None
    return isinstance(settings, Retrieval) and settings.standardise


def _plot(view: str, cells: dict[str, Accuracy], chance: float) -> Markup:
    """Draw a view's accuracies from 0 to 100 %: a mark and an interval per pretraining, and the baseline."""
    height = _LINE * (len(cells) + 1)
    parts = [element("line", "grid", x1=_x(n / 4), x2=_x(n / 4), y1=0, y2=height) for n in range(5)]
    parts.append(element("line", "chance", x1=_x(chance), x2=_x(chance), y1=0, y2=height))
    for place, (pretraining, cell) in enumerate(cells.items(), start=1):
        style, path = mark_of(pretraining)
        y = _LINE * place
        text = f"{pretraining}: {100 * cell.value:.1f} % ({100 * cell.low:.1f} to {100 * cell.high:.1f})"
        line = element("line", "", x1=_x(cell.low), x2=_x(cell.high), y1=y, y2=y)
        mark = marker(path, _x(cell.value), y)
        parts.append(element("g", f"dot {style}", element("title", "", text), line, mark))
    return svg(
        "intervals", f"0 0 {_WIDTH:.0f} {height:.0f}", f"Accuracy of {view} with 95 % intervals", parts
    )


def _x(fraction: float) -> float:
    return _MARGIN + fraction * (_WIDTH - 2 * _MARGIN)
