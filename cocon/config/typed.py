"""Turns what people type for a key into a value of the key's type; what is ambiguous is an error."""

import math
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

#: words that turn a number off, too: `probe_every: off` is 0
_OFF = ("no", "false", "off")
#: hours:minutes[:seconds], or with days in front, as schedulers have it
_TIME = re.compile(r"(?:(\d+)-)?(\d+):(\d\d)(?::(\d\d))?")
_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)\})")


@dataclass(frozen=True)
class Unclear:
    """A value that no type accepts, and why; so pydantic reports it where it is, with all other faults."""

    value: str
    reason: str


def as_meant(value: Any, wanted: Any, key: str) -> Any:
    """What was typed for a key, for pydantic to validate.

    Args:
        value: text, or a value of JSON or of another program.
        wanted: the annotation of the key.
        key: its name. Those that end in ``_minutes`` take times such as 48:00:00.

    Returns:
        The value as its type needs it, the value itself where it needs nothing, or :class:`Unclear`.
    """
    kind, parts = get_origin(wanted) or wanted, get_args(wanted)
    if kind is Annotated:
        return as_meant(value, parts[0], key)
    if kind in (Union, UnionType):
        found = (as_meant(value, part, key) for part in parts)
        new = next((new for new in found if new is not value), value)
        word = str(value).strip().lower()
        # None switches a number off; a switch that is None decides by itself.
        off = NoneType in parts and (word == "none" or (bool not in parts and new == 0 and word in _OFF))
        return None if off else new
    if kind is dict and isinstance(value, Mapping):
        return {as_meant(name, parts[0], key): as_meant(item, parts[1], key) for name, item in value.items()}
    if kind is Literal and isinstance(value, str | int | float):
        word = str(value).strip().casefold()
        meant = (word, "off") if word in _OFF else (word,)
        return next((choice for choice in parts if str(choice).casefold() in meant), value)
    if kind in (str, Path) and isinstance(value, int | float) and not isinstance(value, bool):
        return str(value)
    try:
        if kind is tuple and isinstance(value, list | tuple | str | int | float):
            items = value if isinstance(value, list | tuple) else _items(str(value), parts[0])
            return [as_meant(item, parts[0], key) for item in items]
        if kind in (int, float) and isinstance(value, str):
            return _number(value.strip(), key, kind)
        return expanded(value) if kind is Path and isinstance(value, str) else value
    except ValueError as error:
        return Unclear(value, str(error))


def expanded(path: str) -> str:
    """A path with the home folder for ``~`` and the values of variables, ``$SCRATCH`` or ``${SCRATCH}``.

    One that exists as it was typed stays as it is.

    Raises:
        ValueError: a variable is not set, or there is no such user.
    """
    if not re.match("~|.*[$]", path) or os.path.lexists(path):
        return path

    def value_of(name: re.Match[str]) -> str:
        if value := os.environ.get(name[1] or name[2]):
            return value
        raise ValueError(f"the variable {name[0]} is not set")

    found = os.path.expanduser(_VARIABLE.sub(value_of, path))
    if found.startswith("~"):
        raise ValueError(f"there is no user {found[1:].partition('/')[0]}, whose home folder it would be in")
    return found


def _items(text: str, wanted: Any) -> list[str]:
    """The items of a list that was typed without brackets."""
    item = get_args(wanted)[0] if get_origin(wanted) is Annotated else wanted
    if item is Path:
        return [text]
    if item is float and re.fullmatch(r"\d+,\d+", text):
        first, second = text.split(",")
        raise ValueError(f"write [{first}, {second}] for two numbers, [{first}.{second}] for one")
    return [part for part in re.split(r"\s*,\s*" if item is str else r"[\s,]+", text.strip()) if part]


def _number(text: str, key: str, kind: type[int] | type[float]) -> Any:
    """The number in a text; the text where there is none."""
    if (word := text.lower()) in _OFF:
        return 0
    if key.endswith("_minutes") and (time := _TIME.fullmatch(text)):
        days, hours, minutes, seconds = (int(part or 0) for part in time.groups())
        return (days * 24 + hours) * 60 + minutes + math.ceil(seconds / 60)
    if marked := re.fullmatch(r"([-+]?\d+)([.,])(\d+)", text):
        front, mark, behind = marked.groups()
        thousands = len(behind) == 3 and re.fullmatch(r"[-+]?[1-9]\d{0,2}", front) is not None
        if mark == ",":
            ways = [front + behind] * thousands + [f"{front}.{behind}"] * (kind is float or not thousands)
            raise ValueError(f"a number has no comma; write {' or '.join(ways)}")
        if kind is int and thousands and behind == "000":
            raise ValueError(f"write {front} or {front + behind}: it can mean either")
    for read in (int, lambda text: int(text, 0), float):
        try:
            number = read(word.replace(".inf", "inf").replace(".nan", "nan"))
        except ValueError:
            continue
        return int(number) if kind is int and number == number // 1 else number
    return text
