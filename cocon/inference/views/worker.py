"""Talks to a process of ``view_extractors.serve``, which extracts views and keeps its networks loaded."""

import contextlib
import json
import logging
import os
import site
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import IO, Any

from cocon import errors
from cocon.errors import ShardError
from cocon.files import leftovers
from cocon.inference.views.forked_worker import ForkedProcess, may_fork
from cocon.machine.exit_status import stops_postponed
from cocon.machine.gpu import choice
from cocon.machine.host import environment_for_others

log = logging.getLogger(__name__)

_SERVER = "view_extractors.serve"
#: A worker's matrices are small. While the cores are busy, threads of numpy wait for each other 50 times as
#: long as they compute.
_BLAS_THREADS = ("OPENBLAS_NUM_THREADS", "1")

Listener = Callable[[float], None]
"""A callback for the number of a request's finished videos, including a fraction of the current one."""


class Worker:
    """A running extraction process. It ends with :meth:`close`, or when this process ends in any way.

    Args:
        python: the interpreter.
        scratch: a folder that lives as long as the worker.
        forked: whether it is a fork of this process, and no new interpreter.

    Raises:
        ShardError: the interpreter cannot be started.
    """

    def __init__(self, python: str, scratch: Path, forked: bool = False) -> None:
        with contextlib.ExitStack() as stack:
            # Native libraries write there whatever -q says; it is shown only if the process dies.
            self._stderr = stack.enter_context(tempfile.TemporaryFile("w+", errors="replace", dir=scratch))
            try:
                self._process = _forked(self._stderr) if forked else _started(python, scratch, self._stderr)
            except OSError as error:
                raise ShardError(f"{python} cannot be started: {error.strerror}") from error
            stack.pop_all()
        log.debug("started the extraction with %s, process %d", python, self._process.pid)
        self._thread = ThreadPoolExecutor(1)
        self.warned: set[str] = set()  # warnings already shown, which every batch would repeat

    @property
    def alive(self) -> bool:
        """Whether the process runs."""
        return self._process.poll() is None

    def submit(self, request: Mapping[str, Any], listener: Listener) -> Future[None]:
        """Queue a request; the future raises a CoConError if the extraction fails as a whole."""
        return self._thread.submit(self._ask, request, listener)

    def close(self) -> None:
        """End the process at once, and drop the requests that wait."""
        self._process.kill()
        self._thread.shutdown(cancel_futures=True)
        with contextlib.suppress(OSError), self._stderr, self._process:
            pass  # closes the files, and waits for the process

    def _ask(self, request: Mapping[str, Any], listener: Listener) -> None:
        """Send a request as a line of JSON, and handle the replies until it is done or the process dies."""
        assert self._process.stdin
        assert self._process.stdout
        with contextlib.suppress(OSError):
            self._process.stdin.write(json.dumps(request) + "\n")
            self._process.stdin.flush()
        for line in self._process.stdout:
            if not line.startswith('{"'):  # printed while the interpreter started
                continue
            reply = json.loads(line)
            if "done" in reply:
                return
            if "error" in reply:
                raise getattr(errors, reply["kind"], ShardError)(reply["error"], reply["hint"])
            if "videos" in reply:
                listener(reply["videos"])
            elif reply.get("logger") == choice.log.name:
                choice.warn_once(reply["text"])
            elif reply["level"] < logging.WARNING or reply["text"] not in self.warned:
                log.log(reply["level"], "%s", reply["text"])
                if reply["level"] >= logging.WARNING:
                    self.warned.add(reply["text"])
        status = self._process.wait()
        self._stderr.seek(0)
        views = ", ".join(view for view, _, _ in request.get("outputs", ())) or "persons"
        last = "".join(f"\n    {line}" for line in self._stderr.read().strip().splitlines()[-20:])
        raise ShardError(f"the extraction of {views} ended with exit status {status}{last}")


def _started(python: str, scratch: Path, stderr: IO[str]) -> subprocess.Popen[str]:
    environment = dict(os.environ) if _finds_code(python) else environment_for_others(scratch)
    environment.setdefault(*_BLAS_THREADS)
    return subprocess.Popen(
        [python, "-P", "-m", _SERVER],
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=stderr,
        text=True,
        errors="replace",
    )


def _forked(stderr: IO[str]) -> ForkedProcess:
    os.environ.setdefault(*_BLAS_THREADS)  # numpy reads it when it is imported, which is before the fork
    return ForkedProcess(_SERVER, stderr)


def _finds_code(python: str) -> bool:
    """Return whether an interpreter finds our packages without ``PYTHONPATH``.

    Setting that is avoided, because each worker would then import torch to ask for a GPU.
    """
    installed_in = map(Path, [*site.getsitepackages(), site.getusersitepackages()])
    return python == sys.executable and Path(errors.__file__).parents[1] in installed_in


#: Holds the worker of :func:`head_start`, by interpreter, until it is taken.
_early: dict[str, Worker] = {}


def new_worker(python: str, scratch: Path) -> Worker:
    """Return the worker that :func:`head_start` has started, or else start a new one."""
    return _early.pop(python, None) or Worker(python, scratch)


@contextlib.contextmanager
def head_start(threads: int | None) -> Iterator[None]:
    """Start the block's first worker now: as a fork, or else so that its imports run beside the caller's."""
    leftovers.clear_scratch()
    forked = may_fork()
    if threads == 1 and not forked:
        yield
        return
    prefix = leftovers.scratch_prefix("extract")
    with tempfile.TemporaryDirectory(prefix=prefix, ignore_cleanup_errors=True) as scratch:
        try:
            with stops_postponed():
                _early[sys.executable] = Worker(sys.executable, Path(scratch), forked)
            yield
        finally:
            if unused := _early.pop(sys.executable, None):
                unused.close()
