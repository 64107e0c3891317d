"""Scores a model of several labels on new videos."""

import logging
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self

import numpy as np

from cocon.datasets.labels.sets import cell_of, indicators
from cocon.datasets.manifest import Video
from cocon.evaluation.intervals import too_few_groups
from cocon.evaluation.multi_label_metrics import MultiLabelMetrics
from cocon.inference.outputs.result import Result
from cocon.text.terminal import aligned
from cocon.text.words import counted

log = logging.getLogger(__name__)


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
        true: Sequence[str | None],
        results: Sequence[Result],
        classes: Sequence[str],
        is_learned: Sequence[bool] | None,
    ) -> Self:
        """Compare each video's result with its cell in ``true``. An unreadable one misses all its labels."""
        true_NC = indicators([cell or "" for cell in true], classes)
        scores_NC = np.array([[result.scores.get(name, 0.0) for name in classes] for result in results])
        given_NC = indicators([cell_of(result.labels) for result in results], classes)
        groups_N = np.array([video.group or video.id for video in videos])

        def metrics(rows: np.ndarray) -> MultiLabelMetrics:
            return MultiLabelMetrics.of(
                classes, true_NC[rows], scores_NC[rows], given_NC[rows], list(groups_N[rows])
            )

        is_labelled_N = np.array([bool(cell) for cell in true])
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
