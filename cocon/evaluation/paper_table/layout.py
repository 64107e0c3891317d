"""Lays out the accuracies of some ablations as one table, with the best in bold."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from statistics import mean

from cocon.config.schema.config import SWEPT_LABELS
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.ablation import AblationResult
from cocon.evaluation.accuracy_table import grouped, rank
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
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED
from cocon.text.brace_paths import expanded
from cocon.text.result_table import ABSENT, Entry, Row, Table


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
    return _Layout(figures_of(ablations), wishes).table()


def labels_shown(figure: Figure) -> str:
    """Return a swept amount of labels, with the true ones if the classes have fewer."""
    amount = figure.method.labels
    if amount not in figure.ablation.fewer_labels:
        return amount
    least, most = figure.ablation.fewer_labels[amount]
    return f"{amount} ({least})" if least == most else f"{amount} ({least} to {most})"


class _Layout:
    """The chosen rows and columns, each with the user's title or "", and the figures at their crossings."""

    def __init__(self, figures: Sequence[Figure], wishes: Wishes) -> None:
        self._wishes = wishes
        self._all = {(figure.method, figure.column): figure for figure in figures}
        self._words: dict[Method, set[str]] = defaultdict(set)
        for figure in figures:
            self._words[figure.method] |= figure.row_words
        self._swept_keys = list(dict.fromkeys(key for method in self._words for key, _ in method.swept))
        self._methods = chosen(wishes.rows, self._words, "row") if wishes.rows else self._all_methods()
        self._columns = self._chosen_columns([figure for figure in figures if figure.method in self._methods])
        self._figures = [
            figure for figure in figures if figure.method in self._methods and figure.column in self._columns
        ]
        self._methods = {method: self._methods[method] for method in self._methods if self._of_row(method)}
        self._labels = self._label_columns()

    def table(self) -> Table:
        rows = list(self._rows())
        *groups, columns = self._headings()
        legend = [setting_of(self._figures)]
        if any(row.is_minor for row in rows):
            legend.append(self._about_differences())
        baselines = list(self._baselines())
        if self._wishes.published:
            published = self._published()
            baselines += [self._row_of_published(*entry) for entry in published.items()]
            legend.append(self._about_published([p for row in published.values() for p in row.values()]))
        return Table(self._title(), list(self._labels), columns, rows, baselines, " ".join(legend), groups)

    def _of_row(self, method: Method) -> list[Figure]:
        return [figure for figure in self._figures if figure.method == method]

    # ------------------------------------------------------------------------- rows and columns

    def _all_methods(self) -> dict[Method, str]:
        """Return all rows. Those with the same amount of labels stand together, since only they compete."""
        recipes = list(dict.fromkeys(method.recipe for method in self._words))
        in_order = sorted(
            self._words,
            key=lambda method: (recipes.index(method.recipe), rank("pretraining", method.pretraining)),
        )
        blocks = grouped(in_order, lambda method: method.labels)
        return {method: "" for block in blocks.values() for method in block}

    def _chosen_columns(self, figures: Sequence[Figure]) -> dict[Column, str]:
        datasets = list(dict.fromkeys(figure.column.dataset for figure in figures))

        def position(figure: Figure) -> tuple[object, ...]:
            column = figure.column
            kinds = rank("protocol", column.protocol), rank("view", column.view)
            return datasets.index(column.dataset), *kinds, column.nearest

        words: dict[Column, set[str]] = defaultdict(set)
        for figure in sorted(figures, key=position):
            words[figure.column] |= figure.column_words
        wishes = self._wishes.columns
        if not wishes:
            return {column: "" for column in words if column.nearest == 1}
        columns: dict[Column, str] = {}
        for choice in expanded(wishes):
            names_rank = any(word.startswith("R@") for word in words_of(choice))
            offered = {column: its for column, its in words.items() if names_rank or column.nearest == 1}
            for column, title in chosen([choice], offered, "column").items():
                columns.setdefault(column, title)
        return columns

    def _label_columns(self) -> dict[str, Callable[[Method], str]]:
        """Return the columns that tell the rows apart, each with the function that gives a row's text."""
        columns: dict[str, Callable[[Method], str]] = {
            "Pretraining": lambda method: self._methods[method] or method.title
        }
        untitled = [method for method, title in self._methods.items() if not title]
        if untitled and len({method.recipe for method in self._methods}) > 1:
            columns["Recipe"] = lambda method: as_title(method.recipe)
        if len({method.pretrained_on for method in self._methods}) > 1:
            columns["Pretrained on"] = lambda method: method.pretrained_on
        for key in dict.fromkeys(key for method in untitled for key, _ in method.swept):
            heading = as_title(" ".join(key.split(".")[-2:])).capitalize()
            columns[heading] = partial(self._swept_value, key)
        return columns

    def _swept_value(self, key: str, method: Method) -> str:
        return labels_shown(self._of_row(method)[0]) if key == SWEPT_LABELS else method.value_of(key)

    def _levels(self) -> list[list[str]]:
        """Return four texts for each column, a line for each: data set, protocol, view and measure."""
        texts = [
            (column.dataset, title_of_protocol(column.protocol), title_of_view(column.view), column.measure)
            for column in self._columns
        ]
        datasets, protocols, views, measures = map(list, zip(*texts, strict=True))
        if all(column.nearest == 1 for column in self._columns):  # then the protocol tells the measure
            protocols = [f"{title}, {measure}" for title, measure in zip(protocols, measures, strict=True)]
            measures = [""] * len(measures)
        return [datasets, protocols, views, measures]

    def _headings(self) -> list[list[str]]:
        """Return the lines of headings. What all columns share stands in the title instead."""
        lines = [line for line in self._levels() if len(set(line)) > 1] or [["Accuracy"]]
        titles = list(self._columns.values())
        if all(titles):
            return [titles]
        return [*lines[:-1], [title or text for title, text in zip(titles, lines[-1], strict=True)]]

    def _title(self) -> str:
        dataset, *others = (line[0] if len(set(line)) == 1 else "" for line in self._levels())
        tested = f" on {dataset}" if dataset else ""
        shared = ", ".join(filter(None, others))
        return f"Accuracy in %{tested}: {shared}." if shared else f"Accuracy in %{tested}."

    # ---------------------------------------------------------------------------------- figures

    def _rows(self) -> Iterator[Row]:
        methods = list(self._methods)
        for number, method in enumerate(methods):
            labels = [text_of(method) for text_of in self._labels.values()]
            entries = [self._entry(method, column) for column in self._columns]
            begins_block = number > 0 and method.labels != methods[number - 1].labels
            yield Row(labels, entries, begins_block=begins_block)
            if reference := self._reference_of(method):
                differences = [self._difference(method, reference, column) for column in self._columns]
                if any(entry.value for entry in differences):
                    yield Row(self._padded("difference"), differences, is_minor=True)

    def _entry(self, method: Method, column: Column) -> Entry:
        if (method, column) not in self._all:
            return ABSENT
        cell = self._all[method, column].cell
        deviation = cell.sd_splits if shows_splits(self._figures) else cell.sd
        rivals = [
            figure.cell.mean
            for figure in self._figures
            if figure.column == column and figure.method.labels == method.labels
        ]
        is_best = len(rivals) > 1 and _percent(cell.mean) == _percent(max(rivals))
        return Entry(_percent(cell.mean), "" if deviation is None else _percent(deviation), is_best=is_best)

    def _references(self) -> list[Method]:
        return list(chosen([self._wishes.reference], self._words, "row")) if self._wishes.reference else []

    def _reference_of(self, method: Method) -> Method | None:
        """Return the reference that has the method's value of each trait in which the references differ."""
        references = self._references()
        traits = method.traits(self._swept_keys)
        for other in () if method in references else references:
            if all(other.traits(self._swept_keys)[name] == traits[name] for name in self._varied(references)):
                return other
        return None

    def _varied(self, methods: Iterable[Method]) -> list[str]:
        """Return the traits in which some methods differ."""
        first, *others = (method.traits(self._swept_keys) for method in methods)
        return [name for name in first if any(other[name] != first[name] for other in others)]

    def _difference(self, method: Method, reference: Method, column: Column) -> Entry:
        if (method, column) not in self._all or (reference, column) not in self._all:
            return Entry()
        pair = self._all[method, column], self._all[reference, column]
        mine, theirs = (figure.ablation.hits_of(figure.cell) for figure in pair)
        if not mine or not theirs:
            raise DatasetError(
                "paired differences need the hits on each video, which one of the files lacks",
                "leave a summary in its folder, or add `--forcerun compare` to the snakemake command once",
            )
        groups = {
            video: name for videos in pair[0].ablation.tested.values() for video, name in videos.items()
        }
        paired = compare("", mine, theirs, groups, pair[0].cell.seeds[0])
        interval = f"{100 * paired.low:+.1f}", f"{100 * paired.high:+.1f}"
        entry = Entry(f"{100 * paired.difference:+.1f}", is_clear=paired.clear)
        return replace(entry, interval=interval) if self._wishes.intervals else entry

    def _about_differences(self) -> str:
        references = self._references()
        first = references[0]
        varied = self._varied(references)
        own_title = self._methods.get(first, "") if len(references) == 1 else ""
        traits = first.traits(self._swept_keys)
        telling = [name for name in self._varied(self._words) if name not in (PRETRAINING, *varied)]
        details = [f"{name} {as_title(traits[name])}" for name in telling if traits[name] and not own_title]
        details += [f"the same {name}" for name in varied]
        name = own_title or ("the row" if PRETRAINING in varied else first.title)
        if details:
            name += f" with {' and '.join(details)}"
        interval = ", with its 95 % interval" if self._wishes.intervals else ""
        return (
            f"Below a figure stands its difference to {name}, paired on the test videos{interval}. "
            "*: the 95 % interval excludes 0, and p < 0.05."
        )

    # -------------------------------------------------------------------------------- baselines

    def _padded(self, label: str) -> list[str]:
        return [label, *[""] * (len(self._labels) - 1)]

    def _baselines(self) -> Iterator[Row]:
        """Yield the accuracy of the frame size alone, where that differs between videos, and chance."""
        by_column = grouped(self._figures, lambda figure: figure.column)
        firsts = [by_column[column][0] for column in self._columns]
        of_sizes = [_of_frame_size(figure) for figure in firsts]
        for title, shares in (("Frame size alone", of_sizes), ("Chance", [f.cell.chance for f in firsts])):
            if any(share is not None for share in shares):
                entries = [Entry() if share is None else Entry(_percent(share)) for share in shares]
                yield Row(self._padded(title), entries)

    def _published(self) -> dict[str, dict[Column, Published]]:
        """Return the published figures in the settings of the columns, by the title of their row."""
        rows: dict[str, dict[Column, Published]] = defaultdict(dict)
        for figure in self._figures:
            column = figure.column
            setting = Setting(**figure.ablation.setting) if figure.ablation.setting else None
            if not setting or setting.other_classes or column.nearest > 1:
                continue
            view = ENSEMBLE if column.view == ENSEMBLE_TRAINED else column.view
            for published in in_setting(setting, column.protocol):
                if published.judged == view:
                    title = f"{published.model[:1].upper()}{published.model[1:]}"
                    rows[f"{title} ({SOURCES[published.source].partition(',')[0]})"][column] = published
        if not rows:
            raise ConfigError(
                "no published figure has the data sets, the network, the views and the protocol of a column",
                "leave out --published; the paper has fine-tuned on the whole of UCF101 and HMDB51",
            )
        return rows

    def _row_of_published(self, title: str, figures: Mapping[Column, Published]) -> Row:
        entries = [
            Entry(_percent(figures[column].accuracy)) if column in figures else ABSENT
            for column in self._columns
        ]
        return Row(self._padded(title), entries)

    def _about_published(self, figures: Sequence[Published]) -> str:
        are_means = all(figure.protocol == "finetune" and "split 1" not in figure.note for figure in figures)
        splits = "means of three splits" if are_means else "of split 1 or means of three"
        return f"Rows with a source are published figures, which are {splits}."


def _of_frame_size(figure: Figure) -> float | None:
    sizes = figure.ablation.frame_sizes
    is_shown = figure.column.nearest == 1 and any(size.sizes > 1 for size in sizes)
    return mean(size.top1 for size in sizes) if is_shown else None


def _percent(share: float) -> str:
    return f"{100 * share:.1f}"
