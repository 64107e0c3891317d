"""Scores a model of several labels on new videos."""

import logging
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self

import numpy as np

from cocon.config.schema import Columns
from cocon.datasets.label_sets import cell_of, indicators, labels_in
from cocon.datasets.manifest import Video
from cocon.datasets.own.multi_label import manifest_cells
from cocon.errors import DatasetError
from cocon.evaluation.intervals import too_few_groups
from cocon.evaluation.multi_label_metrics import MultiLabelMetrics
from cocon.inference.class_names import class_named, label_in_table
from cocon.inference.outputs.result import Result
from cocon.text.terminal import aligned, printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)


def true_label_sets(videos: Sequence[Video], classes: Sequence[str], columns: Columns) -> list[str]:
    """Return the labels of each video's row, spelled as the classes are, as cells of a manifest.

    Raises:
        DatasetError: no video has one of the classes.
    """
    written = [label_in_table(video, classes) for video in videos]
    cells = manifest_cells(written, columns, classes)
    class_of = {label: class_named(label, classes) for label in labels_in(*cells.values())}
    if not any(class_of.values()):
        raise DatasetError(
            f"no video has one of the labels {printable(listed(classes))}",
            "give a table with a column label, or with a column of 0 and 1 for each label",
        )
    if unknown := [label for label, name in class_of.items() if not name]:
        log.warning("the model has no label %s, so that is not scored", printable(listed(unknown)))
    true = []
    for cell in map(cells.__getitem__, written):
        true.append(cell and cell_of(class_of[label] or label for label in labels_in(cell)))
    if unlabelled := true.count(""):
        log.warning(
            "an empty cell is read as not labelled, which leaves out %s; if it means none of the labels, add "
            "--column empty=none",
            counted(unlabelled, "video"),
        )
    return true


@dataclass(frozen=True)
class ScoredLabelSets:
    """The figures of all labelled videos, the number that the model was fitted on, and those of the rest."""

    metrics: MultiLabelMetrics
    learned: int
    others: MultiLabelMetrics | None

    @classmethod
    def of(
        cls,
        videos: Sequence[Video],
        true: Sequence[str],
        results: Sequence[Result],
        classes: Sequence[str],
        is_learned: Sequence[bool] | None,
    ) -> Self:
        """Compare each video's result with its cell in ``true``. An unreadable one misses all its labels."""
        true_NC = indicators(true, classes)
        scores_NC = np.array([[result.scores.get(name, 0.0) for name in classes] for result in results])
        given_NC = indicators([cell_of(result.labels) for result in results], classes)
        groups_N = np.array([video.group or video.id for video in videos])

        def metrics(rows: np.ndarray) -> MultiLabelMetrics:
            return MultiLabelMetrics.of(
                classes, true_NC[rows], scores_NC[rows], given_NC[rows], list(groups_N[rows])
            )

        is_labelled_N = np.array(true) != ""
        is_new_N = is_labelled_N & ~np.array(is_learned or False)
        of_all = metrics(is_labelled_N)
        learned = of_all.n - int(is_new_N.sum())
        if not learned:
            return cls(of_all, 0, of_all)
        total = counted(of_all.n, "video")
        log.warning(
            "the model was trained on %s of the %s, so their figures are too high", f"{learned:,}", total
        )
        return cls(of_all, learned, metrics(is_new_N) if true_NC[is_new_N].any() else None)

    def as_dict(self) -> dict[str, Any]:
        """Return the fields of the metrics, with ``learned`` and ``others``."""
        return asdict(self.metrics) | {"learned": self.learned, "others": self.others and asdict(self.others)}

    def describe(self) -> str:
        """Format the figures for the terminal."""
        lines = [aligned(self.metrics.table()), *self.metrics.lines(), self.metrics.note_on_untested]
        if self.metrics.groups < self.metrics.n:
            lines.append(too_few_groups(self.metrics.groups, "videos"))
        if self.learned and self.others:
            lines.append(f"\nwithout the {counted(self.learned, 'video')} that the model was trained on:")
            lines += self.others.lines()
        return "\n".join(filter(None, lines))
