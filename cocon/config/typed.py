"""Converts the text of a setting to the type of its key. Ambiguous text is an error."""

import math
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

#: Words that turn a number off, too: `probe_every: off` is 0.
_OFF = ("no", "false", "off")
#: hours:minutes[:seconds], or with days in front, as schedulers have it
_TIME = re.compile(r"(?:(\d+)-)?(\d+):(\d\d)(?::(\d\d))?")
_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)\})")


@dataclass(frozen=True)
class Unclear:
    """A rejected value with the reason. No type accepts it, so pydantic reports it with the other faults."""

    value: str
    reason: str


def as_meant(value: Any, wanted: Any, key: str) -> Any:
    """Convert a value as the user has typed it to the form that pydantic can validate.

    Args:
        value: text, or a value of JSON or of another program.
        wanted: the annotation of the key.
        key: its name. Those that end in ``_minutes`` take times such as 48:00:00.

    Returns:
        The value as its type needs it, the value itself where it needs nothing, or :class:`Unclear`.
    """
    kind = get_origin(wanted) or wanted
    arguments = get_args(wanted)
    if kind is Annotated:
        return as_meant(value, arguments[0], key)
    if kind in (Union, UnionType):
        conversions = (as_meant(value, alternative, key) for alternative in arguments)
        converted = next((result for result in conversions if result is not value), value)
        word = str(value).strip().lower()
        # "off" makes an optional number None. For an optional switch, None would mean "automatic".
        is_number_off = bool not in arguments and converted == 0 and word in _OFF
        if NoneType in arguments and (word == "none" or is_number_off):
            return None
        return converted
    if kind is dict and isinstance(value, Mapping):
        return {
            as_meant(name, arguments[0], key): as_meant(item, arguments[1], key)
            for name, item in value.items()
        }
    if kind is Literal and isinstance(value, str | int | float):
        word = str(value).strip().casefold()
        spellings = (word, "off") if word in _OFF else (word,)
        return next((choice for choice in arguments if str(choice).casefold() in spellings), value)
    if kind in (str, Path) and isinstance(value, int | float) and not isinstance(value, bool):
        return str(value)
    try:
        if kind is tuple and isinstance(value, list | tuple | str | int | float):
            items = value if isinstance(value, list | tuple) else _split_list(str(value), arguments[0])
            return [as_meant(item, arguments[0], key) for item in items]
        if kind in (int, float) and isinstance(value, str):
            return _parse_number(value.strip(), key, kind)
        return expanded(value) if kind is Path and isinstance(value, str) else value
    except ValueError as error:
        return Unclear(value, str(error))


def expanded(path: str) -> str:
    """Expand ``~`` and variables such as ``$SCRATCH`` or ``${SCRATCH}`` in a path.

    A path that exists as it was typed is returned unchanged.

    Raises:
        ValueError: a variable is not set, or there is no such user.
    """
    if not re.match("~|.*[$]", path) or os.path.lexists(path):
        return path

    def look_up(match: re.Match[str]) -> str:
        if value := os.environ.get(match[1] or match[2]):
            return value
        raise ValueError(f"the variable {match[0]} is not set")

    result = os.path.expanduser(_VARIABLE.sub(look_up, path))
    if result.startswith("~"):
        raise ValueError(f"there is no user {result[1:].partition('/')[0]}, whose home folder it would be in")
    return result


def _split_list(text: str, wanted: Any) -> list[str]:
    """Split a list that was typed without brackets into its items."""
    item = get_args(wanted)[0] if get_origin(wanted) is Annotated else wanted
    if item is Path:
        return [text]
    if item is float and re.fullmatch(r"\d+,\d+", text):
        first, second = text.split(",")
        raise ValueError(f"write [{first}, {second}] for two numbers, [{first}.{second}] for one")
    separator = r"\s*,\s*" if item is str else r"[\s,]+"
    return [part for part in re.split(separator, text.strip()) if part]


def _parse_number(text: str, key: str, kind: type[int] | type[float]) -> Any:
    """Parse a number, or return the text if it is none. Raise ValueError if it is ambiguous."""
    if (word := text.lower()) in _OFF:
        return 0
    if key.endswith("_minutes") and (time := _TIME.fullmatch(text)):
        days, hours, minutes, seconds = (int(part or 0) for part in time.groups())
        return (days * 24 + hours) * 60 + minutes + math.ceil(seconds / 60)
    if marked := re.fullmatch(r"([-+]?\d+)([.,])(\d+)", text):
        front, mark, behind = marked.groups()
        may_be_thousands = len(behind) == 3 and re.fullmatch(r"[-+]?[1-9]\d{0,2}", front) is not None
        if mark == ",":
            suggestions = []
            if may_be_thousands:
                suggestions.append(front + behind)
            if kind is float or not may_be_thousands:
                suggestions.append(f"{front}.{behind}")
            raise ValueError(f"a number has no comma; write {' or '.join(suggestions)}")
        if kind is int and may_be_thousands and behind == "000":
            raise ValueError(f"write {front} or {front + behind}: it can mean either")
    for read in (int, lambda text: int(text, 0), float):
        try:
            number = read(word.replace(".inf", "inf").replace(".nan", "nan"))
        except ValueError:
            continue
        return int(number) if kind is int and number == number // 1 else number
    return text
