"""Ties the processes that a run starts on this machine to the run: they stop with it, and never outlive it.

They stay in its process group, so that they keep the terminal, and Ctrl-C and Ctrl-Z reach them as usual.
"""

import contextlib
import os
import secrets
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from types import FrameType

from cocon import system
from cocon.machine import watchdog
from cocon.machine.exit_status import SIGNALS, signals_handled

#: Held while there is a guard. A workflow may use ours twice as a module, and each would send a signal.
_guarding = threading.Lock()
#: Set from the moment in which a signal or an error stops the run, for threads that start or watch jobs.
stopping = threading.Event()


@contextlib.contextmanager
def guarded_processes() -> Iterator[None]:
    """Guard the programs that are started within the block.

    SIGINT and SIGTERM are passed on to them. Then the signal has its former effect, except that SIGTERM
    raises KeyboardInterrupt where it would have ended this process. If this process is killed, so are they.
    """
    is_main_thread = threading.current_thread() is threading.main_thread()
    if not is_main_thread or not _guarding.acquire(blocking=False):
        yield
        return
    with contextlib.ExitStack() as stack:
        stack.callback(_guarding.release)
        stack.callback(stopping.clear)
        mark = f"COCON_RUN_{secrets.token_hex(8)}"
        stop_jobs = stack.enter_context(_watchdog(mark))
        os.environ[mark] = "1"
        stack.callback(os.environ.pop, mark, None)
        stack.enter_context(signals_handled(_handler_that_stops(stop_jobs)))
        yield


@contextlib.contextmanager
def _watchdog(mark: str) -> Iterator[Callable[[int], None]]:
    """Run the watchdog. Yield a function that has it pass a signal on, and waits until it has."""
    system.block_signals(SIGNALS, blocked=True)  # it inherits this
    try:
        process = subprocess.Popen(
            [sys.executable, "-P", watchdog.__file__, mark],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
    finally:
        system.block_signals(SIGNALS, blocked=False)

    def stop_jobs(number: int) -> None:
        assert process.stdin is not None
        assert process.stdout is not None
        with contextlib.suppress(BrokenPipeError):
            process.stdin.write(bytes([number]))
            process.stdout.read(1)

    try:
        yield stop_jobs
    finally:
        process.communicate(watchdog.DONE)


def _handler_that_stops(stop_jobs: Callable[[int], None]) -> Callable[[int, FrameType | None], None]:
    former_handlers = {int(number): signal.getsignal(number) for number in SIGNALS}

    def stop(number: int, frame: FrameType | None) -> None:
        is_first = not stopping.is_set()
        stopping.set()
        if not is_first and number == signal.SIGTERM:
            return  # a program that calls us may follow up Ctrl-C with it; only a second Ctrl-C is impatient
        handler = former_handlers[number]
        try:  # the handler comes first, so that the end of the jobs is not taken for their failure
            if not callable(handler):
                raise KeyboardInterrupt
            handler(number, frame)
        finally:
            if is_first:
                stop_jobs(number)

    return stop
