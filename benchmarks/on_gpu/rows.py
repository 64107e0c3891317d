"""Rows of the table of a GPU's report: what measures them, under which limits, and how they are printed."""

import gc
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import torch

#: The usual keys are ``rate``, its ``unit``, its ``share`` of the card's peak, the peak ``memory_mb``, and
#: whether the result ``agrees`` with the CPU's. Further keys are printed after these.
Row = dict[str, Any]
_COLUMNS = ("rate", "unit", "share", "memory_mb", "agrees")
_WIDTH = 34


@dataclass(frozen=True)
class Task:
    """What all parts of a run share.

    Attributes:
        device: name of the torch device.
        quick: whether sizes are as small as possible.
        end: the deadline, in seconds of ``time.time``.
        cores: those that it may use.
        peaks: the card's peak rates: TFLOP/s as ``bf16``, ``fp16``, ``tf32``, ``fp32``; GB/s as ``copy``.
    """

    device: str
    quick: bool
    end: float
    cores: int = 1
    peaks: dict[str, float] = field(default_factory=dict)

    @property
    def place(self) -> torch.device:
        return torch.device(self.device)

    def left(self) -> float:
        """Return the seconds until the deadline."""
        return self.end - time.time()

    def seconds(self, normal: float) -> float:
        """Return how long to measure a rate: ``normal`` seconds, or only a moment in a rehearsal."""
        return 0.05 if self.quick else normal

    def share(self, per_second: float, peak: str) -> float | None:
        """Return FLOP/s (bytes/s for ``copy``) as a fraction of the card's peak; None if that is unknown."""
        if not self.peaks.get(peak):
            return None
        return round(per_second / self.peaks[peak] / (1e9 if peak == "copy" else 1e12), 4)


class Skipped(Exception):  # noqa: N818
    """Raised by a measurement that does not apply; the message gives the reason."""


class Measurement(NamedTuple):
    """A row that is still to be measured.

    Attributes:
        name: name of the row.
        seconds: the expected duration; the row is skipped if less time is left.
        work: the function that measures the row.
    """

    name: str
    seconds: float
    work: Callable[[], Row]


def measured(task: Task, part: str, measurements: Iterable[Measurement]) -> Iterator[tuple[str, Row]]:
    """Run the measurements one by one, and yield each name with its row.

    An exception becomes a row with the key ``failed``. If it occurs while the measurements are being
    prepared, the row is named after the part.
    """
    rest = iter(measurements)
    while True:
        try:
            measurement = next(rest, None)
        except Exception as error:
            yield part, {"failed": reason_of(error)}
            return
        if measurement is None:
            return
        name, seconds, work = measurement
        if task.left() < (0 if task.quick else seconds):
            yield name, {"skipped": "the minutes are over"}
            continue
        try:
            row = work()
        except Skipped as reason:
            row = {"skipped": str(reason)}
        except Exception as error:
            row = {"failed": reason_of(error)}
        yield name, row
        gc.collect()
        if task.place.type == "cuda":
            torch.cuda.empty_cache()


def reason_of(error: BaseException) -> str:
    """Describe an exception in one line."""
    text = " ".join(str(error).split())[:200]
    return f"{type(error).__name__}: {text}"


def synchronise(device: torch.device) -> None:
    """Wait for a GPU."""
    if device.type == "cuda":
        torch.cuda.synchronize(device)


def forget_peak(device: torch.device) -> None:
    """Count peak memory from here."""
    if device.type == "cuda":
        torch.cuda.reset_peak_memory_stats(device)


def peak_mb(device: torch.device) -> float | None:
    """Return the peak memory of torch's tensors in MB, or None on a CPU."""
    return round(torch.cuda.max_memory_allocated(device) / 1e6) if device.type == "cuda" else None


def calls_per_second(call: Callable[[], Any], device: torch.device, seconds: float) -> float:
    """Return the rate of a call, over at least ``seconds`` and two calls, after one call to warm up."""
    call()
    synchronise(device)
    began = time.perf_counter()
    count = 0
    while count < 2 or time.perf_counter() - began < seconds:
        call()
        synchronise(device)
        count += 1
    return count / (time.perf_counter() - began)


def header() -> str:
    return f"{'':{_WIDTH}}{'rate':>10} {'unit':12}{'of peak':>8}{'peak MB':>9}{'agrees':>8}  more"


def line(name: str, row: Row) -> str:
    """Format a row as a line of the table."""
    for outcome in ("failed", "skipped"):
        if outcome in row:
            return f"{name:{_WIDTH}}{outcome}: {row[outcome]}"
    share = row.get("share")
    agrees = {True: "yes", False: "NO"}.get(row.get("agrees"), "")  # type: ignore[arg-type]
    memory = row.get("memory_mb")
    share_text = "" if share is None else format(share, ".1%")
    memory_text = "" if memory is None else str(memory)
    more = ", ".join(
        f"{key} {value}" for key, value in row.items() if key not in _COLUMNS and value is not None
    )
    return (
        f"{name:{_WIDTH}}{row.get('rate', '')!s:>10} {row.get('unit', ''):12}"
        f"{share_text:>8}{memory_text:>9}{agrees:>8}  {more}"
    ).rstrip()


def figures(rows: dict[str, Row]) -> dict[str, Any]:
    """Flatten the rows into one mapping with keys ``<name>: <column>``; a rate's column is its unit."""
    flat: dict[str, Any] = {}
    for name, row in rows.items():
        for key, value in row.items():
            if key == "rate":
                flat[f"{name}: {row.get('unit', key)}"] = value
            elif key != "unit" and value is not None:
                flat[f"{name}: {key}"] = value
    return flat
