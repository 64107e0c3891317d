"""Reads from the log of a job how far it is, or why it has failed."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

_TAIL = 10  # lines of a failed job's log
#: how errors begin in a log
_ERROR = re.compile(r"error: |(?:cocon|view-extractors) [\w-]+: ")
#: how programs of this project log how far they are: a training, an extraction, the renderer
_POSITION = re.compile(r"(?P<unit>epoch |\[|rendered )(?P<done>\d+)(?:/| of )(?P<total>\d+)")
_UNITS = {"epoch ": "epoch", "[": "video", "rendered ": "clip"}
#: the end of the line of an epoch
_TIMES = re.compile(r"data (?P<data>[\d.]+) s, compute (?P<compute>[\d.]+) s, (?P<speed>[\d.]+) clips/s")
#: Bytes. They hold an epoch's line and the warnings that may follow it.
_END = 5000


class Position(NamedTuple):
    """So many of a job's epochs, videos or clips are done."""

    unit: str
    done: int
    total: int


class Epoch(NamedTuple):
    """The last epoch of a training: its seconds, its clips per second, and its share of waiting for data."""

    seconds: float
    clips_per_second: float
    waiting: float


def position_in(log: Path) -> Position | None:
    """Return how far a job is, if its log says that."""
    matches = list(_POSITION.finditer(_read_end(log, _END)))
    if not matches:
        return None
    last = matches[-1]
    return Position(_UNITS[last["unit"]], int(last["done"]), int(last["total"]))


def epoch_in(log: Path) -> Epoch | None:
    """Return the times of a training's last epoch, if it has finished one."""
    matches = list(_TIMES.finditer(_read_end(log, _END)))
    if not matches:
        return None
    data, compute, speed = map(float, matches[-1].groups())
    return Epoch(data + compute, speed, data / (data + compute or 1))


def last_words(log: Path) -> list[str]:
    """Return the last lines of a log, from its error on if it has one."""
    tail = [line for line in _read_end(log, 10_000).splitlines() if line.strip()][-_TAIL:]
    errors = [number for number, line in enumerate(tail) if _ERROR.match(line)]
    return tail[errors[-1] if errors else 0 :]


def names_error(lines: Sequence[str]) -> bool:
    """Return whether the last words of a job have an error of ours, or one of Python."""
    return any(_ERROR.match(line) or "Error" in line for line in lines)


def _read_end(log: Path, size: int) -> str:
    try:
        with log.open("rb") as file:
            file.seek(max(0, log.stat().st_size - size))
            return file.read().decode(errors="replace")
    except OSError:
        return ""
