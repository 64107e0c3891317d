"""The accuracies of one protocol by view and pretraining, for the terminal and the report.

Views are grouped by their origin, so that the figure of a pretrained model is never taken for one of ours.
"""

import shutil
import textwrap
from collections.abc import Iterable, Sequence
from statistics import mean

from cocon.datasets.manifest import in_order
from cocon.evaluation.metrics import Result, deviation, ranks_of
from cocon.grouping import grouped
from cocon.registry.pretrainings import PRETRAININGS, RANDOM
from cocon.registry.protocols import PROTOCOLS, SEGMENTATION
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    ENSEMBLE_TRAINED,
    ENSEMBLE_UNTRAINED,
    ENSEMBLES,
    SKELETON,
    STATISTICS,
    TAUGHT_VIEWS,
    VIEWS,
    view_named,
)
from cocon.text.terminal import aligned
from cocon.text.words import counted

COLUMNS = 100  # the width of text in a file, and the greatest width of prose
#: What follows the pictures in a table. A view that is not listed takes the position of its kind of features.
_AFTER_PICTURES = (
    "encoded",
    ENSEMBLE_TRAINED,
    "described",
    ENSEMBLE_LOCAL,
    "pretrained",
    ENSEMBLE_PUBLISHED,
    "taught",
    ENSEMBLE,
)
_ORIGINS = {
    SKELETON: "Keypoint statistics, no training",
    ENSEMBLE_LOCAL: "CoCon's encoders and keypoint statistics",
    **dict.fromkeys(TAUGHT_VIEWS, "MobileNet, distilled here from the other views without labels"),
    ENSEMBLE: "All views together",
}


class Accuracy:
    """The mean of rows over splits and seeds.

    Attributes:
        value: the mean top-1 accuracy, from 0 to 1.
        low, high: the ends of the 95 % interval.
        groups: the number of groups that it rests on; None if the rows do not say.
        sd: the sample standard deviation over the splits; None for one split.
        mean_class: mean accuracy per class; None if the classes are of one size.
        recall: R@k by k.
        weights: the views' shares of an ensemble.
        tradeoffs: accuracy against cost in the first row: the model has the views of the first split.
    """

    def __init__(self, rows: Sequence[Result]) -> None:
        self.rows = rows
        self.tradeoffs = rows[0].tradeoffs
        self.value = mean(row.top1 for row in rows)
        self.low, self.high, self.groups = _interval_of_mean(rows)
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

    @property
    def basis(self) -> str:
        """The basis of the interval, such as "4 groups"; "" if unknown, or if every video is on its own."""
        return counted(self.groups, "group") if self.groups and self.groups < self.n else ""


def _interval_of_mean(rows: Sequence[Result]) -> tuple[float, float, int | None]:
    """Return the ends of the interval of the rows' mean accuracy, and its number of groups."""
    first = rows[0]
    if len(rows) == 1:
        return *first.ci95, first.groups
    if first.all_splits:
        return first.all_splits.low, first.all_splits.high, first.all_splits.groups
    # A summary that was made without the scores: its rows can only be taken as independent.
    value = mean(row.top1 for row in rows)
    below = sum((row.ci95[0] - row.top1) ** 2 for row in rows) ** 0.5
    above = sum((row.ci95[1] - row.top1) ** 2 for row in rows) ** 0.5
    return max(0.0, value - below / len(rows)), min(1.0, value + above / len(rows)), None


class AccuracyTable:
    """The results of one protocol, averaged into a cell for each view and pretraining.

    Attributes:
        cells: the accuracies by view and then by pretraining, both in display order.
        groups: the views under headings that say their origin; one empty heading if all are our encoders.
        has_encoders: whether any of the views has an encoder of ours.
        only_view: the name of the view if there is just one, and otherwise empty.
        unequal: whether the classes differ in size.
        baseline: the title of the row that shows ``chance``.
    """

    def __init__(self, results: Sequence[Result]) -> None:
        self.protocol = results[0].task.protocol
        with_frozen_views = {row.task.pretraining for row in results if _has_frozen_views(row.task.view)}
        rows_by_cell = grouped(results, lambda row: (row.task.view, row.task.pretraining))
        if with_frozen_views:
            # The ensemble of a pretraining without frozen views equals the others' ``ensemble_trained``.
            for name in {name for _, name in rows_by_cell} - with_frozen_views:
                if (ENSEMBLE, name) in rows_by_cell:
                    rows_by_cell[ENSEMBLE_TRAINED, name] = rows_by_cell.pop((ENSEMBLE, name))
        if (ENSEMBLE_UNTRAINED, RANDOM) in rows_by_cell:
            rows_by_cell[ENSEMBLE, RANDOM] = rows_by_cell.pop((ENSEMBLE_UNTRAINED, RANDOM))
        self.pretrainings = ordered("pretraining", (name for _, name in rows_by_cell))
        self.cells = {
            view: {
                name: Accuracy(rows_by_cell[view, name])
                for name in self.pretrainings
                if (view, name) in rows_by_cell
            }
            for view in ordered("view", (view for view, _ in rows_by_cell))
        }
        views = {view for row in results for view in row.weights or [row.task.view]}
        self.has_encoders = any(view_named(view).is_encoded for view in views)
        self.only_view = min(views) if len(views) == 1 and views.isdisjoint(ENSEMBLES) else ""
        is_untrained = self.pretrainings == [RANDOM]
        ours = "Untrained encoders" if is_untrained else "CoCon's encoders, pretrained here without labels"
        origins = _ORIGINS | dict.fromkeys(filter(is_ours, self.cells), ours)
        if statistics := [view for view in self.cells if view.endswith(STATISTICS)]:
            origins |= dict.fromkeys([*statistics, SKELETON], "Statistics, no training")
            origins[ENSEMBLE_LOCAL] = "CoCon's encoders and statistics"
        if any(row.tradeoffs for row in results) or not self.has_encoders:
            origins[ENSEMBLE] = "The views that the model uses"
        self.groups = grouped(
            self.cells, lambda view: origins.get(view, "Pretrained models") if with_frozen_views else ""
        )
        # An observed view is tested only on the clips that have it.
        of_all_clips = [row for row in results if not view_named(row.task.view).origin]
        self.chance = mean(row.chance for row in of_all_clips or results)
        self.unequal = any(row.mean_class is not None for row in results)
        # With classes of one size the two are the same, and rows without mean_class know chance only.
        self.baseline = "most frequent class" if self.unequal else "chance"
        self.coverage = [round(100 * row.coverage) for row in results]
        self.splits = in_order({row.task.split for row in results})
        self.tested = [max(row.n for row in results if row.task.split == split) for split in self.splits]

    def column(self, pretraining: str) -> dict[str, Accuracy]:
        """Return the accuracies of a pretraining, by the views that it has."""
        return {view: row[pretraining] for view, row in self.cells.items() if pretraining in row}

    def weights(self, pretraining: str) -> dict[str, float]:
        """Return each view's weight in the full ensemble; nothing if unknown, or for the baseline."""
        ensemble = self.cells.get(ENSEMBLE, {}).get(pretraining)
        if not ensemble or not ensemble.weights or (pretraining == RANDOM and len(self.pretrainings) > 1):
            return {}
        views = [view for view in self.column(pretraining) if view not in ENSEMBLES]
        return {view: ensemble.weights.get(view, 0.0) for view in views}


def column_title(pretraining: str) -> str:
    """Return the name of a pretraining, with an explanation if it is the untrained baseline."""
    return f"{RANDOM} (untrained)" if pretraining == RANDOM else pretraining


def is_published(view: str) -> bool:
    """Return whether a view of the results is a pretrained model."""
    return view_named(view).is_pretrained


def is_ours(view: str) -> bool:
    """Return whether a view of the results consists of encoders that are trained in the project."""
    return view_named(view).is_encoded or view == ENSEMBLE_TRAINED


def _has_frozen_views(view: str) -> bool:
    """Return whether this is a frozen view, or an ensemble that exists only beside frozen views."""
    return view_named(view).is_frozen or view in (ENSEMBLE_TRAINED, ENSEMBLE_LOCAL, ENSEMBLE_PUBLISHED)


def span(counts: Sequence[int]) -> str:
    """Format the range of some numbers as "70-79", or as one number if all are equal."""
    return "-".join(map(str, sorted({min(counts), max(counts)})))


def what_is_tested(protocol: str) -> str:
    """Return the noun for the things that a protocol's accuracy counts."""
    return "held-out frames" if protocol == SEGMENTATION else "test videos"


def heading(protocol: str) -> str:
    """Return the title of a protocol's table. A user's own variant is titled by its name."""
    return PROTOCOLS[protocol].heading if protocol in PROTOCOLS else protocol


def listed_splits(splits: Sequence[str]) -> str:
    """Format the names of splits as "1, 2, 3", or as "1 to 10" if there are many."""
    many = len(splits) > 5 and list(splits) == [str(n) for n in range(1, len(splits) + 1)]
    return f"1 to {len(splits)}" if many else ", ".join(splits)


def named_splits(splits: Sequence[str]) -> str:
    """Format the names of splits as "split 1", or as "splits 1, 2, 3"."""
    return f"{'splits' if len(splits) > 1 else 'split'} {listed_splits(splits)}"


def in_blocks(table: list[list[str]], width: int) -> str:
    """Format rows of text as aligned columns, with a rule below the headings.

    Columns beyond ``width`` continue below, after the first one again. A row of a single text is a heading
    within the table.
    """
    first, *columns = zip(*(row for row in table if len(row) > 1), strict=True)
    blocks = [[first]]
    for column in columns:
        if len(blocks[-1]) > 1 and max(map(len, _lines([*blocks[-1], column]))) > width:
            blocks.append([first])
        blocks[-1].append(column)
    lines = []
    for head, *others in map(_lines, blocks):
        lines += [head, "-" * max(map(len, [head, *others]))]
        lines += [others.pop(0) if len(row) > 1 else row[0] for row in table[1:]]
    return "\n".join(lines)


def _lines(columns: Sequence[Sequence[str]]) -> list[str]:
    return aligned(list(zip(*columns, strict=True))).split("\n")


def terminal_width() -> int:
    """Return the number of characters in a line of the terminal, or :data:`COLUMNS` without one."""
    return shutil.get_terminal_size((COLUMNS, 0)).columns


def wrapped(sentences: Iterable[str], width: int) -> str:
    """Begin a line for each sentence that is not empty, and indent what continues beyond ``width``."""
    wrapper = textwrap.TextWrapper(min(width, COLUMNS), subsequent_indent="  ", break_on_hyphens=False)
    # A space that does not break keeps a figure and its unit in one line.
    paragraphs = (wrapper.fill(text.replace(" %", "\xa0%")) for text in sentences if text)
    return "\n".join(paragraphs).replace("\xa0%", " %")


def rank(kind: str, name: str) -> tuple[int, str]:
    """Return the sort key of a ``protocol``, ``pretraining`` or ``view``. Unknown names come last."""
    orders = {"protocol": [*PROTOCOLS], "pretraining": [*PRETRAININGS], "view": [*VIEWS, *_AFTER_PICTURES]}
    order = orders[kind]
    entry = name
    if kind == "view" and name not in order:
        entry = view_named(name).features
    index = order.index(entry) if entry in order else len(order)
    return index, name


def ordered(kind: str, names: Iterable[str]) -> list[str]:
    """Return the distinct names, sorted by :func:`rank`."""
    return sorted(set(names), key=lambda name: rank(kind, name))


def position(result: Result) -> tuple[object, ...]:
    """Return the key that sorts results by data set, protocol, pretraining, view, split and seed."""
    task = result.task
    ranks = (rank(kind, getattr(task, kind)) for kind in ("protocol", "pretraining", "view"))
    return (task.dataset, *ranks, len(task.split), task.split, task.seed)
