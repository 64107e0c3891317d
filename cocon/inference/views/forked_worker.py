"""Starts the first worker of a command as a fork, so that the libraries of both are imported only once.

These imports take a quarter of the CPU time of ``cocon predict`` for one clip.
"""

import gc
import importlib
import multiprocessing
import os
import runpy
import signal
import sys
import threading
from contextlib import AbstractContextManager
from typing import IO

from cocon.system import CAN_FORK

#: What both the command and its worker import. None of them starts a thread.
_SHARED = ("cv2", "cocon.config.load", "cocon.datasets.manifest", "cocon.shards", "cocon.video")


def may_fork() -> bool:
    """Return whether this process is so young that no library can have started threads in it."""
    return CAN_FORK and "numpy" not in sys.modules and threading.active_count() == 1


class ForkedProcess(AbstractContextManager["ForkedProcess"]):
    """A fork that runs a module as ``python -m`` would, with what a worker uses of ``subprocess.Popen``.

    Args:
        module: the name of the module.
        stderr: the file that gets its standard error.
    """

    def __init__(self, module: str, stderr: IO[str]) -> None:
        gc.disable()  # imports make many objects, and no garbage
        for name in _SHARED:
            importlib.import_module(name)
        gc.freeze()
        gc.enable()
        self._its_stdin, stdin = os.pipe()
        stdout, self._its_stdout = os.pipe()
        self.stdin = os.fdopen(stdin, "w")
        self.stdout = os.fdopen(stdout, errors="replace")
        self._process = multiprocessing.get_context("fork").Process(target=self._run, args=(module, stderr))
        self._process.start()
        self.pid = self._process.pid
        os.close(self._its_stdin)
        os.close(self._its_stdout)

    def _run(self, module: str, stderr: IO[str]) -> None:
        self.stdin.close()  # or the fork would not notice the end of its parent
        self.stdout.close()
        os.dup2(stderr.fileno(), 2)
        os.dup2(self._its_stdin, 0)
        os.dup2(self._its_stdout, 1)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        runpy.run_module(module, run_name="__main__")

    def poll(self) -> int | None:
        """Return the exit status, or None while it runs."""
        return self._process.exitcode

    def wait(self) -> int | None:
        """Wait for its end, and return the exit status."""
        self._process.join()
        return self._process.exitcode

    def kill(self) -> None:
        """End it at once."""
        self._process.kill()

    def __exit__(self, *error: object) -> None:
        self.wait()
        self.stdout.close()
        self.stdin.close()
