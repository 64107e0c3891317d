"""Stops a command at the worst moment: a new process runs, but its caller does not know it yet."""

import contextlib
import signal
import subprocess
from collections.abc import Iterator
from typing import Any
from unittest import mock


@contextlib.contextmanager
def stopped_at_start_of(module: str) -> Iterator[list[subprocess.Popen[Any]]]:
    """Send SIGTERM to this process as soon as it starts ``python -m module``; yield the started processes."""
    started: list[subprocess.Popen[Any]] = []
    start = subprocess.Popen.__init__

    def start_and_stop(process: subprocess.Popen[Any], command: list[str], **options: Any) -> None:
        start(process, command, **options)
        if module in command:
            started.append(process)
            signal.raise_signal(signal.SIGTERM)

    try:
        with mock.patch.object(subprocess.Popen, "__init__", start_and_stop):
            yield started
    finally:
        for process in started:
            with process:
                process.kill()
