"""The output of a running training: times, a progress bar or plain lines, rows of a log file."""

import json
import logging
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, TypeVar

import torch

from cocon import system
from cocon.files import write_text
from cocon.text.progress import Bar, note_position
from cocon.training.news import as_news

log = logging.getLogger(__name__)
Row = dict[str, Any]
ItemT = TypeVar("ItemT")
#: names of the figure that selects the best epoch, by view and as their mean
GROUP_KNN = "group_knn"
#: names of the time that the probe took after an epoch, and of its accuracy on untrained encoders
PROBE_SECONDS = "probe_seconds"
UNTRAINED = "untrained"


def timing_row(seconds: dict[str, float], clips: int, device: torch.device) -> Row:
    """Return an epoch's seconds, share of waiting, clips per second, and the peak memory so far in MiB.

    On a GPU the peak counts tensors, on a CPU the whole process.
    """
    data = seconds["data"]
    compute = seconds["compute"]
    total = max(data + compute, 1e-9)
    if device.type == "cuda":
        peak = torch.cuda.max_memory_allocated(device) / 2**20
    else:
        peak = system.peak_memory()
    return {
        "data_seconds": data,
        "compute_seconds": compute,
        "data_share": data / total,
        "clips_per_second": clips / total,
        "peak_memory_mb": peak,
    }


class Reporter:
    """Reports progress: a bar per epoch on a terminal, and one message per epoch everywhere.

    Args:
        name: what is trained; starts every line.
        silent: print nothing (every process but the first).
    """

    def __init__(self, name: str, *, silent: bool = False) -> None:
        self.name = name
        self._silent = silent
        self._bar = Bar(hidden=True)
        self._warned: set[str] = set()

    def say(self, text: str) -> None:
        """Print one line."""
        if not self._silent:
            log.info("%s: %s", self.name, text)

    def warn(self, text: str) -> None:
        """Print a warning, once."""
        if not self._silent and text not in self._warned:
            self._warned.add(text)
            log.warning("%s: %s", self.name, text)

    def steps(
        self, items: Iterable[ItemT], epoch: int, epochs: int, done: int, total: int
    ) -> Iterator[ItemT]:
        """Yield the batches of an epoch (counted from 0, of ``epochs``) and advance the bar."""
        title = f"{self.name} epoch {epoch + 1}/{epochs}"
        self._bar = Bar(title, total, "steps", done=done, hidden=self._silent)
        with self._bar:
            for number, item in enumerate(items, start=done + 1):
                yield item
                self._bar.show(number)

    def step(self, loss: float) -> None:
        """Show the loss at the end of the bar."""
        self._bar.note(f"loss {loss:.3f}")

    def epoch(self, row: Row, epochs: int) -> None:
        """Print the line of a finished epoch, or of the measurements before the first."""
        parts = [f"epoch {row['epoch']}/{epochs}"]
        for title, key in (("loss", "loss"), ("validation", "validation/loss")):
            if key in row:
                parts.append(f"{title} {row[key]:.3f}")
        for metric, title in (("linear", "linear"), ("knn", "knn"), (GROUP_KNN, "knn of other groups")):
            if accuracies := _percent_by_view(row, metric):
                parts.append(f"{title} {' '.join(accuracies)}")
        parts += _percent_by_view(row, "accuracy")
        if "validation/accuracy" in row:
            parts.append(f"validation {row['validation/accuracy']:.0%}")
        if "data_seconds" in row:
            parts.append(f"data {row['data_seconds']:.1f} s, compute {row['compute_seconds']:.1f} s")
            parts.append(f"{row['clips_per_second']:.1f} clips/s")
            if not self._silent:
                seconds = row["data_seconds"] + row["compute_seconds"]
                speeds = {"clips_per_second": row["clips_per_second"], "waiting": row["data_share"]}
                note_position("epoch", row["epoch"], epochs, seconds, **speeds)
        self.say(", ".join(parts))
        if row["epoch"] and (accuracies := _beside_untrained(row)):
            self.say(as_news(row["epoch"], epochs, f"a linear probe reaches {', '.join(accuracies)}"))


def _beside_untrained(row: Row) -> list[str]:
    """Return a text such as ``rgb 42% (untrained 20%)`` for each view that the linear probe has measured."""
    views = [key.removeprefix(f"{UNTRAINED}/") for key in row if key.startswith(f"{UNTRAINED}/")]
    return [
        f"{view} {row[f'linear/{view}']:.0%} (untrained {row[f'{UNTRAINED}/{view}']:.0%})" for view in views
    ]


def _percent_by_view(row: Row, metric: str) -> list[str]:
    """Return a text such as ``rgb 42%`` for each key ``<metric>/<view>`` of a row."""
    return [f"{key.split('/')[1]} {row[key]:.0%}" for key in row if key.startswith(f"{metric}/")]


def running_log(path: Path) -> Path:
    """Return the file that has the rows of a log until its training is done."""
    return path.with_suffix(f".running{path.suffix}")


def finish_log(path: Path, rows: list[Row]) -> None:
    """Write the log of a finished training, in the place of its :func:`running_log`."""
    write_log(path, rows)
    running_log(path).unlink(missing_ok=True)


def write_log(path: Path, rows: list[Row]) -> None:
    """Write one JSON object per line, atomically."""
    write_text(path, "".join(json.dumps(row, allow_nan=False) + "\n" for row in rows))
