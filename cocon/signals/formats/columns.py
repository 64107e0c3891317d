"""A table of numbers, and what the names of its columns mean."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

_UNIT = re.compile(r"\s*[(\[]([^()\[\]]*)[)\]]\s*$")
_WORD = re.compile(r"[^\W\d_]+|\d+")

#: the columns that are no measurements, by the :func:`words` of their names; the first that fits counts
_ROLES = {
    "time": r"(?!.*\b(zone|delta|diff|offset|since last|exposure|reaction)\b)"
    r"((.* )?(time ?stamps?|(date|sample)?times?|elapsed)( .*)?"
    r"|(t|ts|unix|utc|zeit|tijd|temps|tiempo|tempo|时间|時間)( [mµun]?s(ec)?)?"
    r"|(milli|micro|nano)?sec(ond)?s?|ms(ec)?|millis|micros|nanos|minutes|date|epoch [mµun]?s)",
    "frame": r"(video )?frames? ?(id|idx|index|no|nr|num|number|count|counter)?|fnum",
    "individual": r"(track|individual|animal|identity|person|particle)s?( id| name)?|id",
    "part": r"(body ?part|key ?point|node|landmark|joint)s?( id| name)?|sensor (id|name|type)",
    "other": r"(sample|packet|row|seq|sequence|record|line)s? ?(id|idx|index|no|nr|num|number|count|counter)?"
    r"|idx|no|nr|number|counter|sub frame|epoch|year|month|day|hour|minute"
    r"|level 0|instance score|(.* )?(label|annotation)s?( .*)?"
    r"|(class|activity|act|action|behaviou?r|gesture|event|state|category|target|(re)?stimulus|ground truth"
    r"|subject|user|participant|group|session|trial|recording|video|split|fold)(e?s)? ?(id|code|name|type)?",
}


@dataclass(frozen=True)
class Columns:
    """N rows of C columns.

    Attributes:
        path: the file.
        names: of each column; "" if it has none.
        numbers_NC: NaN where a cell is empty.
        texts: the cells of the columns that hold text, whose numbers mean nothing.
        individuals: of each column, if a tracker's header says that they are keypoints.
        lines: of each row, in a file that has lines.
    """

    path: Path
    names: Sequence[str]
    numbers_NC: NDArray[np.float64]
    texts: dict[int, list[str]] = field(default_factory=dict)
    individuals: Sequence[str] = ()
    lines: Sequence[int] = ()

    def place(self, row: int) -> str:
        """File and line, for messages."""
        return f"{self.path}, line {self.lines[row]}" if self.lines else f"{self.path}, row {row + 1}"

    def of_role(self, wanted: str) -> list[int]:
        """The columns whose name has this :func:`role`."""
        return [column for column, name in enumerate(self.names) if role(name) == wanted]


@lru_cache(maxsize=1 << 12)
def role(name: str) -> str:
    """What a column is, by its name: time, frame, individual, part or other; "" for a measurement."""
    plain, unit = words(name), split_unit(name)[1]
    if name.startswith("T") and plain == "t" and not unit.endswith("s"):  # a temperature
        return ""
    if plain in ("epoch", "epoc") and unit:
        return "time"
    return next((each for each, pattern in _ROLES.items() if re.fullmatch(pattern, plain)), "")


def split_unit(name: str) -> tuple[str, str]:
    """``("Time", "ms")`` of ``Time (ms)``."""
    unit = _UNIT.search(name)
    return (name[: unit.start()], unit[1].strip()) if unit else (name, "")


def words(name: str) -> str:
    """``user acc x`` of ``userAcc_X (g)``."""
    return " ".join(_WORD.findall(re.sub(r"(?<=[a-z])(?=[A-Z])", " ", split_unit(name)[0]))).lower()
