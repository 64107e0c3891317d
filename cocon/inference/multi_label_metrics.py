"""Scores a model of several labels on new videos."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self

import numpy as np

from cocon.datasets.label_sets import cell_of, indicators
from cocon.datasets.manifest import Video
from cocon.evaluation.intervals import too_few_groups
from cocon.evaluation.multi_label_metrics import MultiLabelMetrics
from cocon.inference.metrics import left_out_in_words, unseen_labels
from cocon.inference.outputs.result import Result
from cocon.text.terminal import aligned
from cocon.text.words import counted


@dataclass(frozen=True)
class ScoredLabelSets:
    """The figures of the new labelled videos, and the number of those that the model has learned."""

    metrics: MultiLabelMetrics
    learned: int

    @classmethod
    def of(
        cls,
        videos: Sequence[Video],
        true: Sequence[str | None],
        results: Sequence[Result],
        classes: Sequence[str],
        is_learned: Sequence[bool] | None,
    ) -> Self:
        """Compare each video's result with its cell in ``true``. An unreadable one misses all its labels.

        Raises:
            AllSeenError: the model has learned all labelled videos.
        """
        true, learned = unseen_labels(true, is_learned)
        true_NC = indicators([cell or "" for cell in true], classes)
        scores_NC = np.array([[result.scores.get(name, 0.0) for name in classes] for result in results])
        given_NC = indicators([cell_of(result.labels) for result in results], classes)
        groups_N = np.array([video.group or video.id for video in videos])
        rows = np.array([bool(cell) for cell in true])
        metrics = MultiLabelMetrics.of(
            classes, true_NC[rows], scores_NC[rows], given_NC[rows], list(groups_N[rows])
        )
        return cls(metrics, learned or 0)

    def as_dict(self) -> dict[str, Any]:
        """Return the fields of the metrics, with ``learned``, and once more as ``others``."""
        return asdict(self.metrics) | {"learned": self.learned, "others": asdict(self.metrics)}

    def describe(self) -> str:
        """Format the figures for the terminal."""
        lines = [aligned(self.metrics.table()), *self.metrics.lines(), self.metrics.note_on_untested]
        if self.metrics.groups < self.metrics.n:
            lines.append(too_few_groups(self.metrics.groups, "videos"))
        if self.learned:
            lines.append(left_out_in_words(counted(self.learned, "video")))
        return "\n".join(filter(None, lines))
