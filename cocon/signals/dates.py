"""Parses dates and times of day, as sensors and diaries write them."""

import contextlib
import re
from datetime import datetime, timedelta
from functools import lru_cache
from typing import NamedTuple, Self

HOUR = 3600
DAY = 86_400
#: The Unix times of the years 2000 and 2100. Numbers between them are taken for dates.
FIRST_UNIX_TIME = 9.4e8
LAST_UNIX_TIME = 4.1e9
#: Seconds, milliseconds, microseconds and nanoseconds.
UNIX_UNITS = (1.0, 1e-3, 1e-6, 1e-9)

_EPOCH = datetime(1970, 1, 1)
_LONGEST_TEXT = 80
_TIME_OF_DAY = re.compile(
    r"""(?<![\d:])(?P<hours>[01]?\d|2[0-4]):(?P<minutes>[0-5]\d)
    (?::(?P<seconds>[0-6]\d(?:[.,]\d+|:\d{3})?))?(?![\d:]|\.\d)  # GENEActiv: a colon before milliseconds
    \s*(?:(?P<half>[ap])\.?m\b\.?)?
    \s*(?:(?P<utc>z|utc|gmt)\b|(?!oct|sept)[a-z]{2,3}t\b)?  # zones such as CEST count as local time
    \s*(?:(?P<sign>[+-])(?P<zone_hours>\d\d?):?(?P<zone_minutes>\d\d)?(?:\s[a-z]{3,4})?$)?""",
    re.IGNORECASE | re.VERBOSE,
)
#: Matches 20240516T100000 and 2024-05-16_10-00-00.
_WITHOUT_COLONS = re.compile(
    r"^(20\d\d[01]\d[0-3]\d|\d{1,4}[-/.]\d\d?[-/.]\d{2,4}(?!\d))"
    r"[T_ -]?([0-2]\d)[-._]?([0-5]\d)[-._]?([0-5]\d)(?!\d)"
)
_DATE = re.compile(r"\d[-/.年]\s?\d\d?[-/.月]\s?\d|^20\d{6}$|[a-z]{3}\W*\d|\d\W*[a-z]{3}", re.IGNORECASE)


class Moment(NamedTuple):
    """A time on a wall clock.

    Attributes:
        days: the date in days since 1970, once for each way to read it: 01/02/2024 may be in January or in
            February. Empty if only the time of day is known.
        seconds: since the midnight that begins that date.
        utc_offset: the seconds by which the clock is ahead of UTC, or None if its time zone is unknown.
    """

    days: tuple[int, ...]
    seconds: float
    utc_offset: float | None = None

    @classmethod
    def from_unix(cls, seconds: float) -> Self:
        """Return the moment of a Unix time."""
        return cls((int(seconds // DAY),), seconds % DAY, 0.0)

    def plus(self, seconds: float) -> Self:
        """Return the moment that is so many seconds later."""
        return self._replace(seconds=self.seconds + seconds)

    def seconds_since(self, other: "Moment") -> float:
        """Return the seconds from another moment to this one.

        If a date is ambiguous or missing, the reading that brings the two closest is taken. If a time zone is
        missing, both are taken to have the same.
        """
        seconds = self.seconds - other.seconds
        if self.utc_offset is not None and other.utc_offset is not None:
            seconds -= self.utc_offset - other.utc_offset
        if not (self.days and other.days):
            return (seconds + DAY / 2) % DAY - DAY / 2
        readings = [seconds + DAY * (day - other_day) for day in self.days for other_day in other.days]
        return min(readings, key=abs)

    def may_differ_in_zone(self, other: "Moment") -> bool:
        """Return whether one of two moments is in UTC, while the other may be in local time."""
        return {self.utc_offset, other.utc_offset} == {None, 0.0}

    def __str__(self) -> str:
        zone = " UTC" if self.utc_offset == 0 else ""
        time = _EPOCH + timedelta(days=min(self.days, default=0), seconds=round(self.seconds))
        if len(set(self.days)) == 1:
            return f"{time:%Y-%m-%d %H:%M:%S}{zone}"
        return f"{time:%H:%M:%S}{zone}"


def parse_moment(text: str) -> Moment | None:
    """Return the moment in a text with a date, a time of day or both; None if it is something else."""
    date, time = split_date(text)
    if not date:
        return time
    days = parse_date(date)
    if not days:
        return None
    return time._replace(days=days) if time else Moment(days, 0.0)


def split_date(text: str) -> tuple[str, Moment | None]:
    """Return what a text has besides its time of day, and that time of day if there is one."""
    text = with_colons(text[:_LONGEST_TEXT])
    match = _TIME_OF_DAY.search(text)
    if not match:
        return text.strip(), None
    hours = int(match["hours"])
    if match["half"]:
        hours = hours % 12 + (12 if match["half"].lower() == "p" else 0)
    seconds = float(re.sub("[,:]", ".", match["seconds"] or "0"))
    seconds += HOUR * hours + 60 * int(match["minutes"])

    utc_offset = 0.0 if match["utc"] else None
    if match["sign"]:
        utc_offset = HOUR * float(match["zone_hours"]) + 60 * float(match["zone_minutes"] or 0)
        if match["sign"] == "-":
            utc_offset = -utc_offset
    date = f"{text[: match.start()].removesuffix('T')} {text[match.end() :]}"
    return date.strip(" ,_-'[]"), Moment((), seconds, utc_offset)


def with_colons(text: str) -> str:
    """Return a date and time such as ``20240516T100000`` with colons in its time, and other text as it is."""
    return _WITHOUT_COLONS.sub(r"\1 \2:\3:\4", text)


@lru_cache(maxsize=1024)
def parse_date(text: str) -> tuple[int, ...]:
    """Return a date in days since 1970, read with the day, the month and the year first.

    The three numbers are equal unless the date is ambiguous. A text that is no date gives an empty tuple.
    """
    from dateutil import parser  # Most commands meet no date, and need not load it.

    if len(text) > _LONGEST_TEXT or not _DATE.search(text):
        return ()
    text = re.sub("[年月]", "-", text).removesuffix("日")
    begins_with_year = bool(re.match(r"\d{4}", text))
    orders = [{"dayfirst": not begins_with_year}, {}, {"yearfirst": True}]
    with contextlib.suppress(ValueError, OverflowError):
        dates = [parser.parse(text, default=datetime(2000, 1, 1), ignoretz=True, **order) for order in orders]
        return tuple((date - _EPOCH).days for date in dates)
    return ()
