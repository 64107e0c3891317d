"""Makes a signal of a table that has a row per sample, or per sample and animal."""

from collections import Counter

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats import clock
from cocon.signals.formats.columns import Columns, role, words
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.points import CENTRE, Points, find_points, keypoints
from cocon.signals.signal import Signal

_Tracks = dict[tuple[str, str], NDArray[np.intp]]
"""The rows of each individual and body part; either is "" unless a column names it."""


def table_signal(columns: Columns) -> Signal:
    """The keypoints of a table or, if it has none, its channels.

    Raises:
        DatasetError: nothing is measured, or times or frames jump back.
    """
    time = None if columns.individuals else clock.time_column(columns)
    when_N = _frames(columns) if time is None else clock.seconds(columns, time)
    rows = np.flatnonzero(np.isfinite(when_N))
    measured = _measured(columns, time)
    tracks = _tracks(columns, rows, when_N)
    points = find_points(columns, measured, tracked=len(tracks) > 1 and not _sensors(columns))
    if not points and (len(tracks) == 1 or not _sensors(columns)):
        tracks = {("", ""): rows}
    for own in tracks.values():
        _check_order(columns, own, when_N, are_frames=time is None)

    if time is None:
        times_N, length = None, int(when_N[rows].max()) + 1
    else:
        times_N = np.unique(when_N[rows]) if len(tracks) > 1 else clock.spread(when_N[rows])
        length = len(times_N)
        when_N[rows] = np.searchsorted(times_N, when_N[rows]) if len(tracks) > 1 else np.arange(length)
    check_shape(columns.path, length, len(tracks), len(columns.names))
    values_NTC = np.full((length, len(tracks), len(columns.names)), np.nan, np.float32)
    with np.errstate(over="ignore"):  # the largest number stands for a missing one
        numbers_NC = columns.numbers_NC.astype(np.float32)
    for track, own in enumerate(tracks.values()):
        values_NTC[when_N[own].astype(np.intp), track] = numbers_NC[own]
    if points:
        return _keypoints(values_NTC, tracks, points, times_N)
    values_NPD = values_NTC.take(measured, axis=2).reshape(length, -1, 1)
    values_NPD[np.isinf(values_NPD)] = np.nan
    names = tuple(
        " ".join([*key, name]).strip() for key in tracks for name in _channel_names(columns, measured)
    )
    return Signal(values_NPD, names, ("",) * len(names), times_N)


def _frames(columns: Columns) -> NDArray[np.float64]:
    """The frame of each row, from 0; NaN where it has none."""
    first_N = columns.numbers_NC[:, 0]
    is_index = words(columns.names[0]) in ("", "index") and clock.counts_rows(first_N)
    if columns.individuals and 0 in columns.texts:
        raise DatasetError(
            f"{columns.path} has the points of single pictures, not of a video's frames",
            "give the file that the tracker writes when it analyses a video",
        )
    for column in columns.of_role("frame"):
        frames_N = columns.numbers_NC[:, column]
        if not len(known := np.flatnonzero(np.isfinite(frames_N))):
            continue
        if len(wrong := known[(frames_N[known] < 0) | (frames_N[known] % 1 != 0)]):
            raise DatasetError(
                f"{columns.place(wrong[0])}: {frames_N[wrong[0]]:g} is no number of a frame",
                "call the column 'time' if it has seconds",
            )
        from_zero = columns.individuals or columns.names[column] == "frame_idx"  # DeepLabCut, SLEAP
        return frames_N - 1 if frames_N[known].min() == 1 and not from_zero else frames_N
    if is_index and not (np.diff(first_N) <= 0).any():
        return np.asarray(first_N - np.nanmin(first_N))
    return np.arange(len(first_N), dtype=np.float64)


def _measured(columns: Columns, time: int | None) -> list[int]:
    """The columns that are no times, indices or labels."""
    names, numbers_NC = columns.names, columns.numbers_NC
    if columns.individuals:
        return list(range(len(names)))
    if {"start", "end"} <= set(map(words, names)):
        raise DatasetError(
            f"{columns.path} is a table of events, not of samples", "move it out of this folder"
        )
    measured = [c for c, name in enumerate(names) if c != time and c not in columns.texts and not role(name)]
    # 'index' may be a finger.
    indices = [c for c in measured if words(names[c]) in ("", "index", "i", "n")]
    measured = [c for c in measured if c not in indices or not clock.counts_rows(numbers_NC[:, c])]
    if any(names):
        measured = [column for column in measured if names[column]]
    else:
        while measured and np.isnan(numbers_NC[:, measured[-1]]).all():  # a separator ends each line
            measured.pop()
        measured = _without_labels(numbers_NC, measured)
    if not measured or not len(numbers_NC):
        raise DatasetError(
            f"{columns.path} has no column of measurements", "it needs columns such as nose_x,nose_y or acc_x"
        )
    return measured


def _without_labels(numbers_NC: NDArray[np.float64], measured: list[int]) -> list[int]:
    """Without names, labels are whole numbers that rarely change, at either end of channels that do."""
    if len(numbers_NC) < 50 or len(measured) < 2:
        return measured
    changes_C = (abs(np.diff(numbers_NC, axis=0)) > 0).mean(axis=0)
    if changes_C[measured].max() < 0.8:
        return measured
    channels = [c for c in measured if changes_C[c] > 0.1 or (numbers_NC[:, c] % 1 != 0).any()]
    return [column for column in measured if channels[0] <= column <= channels[-1]]


def _sensors(columns: Columns) -> list[str] | None:
    """Of each row, where a logger writes several sensors in turn."""
    return next(
        (cells for c, cells in columns.texts.items() if words(columns.names[c]).startswith("sensor")), None
    )


def _tracks(columns: Columns, rows: NDArray[np.intp], when_N: NDArray[np.float64]) -> _Tracks:
    whose, parts = (
        next((columns.texts[c] for c in columns.of_role(each) if c in columns.texts), None)
        for each in ("individual", "part")
    )
    parts = parts or _sensors(columns)
    if not (whose or parts):
        return {("", ""): rows}
    tracks: dict[tuple[str, str], list[int]] = {}
    for row in rows.tolist():
        tracks.setdefault((whose[row] if whose else "", parts[row] if parts else ""), []).append(row)
    # Never two at a time: the tracker has lost its one animal and named it anew, or 'id' numbers the rows.
    if len(tracks) > 1 and not parts and len(np.unique(when_N[rows])) == len(rows):
        return {("", ""): rows}
    return {key: np.array(own) for key, own in tracks.items()}


def _check_order(
    columns: Columns, rows: NDArray[np.intp], when_N: NDArray[np.float64], *, are_frames: bool
) -> None:
    steps = np.diff(when_N[rows])
    if len(back := np.flatnonzero(steps < 0)):
        what, unit = ("frames", "") if are_frames else ("times", " s")
        raise DatasetError(
            f"{columns.place(rows[back[0] + 1])}: the {what} jump back by {-steps[back[0]]:.6g}{unit}",
            "sort or correct the rows; each recording needs a file of its own",
        )
    if are_frames and len(again := np.flatnonzero(steps == 0)):
        raise DatasetError(
            f"{columns.place(rows[again[0] + 1])}: a second row of the same frame",
            "several animals need their names in a column 'track'; in SLEAP, run the tracking first",
        )


def _keypoints(
    values_NTC: NDArray[np.float32], tracks: _Tracks, points: Points, times_N: NDArray[np.float64] | None
) -> Signal:
    def gather(axis: str) -> NDArray[np.float32]:
        values_NTP = values_NTC[..., [axes.get(axis, 0) for axes in points.values()]]
        values_NTP[..., [axis not in axes for axes in points.values()]] = np.nan
        return values_NTP.reshape(len(values_NTC), -1)

    coordinates = [gather("x"), gather("y")]
    if all("z" in axes for axes in points.values()) and not np.isnan(z_NP := gather("z")).all():
        coordinates.append(z_NP)
    keys = [
        (f"{track} {individual}".strip(), f"{node} {part}".strip() or CENTRE)
        for track, node in tracks
        for individual, part in points
    ]
    confidence_NP = gather("confidence") if any("confidence" in axes for axes in points.values()) else None
    return keypoints(np.stack(coordinates, axis=2), keys, confidence_NP, times_N)


def _channel_names(columns: Columns, measured: list[int]) -> tuple[str, ...]:
    names = [columns.names[column] or str(number) for number, column in enumerate(measured, start=1)]
    counts = Counter(names)
    return tuple(
        f"{name} #{names[: n + 1].count(name)}" if counts[name] > 1 else name for n, name in enumerate(names)
    )
