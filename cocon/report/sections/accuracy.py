"""Accuracies of the representations, with chance, random initialisation and intervals."""

from collections.abc import Iterator, Sequence
from statistics import mean

from markupsafe import Markup

from cocon.config.schema import Retrieval
from cocon.datasets.manifest import in_order
from cocon.evaluation.metrics import Result, deviation, ranks_of
from cocon.evaluation.paper import SOURCES, published
from cocon.evaluation.summary import grouped, listed_splits, rank, seen_sentence
from cocon.registry.pretrainings import PRETRAININGS, RANDOM
from cocon.registry.protocols import PROTOCOLS
from cocon.report.charts import WIDTH, element, marker, svg
from cocon.report.inputs import ENSEMBLE, Inputs, Missing, Values, order_pretrainings
from cocon.report.style import mark_of

#: protocols and views whose accuracies stand above the tables, in large type
_KEY_FIGURES = (("linear", ENSEMBLE), ("linear", "rgb"), ("finetune", ENSEMBLE), ("retrieval", ENSEMBLE))
_LEFT, _RIGHT, _TOP = 74.0, WIDTH - 16, 6.0


class Accuracy:
    """The mean of rows over splits and seeds; their intervals are combined as if these were independent.

    Attributes:
        half_width: of the 95 % interval, which reaches from ``low`` to ``high``.
        sd: standard deviation over the splits, of a sample; None for one split.
        recall: R@k by k.
    """

    def __init__(self, rows: Sequence[Result]) -> None:
        self.value = mean(row.top1 for row in rows)
        self.half_width = sum(((row.ci95[1] - row.ci95[0]) / 2) ** 2 for row in rows) ** 0.5 / len(rows)
        self.low = max(0.0, self.value - self.half_width)
        self.high = min(1.0, self.value + self.half_width)
        self.n = sum(row.n for row in rows)
        self.coverage = mean(row.coverage for row in rows)
        self.chance = mean(row.chance for row in rows)
        splits = grouped(rows, lambda row: row.task.split).values()
        self.sd = deviation([mean(row.top1 for row in split) for split in splits])
        self.recall = {k: mean(row.recall[k] for row in rows if k in row.recall) for k in ranks_of(rows)}


class Table:
    """The accuracies of one protocol.

    Attributes:
        cells: by pretraining and view.
        columns: the same by view and pretraining.
        standardised: whether the protocol is retrieval, or one like it, with ``standardise``.
    """

    def __init__(self, inputs: Inputs, protocol: str) -> None:
        ours = (row for row in inputs.summary.results if row.task.protocol == protocol)
        rows = grouped(ours, lambda row: (row.task.pretraining, row.task.view))
        names, present = order_pretrainings(name for name, _ in rows), {view for _, view in rows}
        views = [v for v in dict.fromkeys((*inputs.views, ENSEMBLE, *sorted(present))) if v in present]
        self.cells = {
            name: {v: Accuracy(rows[name, v]) for v in views if (name, v) in rows} for name in names
        }
        self.columns = {v: {name: row[v] for name, row in self.cells.items() if v in row} for v in views}
        self.chance = mean(cell.chance for row in self.cells.values() for cell in row.values())
        evaluation = inputs.settings.recipe.evaluation
        settings = evaluation.section(protocol) if protocol in (*PROTOCOLS, *evaluation.own) else None
        self.standardised = isinstance(settings, Retrieval) and settings.standardise
        self.title = PROTOCOLS[protocol].title if protocol in PROTOCOLS else protocol
        if self.standardised:
            self.title += " (standardised)"

    def best(self, view: str) -> str:
        """The pretraining with the highest accuracy in a view."""
        return max(self.columns[view], key=lambda name: self.columns[view][name].value)

    def key_figure(self, pretraining: str, view: str, name: str) -> Values:
        """One accuracy against chance and random initialisation."""
        untrained = self.columns[view].get(RANDOM) if pretraining != RANDOM else None
        cell = self.cells[pretraining][view]
        return {"label": f"{self.title}, {name}", "cell": cell, "untrained": untrained, "chance": self.chance}

    def plot(self) -> Markup:
        """Accuracies with 95 % intervals: a band per view, a marker shape per pretraining, chance dashed."""
        band = 13.0 * max(map(len, self.columns.values())) + 12
        bottom = _TOP + band * len(self.columns)
        parts = []
        for tick in (0, 0.2, 0.4, 0.6, 0.8, 1.0):
            text = f"{round(100 * tick)}" + (" %" if tick == 1 else "")
            parts.append(element("line", "grid", x1=_x(tick), x2=_x(tick), y1=_TOP, y2=bottom))
            parts.append(element("text", "tick", text, x=_x(tick), y=bottom + 16, text_anchor="middle"))
        parts.append(element("line", "chance", x1=_x(self.chance), x2=_x(self.chance), y1=_TOP, y2=bottom))
        for index, (view, column) in enumerate(self.columns.items()):
            y = _TOP + band * index
            parts.append(element("line", "grid", x1=0, x2=_RIGHT, y1=y, y2=y))
            parts.append(element("text", "row", view, x=0, y=y + band / 2 + 4))
            for place, (name, cell) in enumerate(column.items()):
                parts.append(_dot(name, view, cell, y + 12 + 13 * place))
        box = f"0 0 {WIDTH} {bottom + 22:.0f}"
        return svg("intervals", box, "Accuracy with 95 % intervals per view", parts)


def section(inputs: Inputs, missing: Missing) -> Values:
    """A table per protocol from the rows of ``summary.json``, and the published figures of these."""
    missing += inputs.missing["summary"]
    rows = inputs.summary.results
    if not rows:
        return {}
    protocols = sorted({row.task.protocol for row in rows}, key=lambda name: rank("protocol", name))
    tables = {protocol: Table(inputs, protocol) for protocol in protocols}
    splits = in_order({row.task.split for row in rows})
    theirs = [figure for protocol in protocols for figure in published(inputs.settings.kind, protocol)]
    return {
        "figures": list(_key_figures(tables, inputs.pretraining)) or [_best_figure(tables[protocols[0]])],
        "splits": listed_splits(splits) if len(splits) > 1 else "",
        "seen": seen_sentence(inputs.summary.seen),
        "legend": [(name, *mark_of(name), PRETRAININGS.get(name)) for name in inputs.pretrainings],
        "tables": tables,
        "published": [(PROTOCOLS[figure.protocol].title, figure) for figure in theirs],
        "sources": [SOURCES[figure.source] for figure in theirs],
        "ranks": ranks_of(rows),
    }


def _key_figures(tables: dict[str, Table], pretraining: str) -> Iterator[Values]:
    for protocol, view in _KEY_FIGURES:
        if protocol in tables and view in tables[protocol].cells.get(pretraining, {}):
            name = "ensemble of views" if view == ENSEMBLE else f"{view} alone"
            yield tables[protocol].key_figure(pretraining, view, name)


def _best_figure(table: Table) -> Values:
    values = {(name, view): cell.value for name, row in table.cells.items() for view, cell in row.items()}
    name, view = max(values, key=lambda key: values[key])
    return table.key_figure(name, view, f"{view}, {name}")


def _x(fraction: float) -> float:
    return _LEFT + fraction * (_RIGHT - _LEFT)


def _dot(pretraining: str, view: str, cell: Accuracy, y: float) -> Markup:
    style, path = mark_of(pretraining)
    text = f"{pretraining}, {view}: {100 * cell.value:.1f} % ({100 * cell.low:.1f} to {100 * cell.high:.1f})"
    line = element("line", "", x1=_x(cell.low), x2=_x(cell.high), y1=y, y2=y)
    return element("g", f"dot {style}", element("title", "", text), line, marker(path, _x(cell.value), y))
