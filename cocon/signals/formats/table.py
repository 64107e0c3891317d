"""Makes a signal of a table that has a row per sample, or per sample and animal."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats import clock
from cocon.signals.formats.columns import Columns, words
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.measurements import label_changes, measured_columns
from cocon.signals.formats.points import CENTRE, Points, are_pixels, find_points, keypoints
from cocon.signals.formats.rows import Tracks, group_rows, in_order, sensor_column, with_sensor_names
from cocon.signals.formats.written_times import date_column
from cocon.signals.options import read_as_option
from cocon.signals.signal import Signal


class _Samples(NamedTuple):
    """Where the N rows of a table go among the S samples of its signal.

    Attributes:
        tracks: the rows of each animal or sensor.
        sample_N: the sample of each row.
        length: the number S.
        times_S: the seconds of each sample, or None if the samples are frames.
    """

    tracks: Tracks
    sample_N: NDArray[np.intp]
    length: int
    times_S: NDArray[np.float64] | None

    def gather(self, columns: Columns, chosen: Sequence[int | None]) -> NDArray[np.float32]:
        """Return C columns for each of the T tracks, (S, T, C). None stands for an empty column."""
        values_STC = np.full((self.length, len(self.tracks), len(chosen)), np.nan, np.float32)
        for track, rows in enumerate(self.tracks.values()):
            samples = self.sample_N[rows]
            for position, column in enumerate(chosen):
                if column is not None:
                    values_STC[samples, track, position] = columns.numbers_NC[rows, column]
        return values_STC


@np.errstate(over="ignore", invalid="ignore")  # Some programs write the largest number for a missing one.
def table_signal(columns: Columns) -> Signal:
    """Return the keypoints of a table or, if it has none, its channels.

    Raises:
        DatasetError: nothing is measured, or times or frames jump back.
    """
    time_column = None if columns.individuals else clock.time_column(columns)
    are_frames = time_column is None
    if time_column is None:
        when_N, used = _frames(columns)
    else:
        when_N = clock.seconds(columns, time_column)
        used = [time_column]
        if time_column in columns.texts and (dates := date_column(columns, time_column)) is not None:
            used.append(dates)
    rows = np.flatnonzero(np.isfinite(when_N))
    columns = with_sensor_names(columns, rows, when_N)
    measured = measured_columns(columns, used)
    tracks, grouping = group_rows(columns, _without_empty_frames(columns, rows, measured), when_N)
    measured = [column for column in measured if column not in grouping]

    has_sensors = sensor_column(columns) is not None
    points = find_points(columns, measured, tracked=len(tracks) > 1 and not has_sensors)
    if not points and (len(tracks) == 1 or not has_sensors):
        _check_one_device(columns, tracks, grouping, when_N)
        tracks = {("", ""): rows}
        grouping = []
    tracks = {key: in_order(columns, track, when_N, are_frames=are_frames) for key, track in tracks.items()}
    samples = _place_rows(tracks, when_N, are_frames=are_frames)
    check_shape(columns.path, samples.length, len(tracks), len(columns.names))

    details = columns.details
    used += grouping + [column for axes in points.values() for column in axes.values()]
    others = [column for column in range(len(columns.names)) if column not in used]
    unread = others if points else [column for column in others if column not in measured]
    details.columns = [columns.title(column) for column in range(len(columns.names))]
    details.left_out = [columns.title(column) for column in unread if not columns.is_blank(column)]
    details.omits_empty_frames = are_frames and bool(points and grouping)
    details.in_pixels = are_pixels(columns, points)
    if len(tracks) == 1:
        details.labels = label_changes(columns, others, next(iter(tracks.values())), samples.sample_N)
    signal = _keypoints(columns, samples, points) if points else _channels(columns, samples, measured)
    return replace(signal, details=details)


def _frames(columns: Columns) -> tuple[NDArray[np.float64], list[int]]:
    """Return the frame of each row, from 0 and NaN where it has none, and the column that gives it."""
    if columns.individuals and 0 in columns.texts:
        raise DatasetError(
            f"{columns.path} has the points of single images, not of a video's frames",
            "give the file that the tracker writes when it analyses a video",
        )
    for column in sorted(columns.of_role("frame"), key=lambda column: not columns.declared(column)):
        frames_N = columns.numbers(column)
        known = np.flatnonzero(np.isfinite(frames_N))
        if not len(known):
            continue
        wrong = known[(frames_N[known] < 0) | (frames_N[known] % 1 != 0)]
        if len(wrong):
            raise DatasetError(
                f"{columns.place(wrong[0])}: {frames_N[wrong[0]]:g} is not a valid frame number",
                "call the column 'time' if it has seconds",
            )
        counts_from_zero = columns.individuals or columns.names[column] == "frame_idx"  # DeepLabCut, SLEAP
        if frames_N[known].min() == 1 and not counts_from_zero:
            return frames_N - 1, [column]
        return frames_N, [column]
    first_N = columns.numbers(0)
    is_index = words(columns.names[0]) in ("", "index") and not columns.declared(0)
    if is_index and clock.counts_rows(first_N) and not (np.diff(first_N) <= 0).any():
        return first_N - np.nanmin(first_N), [0]
    return np.arange(len(first_N), dtype=np.float64), []


def _without_empty_frames(columns: Columns, rows: NDArray[np.intp], measured: list[int]) -> NDArray[np.intp]:
    """Leave out the rows without a track and without values, which SLEAP writes for an empty frame."""
    names = [columns.texts[column] for column in columns.of_role("individual") if column in columns.texts]
    if not names:
        return rows
    is_filled_N = np.array([name.lower() not in ("", "nan", "none", "na") for name in names[0]])
    for column in measured:
        is_filled_N |= np.isfinite(columns.numbers_NC[:, column])
    return rows[is_filled_N[rows]] if is_filled_N[rows].any() else rows


def _check_one_device(
    columns: Columns, tracks: Tracks, grouping: list[int], when_N: NDArray[np.float64]
) -> None:
    """Raise DatasetError if the rows of several devices or animals would be mixed into one channel."""
    if len(tracks) == 1:
        return
    covered = sum(np.ptp(when_N[rows]) for rows in tracks.values())
    if covered > 1.5 * (np.nanmax(when_N) - np.nanmin(when_N)):
        name = columns.title(grouping[0])
        raise DatasetError(
            f"{columns.path} has rows of the same time for {len(tracks)} values of '{name}'",
            f"give each animal its own file; for sensors on one body, add {read_as_option(name, 'sensor')}",
        )


def _place_rows(tracks: Tracks, when_N: NDArray[np.float64], *, are_frames: bool) -> _Samples:
    known_K = when_N[np.isfinite(when_N)]
    if are_frames:
        return _Samples(tracks, when_N.astype(np.intp), int(known_K.max()) + 1, None)
    if len(tracks) > 1:
        times_S = np.unique(known_K)
        return _Samples(tracks, np.searchsorted(times_S, when_N), len(times_S), times_S)
    (rows,) = tracks.values()
    sample_N = np.zeros(len(when_N), np.intp)
    sample_N[rows] = np.arange(len(rows))
    return _Samples(tracks, sample_N, len(rows), clock.spread(when_N[rows]))


def _keypoints(columns: Columns, samples: _Samples, points: Points) -> Signal:
    keys = [
        (f"{track} {individual}".strip(), f"{node} {part}".strip() or CENTRE)
        for track, node in samples.tracks
        for individual, part in points
    ]
    heights = [axes["z"] for axes in points.values() if "z" in axes]
    is_3d = len(heights) == len(points) and not all(np.isnan(columns.numbers_NC[:, z]).all() for z in heights)
    coordinates = [axes[axis] for axes in points.values() for axis in ("xyz" if is_3d else "xy")]
    values_SPD = samples.gather(columns, coordinates).reshape(samples.length, len(keys), -1)
    confidence_SP = None
    if any("confidence" in axes for axes in points.values()):
        confidences = [axes.get("confidence") for axes in points.values()]
        confidence_SP = samples.gather(columns, confidences).reshape(samples.length, -1)
    return keypoints(values_SPD, keys, confidence_SP, samples.times_S)


def _channels(columns: Columns, samples: _Samples, measured: list[int]) -> Signal:
    values_SP1 = samples.gather(columns, measured).reshape(samples.length, -1, 1)
    values_SP1[np.isinf(values_SP1)] = np.nan
    channels = _channel_names(columns, measured)
    names = tuple(" ".join([*key, channel]).strip() for key in samples.tracks for channel in channels)
    return Signal(values_SP1, names, ("",) * len(names), samples.times_S)


def _channel_names(columns: Columns, measured: list[int]) -> list[str]:
    """Return a name for each channel. Unnamed channels are numbered, and so are those that share a name."""
    names = [columns.names[column] or str(number) for number, column in enumerate(measured, start=1)]
    totals = Counter(names)
    seen: Counter[str] = Counter()
    unique = []
    for name in names:
        seen[name] += 1
        unique.append(f"{name} #{seen[name]}" if totals[name] > 1 else name)
    return unique
