"""Tells keypoints from the channels of a sensor, by the names of their columns."""

import re
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats.columns import Columns, split_unit, words
from cocon.signals.formats.individuals import split_individuals
from cocon.signals.signal import Signal

Points = dict[tuple[str, str], dict[str, int]]
"""The columns x, y, z and confidence, by individual and body part."""

_AXIS = r"(?P<axis>(?i:[xyz]|likelihood|score|conf|confidence|prob|probability|visibility|p|c))"
_NAMES = (
    re.compile(rf"(?P<part>.+?)[\s_.:/-]+{_AXIS}(?:_(?:px|mm|cm))?"),
    re.compile(rf"{_AXIS}(?:[\s_.:-]+|(?=\d)|$)(?P<part>.*)"),
    re.compile(r"(?P<part>.*[a-z\d])(?P<axis>[XYZ])"),
)
#: Words for quantities that have axes, but are no positions.
SENSORS = (
    r"(lin|user)?acc(el\w*)?|gyro?(scope)?|mag(n|net\w*)?|grav(ity)?|imu|vel(ocity)?|force|torque|moment"
    r"|rot(ation)?|ori(entation)?|attitude|quat(ernion)?|euler|ang(le|ular)?|omega|compass|axis|sensor"
)
_SENSOR = re.compile(rf"\b({SENSORS})\b")
#: Short names of sensors, which a point may have too, as m1 for a marker.
_MAYBE_SENSOR = re.compile(r"([gmqvw]|raw|value)( \d+)?")
_SENSOR_UNIT = re.compile(r"m?g|.*/s.*|dps|deg|rad|°|[uµμ]t|nm?", re.I)
#: Vectors that trackers compute from their points.
_DERIVED = re.compile(
    r"\b(v|vel|velocity|speed|acc|accel|acceleration|direction|heading|orientation|displacement|delta)\b"
)
_LENGTH_UNIT = re.compile(r"(_[cm]m|[(\[] *([cmuµμ]?m|in|inch(es)?) *[)\]])$", re.I)
#: The name of an animal's only point.
CENTRE = "centroid"


def find_points(columns: Columns, measured: Sequence[int], *, tracked: bool) -> Points:
    """Return the keypoints among the measured columns, or nothing if these are the channels of a sensor.

    Args:
        columns: the table.
        measured: the indices of the columns that are no times, counters or labels.
        tracked: whether other columns show that a tracker has written the table.

    Raises:
        DatasetError: a point is there twice, or lacks a coordinate.
    """
    declared = {columns.declared(column) for column in measured}
    if "channel" in declared:
        return {}
    vectors, repeated = _group_axes(columns, measured)
    if not columns.individuals:
        others = {*_derived_vectors(columns, vectors), *_sensors_beside_points(columns, vectors)}
        other_columns = [column for key in others for column in vectors.pop(key).values()]
        measured = [column for column in measured if column not in other_columns]
    points = {key: axes for key, axes in vectors.items() if "x" in axes and "y" in axes}

    has_confidence = any("confidence" in axes for axes in points.values())
    if not (columns.individuals or has_confidence or "keypoint" in declared):
        has_sensor = any(_is_sensor(columns, part, axes) for (_, part), axes in vectors.items())
        named_points = sum(bool(part) or tracked for _, part in points)
        are_few = named_points < 3 and 2 * sum(map(len, points.values())) < len(measured)
        if has_sensor or not named_points or (are_few and not tracked):
            return {}
    if repeated:
        raise DatasetError(f"{columns.path} has two columns '{repeated[0]}'", "rename or delete one of them")
    for (_, part), axes in vectors.items():
        lacking = {"x", "y"} - set(axes)
        if "confidence" in axes and len(lacking) == 1:
            raise DatasetError(f"{columns.path}: '{part}' has no column {lacking.pop()}", "export it again")
    return points if any(columns.individuals) else _with_individuals(points, columns)


def are_pixels(columns: Columns, points: Points) -> bool:
    """Return whether the points may be pixels, since the header gives them no unit such as cm."""
    return not any(_LENGTH_UNIT.search(columns.names[axes["x"]]) for axes in points.values())


def _group_axes(columns: Columns, measured: Sequence[int]) -> tuple[Points, list[str]]:
    """Return the columns whose names have an axis, grouped into vectors, and the names that are repeated."""
    vectors: Points = {}
    repeated = []
    for column in measured:
        name, _ = split_unit(columns.names[column])
        match = next(filter(None, (pattern.fullmatch(name) for pattern in _NAMES)), None)
        if not match:
            continue
        axis = match["axis"].lower() if match["axis"] in "xyzXYZ" else "confidence"
        individual = columns.individuals[column] if columns.individuals else ""
        axes = vectors.setdefault((individual, match["part"]), {})
        if axis not in axes:
            axes[axis] = column
        elif axis != "confidence":
            repeated.append(name)
    return vectors, repeated


def _is_sensor(columns: Columns, part: str, axes: dict[str, int]) -> bool:
    return _is_surely_sensor(columns, part, axes) or bool(_MAYBE_SENSOR.fullmatch(words(part)))


def _is_surely_sensor(columns: Columns, part: str, axes: dict[str, int]) -> bool:
    units = [split_unit(columns.names[column])[1] for column in axes.values()]
    return bool(_SENSOR.search(words(part))) or any(map(_SENSOR_UNIT.fullmatch, units))


def _is_surely_point(columns: Columns, axes: dict[str, int]) -> bool:
    return "confidence" in axes or any(map(columns.declared, axes.values()))


def _sensors_beside_points(columns: Columns, vectors: Points) -> set[tuple[str, str]]:
    """Return the vectors of sensors, if a body part shows that the table is one of keypoints."""
    sensors = {key for key, axes in vectors.items() if _is_surely_sensor(columns, key[1], axes)}
    sure = {key for key, axes in vectors.items() if _is_surely_point(columns, axes)}
    has_body_part = any({"x", "y"} <= vectors[key].keys() for key in sure - sensors)
    return sensors - sure if has_body_part else set()


def _derived_vectors(columns: Columns, vectors: Points) -> list[tuple[str, str]]:
    """Return the velocities and similar vectors that stand beside the body parts of an animal."""
    derived = []
    body_parts = []
    for (individual, part), axes in vectors.items():
        if _DERIVED.search(words(part)) and not _is_surely_point(columns, axes):
            derived.append((individual, part))
        elif part and {"x", "y"} <= axes.keys() and not re.search(r"\b(pos|position|gps)\b", words(part)):
            body_parts.append(axes)
    # One or two unknown names with three axes are more likely further sensors.
    is_body = len(body_parts) > 2 or any("z" not in axes or "confidence" in axes for axes in body_parts)
    return derived if is_body else []


def _with_individuals(points: Points, columns: Columns) -> Points:
    """Assign the points to the animals that their names tell apart."""
    names = [name for _, name in points]
    is_idtracker = columns.names[0] == "seconds" or "trajectories" in columns.path.stem
    if is_idtracker and all(map(str.isdigit, names)):
        return {(name, CENTRE): axes for (_, name), axes in points.items()}
    if keys := split_individuals(names, columns):
        return {keys.get(name, ("single", name)): axes for (_, name), axes in points.items()}
    return points


def keypoints(
    values_NPD: NDArray[np.float32],
    keys: Sequence[tuple[str, str]],
    confidence_NP: NDArray[np.float32] | None,
    times_N: NDArray[np.float64] | None = None,
) -> Signal:
    """Return a signal with NaN for every placeholder that trackers write for a lost point.

    Args:
        values_NPD: the coordinates as in the file. They may be changed in place.
        keys: the individual and the body part of each point.
        confidence_NP: the confidences as in the file. They may be changed in place.
        times_N: the seconds of each sample.
    """
    values_NPD = np.ascontiguousarray(values_NPD)
    for point in range(len(keys)):
        values_DN = values_NPD[:, point].T.copy()  # NumPy is slow along a short last axis.
        missing_N = ~np.isfinite(values_DN).all(0) | (values_DN == 0).all(0) | (values_DN == -1).all(0)
        if confidence_NP is not None:
            confidence_N = confidence_NP[:, point]
            missing_N |= confidence_N < 0
            confidence_N[:] = np.where(missing_N, 0, np.nan_to_num(confidence_N, nan=1, posinf=1))
        values_NPD[missing_N, point] = np.nan
    individuals, names = zip(*keys, strict=True)
    return Signal(values_NPD, names, individuals, times_N, confidence_NP)
