"""Shows the progress of a prediction's extraction: as a bar on a terminal, and otherwise as log lines."""

import logging
import time
from collections.abc import Hashable, Iterable
from threading import Lock

from cocon.text.messages import has_bars, report
from cocon.text.terminal import duration

log = logging.getLogger(__name__)

#: Seconds between two log lines.
_INTERVAL = 30.0


class Progress:
    """Follows the slowest of several workers, which all extract the same videos.

    Args:
        videos: the total number of videos.
        workers: a key for each worker.
        quiet: whether to show nothing.
    """

    def __init__(self, videos: int, workers: Iterable[Hashable], quiet: bool) -> None:
        self._videos = videos
        self._done = dict.fromkeys(workers, 0.0)
        self._lock = Lock()
        self._done_by_batch: dict[tuple[Hashable, int], float] = {}
        self._logs_lines = not quiet and not has_bars()
        self._began = self._reported = time.monotonic()
        layout = "{percentage:3.0f} % |{bar}| {elapsed}, {remaining} left"
        self._bar = None
        if not quiet and has_bars():
            from tqdm import tqdm

            self._bar = tqdm(total=videos, bar_format=layout, leave=False, smoothing=0, miniters=0)

    def update(self, worker: Hashable, batch: int, videos: float) -> None:
        """Record that ``worker`` has finished this many ``videos`` of the batch with the number ``batch``."""
        with self._lock:
            self._done[worker] += videos - self._done_by_batch.get((worker, batch), 0)
            self._done_by_batch[worker, batch] = videos
            now = time.monotonic()
            done = min(self._videos, *self._done.values())
            if self._bar is not None:
                self._bar.update(done - self._bar.n)
            elif self._logs_lines and done and now - self._reported >= _INTERVAL:
                self._reported = now
                seconds_left = (now - self._began) * (self._videos / done - 1)
                report(log, f"{100 * done / self._videos:.0f} % done, {duration(seconds_left)} left")

    def close(self) -> None:
        """Remove the bar."""
        if self._bar is not None:
            self._bar.close()
