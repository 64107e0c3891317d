"""Shows progress messages on standard error, through :mod:`logging`.

Every module logs to the logger of its own name. Only commands configure logging, see :func:`of_command`;
importing the library leaves it unchanged. Results are not logged: :func:`cocon.text.terminal.say` prints them
on standard output.
"""

import argparse
import contextlib
import logging
import multiprocessing
import platform
import shlex
import shutil
import sys
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path
from time import perf_counter
from typing import Any, NoReturn

from cocon.text.help import common_options, help_of
from cocon.text.terminal import printable, say

log = logging.getLogger(__name__)
_PACKAGES = ("cocon", "view_extractors")
_LEVEL = "message_level"  # the attribute of the parsed arguments that holds the log level


class Parser(argparse.ArgumentParser):
    """A parser with ``-v``, ``-q`` and a short help, which escapes control characters in errors."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        choice = self.add_argument_group("messages").add_mutually_exclusive_group()
        for names, level, text in (
            (("-v", "--verbose"), logging.DEBUG, "show details, with their time and module"),
            (("-q", "--quiet"), logging.WARNING, "show only warnings and errors, and no progress bar"),
        ):
            # There is no default, or a subcommand's parser would reset a -v given before the subcommand.
            choice.add_argument(
                *names, dest=_LEVEL, action="store_const", const=level, default=argparse.SUPPRESS, help=text
            )

    def format_help(self) -> str:
        """Return the help, in the width of the terminal."""
        return f"{help_of(self, max(shutil.get_terminal_size().columns, 60))}\n\n{common_options(self)}\n"

    def error(self, message: str) -> NoReturn:
        """Print what is wrong with the arguments, and exit."""
        super().error(printable(message))


@contextlib.contextmanager
def of_command(options: argparse.Namespace, program: str, arguments: Sequence[str] | None) -> Iterator[None]:
    """Show log messages while a command runs, and restore the logging configuration afterwards.

    Args:
        options: the result of a :class:`Parser`.
        program: the program's name and version.
        arguments: the command line, or None for ``sys.argv``.
    """
    loggers = [logging.getLogger(package) for package in _PACKAGES]
    saved_states = [(logger, logger.level, logger.propagate, list(logger.handlers)) for logger in loggers]
    try:
        set_up(getattr(options, _LEVEL, logging.INFO))
        command_line = shlex.join(sys.argv[1:] if arguments is None else arguments)
        log.debug("%s, Python %s: %s", program, platform.python_version(), command_line)
        began = perf_counter()
        yield
        log.debug("done in %.1f s", perf_counter() - began)
    finally:
        for logger, saved_level, propagate, handlers in saved_states:
            logger.setLevel(saved_level)
            logger.propagate = propagate
            logger.handlers = handlers


def set_up(level: int, handler: logging.Handler | None = None) -> None:
    """Configure this process to show the project's messages of at least the given level.

    The root logger is left alone and gets no messages. If another package configured it, they would appear
    twice.

    Args:
        level: a level of :mod:`logging`. A worker passes its parent's :func:`level`. NOTSET changes nothing.
        handler: receives the messages instead of standard error.
    """
    if level == logging.NOTSET:
        return
    for package in _PACKAGES:
        logger = logging.getLogger(package)
        logger.setLevel(level)
        logger.propagate = False
        if handler:
            logger.handlers = [handler]
        elif not any(isinstance(existing, _Handler) for existing in logger.handlers):
            logger.addHandler(_Handler())


def level() -> int:
    """Return the log level of this process, or NOTSET if logging has not been configured."""
    return logging.getLogger(_PACKAGES[0]).level


def as_options() -> list[str]:
    """Return the command-line options that give a child process the same log level."""
    if level() > logging.INFO:
        return ["--quiet"]
    return ["--verbose"] if logging.NOTSET < level() <= logging.DEBUG else []


def has_bars() -> bool:
    """Return whether to show progress bars, which need a terminal and are hidden by ``--quiet``."""
    return level() <= logging.INFO and sys.stderr is not None and sys.stderr.isatty()


@cache
def log_once(logger: logging.Logger, severity: int, path: Path, text: str) -> None:
    """Log a text once for an absolute path, although a command may read that several times."""
    logger.log(severity, "%s", text)


def report(logger: logging.Logger, text: str) -> None:
    """Log requested output at the level INFO.

    If logging is not configured, as in a notebook, Python would drop it: it is printed on standard error.
    """
    if level() != logging.NOTSET or logger.isEnabledFor(logging.INFO):
        logger.info("%s", text)
    else:
        _write(text)


def forward_to(parent: logging.Logger) -> None:
    """Send our messages to the logger of another program, unless a command of ours shows them already."""
    logger = logging.getLogger("cocon")
    if not logger.handlers:
        logger.addHandler(_FillInArguments())
        logger.parent = parent
        logger.propagate = True
        logger.setLevel(logging.INFO)


class _FillInArguments(logging.Handler):
    """Formats each message on its way to Snakemake's logger, which would print ``%s`` as it is."""

    def emit(self, record: logging.LogRecord) -> None:
        record.msg = record.getMessage()
        record.args = ()


class _Handler(logging.Handler):
    """Writes messages to standard error. Warnings get a prefix, and debug messages a time and a module."""

    def format(self, record: logging.LogRecord) -> str:
        text = super().format(record)
        if record.levelno >= logging.INFO:
            return f"warning: {text}" if record.levelno == logging.WARNING else text
        parent = multiprocessing.parent_process()
        process = f" ({record.processName})" if parent is not None else ""
        return f"{logging.Formatter().formatTime(record, '%H:%M:%S')} {record.name}{process}: {text}"

    def emit(self, record: logging.LogRecord) -> None:
        # Errors of the stream are not swallowed, so that a closed pipe ends the program.
        _write(self.format(record))


def _write(text: str) -> None:
    """Write a message above tqdm's bars. A forked worker must not redraw the bars of its parent."""
    if sys.stderr is None:
        return
    with contextlib.ExitStack() as stack:
        if "tqdm" in sys.modules and multiprocessing.parent_process() is None:
            from tqdm import tqdm

            stack.enter_context(tqdm.external_write_mode(file=sys.stderr))
        say(text, file=sys.stderr)
