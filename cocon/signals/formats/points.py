"""Tells keypoints from the channels of a sensor, by the names of their columns."""

import re
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats.columns import Columns, split_unit, words
from cocon.signals.signal import Signal

Points = dict[tuple[str, str], dict[str, int]]
"""The columns x, y, z and confidence, by individual and body part."""

_AXIS = r"(?P<axis>(?i:[xyz]|likelihood|score|conf|confidence|prob|probability|visibility|p|c))"
_NAMES = (
    re.compile(rf"(?P<part>.+?)[\s_.:/-]+{_AXIS}(?:_(?:px|mm|cm))?"),
    re.compile(rf"{_AXIS}(?:[\s_.:-]+|(?=\d)|$)(?P<part>.*)"),
    re.compile(r"(?P<part>.*[a-z\d])(?P<axis>[XYZ])"),
)
#: what has three axes, and is no place
SENSORS = (
    r"(lin|user)?acc(el\w*)?|gyro?(scope)?|mag(n|net\w*)?|grav(ity)?|imu|vel(ocity)?|force|torque|moment"
    r"|rot(ation)?|ori(entation)?|attitude|quat(ernion)?|euler|ang(le|ular)?|omega|compass|axis|sensor"
)
_SENSOR = re.compile(rf"\b({SENSORS})\b|^([gmqvw]|raw|value)( \d+)?$")
_SENSOR_UNIT = re.compile(r"m?g|.*/s.*|dps|deg|rad|°|[uµμ]t|nm?", re.I)
_ANIMAL = r"(?:animal|ind|individual|track|subject|person|mouse|rat|fly|fish|bird)[_ ]?\d+|resident|intruder"
_WHOSE = re.compile(rf"(?P<who>{_ANIMAL}|male|female)[\s_.:-]+(?P<part>.+)", re.I)
_WHOSE_IN_SIMBA = re.compile(r"(?P<part>.+)_(?P<who>\d)")
#: the name of an animal's only point
CENTRE = "centroid"


def find_points(columns: Columns, measured: Sequence[int], *, tracked: bool) -> Points:
    """The keypoints among the measured columns; none if these are the channels of a sensor.

    Args:
        columns: the table.
        measured: those that are no times, indices or labels.
        tracked: other columns show that a tracker has written the table.

    Raises:
        DatasetError: a point is there twice, or lacks a coordinate.
    """
    found: Points = {}
    twice, has_sensor = [], False
    for column in measured:
        name, unit = split_unit(columns.names[column])
        if match := next(filter(None, (pattern.fullmatch(name) for pattern in _NAMES)), None):
            axis = match["axis"].lower() if match["axis"] in "xyzXYZ" else "confidence"
            axes = found.setdefault(
                (columns.individuals[column] if columns.individuals else "", match["part"]), {}
            )
            if axes.setdefault(axis, column) != column and axis != "confidence":
                twice.append(name)
            has_sensor |= bool(_SENSOR.search(words(match["part"])) or _SENSOR_UNIT.fullmatch(unit))
    points = {key: axes for key, axes in found.items() if "x" in axes and "y" in axes}
    if not (columns.individuals or any("confidence" in axes for axes in points.values())):
        named = sum(bool(part) or tracked for _, part in points)
        are_few = named < 3 and 2 * sum(map(len, points.values())) < len(measured)
        if has_sensor or not named or (are_few and not tracked):
            return {}
    if twice:
        raise DatasetError(f"{columns.path} has two columns '{twice[0]}'", "rename or delete one of them")
    for (_, part), axes in found.items():
        if "confidence" in axes and len(lacking := {"x", "y"} - set(axes)) == 1:
            raise DatasetError(f"{columns.path}: '{part}' has no column {lacking.pop()}", "export it again")
    return points if any(columns.individuals) else _with_individuals(points, columns)


def _with_individuals(points: Points, columns: Columns) -> Points:
    """Animals that the names of the points tell apart: ``mouse1_nose``, or SimBA's ``Nose_1``."""
    parts = [part for _, part in points]
    is_idtracker = columns.names[0] == "seconds" or "trajectories" in columns.path.stem
    if is_idtracker and all(map(str.isdigit, parts)):
        return {(part, CENTRE): axes for (_, part), axes in points.items()}
    is_simba = bool(parts) and f"{parts[0]}_p" in columns.names
    for pattern in (_WHOSE, _WHOSE_IN_SIMBA)[: 1 + is_simba]:
        keys = {match[0]: (match["who"], match["part"]) for match in map(pattern.fullmatch, parts) if match}
        animals, body = {who for who, _ in keys.values()}, {part for _, part in keys.values()}
        are_alike = len(animals) * len(body) == len(set(keys.values())) == len(keys)
        # Beside other points, Tail_1 and Tail_2 are of one animal.
        if len(animals) > 1 and are_alike and (pattern is _WHOSE or len(keys) == len(parts)):
            return {keys.get(part, ("single", part)): axes for (_, part), axes in points.items()}
    return points


def keypoints(
    values_NPD: NDArray[np.float32],
    keys: Sequence[tuple[str, str]],
    confidence_NP: NDArray[np.float32] | None,
    times_N: NDArray[np.float64] | None = None,
) -> Signal:
    """A signal in which all that trackers write for a point that they have not found is NaN.

    Args:
        values_NPD: as in the file.
        keys: individual and body part of each point.
        confidence_NP: as in the file.
        times_N: seconds.
    """
    values_DNP = np.ascontiguousarray(values_NPD.transpose(2, 0, 1))  # numpy is slow along a short last axis
    missing_NP = ~np.isfinite(values_DNP).all(0) | (values_DNP == 0).all(0) | (values_DNP == -1).all(0)
    if confidence_NP is not None:
        missing_NP |= confidence_NP < 0
        confidence_NP = np.where(missing_NP, np.float32(0), np.nan_to_num(confidence_NP, nan=1, posinf=1))
    values_NPD = np.ascontiguousarray(np.where(missing_NP[..., None], np.float32(np.nan), values_NPD))
    individuals, names = zip(*keys, strict=True)
    return Signal(values_NPD, names, individuals, times_N, confidence_NP)
