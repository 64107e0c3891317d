import itertools
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from cocon.machine.gpu import cards
from cocon.machine.gpu.cards import visible_devices
from cocon.machine.gpu.errors import CROWDED
from tests.machine.gpu import driver

#: notes its devices and when it had them, then works for a while
JOB = """
import os, sys, time
devices = os.environ["CUDA_VISIBLE_DEVICES"]
began = time.monotonic()
time.sleep(float(sys.argv[2]))
with open(sys.argv[1], "a") as notes:
    notes.write(f"{devices} {began} {time.monotonic()}\\n")
"""


def lease(
    folder: Path, *command: str, gpus: int = 1, devices: str = "0,1,2", options: str = "", **more: str
) -> subprocess.Popen:
    """Start a job on a machine whose locks, and whose ``nvidia-smi`` if it has one, are in a folder."""
    machine = {
        "COCON_GPU_LOCKS": str(folder),
        "PATH": f"{folder}:{os.environ['PATH']}",
        "CUDA_VISIBLE_DEVICES": devices,
    }
    if not (folder / "nvidia-smi").exists():
        driver.install(folder, [])
    line = [sys.executable, "-m", "cocon", "lease", "--gpus", str(gpus), *options.split(), "--", *command]
    return subprocess.Popen(line, env=os.environ | machine | more, stderr=subprocess.PIPE, text=True)


@pytest.fixture
def hold(tmp_path):
    """Start jobs that keep their lease until they are ended."""
    jobs = []

    def start(**options):
        jobs.append(lease(tmp_path, "sleep", "60", **options))
        return jobs[-1]

    yield start
    for job in jobs:
        job.terminate()
        job.wait()


def said(job: subprocess.Popen) -> str:
    return job.stderr.readline().strip()


def work(folder: Path, seconds: float, **options: object) -> subprocess.Popen:
    return lease(folder, sys.executable, "-c", JOB, str(folder / "notes"), str(seconds), **options)


@pytest.mark.thorough
def test_no_device_is_used_twice_at_a_time_and_none_is_idle(tmp_path):
    jobs = [work(tmp_path, 0.5) for _ in range(7)]
    assert [job.wait(60) for job in jobs] == [0] * 7
    rows = [line.split() for line in (tmp_path / "notes").read_text().splitlines()]
    used: dict[str, list[tuple[float, float]]] = {}
    for device, began, ended in rows:
        used.setdefault(device, []).append((float(began), float(ended)))
    assert set(used) == {"0", "1", "2"}
    assert sum(map(len, used.values())) == 7
    for spans in used.values():
        spans.sort()
        assert all(ended <= began for (_, ended), (began, _) in itertools.pairwise(spans))


def test_a_killed_job_leaves_its_device_free(tmp_path):
    first = work(tmp_path, 60, devices="GPU-a")
    assert first.stderr.readline() == "GPU GPU-a\n"
    second = work(tmp_path, 0, devices="GPU-a")
    assert second.stderr.readline() == "waiting for 1 of 1 GPUs\n"
    os.kill(first.pid, signal.SIGKILL)
    first.wait()
    assert second.wait(30) == 0
    assert (tmp_path / "notes").read_text().startswith("GPU-a ")


def test_jobs_of_two_devices_do_not_block_each_other(tmp_path):
    jobs = [work(tmp_path, 0.1, gpus=2) for _ in range(4)]
    assert [job.wait(60) for job in jobs] == [0] * 4
    rows = (tmp_path / "notes").read_text().splitlines()
    assert all(len(set(row.split()[0].split(","))) == 2 for row in rows)


def test_the_command_gets_its_signals_and_its_status_is_the_jobs(tmp_path):
    assert lease(tmp_path, "sh", "-c", "exit 7").wait(30) == 7
    job = lease(tmp_path, "sleep", "60")
    assert job.stderr.readline().startswith("GPU")
    time.sleep(0.2)
    job.terminate()
    assert job.wait(10) == -signal.SIGTERM


def test_without_a_gpu_or_for_none_the_command_runs_as_it_is(tmp_path):
    told = ["sh", "-c", 'test "$CUDA_VISIBLE_DEVICES" = "$0"']
    assert lease(tmp_path, *told, "", devices="").wait(30) == 0
    assert lease(tmp_path, *told, "0,1", gpus=0, devices="0,1").wait(30) == 0


def test_devices_are_those_that_cuda_may_see():
    assert visible_devices({"CUDA_VISIBLE_DEVICES": "2, 0"}) == ["2", "0"]
    assert visible_devices({"CUDA_VISIBLE_DEVICES": "MIG-1,-1,3"}) == ["MIG-1"]
    for no_device in ("", "none", "NoDevFiles", "-2,0"):
        assert visible_devices({"CUDA_VISIBLE_DEVICES": no_device}) == []


def test_devices_of_a_container_are_counted_from_zero(monkeypatch, tmp_path):
    for name in ("nvidia3", "nvidia5", "nvidiactl", "nvidia-uvm", "null"):
        (tmp_path / name).touch()
    monkeypatch.setattr(cards, "_DEVICE_FILES", tmp_path)
    assert visible_devices({}) == ["0", "1"]
    assert visible_devices({"SLURM_JOB_ID": "7"}) == [], "they are others'"


def test_a_job_has_the_cards_that_slurm_names_to_rocm():
    job = {"SLURM_JOB_ID": "7", "ROCR_VISIBLE_DEVICES": "4,6"}
    assert visible_devices(job) == ["0", "1"]
    assert visible_devices(job | {"CUDA_VISIBLE_DEVICES": "1"}) == ["1"]
    assert visible_devices(job | {"ROCR_VISIBLE_DEVICES": "NoDevFiles"}) == []


def test_jobs_of_a_cluster_do_not_share_names(tmp_path):
    first = lease(tmp_path, "sleep", "60", devices="0", SLURM_JOB_ID="7")
    assert first.stderr.readline() == "GPU 0\n"
    assert lease(tmp_path, "true", devices="0", SLURM_JOB_ID="8").wait(30) == 0
    first.kill()


def test_devices_are_shared_by_all_users_whatever_the_umask(tmp_path):
    before = os.umask(0o077)
    try:
        assert lease(tmp_path, "true").wait(30) == 0
    finally:
        os.umask(before)
    assert {path.stat().st_mode & 0o7777 for path in (tmp_path / "cocon-gpus").iterdir()} == {0o644}
    assert (tmp_path / "cocon-gpus").stat().st_mode & 0o7777 == 0o1777


def test_a_card_is_the_same_by_any_name_and_in_any_environment(tmp_path, hold):
    driver.install(tmp_path, [driver.card(0), driver.card(1)])
    assert said(hold(devices="1")) == "GPU 1"
    assert said(hold(devices="GPU-b", TMPDIR=str(tmp_path))) == "waiting for 1 of 1 GPUs"
    assert said(hold(devices="GPU-b1234,GPU-a")) == "GPU GPU-a"


def test_a_job_takes_the_emptiest_card_and_waits_for_one_with_room(tmp_path, hold):
    programs = ["GPU-a1234, 77, 7900, /home/ann/venv/bin/python", "GPU-b1234, 78, 2000, viewer"]
    driver.install(tmp_path, [driver.card(0, free=200), driver.card(1, free=6000), driver.card(2)], programs)
    assert [said(hold()), said(hold())] == ["GPU 2", "GPU 1"]
    third = hold()
    assert "GPU 0 has 0.2 GiB free, of 1.0 GiB needed, and is held by python (process 77, 7900 MiB)" in said(
        third
    )
    driver.install(tmp_path, [driver.card(number) for number in range(3)])
    assert said(third) == "GPU 0"


def test_no_job_waits_for_the_memory_of_a_desktop(tmp_path, hold):
    driver.install(tmp_path, [driver.card(0, free=7000)])
    assert said(hold(devices="0", options="--gpu-mb 8000")) == "GPU 0"


@pytest.mark.thorough
def test_small_jobs_spread_over_the_cards_and_share_them(hold):
    started = [said(hold(devices="0,1", options=f"--jobs-per-gpu {jobs}")) for jobs in (4, 2, 4, 2, 2, 4)]
    assert started == ["GPU 0", "GPU 1", "GPU 0", "GPU 0", "GPU 1", "waiting for 1 of 2 GPUs"]


def test_a_card_for_one_process_is_neither_shared_nor_taken_from_another_program(tmp_path, hold):
    exclusive = [driver.card(number, mode="Exclusive_Process") for number in range(2)]
    driver.install(tmp_path, exclusive, ["GPU-a1234, 77, 300, other"])
    assert said(hold(devices="0,1", options="--jobs-per-gpu 4")) == "GPU 1"
    assert "GPU 0 takes one process at a time, and is held by other" in said(
        hold(devices="0,1", options="--jobs-per-gpu 4")
    )


def test_small_jobs_do_not_overtake_a_large_one_for_ever(hold):
    small = hold(devices="0", options="--jobs-per-gpu 2")
    assert said(small) == "GPU 0"
    large = hold(devices="0")
    assert said(large).startswith("waiting")
    later = hold(devices="0", options="--jobs-per-gpu 2")
    assert said(later).startswith("waiting")
    large.send_signal(signal.SIGSTOP)  # so that the later job finds the free quarters first
    small.terminate()
    small.wait()
    time.sleep(1.5)
    large.send_signal(signal.SIGCONT)
    assert said(large) == "GPU 0"
    assert later.poll() is None, "it has not had its turn yet"


def test_a_job_that_runs_out_of_memory_beside_others_is_repeated_alone(tmp_path, hold):
    other = hold(devices="0", options="--jobs-per-gpu 2")
    assert said(other) == "GPU 0"
    script = f"echo shared by $COCON_JOBS_PER_GPU >&2; test $COCON_JOBS_PER_GPU = 1 || exit {CROWDED}"
    job = lease(tmp_path, "sh", "-c", script, devices="0", options="--jobs-per-gpu 2")
    assert [said(job) for _ in range(4)] == [
        "GPU 0",
        "shared by 2",
        "warning: the job is repeated with the GPU to itself",
        "waiting for 1 of 1 GPUs",
    ]
    other.terminate()
    assert [said(job), said(job), job.wait(30)] == ["GPU 0", "shared by 1", 0]


def test_another_failure_of_a_shared_job_is_not_repeated(tmp_path):
    assert lease(tmp_path, "sh", "-c", "exit 7", options="--jobs-per-gpu 4").wait(30) == 7


def test_a_job_waits_for_the_large_card_beside_one_that_is_too_small(tmp_path, hold):
    driver.install(tmp_path, [driver.card(0, free=4000, total=4096), driver.card(1)])
    large = {"devices": "0,1", "options": "--gpu-mb 3900"}
    assert said(hold(**large)) == "GPU 1"
    assert said(hold(**large)) == "waiting for 1 of 1 GPUs"
    assert said(hold(devices="0,1")) == "GPU 0"
