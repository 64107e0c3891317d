"""``--cores``: Snakemake runs the parts of a command on this machine."""

import argparse
import os
import queue
import shutil
import subprocess
import sysconfig
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
import torch

from cocon.datasets.manifest import Video
from cocon.files import read_json
from cocon.files.locks import file_lock
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.kept import KeptResults
from cocon.inference.archive.part_files import write_part
from cocon.machine.gpu.cards import Card
from cocon.machine.gpu.choice import Survey
from tests import warm
from tests.inference.project import cocon, write_video

pytestmark = pytest.mark.usefixtures("lab")

TIMELINES = "predict archive --model model --timeline --summary out.csv"


def in_a_process(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Snakemake's patches stay in the process that has run it."""
    return subprocess.run([warm.folder() / "cocon", *arguments], capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    "command",
    [
        TIMELINES,
        pytest.param("predict archive --model model --output out.csv", marks=pytest.mark.thorough),
        pytest.param(f"{TIMELINES} --per-person", marks=pytest.mark.thorough),
        "embed archive --model model --output out.csv",
    ],
)
def test_jobs_give_the_table_of_one_command(command: str, computed: list[str]) -> None:
    Path("archive/{broken} 'é'.mp4").write_text("no video")
    done = in_a_process(*command.split(), "--cores", "2", "--device", "cpu")
    assert done.returncode == 3, done.stderr
    assert "5 videos, 4.6 s: 2 jobs with 1 thread" in done.stderr
    assert "archive/{broken} 'é'.mp4: cannot be opened" in done.stderr
    assert sorted(os.listdir()) == [".cocon_written", ".out.csv.kept", "archive", "model", "out.csv"]
    assert not list(Path(".out.csv.kept").glob("jobs*")), "the files of the jobs are removed"
    table = Path("out.csv").read_bytes()
    assert cocon(*command.split()) == 3
    assert not any(name.startswith("day") for name in computed), "the plain command has the jobs' results"
    shutil.rmtree(".out.csv.kept")
    assert cocon(*command.split()) == 3
    assert Path("out.csv").read_bytes() == table


@pytest.mark.gpu
@pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU")
def test_a_job_on_a_gpu_gives_the_embeddings_of_the_cpu() -> None:
    embed = "embed archive --model model --output"
    program = Path(sysconfig.get_path("scripts"), "cocon")  # the fork server has no simulated GPU
    command = [program, *embed.split(), "gpu.npz", "--cores", "1", "--device", "cuda"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "4 videos, 4.6 s: 1 job with 1 thread and a GPU" in done.stderr
    assert cocon(*embed.split(), "cpu.npz", "--device", "cpu") == 0
    with np.load("gpu.npz") as on_gpu, np.load("cpu.npz") as on_cpu:
        np.testing.assert_allclose(on_gpu["rgb"], on_cpu["rgb"], atol=0.02)


@pytest.fixture
def planned(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., Any]]:
    """Gives Snakemake's options and the plan of a command, which is stopped before its jobs."""
    seen = []

    def stop(snakemake: object, options: argparse.Namespace, parser: object) -> None:
        seen.append((options, read_json(Path("plan.json"))))
        raise KeyboardInterrupt

    def plan(*options: object) -> tuple[argparse.Namespace, dict[str, Any]]:
        assert cocon(*TIMELINES.split(), *options) == 130
        return seen.pop()

    monkeypatch.setattr("cocon.inference.archive.jobs.run_snakemake", stop)
    monkeypatch.setattr("cocon.files.assets.fetch", lambda name: None)
    with patch.dict(os.environ):
        yield plan


def write_profile(text: str) -> str:
    Path("site").mkdir(exist_ok=True)
    Path("site/config.yaml").write_text(text)
    return "site"


def test_jobs_see_only_the_gpus_that_work(planned, monkeypatch: pytest.MonkeyPatch) -> None:
    os.environ["CUDA_VISIBLE_DEVICES"] = "0,1"
    survey = Survey((Card(1, "Good", 8 << 30, "8.0"),), "the GPU Old cannot be used")
    monkeypatch.setattr("cocon.inference.archive.jobs.find_gpus", lambda: survey)
    _, plan = planned("--cores", 2)
    assert (plan["gpus"], plan["at_once"], os.environ["CUDA_VISIBLE_DEVICES"]) == (1, 1, "1")
    _, plan = planned("--cores", 2, "--workflow-profile", write_profile("resources: [gpu=0]"))
    assert plan["gpus"] == 0


@pytest.mark.parametrize(
    ("profile", "retries"), [("retries: 0", 0), ("restart-times: 5", 5), ("nolock: true", 2)]
)
def test_a_profile_says_how_often_a_job_is_tried_again(planned, profile: str, retries: int) -> None:
    options, _ = planned("--device", "cpu", "--workflow-profile", write_profile(profile))
    assert options.retries == retries


def test_a_profile_for_other_workflows_sends_no_job_to_a_cluster(planned, capfd) -> None:
    os.environ["SNAKEMAKE_PROFILE"] = write_profile("executor: slurm\njobs: 50")
    options, _ = planned("--cores", 2, "--device", "cpu")
    assert (options.executor, options.jobs) == (None, None)
    assert "SNAKEMAKE_PROFILE is ignored" in capfd.readouterr().err


def test_a_job_asks_for_the_time_of_its_recording(planned, monkeypatch: pytest.MonkeyPatch) -> None:
    def seconds_of(video: Video) -> float:
        return 30 * 24 * 3600 if video.path.stem == "day0" else 60

    monkeypatch.setattr("cocon.inference.archive.jobs.seconds_of", seconds_of)
    minutes = {}
    for threads in (1, 2):
        _, plan = planned("--cores", 2, "--threads", threads, "--device", "cpu")
        minutes[threads], *others = plan["minutes"].values()
        assert set(others) == {240}
    assert minutes[1] == pytest.approx(2 * minutes[2], abs=2)
    assert minutes[2] > 240


def test_only_new_videos_get_a_job_and_a_failed_one_writes_no_table() -> None:
    assert cocon(*TIMELINES.split()) == 0
    table = Path("out.csv").read_bytes()
    write_video(Path("archive/day9.mp4"), [1] * 20)
    Path("once").mkdir()
    Path("once/config.yaml").write_text("retries: 1\n")
    Path("failing.py").write_text("import sys\nassert '--part' not in sys.argv, 'the node is broken'\n")
    options = "--workflow-profile once --cores 2 --device cpu --plugin failing.py"
    done = in_a_process(*TIMELINES.split(), *options.split())
    assert done.returncode == 2
    assert "1 video, 2.0 s: 1 job with 2 threads" in done.stderr
    assert done.stderr.count("FAILED: Computing part 00001: 1 video, 2.0 s") == 2
    assert "the node is broken" in done.stderr
    assert "not all jobs have finished" in done.stderr
    assert Path("out.csv").read_bytes() == table
    (log,) = {line.partition("log: ")[2] for line in done.stderr.splitlines() if "log: " in line}
    assert Path(log).is_file()


def test_the_networks_are_fetched_before_any_job(monkeypatch: pytest.MonkeyPatch) -> None:
    """The nodes of a cluster may have no network."""
    fetched = []
    monkeypatch.setattr("cocon.files.assets.fetch", fetched.append)

    def stop(*arguments: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("cocon.inference.archive.jobs.run_snakemake", stop)
    monkeypatch.setenv("PATH", os.environ["PATH"])
    assert cocon(*TIMELINES.split(), "--cores", 2, "--device", "cpu") == 130
    assert fetched == ["movenet"]


def test_the_progress_counts_the_new_videos(monkeypatch: pytest.MonkeyPatch) -> None:
    assert cocon(*TIMELINES.split()) == 0
    write_video(Path("archive/day9.mp4"), [1] * 20)
    (folder,) = Path(".out.csv.kept").absolute().glob("*/")
    shown: queue.Queue[float] = queue.Queue()

    def finish_one(*arguments: object) -> None:
        assert shown.get(timeout=60) == 0
        (folder / "new.npz").touch()
        while not (done := shown.get(timeout=60)):
            pass
        assert done == 1
        raise KeyboardInterrupt

    monkeypatch.setattr("cocon.inference.archive.jobs._SECONDS_BETWEEN_LOOKS", 0.01)
    monkeypatch.setattr("cocon.inference.archive.jobs.Progress.show", lambda _, done: shown.put(done))
    monkeypatch.setattr("cocon.inference.archive.jobs.run_snakemake", finish_one)
    monkeypatch.setenv("PATH", os.environ["PATH"])
    assert cocon(*TIMELINES.split(), "--cores", 2, "--device", "cpu") == 130


def test_a_job_refuses_another_model_than_that_of_its_command(capfd: pytest.CaptureFixture[str]) -> None:
    write_part(Path("part.json"), KeptResults([], Path(".out.csv.kept"), Computation("former model")), [])
    assert cocon(*TIMELINES.split(), "--part", "part.json") == 2
    assert "the model has changed since the command began" in capfd.readouterr().err


def test_two_commands_do_not_send_jobs_for_one_output() -> None:
    with file_lock(Path(".out.csv.kept/jobs.lock")):
        done = in_a_process(*TIMELINES.split(), "--cores", "2", "--device", "cpu")
    assert done.returncode == 2
    assert "another command has jobs for this output" in done.stderr


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ("--cores 2", "jobs keep their results beside a file"),
        ("--cores 2 --explain --output why.html", "--explain is not divided among jobs"),
        ("--workflow-profile slrum --output out.csv", "there is no profile 'slrum'"),
    ],
)
def test_what_jobs_cannot_do_is_refused(
    options: str, sentence: str, capfd: pytest.CaptureFixture[str]
) -> None:
    assert cocon("predict", "archive", "--model", "model", *options.split()) == 2
    assert sentence in capfd.readouterr().err
