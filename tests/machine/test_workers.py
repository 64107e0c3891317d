import contextlib
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cocon.machine.workers import results_of, worker_pool
from tests.machine.test_process_group import assert_they_end

ROOT = Path(__file__).parents[2]
SLEEPERS = """
import os, sys, time
from concurrent.futures import as_completed
from pathlib import Path
from cocon.machine.exit_status import run
from cocon.machine.workers import results_of, worker_pool

def sleep(folder):
    Path(folder, str(os.getpid())).touch()
    time.sleep(60)

def command():
    if sys.argv[2] == "forked":
        assert results_of([lambda: 1, os.getppid, lambda: 3], 2) == [1, os.getpid(), 3]
        results_of([lambda: sleep(sys.argv[1])] * 8, 2)
    with worker_pool(1) as pool:
        assert list(pool.map(abs, [-1, 2])) == [1, 2]
    with worker_pool(2) as pool:
        for finished in as_completed([pool.submit(sleep, sys.argv[1]) for _ in range(8)]):
            finished.result()

if __name__ == "__main__":
    sys.exit(run(command, "test"))
"""


@pytest.mark.parametrize("kind", ["spawned", *["forked"] * (sys.platform == "linux")])
@pytest.mark.parametrize(
    ("number", "status", "told"),
    [
        (signal.SIGINT, 130, "stopped by Ctrl-C\n"),
        (signal.SIGTERM, 143, "stopped by SIGTERM\n"),
        (signal.SIGKILL, -9, None),
    ],
)
def test_workers_end_with_the_command(
    number: signal.Signals, status: int, told: str | None, kind: str, tmp_path: Path
) -> None:
    (tmp_path / "sleepers.py").write_text(SLEEPERS)
    (tmp_path / "pids").mkdir()
    command = [sys.executable, str(tmp_path / "sleepers.py"), str(tmp_path / "pids"), kind]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(
        command, stderr=subprocess.PIPE, text=True, env=environment, start_new_session=True
    ) as process:
        while len(pids := os.listdir(tmp_path / "pids")) < 2:
            assert process.poll() is None
            time.sleep(0.02)
        if number == signal.SIGINT:  # as a terminal does: to all processes
            os.killpg(process.pid, number)
        else:
            process.send_signal(number)
        _, error = process.communicate(timeout=30)
    assert process.returncode == status
    assert told is None or error == told
    assert_they_end(pids)


@pytest.mark.skipif(sys.platform != "linux", reason="the workers are threads")
@pytest.mark.parametrize(
    ("fault", "told"),
    [
        ("os.kill(os.getpid(), 9)", "a worker process has died"),
        ("raise DatasetError('a', 'b')", "a\n  hint: b"),
    ],
)
def test_the_fault_of_a_fork_is_one_sentence(fault: str, told: str) -> None:
    code = SLEEPERS.partition("def ")[0] + "from cocon.errors import DatasetError\n"
    code += f"def task(): {fault}\nsys.exit(run(lambda: results_of([task, task], 2), 'test'))"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True)
    assert (done.returncode, done.stderr.startswith(f"test: {told}")) == (2, True), done.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="the workers are threads")
@pytest.mark.parametrize(("name", "told"), [("SIGINT", ""), ("SIGTERM", "test: a worker process has died")])
def test_a_new_fork_does_not_handle_signals_as_its_parent_does(name: str, told: str) -> None:
    code = SLEEPERS.partition("def ")[0] + "import signal\n"
    code += f"os.register_at_fork(after_in_child=lambda: signal.raise_signal(signal.{name}))\n"
    code += "sys.exit(run(lambda: results_of([int] * 8, 2), 'test'))"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True)
    assert done.stderr.partition(",")[0] == told


def test_no_thread_of_an_interrupted_pool_is_left() -> None:
    """One that ends while the interpreter exits may leave a traceback below the last message."""
    before = set(threading.enumerate())
    with pytest.raises(KeyboardInterrupt), worker_pool(1) as pool:  # noqa: PT012
        pool.submit(time.sleep, 60)
        raise KeyboardInterrupt
    assert not [thread for thread in set(threading.enumerate()) - before if not thread.daemon]


def test_a_process_with_threads_is_not_forked() -> None:
    with ThreadPoolExecutor(1) as other:
        assert other.submit(results_of, [os.getpid, int], 2).result() == [os.getpid(), 0]


def test_an_error_ends_only_the_workers_of_the_pool() -> None:
    other = multiprocessing.get_context("spawn").Process(target=time.sleep, args=(600,))
    other.start()
    try:
        with contextlib.suppress(ZeroDivisionError), worker_pool(1) as pool:
            worker = pool.submit(os.getpid).result()
            pool.submit(time.sleep, 600)
            raise ZeroDivisionError
        assert_they_end([worker])
    finally:
        other.kill()
        other.join()
    assert other.exitcode == -signal.SIGKILL
