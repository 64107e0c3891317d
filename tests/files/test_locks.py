import errno
import fcntl
import logging
import multiprocessing
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import pytest

from cocon.errors import CoConError, ConfigError
from cocon.files import file_lock, locks
from cocon.files.locks import hold
from cocon.machine.gpu import lease
from cocon.workflow.checks.locks import SHARED, RunLocks

NUMBERS = (errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP, errno.EPERM, 524)  # the last is Cray's


def test_a_lock_keeps_others_out_until_its_process_dies(tmp_path: Path) -> None:
    def hold_it() -> None:
        with file_lock(tmp_path / "lock"):
            ready.set()
            time.sleep(60)

    context = multiprocessing.get_context("fork")
    ready, holder = context.Event(), context.Process(target=hold_it)
    holder.start()
    assert ready.wait(20)
    with pytest.raises(BlockingIOError), file_lock(tmp_path / "lock", blocking=False):
        pass
    holder.kill()
    holder.join()
    with file_lock(tmp_path / "lock", blocking=False):
        assert (tmp_path / "lock").exists()
    assert not (tmp_path / "lock").exists()


@pytest.fixture(params=NUMBERS, ids=os.strerror)
def lustre(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder on a file system without flock; the one above it stands for this machine's."""
    monkeypatch.setattr(locks, "_local_folders", lambda: [tmp_path])
    flock, folder = fcntl.flock, tmp_path / "lustre"
    folder.mkdir()

    def without(descriptor: int, operation: int) -> None:
        if any(os.path.samestat(os.fstat(descriptor), path.stat()) for path in folder.rglob("*")):
            raise OSError(request.param, os.strerror(request.param))
        flock(descriptor, operation)

    monkeypatch.setattr(fcntl, "flock", without)
    monkeypatch.setattr(locks, "_warned", set())
    return folder


@pytest.mark.usefixtures("as_program")
def test_without_flock_the_machine_keeps_its_processes_apart(
    lustre: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for _ in range(2):
        with file_lock(lustre / "x.lock"), pytest.raises(BlockingIOError):  # noqa: SIM117
            with file_lock(lustre / "x.lock", blocking=False):
                pass
    with file_lock(lustre / "x.lock"), file_lock(lustre / "y.lock", blocking=False):
        pass
    assert list(lustre.iterdir()) == []
    assert list((lustre.parent / "cocon-locks").iterdir()) == []
    lines = capsys.readouterr().err.splitlines()
    assert len(lines) == 1, "it is said once"
    assert lines[0].startswith(f"warning: the file system of {lustre} has no locks (")
    assert "only processes on this machine are locked out" in lines[0]


def test_without_flock_a_workflow_runs(lustre: Path) -> None:
    (lustre / ".snakemake").mkdir()
    RunLocks(lustre).lock(SHARED)
    with pytest.raises(ConfigError, match="another run is using"):
        RunLocks(lustre).lock(SHARED)


def lease_of(folder: Path) -> tuple[str, list[locks.Lock]]:
    with mock.patch.dict(os.environ, COCON_GPU_LOCKS=str(folder), CUDA_VISIBLE_DEVICES="0,1"):
        held = lease.take(1)
        return os.environ["CUDA_VISIBLE_DEVICES"], held


def test_without_flock_no_device_is_given_twice(lustre: Path) -> None:
    (first, of_first), (second, of_second) = lease_of(lustre), lease_of(lustre)
    for lock in of_first:
        lock.release()
    third, of_third = lease_of(lustre)
    assert (first, second, third) == ("0", "1", "0")
    for lock in of_second + of_third:
        lock.release()


@pytest.mark.usefixtures("as_program")
def test_where_nothing_has_locks_runs_go_on_and_gpus_are_not_shared(
    lustre: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(locks, "_local_folders", lambda: [lustre])
    with file_lock(lustre / "x.lock"), file_lock(lustre / "x.lock", blocking=False):
        pass
    assert not (lustre / "x.lock").exists()
    assert "concurrent runs are not prevented" in capsys.readouterr().err
    with pytest.raises(CoConError, match="has no locks"):
        lease_of(lustre)


def test_a_file_that_vanishes_while_it_is_locked_is_made_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The holder before removes its file between our open and our look at it."""
    path, flock, taken = tmp_path / "lock", fcntl.flock, []

    def vanishing(descriptor: int, operation: int) -> None:
        flock(descriptor, operation)
        taken.append(descriptor)
        if len(taken) == 1:
            path.unlink()
        if len(taken) == 2:
            path.unlink()
            path.touch()

    monkeypatch.setattr(fcntl, "flock", vanishing)
    before = len(os.listdir("/dev/fd"))
    lock = hold(path, wait=False)
    assert lock is not None
    assert len(taken) == 3
    assert os.path.samestat(os.stat(path), os.fstat(lock.descriptor))
    lock.release(remove=True)
    assert len(os.listdir("/dev/fd")) == before


def test_threads_wait_for_each_other_and_say_so(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    inside, most = [], []

    def work(_: int) -> None:
        with file_lock(tmp_path / "lock"):
            inside.append(1)
            time.sleep(0.001)
            most.append(len(inside))
            inside.pop()

    with caplog.at_level(logging.INFO), ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(160)))
    assert most == [1] * 160
    assert set(caplog.messages) == {f"waiting for another process, which holds {tmp_path / 'lock'}"}


def test_other_errors_of_a_lock_are_not_hidden(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        hold(tmp_path / "absent" / "lock", wait=False)
