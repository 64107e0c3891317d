"""The accuracies of one protocol by view and pretraining, for the terminal and the report.

Views are grouped by their origin, so that the figure of a pretrained model is never taken for one of ours.
"""

from collections.abc import Callable, Iterable, Sequence
from statistics import mean
from typing import TypeVar

from cocon.datasets.manifest import in_order
from cocon.evaluation.metrics import Result, deviation, ranks_of
from cocon.registry.pretrainings import PRETRAININGS, RANDOM
from cocon.registry.protocols import PROTOCOLS, SEGMENTATION
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    ENSEMBLE_TRAINED,
    ENSEMBLES,
    SKELETON,
    VIEWS,
    view_named,
)
from cocon.text.terminal import aligned as in_columns

T = TypeVar("T")
KeyT = TypeVar("KeyT")

COLUMNS = 100  # of a terminal
#: A view without a place of its own has that of its kind of features.
_ORDERS = {
    "protocol": list(PROTOCOLS),
    "pretraining": list(PRETRAININGS),
    "view": [
        *VIEWS,
        "encoded",
        ENSEMBLE_TRAINED,
        "described",
        ENSEMBLE_LOCAL,
        "pretrained",
        ENSEMBLE_PUBLISHED,
        ENSEMBLE,
    ],
}
_ORIGINS = {
    SKELETON: "Keypoint statistics, no training",
    ENSEMBLE_LOCAL: "CoCon's encoders and keypoint statistics",
    ENSEMBLE: "All views together",
}


class Accuracy:
    """The mean of rows over splits and seeds; their intervals are combined as if these were independent.

    Attributes:
        low, high: the ends of the 95 % interval.
        sd: standard deviation over the splits, of a sample; None for one split.
        mean_class: mean accuracy per class; None if the classes are of one size.
        recall: R@k by k.
        weights: the views' shares of an ensemble.
        tradeoffs: accuracy against cost in the first row: the model has the views of the first split.
    """

    def __init__(self, rows: Sequence[Result]) -> None:
        self.rows, self.tradeoffs = rows, rows[0].tradeoffs
        self.value = mean(row.top1 for row in rows)
        below, above = (sum((row.ci95[end] - row.top1) ** 2 for row in rows) ** 0.5 for end in (0, 1))
        self.low = max(0.0, self.value - below / len(rows))
        self.high = min(1.0, self.value + above / len(rows))
        self.n = sum(row.n for row in rows)
        self.coverage = mean(row.coverage for row in rows)
        self.chance = mean(row.chance for row in rows)
        splits = grouped(rows, lambda row: row.task.split).values()
        self.sd = deviation([mean(row.top1 for row in split) for split in splits])
        self.recall = {k: mean(row.recall[k] for row in rows if k in row.recall) for k in ranks_of(rows)}
        per_class = [row.top1 if row.mean_class is None else row.mean_class for row in rows]
        self.mean_class = mean(per_class) if any(row.mean_class is not None for row in rows) else None
        self.weights = {
            view: mean(row.weights.get(view, 0) / (sum(row.weights.values()) or 1) for row in rows)
            for view in dict.fromkeys(view for row in rows for view in row.weights)
        }


class AccuracyTable:
    """The rows of one protocol.

    Attributes:
        cells: by view, then by pretraining, both in order. Beside a pretraining with frozen views, the
            ``ensemble`` of one without them stands under ``ensemble_trained``: it joins the same views.
        groups: the views by a heading that says their origin; one empty heading if all are our encoders.
        baseline: what ``chance`` is called.
    """

    def __init__(self, results: Sequence[Result]) -> None:
        self.protocol = results[0].task.protocol
        frozen = {row.task.pretraining for row in results if _has_frozen_views(row.task.view)}
        places = grouped(results, lambda row: (row.task.view, row.task.pretraining))
        for name in {name for _, name in places} - frozen if frozen else ():
            if (ENSEMBLE, name) in places:
                places[ENSEMBLE_TRAINED, name] = places.pop((ENSEMBLE, name))
        self.pretrainings = ordered("pretraining", (name for _, name in places))
        self.cells = {
            view: {name: Accuracy(places[view, name]) for name in self.pretrainings if (view, name) in places}
            for view in ordered("view", (view for view, _ in places))
        }
        is_untrained = self.pretrainings == [RANDOM]
        ours = "Untrained encoders" if is_untrained else "CoCon's encoders, pretrained here without labels"
        origins = _ORIGINS | dict.fromkeys(filter(is_ours, self.cells), ours)
        if any(row.tradeoffs for row in results):
            origins[ENSEMBLE] = "The views that the model takes"
        self.groups = grouped(self.cells, lambda v: origins.get(v, "Pretrained models") if frozen else "")
        self.chance = mean(row.chance for row in results)
        self.unequal = any(row.mean_class is not None for row in results)
        # With classes of one size the two are the same, and rows without mean_class know chance only.
        self.baseline = "most frequent class" if self.unequal else "chance"
        self.coverage = [round(100 * row.coverage) for row in results]
        self.splits = in_order({row.task.split for row in results})
        self.tested = [max(row.n for row in results if row.task.split == split) for split in self.splits]

    def weights(self, pretraining: str) -> dict[str, float]:
        """The share of each single view in the ensemble of all; empty if it is unknown or only a baseline."""
        ensemble = self.cells.get(ENSEMBLE, {}).get(pretraining)
        if not ensemble or not ensemble.weights or (pretraining == RANDOM and len(self.pretrainings) > 1):
            return {}
        views = [view for view, row in self.cells.items() if pretraining in row and view not in ENSEMBLES]
        return {view: ensemble.weights.get(view, 0.0) for view in views}


def format_tables(results: Sequence[Result]) -> str:
    """One aligned table per data set and protocol: a row per view, a column per pretraining, per cent."""
    groups = grouped(sorted(results, key=position), lambda row: (row.task.dataset, row.task.protocol))
    return "\n\n".join(_format_table(dataset, AccuracyTable(rows)) for (dataset, _), rows in groups.items())


def _format_table(dataset: str, table: AccuracyTable) -> str:
    several = len(table.splits) > 1
    splits = f"mean of splits {listed_splits(table.splits)}" if several else f"split {table.splits[0]}"
    about = f"{splits}; {span(table.tested)} {what_is_tested(table.protocol)}" + (
        "" if several else "; 95 % intervals"
    )
    lines = [f"{dataset}: {heading(table.protocol)}, % ({about})"]
    names = [
        "view",
        *(f"  {view}" if "" not in table.groups else view for view in table.cells),
        table.baseline,
    ]
    blocks = [[names]]
    for pretraining in table.pretrainings:
        columns = _columns(table, pretraining)
        if sum(2 + max(map(len, column)) for column in blocks[-1] + columns) > COLUMNS:
            blocks.append([names])
        blocks[-1] += columns
    for block in blocks:
        head, rule, *rows, baseline = aligned([list(row) for row in zip(*block, strict=True)]).split("\n")
        by_view = dict(zip(table.cells, rows, strict=True))
        lines += [head, rule]
        for origin, views in table.groups.items():
            lines += [*([origin] if origin else []), *(by_view[view] for view in views)]
        lines.append(baseline)
    if min(table.coverage) < 100:
        lines.append(f"{span(table.coverage)} % of the listed test videos could be evaluated.")
    return "\n".join(lines)


def _columns(table: AccuracyTable, pretraining: str) -> list[list[str]]:
    """Accuracy, mean per class and weight, where they apply; each from the heading to the baseline."""
    cells = [row.get(pretraining) for row in table.cells.values()]
    behind = [_spread(cell) if cell else "" for cell in cells]
    width = max(map(len, behind))
    figures = [*(f"{100 * cell.value:.1f}" if cell else "-" for cell in cells), f"{100 * table.chance:.1f}"]
    texts = [f"{figure} {spread:<{width}}" for figure, spread in zip(figures, [*behind, ""], strict=True)]
    columns = [[column_title(pretraining), *texts]]
    if table.unequal:
        means = [(c.value if c.mean_class is None else c.mean_class) if c else None for c in cells]
        columns.append(["class mean", *("-" if one is None else f"{100 * one:.1f}" for one in means), ""])
    if weights := table.weights(pretraining):
        columns.append(["weight", *(f"{weights[v]:.2f}" if v in weights else "" for v in table.cells), ""])
    return columns


def _spread(cell: Accuracy) -> str:
    return f"({100 * cell.low:.0f}-{100 * cell.high:.0f})" if cell.sd is None else f"(sd {100 * cell.sd:.1f})"


def column_title(pretraining: str) -> str:
    """The name of a pretraining; that of the baseline with its meaning."""
    return f"{RANDOM} (untrained)" if pretraining == RANDOM else pretraining


def is_published(view: str) -> bool:
    """Whether a view of the results is a pretrained model."""
    return view_named(view).is_pretrained


def is_ours(view: str) -> bool:
    """Whether a view of the results consists of encoders that are trained here."""
    return view_named(view).is_encoded or view == ENSEMBLE_TRAINED


def _has_frozen_views(view: str) -> bool:
    """Whether a pretraining with this row has any: only then are there several ensembles."""
    return view_named(view).is_frozen or view in (ENSEMBLE_TRAINED, ENSEMBLE_LOCAL, ENSEMBLE_PUBLISHED)


def grouped(items: Iterable[T], key: Callable[[T], KeyT]) -> dict[KeyT, list[T]]:
    """The items by their key, both in the order in which they come."""
    groups: dict[KeyT, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups


def span(counts: Sequence[int]) -> str:
    """From the smallest to the largest, "70-79"; one number if all are the same."""
    return "-".join(map(str, sorted({min(counts), max(counts)})))


def what_is_tested(protocol: str) -> str:
    """What the accuracy of a protocol counts."""
    return "held-out frames" if protocol == SEGMENTATION else "test videos"


def heading(protocol: str) -> str:
    """What a table of a protocol shows; a row with a name of its own has that."""
    return PROTOCOLS[protocol].heading if protocol in PROTOCOLS else protocol


def listed_splits(splits: Sequence[str]) -> str:
    """Names of splits in a few words: "1, 2, 3", or "1 to 10" where there are many."""
    many = len(splits) > 5 and list(splits) == [str(n) for n in range(1, len(splits) + 1)]
    return f"1 to {len(splits)}" if many else ", ".join(splits)


def aligned(table: list[list[str]]) -> str:
    """The table in columns, with a rule below the headings."""
    head, *lines = in_columns(table).split("\n")
    return "\n".join([head, "-" * max(map(len, [head, *lines])), *lines])


def rank(kind: str, name: str) -> tuple[int, str]:
    """Position of a ``protocol``, ``pretraining`` or ``view`` in tables; unknown ones are alphabetical."""
    order = _ORDERS[kind]
    known = name if name in order or kind != "view" else view_named(name).features
    return (order.index(known) if known in order else len(order), name)


def ordered(kind: str, names: Iterable[str]) -> list[str]:
    """Each name once, by :func:`rank`."""
    return sorted(set(names), key=lambda name: rank(kind, name))


def position(result: Result) -> tuple[object, ...]:
    """Sort key of a row: protocol, pretraining, view, split, seed."""
    task = result.task
    ranks = (rank(kind, getattr(task, kind)) for kind in ("protocol", "pretraining", "view"))
    return (task.dataset, *ranks, len(task.split), task.split, task.seed)
