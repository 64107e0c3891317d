"""Negatives of the same recording and L_measures in whole trainings, where one recording lacks the tracks."""

import os
import subprocess
from pathlib import Path

import pytest

from cocon.datasets.manifest import TRAIN, Video, write_manifest
from cocon.shards.signals import write_signals
from cocon.signals.measures import Measures
from cocon.training.devices import world
from cocon.training.initialise import write_initial_encoders
from cocon.training.pretrain import PretrainJob
from tests import warm
from tests.signals.animals import wandering
from tests.training.small import assert_resumes, job_of, read_log, run
from tests.training.test_processes import free_port


def job_in(folder: Path, name: str, **stage: float) -> PretrainJob:
    stage = {"epochs": 1, "batch_size": 6} | stage
    return job_of(
        folder,
        folder,
        name,
        views=["tracks.static", "tracks.dynamic"],
        stage="stage2",
        preset="cmc",
        init=folder / "random",
        state=folder / f"state_{name}",
        clip={"blocks": 4, "frames_per_block": 1, "stride": 5, "predicted_blocks": 2},
        network={"encoder": "tcn", "width": 4, "features": 8},
        stage1=stage,
        stage2=stage,
        loss={"recordings_per_batch": 2, "measures": 3},
        augmentation={"time_shift": 3},
        validation_fraction=0.1,
    )


def train_on_global_batch(folder: str, name: str) -> None:
    with world("cpu", threads=1) as processes:
        run(job_in(Path(folder), name, global_batch_size=12, learning_rate=1e-7), processes)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    signal = wandering(40)
    files = dict.fromkeys("abcd", Path(__file__))
    write_signals(
        tmp_path / "shards/tracks/00000.h5", "tracks", Measures.fit([signal], 0.2), files, lambda _: signal
    )
    videos = [
        Video(
            f"{name}@{start}.000-{start + 5}.000", Path(__file__), label="", group=name, splits={"1": TRAIN}
        )
        for name in "abcde"
        for start in range(0, 35, 5)
    ]
    write_manifest(tmp_path / "manifest.csv", videos)
    job = job_in(tmp_path, "random")
    write_initial_encoders(job.views, job.init, job.settings, 0)
    return tmp_path


def test_a_stopped_training_ends_as_an_uninterrupted_one(folder: Path) -> None:
    last = assert_resumes(job_in(folder, "stopped"), 3)[-1]
    for part in ("", "validation/"):
        measures = last[f"{part}measures/tracks.static"] + last[f"{part}measures/tracks.dynamic"]
        contrast = last[f"{part}cmc/tracks.dynamic-tracks.static"]
        assert last[f"{part}loss"] == pytest.approx(contrast + 3 * measures, rel=1e-5)
    assert last["chance/cmc/tracks.dynamic-tracks.static"] < 3, "among all 24 blocks it would be 3.18"


@pytest.mark.thorough
def test_two_processes_compute_what_one_does(folder: Path) -> None:
    code = f"from tests.training.test_recordings import *; train_on_global_batch({str(folder)!r}, 'two')"
    environment = os.environ | {
        "PYTHONPATH": str(Path(__file__).parents[2]),
        "WORLD_SIZE": "2",
        "MASTER_ADDR": "127.0.0.1",
        "MASTER_PORT": str(free_port()),
    }
    processes = [subprocess.Popen(warm.python("-c", code), env=environment | {"RANK": rank}) for rank in "01"]
    assert [process.wait() for process in processes] == [0, 0]
    train_on_global_batch(str(folder), "one")
    one, two = (read_log(folder / name / "log.jsonl")[-1] for name in ("one", "two"))
    for key in ("loss", "measures/tracks.static", "gradient_norm", "validation/loss"):
        assert two[key] == pytest.approx(one[key], rel=2e-3)
