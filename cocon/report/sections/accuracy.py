"""The result with its baselines and warnings, then the accuracy of every view and pretraining."""

from markupsafe import Markup

from cocon.classifiers.costs import COST_IN_WORDS
from cocon.config.schema import Retrieval
from cocon.evaluation.accuracy_table import (
    Accuracy,
    AccuracyTable,
    column_title,
    listed_splits,
    ordered,
    what_is_tested,
)
from cocon.evaluation.authors_code import ON_PURPOSE
from cocon.evaluation.headline import Headline
from cocon.evaluation.metrics import TRADEOFFS, ranks_of
from cocon.evaluation.paper import SOURCES, figures_beside
from cocon.grouping import grouped
from cocon.registry.pretrainings import PRETRAININGS
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLES
from cocon.report.charts import element
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.style import mark_of

#: More pretrainings than these get a row each, since their columns would push the chart off the page.
_MOST_COLUMNS = 2
#: The distance between the marks of a chart, px.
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
        "facts": inputs.summary.facts_on(headline),
        "splits": listed_splits(headline.table.splits) if len(headline.table.splits) > 1 else "",
        "legend": {
            name: (column_title(name), *mark_of(name), PRETRAININGS.get(name)) for name in inputs.pretrainings
        },
        "tables": [(table, _standardised(inputs, protocol)) for protocol, table in tables.items()],
        "titles": {name: PROTOCOLS[name].title if name in PROTOCOLS else name for name in tables},
        "ensembles": ENSEMBLES,
        "tradeoffs": {title: tradeoffs[name] for name, title in TRADEOFFS.items() if name in tradeoffs},
        "cost_in_words": COST_IN_WORDS,
        "most_columns": _MOST_COLUMNS,
        "further_columns": _further_columns,
        "plot": _plot,
        "published": [(PROTOCOLS[figure.protocol].title, figure) for figure in reported],
        "has_remarks": any(figure.note for figure in reported),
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


def _further_columns(table: AccuracyTable) -> dict[str, dict[tuple[str, str], str]]:
    """Return the figures beside a table's accuracies, by title and then by view and pretraining."""
    columns: dict[str, dict[tuple[str, str], str]] = {}
    weights = {}
    for view, row in table.cells.items():
        for name, cell in row.items():
            fractions = {
                "sd": cell.sd,
                "mean per class": cell.mean_class,
                **{f"R@{k}": recall for k, recall in cell.recall.items()},
                "coverage": cell.coverage if cell.coverage < 1 else None,
            }
            for title, fraction in fractions.items():
                if fraction is not None:
                    columns.setdefault(title, {})[view, name] = f"{100 * fraction:.1f}"
            if (weight := table.weights(name).get(view)) is not None:
                weights[view, name] = f"{weight:.2f}"
    if weights:
        columns["weight"] = weights
    return columns


def _plot(view: str, cells: dict[str, Accuracy], chance: float) -> Markup:
    """Draw a view's accuracies from 0 to 100 %: a mark and an interval per pretraining, and the baseline.

    Horizontal positions are shares of the width, so that the marks keep their size on a narrow page.
    """
    height = _LINE * (len(cells) + 1)
    parts = [element("line", "grid", x1=_x(n / 4), x2=_x(n / 4), y1=0, y2=height) for n in range(5)]
    parts.append(element("line", "chance", x1=_x(chance), x2=_x(chance), y1=0, y2=height))
    for place, (pretraining, cell) in enumerate(cells.items(), start=1):
        style, path = mark_of(pretraining)
        y = _LINE * place
        text = f"{pretraining}: {100 * cell.value:.1f} % ({100 * cell.low:.1f} to {100 * cell.high:.1f})"
        line = element("line", "", x1=_x(cell.low), x2=_x(cell.high), y1=y, y2=y)
        mark = element("svg", "", element("path", "", d=path), x=_x(cell.value), y=y)
        parts.append(element("g", f"dot {style}", element("title", "", text), line, mark))
    name = f"Accuracy of {view} with 95 % intervals"
    return element("svg", "intervals", *parts, style=f"height:{height:.0f}px", role="img", aria_label=name)


def _x(fraction: float) -> str:
    return f"{100 * fraction:.1f}%"
