"""Groups the rows of a table by animal, body part or sensor, and puts them in the order of time."""

import re
from dataclasses import replace
from functools import reduce

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.grouping import lists_by_key
from cocon.signals.formats.columns import Columns, words

Tracks = dict[tuple[str, str], NDArray[np.intp]]
"""The rows of each individual and body part. Either name is "" unless a column gives it."""

#: Columns that tell animals apart, if the table has several rows for each time.
_ANIMAL = re.compile(
    r"(arena|well|roi|region|chamber|tank|cage|tube|box|lane|location|subject|object|obj|tag|device|collar"
    r"|track(let|er)?|trajectory|instance|animal|mouse|rat|fly|fish|larva|worm|bird|cow|name)"
    r" ?(id|idx|index|no|nr|num|number|name)?"
)
_NUMBERED_SENSOR = re.compile(r"sensor( (idx|index|no|nr|num|number))?")
#: In a shorter file, nothing shows that a row is only late.
_FEWEST_ROWS = 20
#: A row may arrive late by so many seconds, or by so many sampling intervals.
_LATE_SECONDS = 1.0
_LATE_STEPS = 3


def sensor_column(columns: Columns) -> int | None:
    """Return the column that names each row's sensor, where a logger writes several sensors in turn."""
    for column in columns.texts:
        if (columns.declared(column) or words(columns.names[column])).startswith("sensor"):
            return column
    return None


def with_sensor_names(columns: Columns, rows: NDArray[np.intp], when_N: NDArray[np.float64]) -> Columns:
    """Turn the numbers of a column ``sensor`` into names, if only they tell apart the rows of one time.

    The arguments are those of :func:`group_rows`.
    """
    for column, name in enumerate(columns.names):
        if not _NUMBERED_SENSOR.fullmatch(words(name)) or column in columns.texts or columns.declared(column):
            continue
        if (columns.numbers(column)[rows] % 1 != 0).any() or len(group_rows(columns, rows, when_N)[0]) > 1:
            continue
        sensors = _grouped(columns, rows, [], [column])
        # A coarse clock repeats the times of a measurement too, but also for each one of its values.
        if len(sensors) < 2 or _count_samples(sensors, when_N) < 0.9 * len(rows):
            continue
        times = [when_N[track] for track in sensors.values()]
        if 2 * len(reduce(np.intersect1d, times)) > min(map(len, times)):
            return replace(columns, texts=columns.texts | {column: _joined_cells(columns, [column])})
    return columns


def group_rows(
    columns: Columns, rows: NDArray[np.intp], when_N: NDArray[np.float64]
) -> tuple[Tracks, list[int]]:
    """Return the rows of each animal and body part, and the columns that tell them apart.

    Args:
        columns: the table.
        rows: the indices of the rows to group.
        when_N: the time or the frame of every row.
    """
    individuals = [column for column in columns.of_role("individual") if column in columns.texts]
    individuals = [column for column in individuals if columns.declared(column)] or individuals[:1]
    parts = [column for column in columns.of_role("part") if column in columns.texts][:1]
    if not parts and (sensor := sensor_column(columns)) is not None:
        parts = [sensor]
    tracks = _grouped(columns, rows, individuals, parts)

    samples = _count_samples(tracks, when_N)
    if samples < 0.9 * len(rows):
        for column, name in enumerate(columns.names):
            if not _ANIMAL.fullmatch(words(name)) or columns.declared(column):
                continue
            finer = _grouped(columns, rows, [column, *individuals], parts)
            if _count_samples(finer, when_N) > 1.1 * samples:
                return finer, [column, *individuals, *parts]
    # Never two at a time: the tracker has lost its one animal and named it anew, or 'id' numbers the rows.
    if len(tracks) > 1 and not parts and len(np.unique(when_N[rows])) == len(rows):
        tracks = {("", ""): rows}
    return tracks, individuals + parts


def in_order(
    columns: Columns, rows: NDArray[np.intp], when_N: NDArray[np.float64], *, are_frames: bool
) -> NDArray[np.intp]:
    """Return the rows of one track in the order of time.

    Args:
        columns: the table. A repair is noted in its details.
        rows: the indices of the track's rows.
        when_N: the time or the frame of every row.
        are_frames: whether these are frames, and not seconds.

    Raises:
        DatasetError: the clock was set back or begins again, or a frame has two rows.
    """
    steps = np.diff(when_N[rows])
    backwards = np.flatnonzero(steps < 0)
    if len(backwards):
        if not _can_be_sorted(when_N[rows]):
            jump = f"jump back by {-steps[backwards[0]]:.6g}"
            fault = f"the frames {jump}" if are_frames else f"the times {jump} s"
            hint = "sort or correct the rows; each recording needs a file of its own"
            clock = columns.details.time_column
            if clock and clock.origin:
                hint += "; if a night has passed or summer time has ended, write 2024-05-31 14:03:20+02:00"
            raise DatasetError(f"{columns.place(rows[backwards[0] + 1])}: {fault}", hint)
        columns.doubt("some rows are out of order, and were sorted by time")
        rows = rows[np.argsort(when_N[rows], kind="stable")]
    repeated = np.flatnonzero(np.diff(when_N[rows]) == 0)
    if are_frames and len(repeated):
        raise DatasetError(
            f"{columns.place(rows[repeated[0] + 1])}: a second row of the same frame",
            "several animals need their names in a column 'track'; in SLEAP, run the tracking first",
        )
    return rows


def _can_be_sorted(when_K: NDArray[np.float64]) -> bool:
    """Return whether the rows are only a little late, or fill exactly the gaps that the others leave."""
    if len(when_K) < _FEWEST_ROWS:
        return False
    usual_step = np.median(np.abs(np.diff(when_K)))
    delay = (np.maximum.accumulate(when_K) - when_K).max()
    if delay <= min(max(_LATE_SECONDS, _LATE_STEPS * usual_step), np.ptp(when_K) / 4):
        return True
    steps = np.diff(np.sort(when_K))
    return bool(steps.min() > 0.6 * usual_step and steps.max() <= _LATE_STEPS * usual_step)


def _grouped(columns: Columns, rows: NDArray[np.intp], individuals: list[int], parts: list[int]) -> Tracks:
    if not individuals and not parts:
        return {("", ""): rows}
    individual_names = _joined_cells(columns, individuals)
    part_names = _joined_cells(columns, parts)
    tracks = lists_by_key(((individual_names[row], part_names[row]), row) for row in rows.tolist())
    return {key: np.array(track_rows) for key, track_rows in tracks.items()}


def _joined_cells(columns: Columns, chosen: list[int]) -> list[str]:
    if not chosen:
        return [""] * len(columns.numbers_NC)
    cells = [columns.texts.get(column) or map("{:.10g}".format, columns.numbers(column)) for column in chosen]
    return list(map(" ".join, zip(*cells, strict=True)))


def _count_samples(tracks: Tracks, when_N: NDArray[np.float64]) -> int:
    """Return the number of rows, counting those of one track and one time only once."""
    return sum(len(np.unique(when_N[rows])) for rows in tracks.values())
