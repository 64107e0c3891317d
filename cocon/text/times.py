"""Times in a recording as people and annotation tools write them."""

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
_LONGEST = 40


def parse_time(text: str, unit: float = 1.0) -> float:
    """The seconds of ``62.5``, ``62,5``, ``1:02.5``, ``0:01:02.5`` or ``1m 2.5s``.

    Args:
        text: a time from the beginning of a recording, or a duration.
        unit: seconds that a bare number counts.

    Raises:
        ValueError: the text is no time, or a negative one.
    """
    plain = " ".join(text.lower().split()).removeprefix("+") if len(text) < _LONGEST else ""
    if re.fullmatch(_NUMBER, plain, re.ASCII):
        return _number(plain) * unit
    if clock := _CLOCK.fullmatch(plain):
        days, hours, minutes, seconds = map(_number, clock.groups()[:4])
        if clock[5] and clock[2]:
            hours = hours % 12 + 12 * (clock[5] == "p")
        if clock[2] or not clock[5]:
            return ((days * 24 + hours) * 60 + minutes) * 60 + seconds
    if plain and (parts := _WITH_UNITS.fullmatch(plain)):
        hours, minutes, seconds, milliseconds = map(_number, parts.groups())
        return (hours * 60 + minutes) * 60 + seconds + milliseconds / 1000
    raise ValueError(f"'{text}' is not a time")


def timestamp(seconds: float) -> str:
    """``hh:mm:ss.mmm``."""
    minutes, milliseconds = divmod(round(max(seconds, 0) * 1000), 60_000)
    return f"{minutes // 60:02d}:{minutes % 60:02d}:{milliseconds / 1000:06.3f}"


def _number(text: str | None) -> float:
    return float((text or "0").replace(",", "."))
