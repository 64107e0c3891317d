"""A run whose job is a shell with a training and its worker. Another program shares its process group."""

import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from tests.machine.test_process_group import assert_they_end

#: Says which signals it gets until it has saved its state, and whether its worker has lived that long.
TRAINING = """
import os, signal, subprocess, time
worker = subprocess.Popen(["sleep", "600"], start_new_session=True)
received = []
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda number, frame: received.append(signal.Signals(number).name))
os.read(0, 1)  # until the run is ready for a signal
print(os.getppid(), os.getpid(), worker.pid, flush=True)
while not received:
    time.sleep(0.01)
time.sleep(0.5)
print("saved after", *received, "with" if worker.poll() is None else "without", "its worker", flush=True)
worker.kill()
"""
RUN = """
import os, signal, subprocess, sys
from cocon.machine.run_guard import guarded_processes

signal.signal(signal.SIGINT, getattr(signal, sys.argv[2]))
other = subprocess.Popen(["sleep", "600"], stdout=subprocess.DEVNULL)
print(other.pid, flush=True)
environment = dict(os.environ)
with guarded_processes(), guarded_processes():
    command = ["bash", "-c", '"$0" -IS -c "$1" && true', sys.executable, sys.argv[1]]
    job = subprocess.Popen(command, stdin=subprocess.PIPE)
    try:
        job.stdin.close()
        job.wait()
    except KeyboardInterrupt:
        job.wait()
assert dict(os.environ) == environment
assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
print("stopped")
"""


@contextlib.contextmanager
def running(
    repository: Path, at_ctrl_c: str = "default_int_handler"
) -> Iterator[tuple[subprocess.Popen[str], psutil.Process, list[int]]]:
    """Yield the run, the other program, and the processes of the job."""
    command = [sys.executable, "-c", RUN, TRAINING, at_ctrl_c]
    options = {"cwd": repository, "stdout": subprocess.PIPE, "text": True, "start_new_session": True}
    with subprocess.Popen(command, **options) as run:
        try:
            other = psutil.Process(int(run.stdout.readline()))
            yield run, other, list(map(int, run.stdout.readline().split()))
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(run.pid, signal.SIGKILL)


@pytest.mark.thorough
@pytest.mark.parametrize("to_group", [False, True])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_job_gets_a_signal_once_and_is_waited_for(
    repository: Path, number: signal.Signals, to_group: bool
) -> None:
    with running(repository) as (run, other, job):
        (os.killpg if to_group else os.kill)(run.pid, number)
        assert run.stdout.read() == f"saved after {number.name} with its worker\nstopped\n"
        assert_they_end(job)
        if not to_group:
            assert other.status() == psutil.STATUS_SLEEPING


def test_sigterm_after_ctrl_c_does_not_disturb_the_saving(repository: Path) -> None:
    with running(repository) as (run, _, _):
        os.killpg(run.pid, signal.SIGINT)
        run.terminate()
        assert run.stdout.read() == "saved after SIGINT with its worker\nstopped\n"


def test_sigterm_that_overtakes_ctrl_c_in_the_run_does_not_disturb_the_saving(repository: Path) -> None:
    with running(repository) as (run, _, _):
        for process in psutil.Process(run.pid).children(recursive=True):
            if os.getpgid(process.pid) == run.pid:
                process.send_signal(signal.SIGINT)
        run.terminate()
        assert run.stdout.read() == "saved after SIGINT with its worker\nstopped\n"


def test_sigterm_stops_the_jobs_of_a_run_that_has_ignored_ctrl_c(repository: Path) -> None:
    with running(repository, at_ctrl_c="SIG_IGN") as (run, _, _):
        for process in psutil.Process(run.pid).children():
            process.send_signal(signal.SIGINT)
        run.terminate()
        assert run.stdout.read() == "saved after SIGTERM with its worker\nstopped\n"


def test_the_jobs_of_a_killed_run_end_and_nothing_else(repository: Path) -> None:
    with running(repository) as (run, other, job):
        run.kill()
        assert_they_end(job)
        assert other.status() == psutil.STATUS_SLEEPING
