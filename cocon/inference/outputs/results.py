"""The predictions for several videos, with the tables and files that Python and the command line share."""

import os
from collections.abc import Callable, Iterable, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any, Self, overload

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.files import write_csv
from cocon.files.written import refuse_corrected, replacing
from cocon.inference.outputs.labelled_video.write import check_labelled_video, write_labelled_video
from cocon.inference.outputs.result import Result, are_per_person
from cocon.inference.outputs.scores_file import read_scores, write_scores
from cocon.inference.outputs.summary import Row, summary_of
from cocon.inference.outputs.timeline_files import write_elan, write_label_studio, write_page, write_subtitles
from cocon.own.tables.predictions import sealed
from cocon.text.terminal import aligned, printable
from cocon.timelines.prediction.scores import NONE, check_decoding
from cocon.video import Footage, Region

#: The suffix of a file that keeps all scores.
KEPT = ".npz"
#: The writers of the formats that hold the timeline of a single video, by suffix.
_SINGLE_VIDEO_WRITERS: dict[str, Callable[..., None]] = {
    ".vtt": write_subtitles,
    ".html": write_page,
    ".eaf": write_elan,
}
_LABEL_STUDIO = ".json"
_LABELLED_VIDEO = ".mp4"
#: The formats that hold labels of whole videos, and timelines too.
WHOLE_VIDEO_SUFFIXES = (".csv", KEPT, _LABELLED_VIDEO)
#: People correct files of these formats and train on them, so their edits must not be overwritten.
_EDITABLE_SUFFIXES = (".csv", ".vtt", ".eaf", _LABEL_STUDIO)


class Results(Sequence[Result]):
    """A :class:`Result` per video or per person, in the order given. Printing shows the table.

    Each result has its ``video`` and ``path``, the likeliest ``label``, all ``labels``, and the ``scores`` by
    class. A timeline has ``segments``, and ``over_time`` with ``times`` (T, 2) in seconds, ``probabilities``
    (T, C) and ``classes``. ``person`` is whom a result per person is about. ``reason`` says what is wrong
    with the video, and ``warnings`` lists all reasons to doubt the prediction.

    Attributes:
        timeline: whether they have segments, instead of a label of the whole video.
    """

    def __init__(self, results: Iterable[Result], timeline: bool) -> None:
        self._results = list(results)
        self.timeline = timeline

    @classmethod
    def load(cls, path: str | os.PathLike[str]) -> Self:
        """Load results that :meth:`save` wrote to an ``.npz`` file, decoded with the model's threshold.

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
        """Decode the scores again, with another threshold or minimum duration in seconds.

        Below the threshold, the label is None: "none of the classes". For a timeline, None stands for the
        model's own value. Whole videos then have no threshold.

        Raises:
            ConfigError: a value is out of range, or whole videos are given a minimum duration.
        """
        if min_duration is not None:
            self._need_timeline("a minimum duration")
        check_decoding(threshold, min_duration)
        return type(self)([result.decoded(threshold, min_duration) for result in self], self.timeline)

    def rows(self, top_k: int = 1) -> list[Row]:
        """Return rows for ``pandas.DataFrame``: one per segment, or the ``top_k`` classes per video.

        A video that cannot be read has one row, with its reason and None for the rest. One below the
        threshold has one row too, with its best score and the label None. The rows of persons also have
        their number, ``person``, and their median box in px: ``x``, ``y``, ``width`` and ``height``.
        A model of several labels gives a row for each label of a video, whatever ``top_k`` is.
        """
        if top_k < 1 or (self.timeline and top_k > 1):
            raise ConfigError("top_k must be at least 1, and does not apply to a timeline")
        columns = columns_of_rows(self.timeline, are_per_person(self))
        return [row for result in self for row in rows_of(result, columns, top_k)]

    def summary(self, bin_duration: float | None = None) -> list[Row]:
        """Return a row per timeline and class, for ``pandas.DataFrame``. Times are in seconds.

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
                ``.mp4`` is a copy of one video with its labels drawn in.
            top_k: rows per video of a CSV.

        Raises:
            CoConError: the format is unknown or holds one video, that video could not be read, or the file
                is a timeline that somebody has corrected.
        """
        path = Path(path)
        check_format(path, self.timeline, self, are_per_person(self))
        with replacing(path):
            self._write(path, top_k)

    def _write(self, path: Path, top_k: int) -> None:
        suffix = path.suffix.lower()
        usable = [result for result in self if result.usable]
        if suffix == ".csv":
            by_result = groupby(
                map(format_cells, self.rows(top_k)), key=lambda row: (row["video"], row.get("person"))
            )
            write_table(path, [row for _, rows in by_result for row in sealed(list(rows))])
        elif suffix == KEPT:
            write_scores(path, self, self.timeline)
        elif not usable:
            raise DatasetError(f"{self[0].video} cannot be read: {self[0].reason}")
        elif suffix == _LABEL_STUDIO:
            write_label_studio(path, usable)
        elif suffix == _LABELLED_VIDEO:
            write_labelled_video(path, self)
        else:
            _SINGLE_VIDEO_WRITERS[suffix](path, *self)

    def save_summary(self, path: str | os.PathLike[str], bin_duration: float | None = None) -> None:
        """Write :meth:`summary` as CSV; a file that somebody has edited is kept as ``NAME.old.csv``."""
        self._need_timeline("a summary")
        columns, rows = summary_of(self, bin_duration)
        with replacing(Path(path)):
            write_table(Path(path), rows, columns)

    def _need_timeline(self, what: str) -> None:
        if not self.timeline:
            raise ConfigError(f"{what} needs timelines, and these are labels of whole videos")


def check_format(
    path: Path, timeline: bool, videos: Sequence[Video | Result] | None = None, per_person: bool = False
) -> None:
    """Raise CoConError if results cannot be saved to a file, or would overwrite somebody's corrections.

    Args:
        path: the output file, whose suffix chooses the format.
        timeline: whether the results are timelines.
        videos: the videos or their results, if they are known yet.
        per_person: whether each person has a result.
    """
    suffix = path.suffix.lower()
    timeline_suffixes = [*_SINGLE_VIDEO_WRITERS, _LABEL_STUDIO]
    is_known = suffix in WHOLE_VIDEO_SUFFIXES or (timeline and suffix in timeline_suffixes)
    if not is_known:
        hint = f"use .csv, {KEPT} or {_LABELLED_VIDEO}; for a timeline also {', '.join(timeline_suffixes)}"
        raise ConfigError(f"{path}: unknown format", hint)
    if per_person and suffix in (".eaf", _LABEL_STUDIO):  # they are for training, which knows no persons
        raise ConfigError(f"{path} cannot hold timelines per person", "write .csv, .html, .vtt or .mp4")
    if per_person and videos is not None:  # a video counts once, however many persons it has
        by_id = {video.id if isinstance(video, Video) else video.video: video for video in videos}
        videos = list(by_id.values())
    if suffix in _SINGLE_VIDEO_WRITERS and videos is not None and len(videos) != 1:
        raise ConfigError(f"{path} holds one video, not {len(videos)}", "write a .csv, or name one video")
    if videos and suffix in (".vtt", ".eaf", _LABEL_STUDIO):
        for video in videos:
            _check_annotation_format(path, video)
    if suffix == _LABELLED_VIDEO and videos is not None:
        check_labelled_video(path, videos)
    if timeline and suffix in _EDITABLE_SUFFIXES:
        refuse_corrected(path)


def _check_annotation_format(path: Path, video: Video | Result) -> None:
    """Raise ConfigError if the tool that opens ``path`` could not play this recording."""
    is_label_studio = path.suffix.lower() == _LABEL_STUDIO
    footage = Footage.of(video.path)
    is_signal = any(file.path.absolute() == video.path.absolute() for file in video.signals.values())
    if is_signal and is_label_studio:
        raise ConfigError(f"{path} is for Label Studio, which needs videos", "write .csv or .html")
    if len(footage.files) > 1:
        raise ConfigError(f"{path} cannot hold a recording of several files", "write .csv or .html")
    if footage.region and is_label_studio:
        raise ConfigError(f"{path} cannot hold a region of a video", "write .csv, .eaf or .html")


def columns_of_rows(timeline: bool, per_person: bool) -> list[str]:
    """Return the columns of :meth:`Results.rows`."""
    time_columns = ["start", "end"] if timeline else []
    if per_person:
        return ["video", "person", *time_columns, "label", "score", *Region._fields, "reason"]
    return ["video", *time_columns, "label", "score", "reason"]


def rows_of(result: Result, columns: Sequence[str], top_k: int) -> list[Row]:
    """Return the part of :meth:`Results.rows` for one result."""
    base_row = dict.fromkeys(columns) | {"video": result.video, "reason": result.reason}
    predictions = _prediction_rows(result, top_k) or [{}]
    return [base_row | prediction | _person_cells(result, prediction) for prediction in predictions]


def as_text(rows: Sequence[Row]) -> str:
    """Format rows as a table for the terminal, without the column ``reason`` if that is empty."""
    table = list(map(format_cells, rows))
    columns = list(table[0]) if table else []
    if "reason" in columns and not any(row["reason"] for row in table):
        columns.remove("reason")
    lines = [columns, *([printable(row[name]) for name in columns] for row in table)]
    return aligned(lines, left=len(columns))


def write_table(path: Path, rows: Sequence[Row], columns: Sequence[str] = ()) -> None:
    """Write CSV that spreadsheets read; ``columns`` are needed only if there may be no row."""
    write_csv(path, map(format_cells, rows), list(columns or rows[0]))


def format_cells(row: Row) -> dict[str, str]:
    """Convert the values of a row to text. A label of None that has a score is the background."""

    def cell(column: str, value: Any) -> str:
        if value is None:
            return NONE if column == "label" and row.get("score") is not None else ""
        if column == "label" or not isinstance(value, float):
            return str(value)
        return format(value, ".4f" if column in ("score", "share") else ".3f")

    return {column: cell(column, value) for column, value in row.items()}


def _prediction_rows(result: Result, top_k: int) -> list[Row]:
    """Return a row for each segment of a timeline, or for each of a whole video's likeliest classes."""
    best = sorted(result.scores.items(), key=lambda item: -item[1])[:top_k]
    if result.label_thresholds and result.labels:
        best = [(label, result.scores[label]) for label in result.labels]
    if best and result.label is None:
        return [{"label": None, "score": max(result.scores.values())}]
    segment_rows = [segment._asdict() for segment in result.segments]
    class_rows = [{"label": label, "score": score} for label, score in best]
    return segment_rows + class_rows


def _person_cells(result: Result, prediction: Row) -> Row:
    """Return the number of a result's person, and their box during a segment or during all their time."""
    person = result.person
    if person is None:
        return {}
    box = person.box(prediction["start"], prediction["end"]) if "start" in prediction else person.box()
    return {"person": person.number, **box._asdict()}
