"""Dates and times of day, in the spellings of sensors and spreadsheets."""

from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from numpy.testing import assert_allclose

from cocon.errors import DatasetError
from cocon.signals.dates import parse_moment
from cocon.signals.options import ReadOptions
from cocon.signals.read import read_signal
from cocon.signals.signal import Signal


@pytest.fixture
def read(tmp_path: Path):
    def read(header: str, cells: list[str], **roles: str) -> Signal:
        rows = [f"{cell};{np.sin(row):.3f}" for row, cell in enumerate(cells)]
        (tmp_path / "a.csv").write_text("\n".join([f"{header};a", *rows]))
        return read_signal(tmp_path / "a.csv", ReadOptions(tuple(roles.items())))

    return read


@pytest.mark.parametrize("start", ["2024-05-12 23:58", "2024-01-02 00:30", "2023-12-31 11:59"])
@pytest.mark.parametrize(
    ("header", "form"),
    [
        ("time", "%Y-%m-%dT%H:%M:%S.%fZ"),
        ("time", "%Y-%m-%d %H:%M:%S -0500"),
        ("time", "%Y/%m/%d %H:%M:%S CEST"),
        ("time", "%Y-%m-%d %H:%M:%S:000"),
        ("time", "%d/%m/%Y %H:%M:%S.%f"),
        ("time", "%d.%m.%y %H:%M:%S,%f"),
        ("time", "%m/%d/%Y %I:%M:%S %p"),
        ("time", "%m/%d/%y %H:%M"),
        ("when", "%d-%b-%Y %H:%M:%S"),
        ("time", "%A, %B %d, %Y %I:%M %p"),
        ("time", "%a %b %d %H:%M:%S %Y"),
        ("time", "%H:%M:%S %d/%m/%Y"),
        ("time", "%Y%m%dT%H%M%S"),
        ("time", "%Y%m%d%H%M%S"),
        ("time", "%Y-%m-%d_%H-%M-%S"),
        ("Date;Time", "%Y-%m-%d;%H:%M"),
        ("Date;Time", "%Y%m%d;%H:%M:%S"),
        ("Date;Time", "%Y-%m-%d 00:00:00;%H:%M:%S"),
        ("Time;Date", "%I:%M:%S %p;%m/%d/%Y"),
        ("Datum;Uhrzeit", "%d.%m.%Y;%H:%M:%S"),
        ("year;month;day;hour;minute;second", "%Y;%m;%d;%H;%M;%S"),
    ],
)
def test_dates_count_across_midnight_and_a_pause_of_days(read, header: str, form: str, start: str) -> None:
    seconds = [0, 60, 120, 180, 9 * 3600, 50 * 3600]
    moments = [datetime.fromisoformat(start) + timedelta(seconds=second) for second in seconds]
    signal = read(header, [moment.strftime(form) for moment in moments])
    assert signal.names == ("a",)
    assert_allclose(signal.times_N, seconds)
    assert str(signal.details.time_column.origin).startswith(start)


@pytest.mark.parametrize(
    ("cells", "roles", "seconds", "alternative"),
    [
        ("22:00:00|22:01:00|07:00:00", {}, [0, 60, 32400], ""),
        ("23:58|23:59|00:00", {}, [0, 60, 120], ""),
        ("11:59 AM|12:00 PM", {}, [0, 60], ""),
        ("12:00:02 AM|12:00:03 AM", {}, [2, 3], ""),
        ("2024-05-16|2024-05-16 00:00:01", {}, [0, 1], ""),
        ("0 days 23:59:59|1 days 00:00:00", {}, [0, 1], ""),
        ("10:00|10:01", {}, [0, 60], "s"),
        ("10:00|10:01", {"time": "s"}, [600, 601], ""),
        ("00:00|00:01", {}, [0, 1], "min"),
        ("00:00|00:01", {"time": "min"}, [0, 60], ""),
        ("0|2|4", {}, [0, 0.002, 0.004], "s"),
        ("0|2|4", {"time": "s"}, [0, 2, 4], ""),
    ],
)
def test_a_guessed_unit_is_marked_and_can_be_overruled(read, cells, roles, seconds, alternative) -> None:
    signal = read("time", cells.split("|"), **roles)
    assert_allclose(signal.times_N, seconds)
    assert signal.details.time_column.alternative == alternative


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("time", ["1715853600000", "1715853600040"]),
        ("time", ["45428.416666667", "45428.416678"]),
        ("Date;Time", ["45428;10:00:00", "45429;10:00:00"]),
        ("time;elapsed (s)", ["2024-05-16 10:00:02;2", "2024-05-16 10:00:03;3"]),
    ],
    ids=["Unix", "Excel", "Excel's day", "beside elapsed times"],
)
def test_the_date_of_second_zero_is_kept(read, header: str, cells: list[str]) -> None:
    origin = read(header, cells).details.time_column.origin
    assert origin.seconds_since(parse_moment("2024-05-16 10:00")) == pytest.approx(0, abs=1e-3)


@pytest.mark.parametrize(
    ("later", "earlier"),
    [
        ("01/02/2024 10:00:05", "2024-02-01 10:00"),
        ("01/02/2024 10:00:05", "2024-01-02 10:00"),
        ("2024-01-02T00:00:05+02:00", "2024-01-01T22:00:00Z"),
        ("00:00:02", "2024-01-01 23:59:57"),
    ],
)
def test_two_clocks_are_compared_in_their_nearest_reading(later: str, earlier: str) -> None:
    assert parse_moment(later).seconds_since(parse_moment(earlier)) == 5


@pytest.mark.parametrize(
    "order",
    [np.r_[:70, 71, 70, 72:200], np.r_[:20, 100:150, 20:100, 150:200], np.arange(200)[::-1]],
    ids=["two rows", "a block", "newest first"],
)
def test_rows_out_of_order_are_sorted_with_their_values(read, order: np.ndarray) -> None:
    signal = read("time_ms;b", [f"{40 * row};{row % 7}" for row in order])
    assert_allclose(signal.times_N, np.arange(200) / 25)
    assert_allclose(signal.values_NPD[:, 0, 0], np.arange(200) % 7)
    assert signal.details.doubts == ["some rows are out of order, and were sorted by time"]


@pytest.mark.parametrize(
    "cells",
    [
        [f"{row / 10}" for row in range(100)] * 2,
        [f"{row / 10 + late}" for late in (0, 0.05) for row in range(100)],
        [f"{hour}:00:{second:02}" for hour in (17, 8) for second in range(30)],
    ],
    ids=["two recordings", "two that would interleave", "perhaps a night"],
)
def test_a_clock_that_begins_again_is_refused(read, cells: list[str]) -> None:
    with pytest.raises(DatasetError, match="the times jump back"):
        read("time", cells)
