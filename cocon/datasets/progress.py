"""Runs tasks on many videos in parallel, and reports the progress."""

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import as_completed
from typing import TypeVar

from cocon.machine.workers import worker_pool
from cocon.text.messages import has_bars

log = logging.getLogger(__name__)
Task = TypeVar("Task")
Result = TypeVar("Result")
#: The words for :func:`progress_of`.
READING = ("reading", "read", "videos")
COMPARING = ("comparing", "compared", "videos")
RENDERING = ("rendering", "rendered", "clips")


def in_processes(make: Callable[[Task], Result], tasks: Sequence[Task], processes: int) -> Iterator[Result]:
    """Run ``make`` on each task in up to so many processes, and yield the results as they finish."""
    if processes <= 1 or len(tasks) <= 1:
        yield from map(make, tasks)
        return
    with worker_pool(min(processes, len(tasks))) as pool:
        for finished in as_completed([pool.submit(make, task) for task in tasks]):
            yield finished.result()


def progress_of(
    items: Iterable[Result], count: int, total: int, words: Sequence[str], min_step: int = 1
) -> Iterator[Result]:
    """Yield the items while showing progress: a bar on a terminal, and otherwise about ten log lines.

    Args:
        items: the remaining items.
        count: their number.
        total: the number of all items, including those done earlier.
        words: present participle, past participle and plural noun, as in :data:`READING`.
        min_step: the smallest number of items between two log lines, except before the last.
    """
    doing, done, unit = words
    if has_bars():
        from tqdm import tqdm

        yield from tqdm(items, f"{doing} {unit}", total, initial=total - count, unit=f" {unit}")
        return
    for number, item in enumerate(items, start=total - count + 1):
        if number == total or number % max(total // 10, min_step) == 0:
            log.info(f"{done} {number:,} of {total:,} {unit}")
        yield item
