"""Runs commands: turns errors into a message and an exit status, and signals into an orderly exit."""

import atexit
import contextlib
import errno
import gc
import io
import os
import re
import signal
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor
from types import FrameType, TracebackType
from typing import TextIO

from cocon import system
from cocon.errors import CoConError
from cocon.files import no_room
from cocon.installation import missing_package
from cocon.machine.gpu.errors import explain_gpu
from cocon.text.terminal import STDOUT, flush, say

#: the same for all commands; the manual's page of the commands shows it
EXIT_STATUS = """exit status:
  0    done
  1    a bug, with a traceback; finished work is kept
  2    an error that you can fix; the message says how
  3    done, except for some videos, which are listed (`predict`, `adapt`, `embed`)
  69   one process of a distributed training run has lost contact with the others
  75   training was stopped by a signal, its state is saved; the same command resumes it
  130  stopped by Ctrl-C
  141  the reader of the output has closed the pipe (`| head`)
  143  stopped by SIGTERM
"""
#: the signals that stop a command
SIGNALS = (signal.SIGINT, signal.SIGTERM)
_CLOSED_PIPE = 141  # 128 + SIGPIPE, as shells report it
_HINTS = {
    errno.ENOSPC: "free some space, or write to another disk, and run it again",
    errno.EDQUOT: "free some of your quota, or write to another disk, and run it again",
    errno.EFBIG: "raise the file-size limit (`ulimit -f`), or write to another disk, and run it again",
    errno.EROFS: "write to a disk that is not read-only",
    errno.EACCES: "change its permissions, or use another file",
    errno.EPERM: "change its permissions, or use another file",
    errno.EMFILE: "raise the limit of open files (`ulimit -n`)",
    errno.ENOMEM: "use smaller batches, fewer workers, or a machine with more memory",
    errno.EIO: "check the disk, or the connection to it",
    errno.ESTALE: "look at the connection to the file server",
}
#: torch's CPU allocator has no exception class, so its errors are recognised by their message
_NO_MEMORY = re.compile(r"DefaultCPUAllocator: (can't allocate|not enough) memory")


class Stopped(KeyboardInterrupt):
    """A signal stopped the command."""

    def __init__(self, number: int) -> None:
        super().__init__()
        self.signal = signal.Signals(number)


def run(command: Callable[[], object], prefix: str, *, goes_on: str = "") -> int:
    """Run a command and return its :data:`EXIT_STATUS`. Exceptions that are bugs propagate.

    Args:
        command: the function to run.
        prefix: begins the line about an error, for instance ``cocon index``.
        goes_on: appended to the line about a signal: how to resume.
    """
    sys.excepthook = _show_traceback
    atexit.register(gc.freeze)  # or the exit searches all objects of torch for garbage, in every job
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    system.write_utf8()
    system.load_openmp_of_torch()
    try:
        with _signals_stop():
            try:
                command()
            finally:  # now, not at interpreter exit, where an error cannot be handled
                flush()
    except Exception as error:
        if isinstance(error, OSError) and _close_unread(error):
            return _CLOSED_PIPE
        explained = explain(error)
        if explained is None:
            raise
        if sys.stdout is not None and isinstance(error, OSError) and error.filename == STDOUT:
            _discard(sys.stdout)
        notes = getattr(error, "__notes__", [])
        _complain("\n  ".join([f"{prefix}: {explained}", *notes]))
        return explained.exit_code
    except KeyboardInterrupt as stop:
        number = stop.signal if isinstance(stop, Stopped) else signal.SIGINT
        name = "Ctrl-C" if number == signal.SIGINT else number.name
        _complain(f"stopped by {name}" + (f"; {goes_on}" if goes_on else ""))
        return 128 + number
    return 0


def explain(error: BaseException) -> CoConError | None:
    """Return an error in the form that users are shown, or None if it is a bug."""
    if isinstance(error, CoConError):
        return error
    if isinstance(error, ModuleNotFoundError):
        return missing_package(error)
    if isinstance(error, UnicodeEncodeError) and error.encoding == "ascii":
        return CoConError(
            f"'{error.object}' has characters that file names cannot have in this locale",
            "`export LC_ALL=C.UTF-8`, and run it again",
        )
    if gpu_error := explain_gpu(error):
        return gpu_error
    if _is_out_of_memory(error):
        return CoConError("not enough memory", _HINTS[errno.ENOMEM])
    if isinstance(error, BrokenExecutor):
        return CoConError("a worker process has died, perhaps for lack of memory", _HINTS[errno.ENOMEM])
    number = no_room(error)
    if number:
        return CoConError(f"{_name_of_full(error)} cannot be written: {os.strerror(number)}", _HINTS[number])
    if isinstance(error, OSError) and (error.filename is not None or error.errno in _HINTS):
        reason = error.strerror or str(error)
        return CoConError(f"{_name(error)}: {reason}", _HINTS.get(error.errno or 0, ""))
    return None


def _name_of_full(error: BaseException | None) -> str:
    """Return the name of the file that did not fit. It may be in a cause, since closing fails again."""
    while error is not None:
        if isinstance(error, OSError) and error.filename is not None and no_room(error):
            return _name(error)
        error = error.__cause__ or error.__context__
    return "a file"


def _name(error: OSError) -> str:
    if error.filename is None:
        return "a file"
    name = os.fsdecode(error.filename) if isinstance(error.filename, bytes) else str(error.filename)
    second = f" -> {error.filename2}" if error.filename2 is not None else ""
    return name + second


def _is_out_of_memory(error: BaseException) -> bool:
    if isinstance(error, MemoryError):
        return True
    return isinstance(error, RuntimeError) and bool(_NO_MEMORY.search(str(error)))


@contextlib.contextmanager
def _signals_stop() -> Iterator[None]:
    """Make Ctrl-C and SIGTERM raise :class:`Stopped` in the main thread; a second one stops at once.

    A signal that is ignored, as by nohup or in the background of a shell, stays ignored.
    """

    def stop(number: int, frame: FrameType | None) -> None:
        raise Stopped(number)

    previous = {}
    if threading.current_thread() is threading.main_thread():
        heard = [number for number in SIGNALS if signal.getsignal(number) is not signal.SIG_IGN]
        previous = {number: signal.signal(number, stop) for number in heard}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


@contextlib.contextmanager
def stops_raised_again(tell: Callable[[], object]) -> Iterator[None]:
    """Raise :class:`Stopped` after a block in which a signal came, even if the block has swallowed that.

    Args:
        tell: is called when the signal comes.
    """
    received: list[int] = []

    def stop(number: int, frame: FrameType | None) -> None:
        received.append(number)
        tell()
        raise Stopped(number)

    try:
        with _handlers_replaced(stop):
            yield
    finally:
        if received:
            raise Stopped(received[0])


@contextlib.contextmanager
def stops_postponed() -> Iterator[None]:
    """Handle Ctrl-C and SIGTERM only after a short block, which starts a process and arranges its end.

    A signal mask would not do: other threads still take the signal, and the new process inherits the mask.
    """
    received: list[int] = []
    try:
        with _handlers_replaced(lambda number, frame: received.append(number)):
            yield
    finally:
        for number in received:
            signal.raise_signal(number)


@contextlib.contextmanager
def _handlers_replaced(handler: Callable[[int, FrameType | None], None]) -> Iterator[None]:
    """Replace Python's handlers of :data:`SIGNALS` within a block, if this is the main thread."""
    is_main_thread = threading.current_thread() is threading.main_thread()
    with contextlib.ExitStack() as stack:
        for number in SIGNALS:
            if is_main_thread and callable(signal.getsignal(number)):  # not ignored, as by nohup
                stack.callback(signal.signal, number, signal.signal(number, handler))
        yield


def _show_traceback(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    _complain("".join(traceback.format_exception(kind, error, trace)).rstrip())


def _complain(text: str) -> None:
    try:
        say(text, file=sys.stderr)
    except OSError:
        _discard(sys.stderr)


def _close_unread(error: OSError) -> bool:
    """If an error means that readers of the standard streams are gone, drop their output and return True."""
    if not isinstance(error, BrokenPipeError) and error.filename != STDOUT:
        return False
    streams = filter(None, (sys.stdout, sys.stderr))
    gone = [stream for stream in streams if system.has_lost_reader(stream, error)]
    for stream in gone:
        _discard(stream)
    return bool(gone)


def _discard(stream: TextIO) -> None:
    """Discard the rest of a stream, so that flushing it at interpreter exit raises no error."""
    with contextlib.suppress(OSError, ValueError):
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, stream.fileno())
        os.close(nowhere)
