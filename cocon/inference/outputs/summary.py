"""The summary of timelines: one tidy table with a row per video or person, class and time bin."""

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import numpy as np

from cocon.errors import ConfigError
from cocon.inference.outputs.result import Result, are_per_person
from cocon.timelines.classifier.intervals import covered, merged

Row = dict[str, Any]
_MEASURES = ("count", "total_duration", "mean_duration", "latency", "observed_duration", "share")
_BIN = ("bin_start", "bin_end")
#: In seconds.
_SHORTEST_BIN = 0.1
#: A recording of ten minutes often has a few frames more. A rest below both, in bins and in seconds, joins
#: the last bin.
_REST_BINS = 0.05
_REST_SECONDS = 0.5


def check_bins(bin_duration: float | None) -> None:
    """Raise ConfigError unless time bins can last so many seconds."""
    if bin_duration is not None and not _SHORTEST_BIN <= bin_duration < math.inf:
        raise ConfigError(f"a time bin cannot last {bin_duration:g} s", f"give {_SHORTEST_BIN} s or more")


class Summary:
    """The columns of a summary, and the rows that each timeline adds to it.

    Args:
        per_person: whether each person has a timeline.
        user_columns: the further columns of the tables of videos.
        bin_duration: the seconds of a time bin; None for whole timelines.

    Attributes:
        fixed_columns: the columns that come before those of the user's table and the warnings.
        columns: all columns.
    """

    def __init__(self, per_person: bool, user_columns: Iterable[str], bin_duration: float | None) -> None:
        check_bins(bin_duration)
        self._bin_duration = bin_duration
        subject = ["video", "person"] if per_person else ["video"]
        self.fixed_columns = [*subject, "label", *_MEASURES, *(_BIN if bin_duration else ())]
        self._user_columns = _unused_names(user_columns, {*self.fixed_columns, *_BIN, "warnings"})
        self.columns = [*self.fixed_columns, *self._user_columns.values(), "warnings"]

    def rows_of(self, result: Result) -> list[Row]:
        """Return a row for each class and time bin of a decoded timeline; none without a timeline."""
        cells = {name: result.cells.get(column, "") for column, name in self._user_columns.items()}
        cells["warnings"] = "; ".join(result.warnings)
        measured = _measured(result, self._bin_duration)
        return [{column: row[column] for column in self.fixed_columns} | cells for row in measured]


def summary_of(results: Sequence[Result], bin_duration: float | None) -> tuple[list[str], list[Row]]:
    """Return the columns and the rows of :meth:`~cocon.inference.outputs.results.Results.summary`."""
    user_columns = (column for result in results for column in result.cells)
    summary = Summary(are_per_person(results), user_columns, bin_duration)
    return summary.columns, [row for result in results for row in summary.rows_of(result)]


def _unused_names(columns: Iterable[str], taken: set[str]) -> dict[str, str]:
    """Map each column of the user's tables to a name that the summary does not have yet."""
    names = {column: column for column in columns}
    for column in names.keys() & taken:
        while names[column] in names:
            names[column] = f"table_{names[column]}"
    return names


def _measured(result: Result, bin_duration: float | None) -> Iterator[Row]:
    """Yield the measures of one timeline, a row for each class and time bin."""
    if result.over_time is None:
        return
    begin, end = result.over_time.span
    bins_B2 = _bins(end - begin, bin_duration)
    # All time with frames has a segment, if only one of none of the classes.
    observed_B = covered(merged(np.array([segment[:2] for segment in result.segments])) - begin, bins_B2)
    for label in result.over_time.classes:
        bouts_E2 = (
            np.reshape([segment[:2] for segment in result.segments if segment.label == label], (-1, 2))
            - begin
        )
        total_B = covered(merged(bouts_E2), bins_B2)
        by_bin = np.split(bouts_E2, np.searchsorted(bouts_E2[:, 0], bins_B2[1:, 0] - 1e-6))
        for (start, stop), observed, total, begun_N2 in zip(
            bins_B2.tolist(), observed_B.tolist(), total_B.tolist(), by_bin, strict=True
        ):
            yield {
                "video": result.video,
                "person": result.person.number if result.person else None,
                "label": label,
                "count": len(begun_N2),
                "total_duration": total,
                "mean_duration": float(np.diff(begun_N2).mean()) if len(begun_N2) else None,
                "latency": float(begun_N2[0, 0]) if len(begun_N2) else None,
                "observed_duration": observed,
                "share": total / observed if observed > 1e-6 else None,
                "bin_start": start,
                "bin_end": stop,
            }


def _bins(seconds: float, bin_duration: float | None) -> np.ndarray:
    """Return the start and end of each bin in so many seconds, (B, 2). Without a duration there is one."""
    cuts_C = np.zeros(0)
    if bin_duration:
        cuts_C = np.arange(
            bin_duration, seconds - min(_REST_BINS * bin_duration, _REST_SECONDS), bin_duration
        )
    return np.column_stack([np.append(0.0, cuts_C), np.append(cuts_C, seconds)])
