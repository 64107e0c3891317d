"""How far the extraction for a prediction is: a bar on a terminal, elsewhere a line now and then."""

import logging
import time
from collections.abc import Hashable, Iterable
from threading import Lock

from cocon.text.messages import has_bars, report
from cocon.text.terminal import duration

log = logging.getLogger(__name__)

#: s between two lines
_INTERVAL = 30.0


class Progress:
    """Follows the slowest of several workers, which all extract the same videos.

    Args:
        videos: their number.
        workers: a key for each.
        quiet: show nothing.
    """

    def __init__(self, videos: int, workers: Iterable[Hashable], quiet: bool) -> None:
        self._videos, self._done, self._lock = videos, dict.fromkeys(workers, 0.0), Lock()
        self._of_batch: dict[tuple[Hashable, int], float] = {}
        self._lines = not quiet and not has_bars()
        self._began = self._reported = time.monotonic()
        layout = "{percentage:3.0f} % |{bar}| {elapsed}, {remaining} left"
        self._bar = None
        if not quiet and has_bars():
            from tqdm import tqdm

            self._bar = tqdm(total=videos, bar_format=layout, leave=False, smoothing=0, miniters=0)

    def update(self, worker: Hashable, batch: int, videos: float) -> None:
        """A worker has done so many ``videos`` of the batch with this number."""
        with self._lock:
            self._done[worker] += videos - self._of_batch.get((worker, batch), 0)
            self._of_batch[worker, batch], now = videos, time.monotonic()
            done = min(self._videos, *self._done.values())
            if self._bar is not None:
                self._bar.update(done - self._bar.n)
            elif self._lines and done and now - self._reported >= _INTERVAL:
                self._reported, left = now, (now - self._began) * (self._videos / done - 1)
                report(log, f"{100 * done / self._videos:.0f} % done, {duration(left)} left")

    def close(self) -> None:
        """Remove the bar."""
        if self._bar is not None:
            self._bar.close()
