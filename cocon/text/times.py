"""Parses and formats times within a recording, as people and annotation tools write them."""

import re

_NUMBER = r"(?:\d+(?:[.,]\d*)?|[.,]\d+)(?:e[+-]?\d{1,2})?"
#: pandas writes days in front, and Excel may save 5 s as 12:00:05 AM
_CLOCK = re.compile(
    r"(?:(\d+) days?,? )?(?:(\d+):(?=[0-5]?\d:))?(\d+):([0-5]?\d(?:[.,]\d+)?)(?: ?([ap])m)?", re.ASCII
)
_WITH_UNITS = re.compile(
    rf"(?:({_NUMBER}) ?h ?)?(?:({_NUMBER}) ?m(?:in)? ?)?(?:({_NUMBER}) ?s(?:ec(?:ond)?s?)?|({_NUMBER}) ?ms)?",
    re.ASCII,
)
_MAX_CHARACTERS = 40


def parse_time(text: str, unit: float = 1.0) -> float:
    """Convert a time such as ``62.5``, ``62,5``, ``1:02.5``, ``0:01:02.5`` or ``1m 2.5s`` to seconds.

    Args:
        text: a time from the beginning of a recording, or a duration.
        unit: the length in seconds of the unit in which a bare number is given.

    Raises:
        ValueError: the text is no time, or a negative one.
    """
    normalised = " ".join(text.lower().split()).removeprefix("+") if len(text) < _MAX_CHARACTERS else ""
    if re.fullmatch(_NUMBER, normalised, re.ASCII):
        return _number(normalised) * unit
    if clock := _CLOCK.fullmatch(normalised):
        days, hours, minutes, seconds = map(_number, clock.groups()[:4])
        has_hours = bool(clock[2])
        am_or_pm = clock[5]
        if am_or_pm and has_hours:
            hours %= 12
            if am_or_pm == "p":
                hours += 12
        if has_hours or not am_or_pm:
            return ((days * 24 + hours) * 60 + minutes) * 60 + seconds
    if normalised and (parts := _WITH_UNITS.fullmatch(normalised)):
        hours, minutes, seconds, milliseconds = map(_number, parts.groups())
        return (hours * 60 + minutes) * 60 + seconds + milliseconds / 1000
    raise ValueError(f"'{text}' is not a time")


def timestamp(seconds: float) -> str:
    """Format seconds as ``hh:mm:ss.mmm``."""
    minutes, milliseconds = divmod(round(max(seconds, 0) * 1000), 60_000)
    return f"{minutes // 60:02d}:{minutes % 60:02d}:{milliseconds / 1000:06.3f}"


def _number(text: str | None) -> float:
    return float((text or "0").replace(",", "."))
