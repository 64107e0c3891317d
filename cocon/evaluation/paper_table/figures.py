"""Finds the row and the column of each accuracy of some ablations, and gives them titles."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cocon.config.label_amounts import ALL
from cocon.config.schema.config import SWEPT_LABELS
from cocon.config.sweeps import short_key
from cocon.datasets.registry import SOURCES, source
from cocon.errors import DatasetError
from cocon.evaluation.ablation import AblationCell, AblationResult
from cocon.registry.pretrainings import PRETRAININGS
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED

PRETRAINING = "pretraining"
_VIEW_TITLES = {"rgb": "RGB", ENSEMBLE: "All views", ENSEMBLE_TRAINED: "All encoders"}


@dataclass(frozen=True)
class Method:
    """A row of the table.

    Attributes:
        pretraining: the name of its loss, or of a checkpoint.
        swept: each swept key with its value, except for ``labels=all``, which changes nothing.
        recipe: the name of the recipe that has trained it.
        pretrained_on: the title of the data set of its pretraining; "" if that is always the tested one.
        title: the title of its pretraining.
    """

    pretraining: str
    swept: tuple[tuple[str, str], ...]
    recipe: str
    pretrained_on: str
    title: str = field(compare=False)

    @property
    def labels(self) -> str:
        """The number of labels that the sweep gives this method."""
        return self.value_of(SWEPT_LABELS)

    def value_of(self, key: str) -> str:
        """Return its value of a swept key; "" if it has that of its recipe."""
        return dict(self.swept).get(key, ALL if key == SWEPT_LABELS else "")

    def traits(self, keys: Iterable[str]) -> dict[str, str]:
        """Return all that tells it from other methods, by the words for it. ``keys`` are all swept ones."""
        named = {
            PRETRAINING: self.pretraining,
            "recipe": self.recipe,
            "data of the pretraining": self.pretrained_on,
        }
        return named | {as_title(key.rpartition(".")[2]): self.value_of(key) for key in keys}


@dataclass(frozen=True)
class Column:
    """A column of the table: the title of the tested data set, a protocol, a view, and the k of R@k."""

    dataset: str
    protocol: str
    view: str
    nearest: int

    @property
    def measure(self) -> str:
        """Such as "top-1" or "R@5"."""
        if self.nearest > 1:
            return f"R@{self.nearest}"
        return PROTOCOLS[self.protocol].measure if self.protocol in PROTOCOLS else "top-1"


@dataclass(frozen=True)
class Figure:
    """An accuracy with its place in the table, and the words that choose its row and its column."""

    ablation: AblationResult
    cell: AblationCell
    method: Method
    column: Column
    row_words: frozenset[str]
    column_words: frozenset[str]


@dataclass(frozen=True)
class Origin:
    """What the settings of an ablation say about its data sets. All is empty if it has none."""

    settings: Mapping[str, Any]

    @property
    def section(self) -> Mapping[str, Any]:
        """The settings of this ablation, which stand under the key ``ablations``."""
        return next(iter(self.settings.get("ablations", {}).values()), {})

    @property
    def tested(self) -> str:
        """The name of the data set that is tested."""
        return str(self.section.get("dataset", ""))

    @property
    def trained(self) -> str:
        """The name of the data set that has the encoders."""
        return self.keys_of(self.tested).get("pretrain_on") or self.tested

    @property
    def recipe(self) -> str:
        """The name of the recipe that trains the encoders."""
        return str(self.keys_of(self.trained).get("recipe", ""))

    def keys_of(self, dataset: str) -> Mapping[str, Any]:
        """Return the settings of a data set."""
        return dict(self.settings.get("datasets", {}).get(dataset, {}))

    def names_of(self, dataset: str) -> set[str]:
        """Return the names of a data set: its own, its kind, and that of the one which it is based on."""
        return {dataset, *(self.keys_of(dataset).get(key) or dataset for key in ("based_on", "kind"))}

    def title_of(self, dataset: str) -> str:
        """Return the title of a data set's videos, which is the same for all of its recipes."""
        keys = self.keys_of(dataset)
        kind = keys.get("kind", "")
        is_public = kind in SOURCES and source(kind).download
        title = source(kind).title if is_public else as_title(keys.get("based_on") or dataset)
        return f"{title} ({len(keys['classes'])} classes)" if keys.get("classes") else title


def as_title(name: str) -> str:
    """Return a user's name of something for running text."""
    return name.replace("_", " ")


def title_of_view(view: str) -> str:
    """Return a view's name for a heading."""
    return _VIEW_TITLES.get(view) or view[:1].upper() + as_title(view[1:])


def title_of_protocol(protocol: str) -> str:
    """Return a protocol's name for a heading."""
    return PROTOCOLS[protocol].title if protocol in PROTOCOLS else as_title(protocol)


def title_of_pretraining(name: str, titles: Mapping[str, str]) -> str:
    """Return the title that an ablation has kept for a pretraining, or else ours, or else its name."""
    return titles.get(name) or (PRETRAININGS[name].title if name in PRETRAININGS else name)


def figures_of(ablations: Sequence[AblationResult]) -> list[Figure]:
    """Return the accuracies of some ablations. Of those for one place, that with the most seeds counts.

    Raises:
        DatasetError: two for one place were made with different settings, or a column has different splits.
    """
    origins = [Origin(ablation.settings) for ablation in ablations]
    is_transfer = any(origin.trained != origin.tested for origin in origins)
    figures: dict[tuple[Method, Column], Figure] = {}
    for ablation in ablations:
        for cell in ablation.cells:
            if not cell.is_accuracy:
                continue
            figure = _figure(ablation, cell, is_transfer)
            other = figures.setdefault((figure.method, figure.column), figure)
            _check_same_method(figure, other)
            if len(cell.seeds) > len(other.cell.seeds):
                figures[figure.method, figure.column] = figure
    _check_splits(list(figures.values()))
    return list(figures.values())


def _figure(ablation: AblationResult, cell: AblationCell, is_transfer: bool) -> Figure:
    origin = Origin(ablation.settings)
    swept = ablation.variants.get(cell.variant) or ({"variant": cell.variant} if cell.variant else {})
    method = Method(
        cell.pretraining,
        tuple(pair for pair in swept.items() if pair != (SWEPT_LABELS, ALL)),
        origin.recipe,
        origin.title_of(origin.trained) if is_transfer else "",
        title_of_pretraining(cell.pretraining, ablation.titles),
    )
    column = Column(origin.title_of(origin.tested), cell.protocol, cell.view, cell.nearest)
    values = [f"{short_key(key)}={value}" for key, value in ({SWEPT_LABELS: ALL} | swept).items()]
    row_words = {
        cell.pretraining,
        origin.recipe,
        origin.tested,
        origin.trained,
        *cell.variant.split(),
        *values,
    }
    view = ENSEMBLE if cell.view == ENSEMBLE_TRAINED else cell.view
    column_words = {*origin.names_of(origin.tested), cell.protocol, cell.view, view, f"R@{cell.nearest}"}
    return Figure(ablation, cell, method, column, frozenset(row_words - {""}), frozenset(column_words - {""}))


def _check_same_method(figure: Figure, other: Figure) -> None:
    if figure.ablation.settings.get("recipes") != other.ablation.settings.get("recipes"):
        raise DatasetError(
            f"two files have {figure.cell.row_name} on {figure.column.dataset} by the recipe "
            f"{figure.method.recipe}, but with different settings",
            "give one of them, or give the recipes different names",
        )


def _check_splits(figures: Sequence[Figure]) -> None:
    splits: dict[Column, tuple[str, ...]] = {}
    for figure in figures:
        first = splits.setdefault(figure.column, figure.cell.splits)
        if first != figure.cell.splits:
            raise DatasetError(
                f"the files test on different splits of {figure.column.dataset}: {', '.join(first)} and "
                f"{', '.join(figure.cell.splits)}",
                "give their data sets the same `splits`",
            )
