"""A data set that is learned in a second: blobs of two views that move across 36 pixels."""

import dataclasses
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.shards import ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from cocon.training.initialise import write_initial_encoders
from cocon.training.pretrain import PretrainJob
from tests.training.small import Job, job_of

SIZE, FRAMES = 36, 10


def _blob(generator: np.random.Generator) -> np.ndarray:
    """How much of a blob each pixel shows, (T, H, W) in [0, 1]."""
    start, speed = generator.uniform(8, 28, 2), generator.uniform(-1.5, 1.5, 2)
    times = np.arange(FRAMES)[:, None]
    y_T, x_T = (start + speed * times).T
    grid = np.arange(SIZE)
    return np.exp(-((grid[None, :, None] - y_T[:, None, None]) ** 2 + (grid - x_T[:, None, None]) ** 2) / 30)


@pytest.fixture(scope="session")
def dataset(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with manifest.csv (16 training videos of 8 people, 2 test videos) and shards."""
    folder = tmp_path_factory.mktemp("blobs")
    people = [f"p{person}" for person in range(9)]
    videos = [
        Video(f"{person}_{take}", Path("x.mp4"), "", person, {"1": "test" if person == "p8" else "train"})
        for person in people
        for take in range(2)
    ]
    write_manifest(folder / "manifest.csv", videos)
    for view, channels in (("rgb", 3), ("mask", 1)):
        generator = np.random.default_rng(0)
        path = folder / "shards" / view / "00000.h5"
        ids = [video.id for video in videos]
        with ShardWriter(path, view=view, video_ids=ids, parameters={}, codec="jpeg") as writer:
            for video_id in ids:
                colour = generator.uniform(100, 255, 3)[:channels]
                frames = (_blob(generator)[..., None] * colour).astype(np.uint8)
                coded = [encode(frame, 90) for frame in frames]
                writer.add(VideoRecord(video_id, SIZE, SIZE, SIZE, SIZE, 16.0, frames=coded))
            writer.finish()
    return folder


@pytest.fixture
def job(dataset: Path, tmp_path: Path) -> Job:
    """`job_of` for these videos, in ``tmp_path``."""
    return partial(job_of, dataset, tmp_path)


@pytest.fixture
def labelled(job: Job, tmp_path: Path) -> Job:
    """A job whose videos have the number of their take as a label; of 8 people, who are groups."""
    path = tmp_path / "labelled.csv"

    def make(name: str = "out", relabel: Any = lambda video: video[-1], **changes: Any) -> PretrainJob:
        videos = read_manifest(job().manifest)
        write_manifest(path, [dataclasses.replace(video, label=relabel(video.id)) for video in videos])
        return job(name, manifest=path, **changes)

    return make


@pytest.fixture
def together(job: Job, tmp_path: Path) -> Job:
    """A job of stage 2, for both views, from random networks."""

    def make(preset: str, name: str = "out", **changes: Any) -> PretrainJob:
        changes = {"loss": {"temperature": 0.1, "queue": 24, "nearest": 2}} | changes
        this = job(
            name, views=["rgb", "mask"], stage="stage2", preset=preset, init=tmp_path / "random", **changes
        )
        write_initial_encoders(this.views, this.init, this.settings, 0)
        return this

    return make


@pytest.fixture
def short_epochs_are_saved(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint after every epoch, as if each took a minute."""
    monkeypatch.setattr("cocon.training.checkpoints._APART", 0.0)
