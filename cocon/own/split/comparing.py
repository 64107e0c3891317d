"""Decodes and compares the videos that no listing has seen."""

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor

import numpy as np

from cocon.datasets.copies import candidates_of
from cocon.machine.host import available_cores
from cocon.own.split.looks import Look, are_copies, look_of, window
from cocon.own.split.memory import Memory
from cocon.text.progress import READING, progress_of
from cocon.video.reading import Reading

#: Progress is logged rarely, since only a few seconds of each video are decoded.
_MIN_PROGRESS_STEP = 100


class Comparer:
    """Adds the looks of videos, and their copies, to the ``memory``. Their frames have this ``reading``."""

    def __init__(self, memory: Memory, reading: Reading) -> None:
        self._memory = memory
        self._reading = reading
        self._windows: dict[tuple[str, float], np.ndarray] = {}

    def decode(self, files: Mapping[str, str]) -> None:
        """Note the looks of the new ones among some contents, given a file of each."""
        new = [content for content in files if content not in self._memory.shows_something]
        if not new:
            return
        self._memory.has_news = True
        threads = ThreadPoolExecutor(available_cores())
        try:
            jobs = [threads.submit(self._look_of, files[content]) for content in new]
            done = progress_of((job.result() for job in jobs), len(new), READING, min_step=_MIN_PROGRESS_STEP)
            for (look, beginning_THW), content in zip(done, new, strict=True):
                self._memory.shows_something[content] = look is not None
                if look:
                    self._memory.looks[content] = look
                    self._windows[files[content], 0.0] = beginning_THW
        finally:
            threads.shutdown(cancel_futures=True)

    def compare(self, files: Mapping[str, str]) -> None:
        """Note of which others the new ones among some contents are copies, given a file of each."""
        new = sorted(files.keys() - self._memory.copies.keys())
        if not new:
            return
        self._memory.has_news = True
        looks = {content: self.look(content, files[content]) for content in sorted(files)}
        copies: dict[str, list[str]] = {content: [] for content in new}
        compared = set()
        for number, queries in enumerate([new, [content for content in new if looks[content].seconds]]):
            sketches = {
                content: look.sketches_W2HW[number].astype(np.float32) for content, look in looks.items()
            }
            for content, candidates in candidates_of(queries, list(looks), sketches):
                for other, is_mirrored in candidates:
                    pair = frozenset([content, other])
                    seconds = min(looks[content].seconds, looks[other].seconds)
                    if pair not in compared and are_copies(
                        files[content], files[other], seconds, self.window, is_mirrored=is_mirrored
                    ):
                        copies[content].append(other)
                    compared.add(pair)
        # An absent file misses these comparisons, so it must count as new when it returns.
        kept = {content: others for content, others in self._memory.copies.items() if content in files}
        self._memory.copies = kept | copies
        self._windows.clear()

    def window(self, file: str, start: float) -> np.ndarray:
        """Return a :func:`~cocon.own.split.looks.window`, which is read once."""
        if (file, start) not in self._windows:
            with self._reading.applied():
                self._windows[file, start] = window(file, start)
        return self._windows[file, start]

    def _look_of(self, file: str) -> tuple[Look | None, np.ndarray]:
        with self._reading.applied():
            return look_of(file)

    def look(self, content: str, file: str) -> Look:
        """Return the look of a video that shows something, also if the cache has been emptied meanwhile."""
        if content not in self._memory.looks and (look := self._look_of(file)[0]):
            self._memory.looks[content] = look
        return self._memory.looks[content]
