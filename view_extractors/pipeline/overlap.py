"""Runs a stage ahead of the calling thread, or behind it.

:func:`prefetched` decodes ahead of inference, :func:`written_behind` writes behind it. Both keep the order,
hold a bounded number of items, pass errors to the caller's thread and leave no thread running. With no room
they start none: the same code then runs one stage after the other.
"""

import contextlib
import contextvars
import threading
from collections.abc import Callable, Generator, Iterator
from queue import SimpleQueue
from typing import Any, TypeVar

T = TypeVar("T")

_END = object()


@contextlib.contextmanager
def prefetched(items: Generator[T, None, None], depth: int) -> Iterator[Iterator[T]]:
    """Iterate over ``items`` in a thread of its own, while up to ``depth`` of them wait.

    An error of ``items`` is raised where the next item would have been taken. Leaving the context closes
    ``items``, after the item in progress.
    """
    if depth == 0:
        with contextlib.closing(items):
            yield items
        return
    made: SimpleQueue[tuple[Any, BaseException | None]] = SimpleQueue()
    room = threading.Semaphore(depth)
    stopped = threading.Event()

    def produce() -> None:
        try:
            with contextlib.closing(items):
                for item in items:
                    room.acquire()
                    if stopped.is_set():
                        return
                    made.put((item, None))
            made.put((_END, None))
        except BaseException as error:
            made.put((_END, error))

    def consume() -> Iterator[T]:
        while True:
            item, error = made.get()
            if error is not None:
                raise error
            if item is _END:
                return
            room.release()
            yield item

    thread = threading.Thread(
        target=contextvars.copy_context().run, args=[produce], name="prefetched", daemon=True
    )
    thread.start()
    try:
        yield consume()
    finally:
        stopped.set()
        room.release()
        thread.join()


@contextlib.contextmanager
def written_behind(consume: Callable[[T], None], room: int) -> Iterator[Callable[[T, int], None]]:
    """Call ``consume`` for every item in a thread of its own, while items of up to ``room`` in weight wait.

    The context gives ``put(item, weight)``, which waits for room; a single item always has it, however heavy.
    An error of ``consume`` is raised by the next ``put``, or when the context is left; after it, items are
    dropped. Leaving the context, whether or not by an error, first consumes what was put.
    """
    if room == 0:
        yield lambda item, weight: consume(item)
        return
    waiting: SimpleQueue[Any] = SimpleQueue()
    used = 0
    changed = threading.Condition()
    errors: list[BaseException] = []

    def put(item: T, weight: int) -> None:
        nonlocal used
        with changed:
            changed.wait_for(lambda: not used or used + weight <= room)
            used += weight
        if errors:
            raise errors[0]
        waiting.put((item, weight))

    def work() -> None:
        nonlocal used
        for item, weight in iter(waiting.get, _END):
            try:
                if not errors:
                    consume(item)
            except BaseException as error:
                errors.append(error)
            with changed:
                used -= weight
                changed.notify_all()

    thread = threading.Thread(target=work, name="writer", daemon=True)
    thread.start()
    try:
        yield put
    finally:
        waiting.put(_END)
        thread.join()
    if errors:
        raise errors[0]
