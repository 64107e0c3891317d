"""Many videos read or rendered in parallel, with a bar or a few lines for the progress."""

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import as_completed
from typing import TypeVar

from cocon.machine.workers import worker_pool
from cocon.text.messages import has_bars

log = logging.getLogger(__name__)
Task = TypeVar("Task")
Result = TypeVar("Result")
#: the words of a progress
READING, RENDERING = ("reading", "read", "videos"), ("rendering", "rendered", "clips")


def in_processes(make: Callable[[Task], Result], tasks: Sequence[Task], processes: int) -> Iterator[Result]:
    """The results of ``make`` for the tasks, in the order in which they are finished."""
    if processes <= 1 or len(tasks) <= 1:
        yield from map(make, tasks)
        return
    with worker_pool(min(processes, len(tasks))) as pool:
        for finished in as_completed([pool.submit(make, task) for task in tasks]):
            yield finished.result()


def progress_of(
    items: Iterable[Result], count: int, total: int, words: Sequence[str], min_step: int = 1
) -> Iterator[Result]:
    """Pass on the last ``count`` of ``total`` items; a bar on a terminal, about ten lines elsewhere.

    All lines but the last are at least ``min_step`` items apart.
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
