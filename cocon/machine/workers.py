"""Worker processes that never outlive the work."""

import contextlib
import logging
import multiprocessing
import operator
import os
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, as_completed
from multiprocessing.connection import wait
from typing import Any, TypeVar

from cocon import system
from cocon.machine.exit_status import SIGNALS
from cocon.text import messages

log = logging.getLogger(__name__)
Task = TypeVar("Task")
Result = TypeVar("Result")

#: seconds to wait for a pool whose workers were terminated; one may have left half of a result
_PATIENCE = 10
#: in a forked worker, what it can be asked to run
_tasks: list[Callable[[], Any]] = []


@contextlib.contextmanager
def worker_pool(
    processes: int, forked_for: Sequence[Callable[[], Any]] = ()
) -> Iterator[ProcessPoolExecutor]:
    """Yield a pool of new interpreters, or of forks that inherit the tasks ``forked_for``.

    Forking a process that may have threads is not safe. After an error or a signal in the block the workers
    end at once, as they do when their parent is killed.
    """
    context = multiprocessing.get_context("fork" if forked_for else "spawn")
    with ProcessPoolExecutor(processes, context, _begin, (messages.level(), forked_for)) as pool:
        try:
            yield pool
        except BaseException:
            manager: Any = pool._executor_manager_thread  # after this shutdown, the pool does not wait for it
            workers = list((pool._processes or {}).values())  # a calling program may have further children
            pool.shutdown(wait=False, cancel_futures=True)
            for worker in workers:
                worker.terminate()
            if manager:  # it closes a pipe that Python writes to at its exit
                manager.join(_PATIENCE)
            raise


def in_processes(make: Callable[[Task], Result], tasks: Sequence[Task], processes: int) -> Iterator[Result]:
    """Run ``make`` on each task in up to so many processes, and yield the results as they finish."""
    if processes <= 1 or len(tasks) <= 1:
        yield from map(make, tasks)
        return
    with worker_pool(min(processes, len(tasks))) as pool:
        for finished in as_completed([pool.submit(make, task) for task in tasks]):
            yield finished.result()


def results_of(tasks: Sequence[Callable[[], Any]], workers: int) -> list[Any]:
    """Run tasks in parallel, and return their results in order. Their side effects may be lost.

    Where it is safe, the workers are forks, which share the tasks' data and not the interpreter's lock. Their
    results are pickled. Elsewhere they are threads.
    """
    if workers == 1:
        return [task() for task in tasks]
    if system.CAN_FORK and threading.active_count() == 1:
        with worker_pool(min(workers, len(tasks)), forked_for=tasks) as pool:
            # Blocked in a fork until it has replaced the handlers of its parent.
            system.block_signals(SIGNALS, blocked=True)
            try:
                futures = [pool.submit(_run_task, number) for number in range(len(tasks))]
            finally:
                system.block_signals(SIGNALS, blocked=False)
            return [future.result() for future in futures]
    with ThreadPoolExecutor(workers) as threads:
        return list(threads.map(operator.call, tasks))


def _run_task(number: int) -> Any:
    return _tasks[number]()


def _begin(level: int, tasks: Sequence[Callable[[], Any]]) -> None:
    """Ignore Ctrl-C, which the parent handles; exit with the parent, even if it is killed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if tasks:  # a fork
        system.block_signals(SIGNALS, blocked=False)
    _tasks[:] = tasks
    parent = multiprocessing.parent_process()
    assert parent is not None

    def watch() -> None:
        wait([parent.sentinel])
        os._exit(1)

    threading.Thread(target=watch, daemon=True).start()
    messages.set_up(level)
    log.debug("started as process %d", os.getpid())
