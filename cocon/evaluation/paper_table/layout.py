"""Lays out the accuracies of some ablations as one table, with the best in bold."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import mean

from cocon.config.schema.config import SWEPT_LABELS
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.ablation import AblationResult
from cocon.evaluation.ablation_tables import difference_entry
from cocon.evaluation.accuracy_table import rank
from cocon.evaluation.paired import compare
from cocon.evaluation.paper import SOURCES, Published, Setting, in_setting
from cocon.evaluation.paper_table.caption import setting_of, shows_splits
from cocon.evaluation.paper_table.choice import chosen, words_of
from cocon.evaluation.paper_table.figures import (
    PRETRAINING,
    Column,
    Figure,
    Method,
    as_title,
    figures_of,
    title_of_protocol,
    title_of_view,
)
from cocon.grouping import grouped
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED
from cocon.text.brace_paths import expanded
from cocon.text.result_table import ABSENT, Entry, Row, Table
from cocon.text.words import per_cent


@dataclass(frozen=True)
class Wishes:
    """What a user wants of the table; see :mod:`cocon.evaluation.paper_table.choice` for the words.

    Attributes:
        rows: the methods; by default all.
        columns: by default all but those of R@5 and further ones.
        reference: the row to which each other gets its difference; "" for none. If these words stand for
            several rows, such as one of each recipe, a row is compared with that of its own.
        intervals: whether the differences have their 95 % intervals.
        published: whether the published figures of the same setting follow the rows.
    """

    rows: Sequence[str] = ()
    columns: Sequence[str] = ()
    reference: str = ""
    intervals: bool = False
    published: bool = False


def paper_table(ablations: Sequence[AblationResult], wishes: Wishes) -> Table:
    """Return the table of some ablations.

    Raises:
        ConfigError: a wish names no row or column, or no published figure has their setting.
        DatasetError: the ablations do not fit into one table, or one lacks the hits for differences.
    """
    all_figures = figures_of(ablations)
    words: dict[Method, set[str]] = defaultdict(set)
    for figure in all_figures:
        words[figure.method] |= figure.row_words
    methods = chosen(wishes.rows, words, "row") if wishes.rows else _all_methods(words)
    columns = _chosen_columns([figure for figure in all_figures if figure.method in methods], wishes.columns)
    figures = [figure for figure in all_figures if figure.method in methods and figure.column in columns]
    filled = {figure.method for figure in figures}
    methods = {method: title for method, title in methods.items() if method in filled}
    references = list(chosen([wishes.reference], words, "row")) if wishes.reference else []
    differences = _Differences(all_figures, references, wishes.intervals)

    labels = _label_columns(methods, figures)
    amounts = [method.labels for method in methods]
    rows = []
    for number, method in enumerate(methods):
        entries = [_entry(figures, method, column) for column in columns]
        begins_block = number > 0 and amounts[number] != amounts[number - 1]
        rows.append(Row([texts[number] for texts in labels.values()], entries, begins_block=begins_block))
        rows += differences.row_below(method, columns)
    legend = [setting_of(figures)]
    if any(row.is_minor for row in rows):
        legend.append(differences.legend(methods))
    baselines = list(_baselines(figures, columns))
    if wishes.published:
        published_rows, about_published = _published(figures, columns)
        baselines += published_rows
        legend.append(about_published)

    def padded(row: Row) -> Row:
        return replace(row, labels=[*row.labels, *[""] * (len(labels) - len(row.labels))])

    *groups, headings = _headings(columns)
    rows = list(map(padded, rows))
    baselines = list(map(padded, baselines))
    return Table(_title(columns), list(labels), headings, rows, baselines, " ".join(legend), groups)


def labels_shown(figure: Figure) -> str:
    """Return a swept amount of labels, with the true ones if the classes have fewer."""
    amount = figure.method.labels
    if amount not in figure.ablation.fewer_labels:
        return amount
    least, most = figure.ablation.fewer_labels[amount]
    return f"{amount} ({least})" if least == most else f"{amount} ({least} to {most})"


# ----------------------------------------------------------------------------- rows and columns


def _all_methods(methods: Collection[Method]) -> dict[Method, str]:
    """Return all rows. Those with the same amount of labels stand together, since only they compete."""
    recipes = list(dict.fromkeys(method.recipe for method in methods))
    in_order = sorted(
        methods, key=lambda method: (recipes.index(method.recipe), rank("pretraining", method.pretraining))
    )
    blocks = grouped(in_order, lambda method: method.labels)
    return {method: "" for block in blocks.values() for method in block}


def _chosen_columns(figures: Sequence[Figure], choices: Sequence[str]) -> dict[Column, str]:
    """Return the columns, each with the user's title or ""."""
    datasets = list(dict.fromkeys(figure.column.dataset for figure in figures))

    def position(figure: Figure) -> tuple[object, ...]:
        column = figure.column
        kinds = rank("protocol", column.protocol), rank("view", column.view)
        return datasets.index(column.dataset), *kinds, column.nearest

    words: dict[Column, set[str]] = defaultdict(set)
    for figure in sorted(figures, key=position):
        words[figure.column] |= figure.column_words
    if not choices:
        return {column: "" for column in words if column.nearest == 1}
    columns: dict[Column, str] = {}
    for choice in expanded(choices):
        names_rank = any(word.startswith("R@") for word in words_of(choice))
        offered = {column: its for column, its in words.items() if names_rank or column.nearest == 1}
        for column, title in chosen([choice], offered, "column").items():
            columns.setdefault(column, title)
    return columns


def _label_columns(methods: Mapping[Method, str], figures: Sequence[Figure]) -> dict[str, list[str]]:
    """Return the columns that tell the rows apart, by their headings. ``methods`` has the user's titles."""
    columns = {"Pretraining": [title or method.title for method, title in methods.items()]}
    untitled = [method for method, title in methods.items() if not title]
    if untitled and len({method.recipe for method in methods}) > 1:
        columns["Recipe"] = [as_title(method.recipe) for method in methods]
    if len({method.pretrained_on for method in methods}) > 1:
        columns["Pretrained on"] = [method.pretrained_on for method in methods]
    by_method = grouped(figures, lambda figure: figure.method)
    for key in dict.fromkeys(key for method in untitled for key, _ in method.swept):
        heading = as_title(" ".join(key.split(".")[-2:])).capitalize()
        columns[heading] = [
            labels_shown(by_method[method][0]) if key == SWEPT_LABELS else method.value_of(key)
            for method in methods
        ]
    return columns


def _levels(columns: Collection[Column]) -> list[list[str]]:
    """Return four texts for each column, a line for each: data set, protocol, view and measure."""
    protocols = [title_of_protocol(column.protocol) for column in columns]
    measures = [column.measure for column in columns]
    if all(column.nearest == 1 for column in columns):  # then the protocol tells the measure
        protocols = [f"{title}, {measure}" for title, measure in zip(protocols, measures, strict=True)]
        measures = [""] * len(columns)
    views = [title_of_view(column.view) for column in columns]
    return [[column.dataset for column in columns], protocols, views, measures]


def _headings(columns: Mapping[Column, str]) -> list[list[str]]:
    """Return the lines of headings. What all columns share stands in the title instead."""
    lines = [line for line in _levels(columns) if len(set(line)) > 1] or [["Accuracy"]]
    titles = list(columns.values())
    if all(titles):
        return [titles]
    return [*lines[:-1], [title or text for title, text in zip(titles, lines[-1], strict=True)]]


def _title(columns: Collection[Column]) -> str:
    dataset, *others = (line[0] if len(set(line)) == 1 else "" for line in _levels(columns))
    tested = f" on {dataset}" if dataset else ""
    shared = ", ".join(filter(None, others))
    return f"Accuracy in %{tested}: {shared}." if shared else f"Accuracy in %{tested}."


# -------------------------------------------------------------------------------------- figures


def _entry(figures: Sequence[Figure], method: Method, column: Column) -> Entry:
    """Return the accuracy at a crossing. It competes with those of the same amount of labels."""
    cells = {f.method: f.cell for f in figures if f.column == column and f.method.labels == method.labels}
    if method not in cells:
        return ABSENT
    cell = cells[method]
    deviation = cell.sd_splits if shows_splits(figures) else cell.sd
    is_best = len(cells) > 1 and per_cent(cell.mean) == per_cent(max(rival.mean for rival in cells.values()))
    return Entry(per_cent(cell.mean), "" if deviation is None else per_cent(deviation), is_best=is_best)


class _Differences:
    """The paired differences of methods to their ``references``, which need not be rows of the table."""

    def __init__(self, figures: Sequence[Figure], references: Sequence[Method], has_intervals: bool) -> None:
        self._figures = {(figure.method, figure.column): figure for figure in figures}
        self._references = references
        self._has_intervals = has_intervals
        swept_keys = dict.fromkeys(key for figure in figures for key, _ in figure.method.swept)
        self._traits = {figure.method: figure.method.traits(swept_keys) for figure in figures}

    def row_below(self, method: Method, columns: Iterable[Column]) -> Iterator[Row]:
        """Yield the row of a method's differences, if it has any."""
        if reference := self._reference_of(method):
            entries = [self._entry(method, reference, column) for column in columns]
            if any(entry.value for entry in entries):
                yield Row(["difference"], entries, is_minor=True)

    def legend(self, titles: Mapping[Method, str]) -> str:
        """Return the sentences that explain these rows, given the user's titles of the methods."""
        first = self._references[0]
        varied = self._varied(self._references)
        own_title = titles.get(first, "") if len(self._references) == 1 else ""
        traits = self._traits[first]
        telling = [name for name in self._varied(self._traits) if name not in (PRETRAINING, *varied)]
        details = [f"{name} {as_title(traits[name])}" for name in telling if traits[name] and not own_title]
        details += [f"the same {name}" for name in varied]
        name = own_title or ("the row" if PRETRAINING in varied else first.title)
        if details:
            name += f" with {' and '.join(details)}"
        interval = ", with its 95 % interval" if self._has_intervals else ""
        return (
            f"Below a figure stands its difference to {name}, paired on the test videos{interval}. "
            "*: the 95 % interval excludes 0, and p < 0.05."
        )

    def _reference_of(self, method: Method) -> Method | None:
        """Return the reference that has the method's value of each trait in which the references differ."""
        for other in () if method in self._references else self._references:
            if set(self._varied([method, other])).isdisjoint(self._varied(self._references)):
                return other
        return None

    def _varied(self, methods: Iterable[Method]) -> list[str]:
        """Return the traits in which some methods differ."""
        first, *others = (self._traits[method] for method in methods)
        return [name for name in first if any(other[name] != first[name] for other in others)]

    def _entry(self, method: Method, reference: Method, column: Column) -> Entry:
        figure = self._figures.get((method, column))
        other = self._figures.get((reference, column))
        if figure is None or other is None:
            return Entry()
        mine = figure.ablation.hits_of(figure.cell)
        theirs = other.ablation.hits_of(other.cell)
        if not mine or not theirs:
            raise DatasetError(
                "paired differences need the hits on each video, which one of the files lacks",
                "leave a summary in its folder, or add `--forcerun compare` to the snakemake command once",
            )
        groups = {video: name for videos in figure.ablation.tested.values() for video, name in videos.items()}
        entry = difference_entry(compare("", mine, theirs, groups, figure.cell.seeds[0]))
        return entry if self._has_intervals else replace(entry, interval=None)


# ------------------------------------------------------------------------------------ baselines


def _baselines(figures: Sequence[Figure], columns: Iterable[Column]) -> Iterator[Row]:
    """Yield the accuracy of the frame size alone, where that differs between videos, and chance."""
    by_column = grouped(figures, lambda figure: figure.column)
    firsts = [by_column[column][0] for column in columns]
    of_sizes = [_of_frame_size(figure) for figure in firsts]
    for title, shares in (("Frame size alone", of_sizes), ("Chance", [f.cell.chance for f in firsts])):
        if any(share is not None for share in shares):
            yield Row([title], [Entry() if share is None else Entry(per_cent(share)) for share in shares])


def _published(figures: Iterable[Figure], columns: Collection[Column]) -> tuple[list[Row], str]:
    """Return the rows of the published figures in the settings of the columns, and a sentence on them."""
    by_title: dict[str, dict[Column, Published]] = defaultdict(dict)
    for figure in figures:
        column = figure.column
        setting = Setting(**figure.ablation.setting) if figure.ablation.setting else None
        if not setting or setting.other_classes or column.nearest > 1:
            continue
        view = ENSEMBLE if column.view == ENSEMBLE_TRAINED else column.view
        for published in in_setting(setting, column.protocol):
            if published.judged == view:
                title = f"{published.model[:1].upper()}{published.model[1:]}"
                by_title[f"{title} ({SOURCES[published.source].partition(',')[0]})"][column] = published
    if not by_title:
        raise ConfigError(
            "no published figure has the data sets, the network, the views and the protocol of a column",
            "leave out --published; the paper has fine-tuned on the whole of UCF101 and HMDB51",
        )
    rows = []
    for title, row in by_title.items():
        entries = [Entry(per_cent(row[column].accuracy)) if column in row else ABSENT for column in columns]
        rows.append(Row([title], entries))
    shown = [published for row in by_title.values() for published in row.values()]
    are_means = all(entry.protocol == "finetune" and "split 1" not in entry.note for entry in shown)
    splits = "means of three splits" if are_means else "of split 1 or means of three"
    return rows, f"Rows with a source are published figures, which are {splits}."


def _of_frame_size(figure: Figure) -> float | None:
    sizes = figure.ablation.frame_sizes
    is_shown = figure.column.nearest == 1 and any(size.sizes > 1 for size in sizes)
    return mean(size.top1 for size in sizes) if is_shown else None
