"""Compares a run's main pretraining with CPC, and with that of the data set which it is based on."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from statistics import mean

from cocon.errors import DatasetError
from cocon.evaluation.accuracy_table import AccuracyTable, heading
from cocon.evaluation.gate import ScoreFile
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.paired import PairedDifference, compare
from cocon.evaluation.pretraining_gain import hits_of_rows
from cocon.grouping import grouped
from cocon.registry.pretrainings import CPC
from cocon.registry.protocols import FRAMES, PROTOCOLS
from cocon.registry.views import ENSEMBLE, ENSEMBLE_TRAINED, PHOTOGRAPH


@dataclass(frozen=True)
class Encoders:
    """The results of one pretraining.

    Attributes:
        pretraining: its name.
        results: the rows of a summary, of any pretraining.
        scores: the ``.npz`` file of each row.
        agreement: how well its views agree on related classes, if that is known; see
            :func:`~cocon.evaluation.relations.agreement_on_classes`.
    """

    pretraining: str
    results: Sequence[Result]
    scores: Mapping[Task, ScoreFile]
    agreement: float | None = None

    def cells(self) -> dict[str, dict[str, Sequence[Result]]]:
        """Return its rows by protocol and view."""
        cells: dict[str, dict[str, Sequence[Result]]] = {}
        for protocol, rows in grouped(self.results, lambda row: row.task.protocol).items():
            if column := AccuracyTable(rows).column(self.pretraining):
                cells[protocol] = {view: accuracy.rows for view, accuracy in column.items()}
        return cells


@dataclass(frozen=True)
class ComparedAccuracy:
    """An accuracy from 0 to 1 with the ``title`` of its protocol and views, and its paired difference."""

    title: str
    value: float
    paired: PairedDifference

    def texts(self) -> list[str]:
        """Return its row of :meth:`Comparison.table`."""
        paired = self.paired
        interval = f"{100 * paired.low:+.1f} to {100 * paired.high:+.1f}"
        return [
            self.title,
            f"{100 * (self.value - paired.difference):.1f}",
            f"{100 * self.value:.1f}",
            f"{100 * paired.difference:+.1f}",
            interval if paired.clear or not paired.difference else f"{interval}, may be chance",
        ]


@dataclass(frozen=True)
class Comparison:
    """A pretraining beside a reference, on the same test videos.

    Attributes:
        pretraining: the name of the pretraining.
        reference: that of the reference.
        dataset: the data set whose run has the reference; empty: this run has it.
        accuracies: those of rgb and of all encoders, in each protocol that both have.
        agreements: how well the views of the reference and of the pretraining agree on related classes.
        untrained: the same accuracies of the two runs' untrained encoders, if these differ.
    """

    pretraining: str
    reference: str
    dataset: str = ""
    accuracies: list[ComparedAccuracy] = field(default_factory=list)
    agreements: tuple[float, float] | None = None
    untrained: list[ComparedAccuracy] = field(default_factory=list)

    @property
    def title(self) -> str:
        """The heading of the table, which says what the reference is."""
        if self.dataset:
            return f"Beside eval_{self.dataset}, another recipe on the same frames"
        return f"Beside {CPC}, in which every view learns alone, with the same budget"

    def table(self) -> list[list[str]]:
        """Return the headings, and a row of text for each accuracy."""
        reference, pretraining = self._names
        headings = ["%", reference, pretraining, "difference", "paired 95 % interval"]
        untrained = [replace(accuracy, title=f"{accuracy.title}, untrained") for accuracy in self.untrained]
        return [headings, *(accuracy.texts() for accuracy in (*self.accuracies, *untrained))]

    @property
    def on_untrained(self) -> str:
        """The sentence that keeps a reader from crediting the whole difference to the loss, or ""."""
        if not self.untrained:
            return ""
        return (
            "The recipes differ in more than their pretraining. The rows of untrained encoders show what "
            "the rest, such as the crops and the pooling, gives by itself."
        )

    @property
    def on_classes(self) -> str:
        """The sentence on the agreement of the views, or "" if that is not known."""
        if self.agreements is None:
            return ""
        reference, pretraining = self._names
        theirs, ours = self.agreements
        return (
            "On which classes are related, the views agree with a correlation of "
            f"{ours:.2f} in {pretraining}, and of {theirs:.2f} in {reference}."
        )

    @property
    def _names(self) -> tuple[str, str]:
        if self.dataset:  # the names of the losses alone would claim the difference for them
            return f"{self.dataset} ({self.reference})", f"this run ({self.pretraining})"
        return self.reference, self.pretraining


def compare_encoders(
    ours: Encoders, reference: Encoders, groups: Mapping[str, str], dataset: str = ""
) -> Comparison:
    """Pair the accuracies of two pretrainings. Those whose scores cannot be read or paired are left out.

    Args:
        ours: the pretraining that is judged.
        reference: what it is compared with.
        groups: the group of each video id.
        dataset: the data set of the reference, if it is another one.
    """
    accuracies = []
    for title, our_rows, their_rows in _pairs(ours, reference):
        splits = {row.task.split for row in our_rows} & {row.task.split for row in their_rows}
        our_rows = [row for row in our_rows if row.task.split in splits]
        their_rows = [row for row in their_rows if row.task.split in splits]
        if not splits:
            continue
        with suppress(DatasetError):
            our_hits = hits_of_rows(our_rows, ours.scores)
            their_hits = hits_of_rows(their_rows, reference.scores)
            paired = compare(reference.pretraining, our_hits, their_hits, groups, seed=0)
            accuracies.append(ComparedAccuracy(title, mean(row.top1 for row in our_rows), paired))
    agreements = None
    if reference.agreement is not None and ours.agreement is not None:
        agreements = (reference.agreement, ours.agreement)
    return Comparison(ours.pretraining, reference.pretraining, dataset, accuracies, agreements)


def _pairs(ours: Encoders, reference: Encoders) -> Iterator[tuple[str, Sequence[Result], Sequence[Result]]]:
    """Yield a title, our rows and those of the reference. Each recipe may fine-tune by its own protocol."""
    their_cells = reference.cells()
    their_finetuning = next(filter(_is_finetuning, their_cells), None)
    for protocol, our_views in ours.cells().items():
        if protocol in their_cells:
            title = heading(protocol)
            their_views = their_cells[protocol]
        elif their_finetuning and _is_finetuning(protocol):
            title = "Fine-tuning, each by its protocol"
            their_views = their_cells[their_finetuning]
        else:
            continue
        for view, name in _compared_views([view for view in our_views if view in their_views]).items():
            yield f"{title}, {name}", our_views[view], their_views[view]


def _is_finetuning(protocol: str) -> bool:
    return protocol in PROTOCOLS and PROTOCOLS[protocol].reads == FRAMES and protocol != "linear_sgd"


def _compared_views(views: Sequence[str]) -> dict[str, str]:
    """Choose rgb and all encoders, or else the first view, and return their names in the table."""
    chosen = {PHOTOGRAPH: PHOTOGRAPH} if PHOTOGRAPH in views else {}
    if ENSEMBLE_TRAINED in views:  # frozen views would hide the difference
        chosen[ENSEMBLE_TRAINED] = "all encoders"
    elif ENSEMBLE in views:
        chosen[ENSEMBLE] = "all views"
    return chosen or {view: view for view in views[:1]}
