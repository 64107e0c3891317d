"""The process that ends the jobs of a run, for :mod:`cocon.machine.run_guard`: ``watchdog.py MARK``.

It is in the run's process group, with the signals that stop a run blocked. So it can tell whether such a
signal has reached the whole group, as Ctrl-C does, or the run alone. The run writes one byte for each
request. If its pipe ends without :data:`DONE`, it has been killed.

A job is a process of this group that has the variable ``MARK`` in its environment, or a descendant of one.
No other process is signalled. This file is started for every run, and so imports nothing of ours.
"""

import contextlib
import os
import select
import signal
import sys
import time
from collections.abc import Iterable

import psutil

#: The request to end without harming any process. Any other is the number of a signal that the run has got.
DONE = b"\0"
#: seconds that jobs get after SIGTERM to save their state
PATIENCE = 60.0
#: seconds after which the user is told what the run waits for
_SILENCE = 2.0
#: seconds until a signal to the whole group has arrived here too, and a job that was just begun is a process
_DELAY = 0.2
_POLL_SECONDS = 0.1
_STDIN = 0
_STDOUT = 1
_STDERR = 2


def watch(mark: str) -> None:
    """Stop the jobs when asked, and answer with a byte; kill them if the run is gone."""
    with contextlib.suppress(BrokenPipeError):
        while request := os.read(_STDIN, 1):
            if request == DONE:
                return
            _stop(mark, signal.Signals(request[0]))
            os.write(_STDOUT, DONE)
    _kill(mark)


def _stop(mark: str, number: signal.Signals) -> None:
    """Let each job have a signal once. At a second one, a training would not finish saving its state."""
    if number not in signal.sigpending():
        time.sleep(_DELAY)
    heeds_ctrl_c = signal.getsignal(signal.SIGINT) is not signal.SIG_IGN
    if heeds_ctrl_c and signal.SIGINT in signal.sigpending():
        return  # the jobs have it too, even if a SIGTERM has overtaken it in the run
    if number == signal.SIGTERM:
        has_reached_jobs = number in signal.sigpending()
        _terminate(mark, signalled=set(_jobs(mark) if has_reached_jobs else ()))
    else:
        _send(number, [job for job in _jobs(mark) if _is_in_group(job.pid)])


def _terminate(mark: str, signalled: set[psutil.Process]) -> None:
    """Send SIGTERM from the top down, and wait until the jobs have ended.

    A shell ends at once, without passing it on. A training needs its workers until it has saved its state.
    """
    began = time.monotonic()
    has_told = False
    while (jobs := _jobs(mark)) and time.monotonic() < began + PATIENCE:
        topmost = _without_parent_among(jobs)
        _send(signal.SIGTERM, topmost - signalled)
        signalled |= topmost
        if not has_told and time.monotonic() > began + _SILENCE:
            has_told = True
            with contextlib.suppress(OSError):
                os.write(_STDERR, b"stopping: waiting for the jobs to save their work\n")
        has_run_gone_on = select.select([_STDIN], [], [], _POLL_SECONDS)[0]
        if has_run_gone_on:
            break
    _kill(mark)


def _kill(mark: str) -> None:
    """Kill the jobs, and those that they have started meanwhile."""
    killed: set[psutil.Process] = set()
    while jobs := _jobs(mark) - killed:
        # The tasks of srun are not its children. At SIGTERM it has SLURM kill them.
        steps = set(filter(_is_srun, jobs))
        _send(signal.SIGTERM, steps)
        _send(signal.SIGKILL, jobs - steps)
        killed |= jobs


def _is_srun(job: psutil.Process) -> bool:
    try:
        return bool(job.name() == "srun")
    except psutil.Error:
        return False


def _jobs(mark: str) -> set[psutil.Process]:
    jobs = set()
    for number in filter(_is_in_group, psutil.pids()):
        with contextlib.suppress(psutil.Error):  # it has ended, or is another user's
            process = psutil.Process(number)
            if process not in jobs and mark in process.environ():
                jobs |= {process, *process.children(recursive=True)}
    return jobs


def _is_in_group(process: int) -> bool:
    try:
        return os.getpgid(process) == os.getpgrp()
    except OSError:
        return False


def _without_parent_among(jobs: set[psutil.Process]) -> set[psutil.Process]:
    numbers = {job.pid for job in jobs}
    topmost = set()
    for job in jobs:
        with contextlib.suppress(psutil.Error):
            if job.ppid() not in numbers:
                topmost.add(job)
    return topmost


def _send(number: signal.Signals, jobs: Iterable[psutil.Process]) -> None:
    for job in jobs:
        # psutil also refuses if another process has its number by now.
        with contextlib.suppress(psutil.Error):
            job.send_signal(number)


if __name__ == "__main__":
    watch(sys.argv[1])
