"""The totals per class, which the terminal shows in the place of the rows of many videos."""

from collections import Counter, defaultdict
from typing import Any

from cocon.inference.outputs.result import Result
from cocon.inference.outputs.summary import Row
from cocon.timelines.prediction.scores import NONE


class Totals:
    """Adds up results, one at a time. A person counts as a video does."""

    def __init__(self) -> None:
        self._videos: Counter[Any] = Counter()
        self._bouts: Counter[Any] = Counter()
        self._seconds: dict[Any, float] = defaultdict(float)
        self._observed_seconds = 0.0
        self._labelled = 0

    def add_labels(self, result: Result) -> None:
        """Count the labels of a whole video."""
        if result.scores:
            self._labelled += 1
            self._videos.update(result.labels or [NONE])

    def add_timeline(self, rows: list[Row]) -> None:
        """Count the rows of a timeline's summary, which has no time bins."""
        self._observed_seconds += rows[0]["observed_duration"] if rows else 0.0
        for row in rows:
            self._videos[row["label"]] += bool(row["count"])
            self._bouts[row["label"]] += row["count"]
            self._seconds[row["label"]] += row["total_duration"]

    def rows(self, subjects: str) -> list[Row]:
        """Return a row per class, the largest first.

        Args:
            subjects: the name of the column that counts those with the class, such as ``videos``.
        """
        if not self._seconds:
            return [
                {"label": label, subjects: count, "share": count / self._labelled}
                for label, count in self._videos.most_common()
            ]
        rows = []
        for label in sorted(self._seconds, key=self._seconds.__getitem__, reverse=True):
            seconds = self._seconds[label]
            bouts = self._bouts[label]
            row = {"label": label, subjects: self._videos[label], "count": bouts, "total_duration": seconds}
            row["mean_duration"] = seconds / bouts if bouts else None
            row["share"] = seconds / self._observed_seconds if self._observed_seconds else None
            rows.append(row)
        return rows
