"""Shows the progress of long work: as a bar on a terminal, and otherwise as log lines.

:func:`progress_of` counts the items of a loop. :class:`Progress` is told how much of some work is done.
"""

import logging
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import TypeVar

from cocon.text.messages import has_bars, report
from cocon.text.terminal import duration

log = logging.getLogger(__name__)
Item = TypeVar("Item")

#: The words for :func:`progress_of`.
READING = ("reading", "read", "videos")
COMPARING = ("comparing", "compared", "videos")
INDEXING = ("indexing", "indexed", "videos")
RENDERING = ("rendering", "rendered", "clips")
WRITING = ("writing", "wrote", "frames")
#: Seconds between two log lines of a :class:`Progress`.
_INTERVAL = 30.0


def progress_of(
    items: Iterable[Item], total: int, words: Sequence[str], *, done_before: int = 0, min_step: int = 1
) -> Iterator[Item]:
    """Yield the items while showing a bar, or else about ten log lines.

    Args:
        items: the remaining items.
        total: the number of all items.
        words: present participle, past participle and plural noun, as in :data:`READING`.
        done_before: the number of items that were done earlier.
        min_step: the smallest number of items between two log lines, except before the last.
    """
    doing, done, unit = words
    if has_bars():
        from tqdm import tqdm

        yield from tqdm(items, f"{doing} {unit}", total, initial=done_before, unit=f" {unit}")
        return
    for number, item in enumerate(items, start=done_before + 1):
        if number == total or number % max(total // 10, min_step) == 0:
            log.info(f"{done} {number:,} of {total:,} {unit}")
        yield item


class Progress:
    """Shows the share of some work that is done, and the time that is left.

    Args:
        total: the amount of all work, in any unit.
        quiet: whether to show nothing.
    """

    def __init__(self, total: int, *, quiet: bool = False) -> None:
        self._total = total
        self._logs_lines = not quiet and not has_bars()
        self._began = self._reported = time.monotonic()
        self._bar = None
        if not quiet and has_bars():
            from tqdm import tqdm

            layout = "{percentage:3.0f} % |{bar}| {elapsed}, {remaining} left"
            self._bar = tqdm(total=total, bar_format=layout, leave=False, smoothing=0, miniters=0)

    def show(self, done: float) -> None:
        """Show that this amount is done by now. Threads have to take turns."""
        done = min(done, self._total)
        now = time.monotonic()
        if self._bar is not None:
            self._bar.update(done - self._bar.n)
        elif self._logs_lines and done and now - self._reported >= _INTERVAL:
            self._reported = now
            seconds_left = (now - self._began) * (self._total / done - 1)
            report(log, f"{100 * done / self._total:.0f} % done, {duration(seconds_left)} left")

    def close(self) -> None:
        """Remove the bar."""
        if self._bar is not None:
            self._bar.close()
