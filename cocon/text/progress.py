"""Shows the progress of long work: as a bar on a terminal, and otherwise as log lines.

Every command draws the same :class:`Bar`. :func:`progress_of` counts the items of a loop with it, and
:class:`Progress` is told how much of some work is done.
"""

import json
import logging
import os
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from pathlib import Path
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
#: A rule names in this variable the file in which its job keeps its position.
POSITION = "COCON_POSITION"


class Bar(AbstractContextManager["Bar"]):
    """A line with the share of some work that is done and the time that is left, until it is closed.

    It is drawn only on a terminal, and not with ``--quiet``. Otherwise its methods do nothing.

    Args:
        title: what is being done.
        total: the amount of all work; None while that is not known.
        unit: the plural noun of the amounts; without one, only their share is shown.
        done: the amount that was done earlier, which does not count for the speed.
        hidden: whether to draw nothing even on a terminal.
    """

    def __init__(
        self,
        title: str = "",
        total: int | None = None,
        unit: str = "",
        *,
        done: int = 0,
        hidden: bool = False,
    ) -> None:
        self._tqdm = None
        if hidden or not has_bars():
            return
        from tqdm import tqdm

        amounts = "{n_fmt}/{total_fmt} {unit}, " if unit else ""
        layout = "{desc}{percentage:3.0f} % |{bar}| " + amounts + "{elapsed}, {remaining} left{postfix}"
        self._tqdm = tqdm(
            desc=f"{title}: " if title else "",
            total=total,
            unit=unit,
            initial=done,
            bar_format=layout,
            file=sys.stderr,
            leave=False,
            dynamic_ncols=True,
            smoothing=0,
            miniters=0,
        )

    @property
    def is_shown(self) -> bool:
        """Whether it is on the terminal."""
        return self._tqdm is not None

    def show(self, done: float) -> None:
        """Show that this amount is done by now. Threads have to take turns."""
        if self._tqdm is not None:
            self._tqdm.update(done - self._tqdm.n)

    def expect(self, total: int | None) -> None:
        """Correct the amount of all work."""
        if self._tqdm is not None:
            self._tqdm.total = total

    def rename(self, title: str) -> None:
        """Show another title at once."""
        if self._tqdm is not None:
            self._tqdm.set_description(title)

    def note(self, text: str) -> None:
        """End the line with this text from its next drawing on."""
        if self._tqdm is not None:
            self._tqdm.set_postfix_str(text, refresh=False)

    def close(self) -> None:
        """Remove it from the terminal."""
        if self._tqdm is not None:
            self._tqdm.close()
            self._tqdm = None

    def __exit__(self, *_: object) -> None:
        self.close()


def note_position(unit: str, done: int, total: int, seconds: float, **speeds: float) -> None:
    """Tell the run of this job how many epochs, videos or clips are done, and the ``seconds`` of one."""
    if not (file := os.environ.get(POSITION)):
        return
    position = {"unit": unit, "done": done, "total": total, "seconds": seconds, "at": time.time(), **speeds}
    with suppress(OSError):
        if done < total:
            Path(f"{file}.part").write_text(json.dumps(position), encoding="utf-8")
            os.replace(f"{file}.part", file)
        else:
            os.unlink(file)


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
    began = time.monotonic()
    with Bar(doing, total, unit, done=done_before) as bar:
        for number, item in enumerate(items, start=done_before + 1):
            bar.show(number)
            if words == RENDERING:
                note_position("clip", number, total, (time.monotonic() - began) / (number - done_before))
            if not bar.is_shown and (number == total or number % max(total // 10, min_step) == 0):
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
        self._bar = Bar(total=total, hidden=quiet)
        self._logs_lines = not quiet and not self._bar.is_shown
        self._began = self._reported = time.monotonic()

    def show(self, done: float) -> None:
        """Show that this amount is done by now. Threads have to take turns."""
        done = min(done, self._total)
        now = time.monotonic()
        self._bar.show(done)
        if self._logs_lines and done and now - self._reported >= _INTERVAL:
            self._reported = now
            seconds_left = (now - self._began) * (self._total / done - 1)
            report(log, f"{100 * done / self._total:.0f} % done, {duration(seconds_left)} left")

    def close(self) -> None:
        """Remove the bar."""
        self._bar.close()
