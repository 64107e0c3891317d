"""Reads how far a job is from the file beside its log, and why it has failed from the log."""

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

_TAIL = 10  # lines of a failed job's log
#: how errors begin in a log
_ERROR = re.compile(r"error: |(?:cocon|view-extractors) [\w-]+: ")
#: how we, Python and SLURM name a lack of memory. More of it would not help a GPU that is full.
_NO_MEMORY = re.compile(
    r"(not enough|lack of) memory|MemoryError|oom.kill|Out Of Memory|exceeded memory limit"
)


class Position(NamedTuple):
    """So many of a job's epochs, videos or clips are done."""

    unit: str
    done: int
    total: int


def position_file(log: Path | str) -> Path:
    """Return the file in which the job with this log keeps its position."""
    return Path(f"{log}.position")


def progress_in(log: Path | str) -> dict[str, Any]:
    """Return what a job has last given to :func:`cocon.text.progress.note_position`, if anything."""
    try:
        return dict(json.loads(position_file(log).read_bytes()))
    except (OSError, ValueError):
        return {}


def position_in(log: Path) -> Position | None:
    """Return how far the job with this log is, if it has said that."""
    progress = progress_in(log)
    return Position(progress["unit"], progress["done"], progress["total"]) if progress else None


def last_words(log: Path) -> list[str]:
    """Return the last lines of a log, from its error on if it has one."""
    tail = [line for line in _read_end(log, 10_000).splitlines() if line.strip()][-_TAIL:]
    errors = [number for number, line in enumerate(tail) if _ERROR.match(line)]
    return tail[errors[-1] if errors else 0 :]


def names_error(lines: Sequence[str]) -> bool:
    """Return whether the last words of a job have an error of ours, or one of Python."""
    return any(_ERROR.match(line) or "Error" in line for line in lines)


def names_memory(*logs: Path) -> bool:
    """Return whether one of some logs, of jobs or of SLURM, ends with a lack of memory."""
    return any(_NO_MEMORY.search(_read_end(log, 10_000)) for log in logs)


def _read_end(log: Path, size: int) -> str:
    try:
        with log.open("rb") as file:
            file.seek(max(0, log.stat().st_size - size))
            return file.read().decode(errors="replace")
    except OSError:
        return ""
