from pathlib import Path

import numpy as np
import pytest
import torch
from numpy.typing import ArrayLike

from cocon.cli import main
from cocon.config.schema import Clip, Network
from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.metrics import Result, Task
from cocon.features.clips.table import Features
from cocon.files import write_json
from cocon.shards import ShardSet, ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from cocon.training.initialise import initial_network
from cocon.training.network_file import save_encoder

CLASSES = ("jump", "run", "walk")
CPU = torch.device("cpu")
TASK = Task("demo", "cocon", "rgb", "linear", "1", 0)
TINY_CLIP = Clip(blocks=2, frames_per_block=2, stride=1, predicted_blocks=1, crop={"mask": 16})
TINY_NETWORK = Network(layers=(1, 1, 1, 1), width=4, features=8, dropout=0.1)


def make_videos(train: int, test: int) -> list[Video]:
    """``train`` and ``test`` videos per class, in split 1, and one video without a label."""
    videos = [
        Video(f"{label}/{role}{i}", Path(f"{label}/{role}{i}.mp4"), label, f"g{i}", {"1": role})
        for label in CLASSES
        for role, count in (("train", train), ("test", test))
        for i in range(count)
    ]
    return [*videos, Video("extra/0", Path("extra/0.mp4"), "", "", {"1": "train"})]


def make_features(
    videos: list[Video], means_CD: np.ndarray, noise: float, seed: int = 0, view: str = "rgb"
) -> Features:
    """Features scattered around one mean per class; unlabelled videos have none."""
    rng = np.random.default_rng(seed)
    labelled = [video for video in videos if video.label]
    names = sorted({video.label for video in labelled})
    x_ND = means_CD[[names.index(video.label) for video in labelled]]

    def noisy() -> np.ndarray:
        return (x_ND + noise * rng.standard_normal(x_ND.shape)).astype(np.float32)

    ids = [video.id for video in labelled]
    return Features(ids, noisy(), noisy(), noisy(), np.ones(len(ids), np.int32), view, "cocon", {"clip": {}})


def features_of(ids: list[str], rows: ArrayLike, view: str = "rgb") -> Features:
    """Features whose three arrays are all ``rows``."""
    x_ND = np.array(rows, np.float32)
    return Features(ids, x_ND, x_ND, x_ND, np.ones(len(ids)), view, "cocon")


def _stripes(label: str, frame: int, size: int = 24) -> np.ndarray:
    """Moving stripes: lying for jump, standing for run, none for walk."""
    waves = 127 + 120 * np.sin(np.arange(size) * 1.3 + frame)
    along = {"jump": waves[:, None], "run": waves[None, :], "walk": np.full((1, 1), 60.0)}[label]
    return np.ascontiguousarray(np.broadcast_to(along, (size, size))[..., None]).astype(np.uint8)


@pytest.fixture
def striped(tmp_path: Path) -> Path:
    """A folder ``demo``: manifest, shard of masks (run/test1 skipped), random encoder ``mask.safetensors``.

    Three classes of six training and two test videos of 5 to 9 frames; run/test1 and the video without a
    label are skipped.
    """
    return write_striped(tmp_path / "demo")


@pytest.fixture
def shards(striped: Path) -> ShardSet:
    return ShardSet.of_folder(striped / "shards" / "mask")


def run(*arguments: object) -> int:
    """Run ``cocon``; returns its exit status."""
    return main([str(argument) for argument in arguments])


def on_masks(root: Path, command: str, output: str, *more: object) -> int:
    """Run a command on the shards and the encoder of ``striped``; an option in ``more`` replaces its own."""
    data = ["--manifest", f"{root}/manifest.csv", "--shards", f"{root}/shards", "--view", "mask"]
    files = ["--checkpoint", f"{root}/mask.safetensors", "--output", f"{root}/{output}"]
    return run(command, *data, *files, "--device", "cpu", "--threads", 1, *more)


def write_rows(folder: Path, results: list[Result]) -> list[Path]:
    """A file of metrics per result: ``0.json``, ``1.json`` and so on."""
    paths = [folder / f"{number}.json" for number in range(len(results))]
    for path, result in zip(paths, results, strict=True):
        write_json(path, result.row())
    return paths


def write_striped(root: Path) -> Path:
    """Write what the fixture ``striped`` has."""
    videos = make_videos(6, 2)
    write_manifest(root / "manifest.csv", videos)
    sizes = {"height": 24, "width": 24, "source_height": 24, "source_width": 24, "fps": 8.0}
    shard = root / "shards" / "mask" / "00000.h5"
    ids = [video.id for video in videos]
    with ShardWriter(shard, view="mask", video_ids=ids, parameters={}, codec="jpeg") as writer:
        for number, video in enumerate(videos):
            if video.id == "run/test1" or not video.label:
                writer.skip(video.id, "cannot be decoded")
                continue
            frames = [encode(_stripes(video.label, number + i), 95) for i in range(5 + number % 5)]
            writer.add(VideoRecord(video.id, frames=frames, **sizes))
        writer.finish(max_failed_fraction=0.1)
    network = initial_network("mask", TINY_NETWORK, seed=0)
    save_encoder(root / "mask.safetensors", network, "mask", TINY_CLIP, "random", epoch=0, seed=0)
    return root
