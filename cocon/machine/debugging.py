"""Gives ``breakpoint()`` a meaning in the jobs of a workflow, whose output goes to log files.

The check of plugins on noise skips a breakpoint. Without ``--debug``, a breakpoint is an error, since nobody
would see its prompt.
"""

import io
import logging
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from cocon.errors import ConfigError

log = logging.getLogger(__name__)

#: Python reads this variable at every ``breakpoint()``, and jobs inherit it.
_HOOK = "PYTHONBREAKPOINT"
#: This variable is set in a run with ``--debug``.
_FOREGROUND = "COCON_FOREGROUND"


def handle_breakpoints(*, debug: bool) -> None:
    """Let breakpoints in this process and its jobs open the debugger; without ``debug`` they are errors."""
    os.environ.setdefault(_HOOK, f"{__name__}.at_breakpoint")
    if debug:
        os.environ[_FOREGROUND] = "1"


def is_foreground() -> bool:
    """Return whether this process belongs to a run with ``--debug``."""
    return _FOREGROUND in os.environ


def attach_to_terminal() -> bool:
    """In a run with ``--debug``, exchange this job's log for the terminal; return whether that was done."""
    if not is_foreground():
        return False
    try:
        terminal = os.open("/dev/tty", os.O_RDWR)
    except OSError:
        return False
    sys.stdout.flush()
    for standard_stream in (0, 1, 2):
        os.dup2(terminal, standard_stream)
    os.close(terminal)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    return True


def at_breakpoint(*arguments: Any, **keywords: Any) -> None:
    """Open the debugger in the caller, or raise a ConfigError where nobody would see its prompt."""
    if not attach_to_terminal():
        raise ConfigError(
            "breakpoint() would wait in the background, where nobody sees the debugger",
            "add --debug to `cocon run`, in a terminal",
        )
    import pdb

    pdb.Pdb().set_trace(sys._getframe(1))


@contextmanager
def passed_over_by_debugger() -> Iterator[None]:
    """Skip the breakpoints and faults of a trial under ``--debug``, so that the job itself reaches them."""
    if not is_foreground():
        yield
        return
    hook = sys.breakpointhook
    sys.breakpointhook = lambda *arguments, **keywords: None
    try:
        yield
    except ConfigError as error:
        log.warning("%s", error)
    finally:
        sys.breakpointhook = hook
