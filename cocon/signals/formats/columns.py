"""A table of numbers, and what the names of its columns mean."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.signal import FileDetails

_UNIT = re.compile(r"\s*[(\[]([^()\[\]]*)[)\]]\s*$")
_WORD = re.compile(r"[^\W\d_]+|\d+")

#: The role that results from each word of ``--read-as``. The other words are units of time.
_DECLARED_ROLES = {
    "ignore": "other",
    "channel": "",
    "keypoint": "",
    "individual": "individual",
    "sensor": "part",
    "frame": "frame",
}
#: Patterns for the :func:`words` of columns that are no measurements. The first one that fits counts.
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
    """A table of N rows and C columns.

    Attributes:
        path: the file.
        names: the name of each column; "" if it has none.
        numbers_NC: the cells as numbers, NaN where a cell is empty or text.
        texts: the cells of the columns that hold text, by the index of the column.
        individuals: the animal of each column, if a tracker's header says that the columns are keypoints.
        lines: the line of each row, in a file that has lines.
        exact: the columns that may be times in double precision, if ``numbers_NC`` has less.
        options: the roles that the user has given to columns.
        details: collects how the table is understood.
    """

    path: Path
    names: Sequence[str]
    numbers_NC: np.ndarray
    texts: dict[int, list[str]] = field(default_factory=dict)
    individuals: Sequence[str] = ()
    lines: Sequence[int] = ()
    exact: dict[int, NDArray[np.float64]] = field(default_factory=dict)
    options: ReadOptions = DEFAULT_OPTIONS
    details: FileDetails = field(default_factory=FileDetails)

    def place(self, row: int) -> str:
        """Return the file and the line of a row, for messages."""
        return f"{self.path}, line {self.lines[row]}" if self.lines else f"{self.path}, row {row + 1}"

    def title(self, column: int) -> str:
        """Return the name by which messages and the user refer to a column, even to an unnamed one."""
        return self.names[column] or f"column{column + 1}"

    def numbers(self, column: int) -> NDArray[np.float64]:
        """Return the numbers of a column as precisely as they are kept, (N,)."""
        return np.asarray(self.exact.get(column, self.numbers_NC[:, column]), np.float64)

    def is_blank(self, column: int) -> bool:
        """Return whether a column has neither a name nor a cell, as behind a separator that ends a line."""
        return (
            not self.names[column] and column not in self.texts and bool(np.isnan(self.numbers(column)).all())
        )

    def declared(self, column: int) -> str:
        """Return what the user has declared a column to be, or "". Its unit need not be typed."""
        roles: dict[str, str] = dict(self.options.roles)
        title = self.title(column)
        return roles.get(title) or roles.get(split_unit(title)[0], "")

    def role(self, column: int) -> str:
        """Return the :func:`role` of a column: the declared one, or else the one that its name suggests."""
        if declared := self.declared(column):
            return _DECLARED_ROLES.get(declared, "time")
        return role(self.names[column])

    def of_role(self, wanted: str) -> list[int]:
        """Return the indices of the columns that have a role."""
        return [column for column in range(len(self.names)) if self.role(column) == wanted]

    def doubt(self, sentence: str) -> None:
        """Note, once, something that was repaired or may be misread."""
        if sentence not in self.details.doubts:
            self.details.doubts.append(sentence)


@lru_cache(maxsize=1 << 12)
def role(name: str) -> str:
    """Return what a name suggests: time, frame, individual, part, other, or "" for a measurement."""
    plain = words(name)
    _, unit = split_unit(name)
    if name.startswith("T") and plain == "t" and not unit.endswith("s"):  # a temperature
        return ""
    if plain in ("epoch", "epoc") and unit:
        return "time"
    return next((kind for kind, pattern in _ROLES.items() if re.fullmatch(pattern, plain)), "")


def split_unit(name: str) -> tuple[str, str]:
    """Split a name such as ``Time (ms)`` into ``("Time", "ms")``."""
    unit = _UNIT.search(name)
    return (name[: unit.start()], unit[1].strip()) if unit else (name, "")


def words(name: str) -> str:
    """Return the words of a name in lower case, without its unit: ``userAcc_X (g)`` gives ``user acc x``."""
    without_unit, _ = split_unit(name)
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", without_unit)
    return " ".join(_WORD.findall(spaced)).lower()
