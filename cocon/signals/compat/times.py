"""Reads times that are text exactly as release 0.9.0 did, for the projects that it has made.

It ignores all dates but those of ISO 8601, and takes ``10:03`` for minutes and seconds.
"""

import contextlib
import math
import re
from datetime import UTC, datetime

import numpy as np
from numpy.typing import NDArray

from cocon.signals.dates import DAY, HOUR
from cocon.text.times import parse_time

_TIME_OF_DAY = re.compile(r"(\d+:\d\d(?::\d\d)?)(?:[.,](\d+)|:(\d{3}))?(?![\d:])( ?[ap]m)?", re.I)


def literal_seconds(cells: list[str]) -> NDArray[np.float64]:
    """Return the seconds of each cell, NaN for an empty one.

    Raises:
        ValueError: that release could not read a cell.
    """
    times_N = np.array([_cell_seconds(cell) if cell else math.nan for cell in cells])
    known = np.flatnonzero(np.isfinite(times_N))
    first = cells[known[0]]
    has_date = re.search(r"\d[-/.]\w+[-/.]\d", first)
    period = DAY if has_date or first.count(":") > 1 else HOUR
    turns = np.cumsum((np.diff(times_N[known]) < -0.95 * period) & (times_N[known[:-1]] < period))
    times_N[known[1:]] += period * turns
    if has_date or turns.any():
        times_N -= times_N[known[0]]
    if np.nanmin(times_N) >= HOUR:
        times_N -= np.nanmin(times_N)
    return times_N


def _cell_seconds(cell: str) -> float:
    with contextlib.suppress(ValueError):
        moment = datetime.fromisoformat(cell)
        return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
    with contextlib.suppress(ValueError):
        return parse_time(cell)
    match = _TIME_OF_DAY.search(cell)
    if not match:
        raise ValueError(cell)
    clock, fraction, milliseconds, half_of_day = match.groups("")
    if clock.count(":") == 1:
        clock += ":00"
    return parse_time(f"{clock}.{fraction or milliseconds or 0}{half_of_day}")
