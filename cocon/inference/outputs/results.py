"""The answer of a model, the same in Python and in the shell: a result per video, and its files."""

import logging
import os
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Self, overload

from cocon.annotations.written import refuse_corrected, replacing
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.files import prepare_for_spreadsheets, write_csv
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.scores_file import read_scores, write_scores
from cocon.inference.outputs.summary import Row, summary_of
from cocon.inference.outputs.timeline_files import write_elan, write_label_studio, write_page, write_subtitles
from cocon.inference.scores import NONE, check_decoding
from cocon.text.terminal import aligned, printable
from cocon.video import Footage

log = logging.getLogger(__name__)

KEPT = ".npz"
#: what holds the timeline of a single video, by suffix
_OF_ONE_TIMELINE = {".vtt": write_subtitles, ".html": write_page, ".eaf": write_elan}
_LABEL_STUDIO = ".json"
#: what people correct, and train on
_CORRECTED = (".csv", ".vtt", ".eaf", _LABEL_STUDIO)


class Results(Sequence[Result]):
    """A :class:`Result` per video, in the order given. Printing shows the table.

    Attributes:
        timeline: whether they have segments, instead of a label of the whole video.
    """

    def __init__(self, results: Iterable[Result], timeline: bool) -> None:
        self._results, self.timeline = list(results), timeline

    @classmethod
    def load(cls, path: str | os.PathLike[str]) -> Self:
        """The results that :meth:`save` kept in an ``.npz`` file; timelines have the model's threshold.

        Raises:
            DatasetError: the file is missing, damaged or something else.
        """
        results, timeline = read_scores(Path(path))
        return cls([result.decoded() for result in results], timeline)

    @overload
    def __getitem__(self, index: int) -> Result: ...
    @overload
    def __getitem__(self, index: slice) -> Self: ...
    def __getitem__(self, index: int | slice) -> Result | Self:
        if isinstance(index, slice):
            return type(self)(self._results[index], self.timeline)
        return self._results[index]

    def __len__(self) -> int:
        return len(self._results)

    def __repr__(self) -> str:
        return as_text(self.rows())

    def decode(self, threshold: float | None = None, min_duration: float | None = None) -> Self:
        """The timelines for another threshold or minimum duration (s), from the scores; None: the model's.

        Raises:
            ConfigError: these are no timelines, or a value is out of range.
        """
        self._need_timeline("a threshold")
        check_decoding(threshold, min_duration)
        return type(self)([result.decoded(threshold, min_duration) for result in self], self.timeline)

    def rows(self, top_k: int = 1) -> list[Row]:
        """The rows of the CSV, for ``pandas.DataFrame``: one per segment, or the ``top_k`` best per video.

        A video that cannot be read has one row, with its reason and None for the rest.
        """
        if top_k < 1 or (self.timeline and top_k > 1):
            raise ConfigError("top_k must be at least 1, and is no option of a timeline")
        columns = ["video", *["start", "end"] * self.timeline, "label", "score", "reason"]
        return [
            dict.fromkeys(columns) | {"video": result.video, "reason": result.reason} | row
            for result in self
            for row in _rows_of(result, top_k) or [{}]
        ]

    def summary(self, bin_duration: float | None = None) -> list[Row]:
        """A row per timeline and class, for ``pandas.DataFrame``. Times are seconds.

        It has the ``count``, ``total_duration`` and ``mean_duration`` of the segments; the ``latency`` from
        the beginning of the video to the first; the ``observed_duration`` without pauses and unreadable
        time, and the class's ``share`` of it; the further columns of a table of videos; and ``warnings``.
        What does not exist is None.

        Args:
            bin_duration: gives a row per time bin, from ``bin_start`` to ``bin_end``. The time of a segment
                is divided among the bins; for the other measures it belongs to the bin in which it begins.

        Raises:
            ConfigError: these are no timelines, or the bins are too short.
        """
        self._need_timeline("a summary")
        return summary_of(self, bin_duration)[1]

    def save(self, path: str | os.PathLike[str], *, top_k: int = 1) -> None:
        """Write what ``cocon predict --output`` writes.

        Args:
            path: ``.csv`` for the rows, ``.npz`` for all scores; for timelines also ``.json`` (Label
                Studio); for that of one video ``.eaf`` (ELAN), ``.vtt`` (subtitles) or ``.html`` (a page).
            top_k: rows per video of a CSV.

        Raises:
            CoConError: the format is unknown or holds one video, that video could not be read, or the file
                is a timeline that somebody has corrected.
        """
        path = Path(path)
        check_format(path, self.timeline, self)
        with replacing(path):
            self._write(path, top_k)

    def _write(self, path: Path, top_k: int) -> None:
        if (suffix := path.suffix.lower()) == ".csv":
            write_table(path, self.rows(top_k))
        elif suffix == KEPT:
            write_scores(path, self, self.timeline)
        elif not (usable := [result for result in self if result.usable]):
            raise DatasetError(f"{self[0].video} cannot be read: {self[0].reason}")
        elif suffix == _LABEL_STUDIO:
            write_label_studio(path, usable)
        else:
            _OF_ONE_TIMELINE[suffix](path, self[0])

    def save_summary(self, path: str | os.PathLike[str], bin_duration: float | None = None) -> None:
        """Write :meth:`summary` as CSV; a file that somebody has edited is kept as ``NAME.old.csv``."""
        self._need_timeline("a summary")
        columns, rows = summary_of(self, bin_duration)
        with replacing(Path(path)):
            write_table(Path(path), rows, columns)

    def _need_timeline(self, what: str) -> None:
        if not self.timeline:
            raise ConfigError(f"{what} needs timelines, and these are labels of whole videos")


def check_format(path: Path, timeline: bool, videos: Sequence[Video | Result] | None = None) -> None:
    """Raise CoConError unless a file of this name can hold the results of these videos, and may."""
    suffix = path.suffix.lower()
    of_timelines = [*_OF_ONE_TIMELINE, _LABEL_STUDIO]
    if suffix not in (".csv", KEPT, *of_timelines * timeline):
        hint = f"use .csv or {KEPT}; for a timeline also {', '.join(of_timelines)}"
        raise ConfigError(f"{path}: unknown format", hint)
    if suffix in _OF_ONE_TIMELINE and videos is not None and len(videos) != 1:
        raise ConfigError(f"{path} holds one video, not {len(videos)}", "write a .csv, or name one video")
    for video in videos if videos and suffix in (".vtt", ".eaf", _LABEL_STUDIO) else ():
        footage = Footage.of(video.path)
        is_signal = any(file.path.absolute() == video.path.absolute() for file in video.signals.values())
        if is_signal and suffix == _LABEL_STUDIO:
            raise ConfigError(f"{path} is for Label Studio, which needs videos", "write .csv or .html")
        if len(footage.files) > 1:
            raise ConfigError(f"{path} cannot hold a recording of several files", "write .csv or .html")
        if footage.region and suffix == _LABEL_STUDIO:
            raise ConfigError(f"{path} cannot hold a region of a video", "write .csv, .eaf or .html")
    if timeline and suffix in _CORRECTED:
        refuse_corrected(path)


def log_warnings(results: Iterable[Result]) -> None:
    """Log the warnings of the videos that have an answer."""
    for result in results:
        for warning in result.warnings if result.usable else ():
            log.warning("%s", printable(f"{result.video}: {warning}"))


def as_text(rows: Sequence[Row]) -> str:
    """A table for the terminal; the column of reasons is left out if there is none."""
    table = list(map(_cells, rows))
    columns = [name for row in table[:1] for name in row if name != "reason" or any(r[name] for r in table)]
    lines = [columns, *([printable(row[name]) for name in columns] for row in table)]
    return aligned(lines, left=len(columns))


def write_table(path: Path, rows: Sequence[Row], columns: Sequence[str] = ()) -> None:
    """Write CSV that spreadsheets read; ``columns`` are needed only if there may be no row."""
    write_csv(path, map(_cells, rows), list(columns or rows[0]))
    prepare_for_spreadsheets(path)


def _cells(row: Row) -> dict[str, str]:
    def cell(column: str, value: Any) -> str:
        if value is None:
            return NONE if column == "label" and row.get("score") is not None else ""
        if column == "label" or not isinstance(value, float):
            return str(value)
        return format(value, ".4f" if column in ("score", "share") else ".3f")

    return {column: cell(column, value) for column, value in row.items()}


def _rows_of(result: Result, top_k: int) -> list[Row]:
    best = sorted(result.scores.items(), key=lambda item: -item[1])[:top_k]
    return [segment._asdict() for segment in result.segments] + [
        {"label": label, "score": score} for label, score in best
    ]
