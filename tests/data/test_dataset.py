"""The shards of a project under PyTorch's own loader."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import torch
from torch.utils.data import DataLoader

from cocon.config.schema import Augmentation, Clip
from cocon.data.dataset import ShardDataset
from cocon.datasets.manifest import read_manifest, write_manifest
from cocon.errors import ConfigError, DatasetError, ShardError
from cocon.shards import ShardSet
from tests.training.conftest import dataset as dataset
from tests.training.small import CLIP


def test_a_batch_has_the_stored_frames_and_the_labels(dataset: Path, tmp_path: Path) -> None:
    labels = {"p0_0": "jump", "p8_1": "walk"}
    videos = [
        replace(video, label=labels.get(video.id, "")) for video in read_manifest(dataset / "manifest.csv")
    ]
    write_manifest(tmp_path / "manifest.csv", videos)
    (tmp_path / "shards").symlink_to(dataset / "shards")
    clips = ShardDataset(tmp_path, ["rgb", "mask"], role="test", clip=Clip(**CLIP))
    (batch,) = DataLoader(clips, batch_size=2)
    assert (batch["video"], batch["label"].tolist()) == (["p8_0", "p8_1"], [-1, 1])
    assert batch["inputs"]["rgb"].shape == (2, 4, 3, 2, 32, 32)
    stored_THW = ShardSet.of_folder(dataset / "shards/mask").read("p8_1", range(1, 9))[:, 2:-2, 2:-2, 0]
    torch.testing.assert_close(batch["inputs"]["mask"][1].flatten(0, 2), torch.tensor(stored_THW) / 255)


def test_augmentation_follows_the_seed_of_torch(dataset: Path) -> None:
    clips = ShardDataset(dataset, clip=Clip(**CLIP), augmentation=Augmentation())
    torch.manual_seed(0)
    first = clips[-1]["inputs"]["rgb"]
    assert not clips[-1]["inputs"]["rgb"].equal(first)
    torch.manual_seed(0)
    assert clips[15]["inputs"]["rgb"].equal(first)


def test_wrong_arguments_get_a_sentence(dataset: Path) -> None:
    with pytest.raises(ConfigError, match="not a list of views"):
        ShardDataset(dataset, "rgb")
    with pytest.raises(DatasetError, match="has no val video with rgb"):
        ShardDataset(dataset, role="val")


def test_a_split_may_be_a_number(dataset: Path) -> None:
    assert len(ShardDataset(dataset, split=1)) == len(ShardDataset(dataset))


def test_a_dataset_without_shards_names_those_that_have_some(dataset: Path, tmp_path: Path) -> None:
    (tmp_path / "paper/shards").mkdir(parents=True)
    (tmp_path / "ours").mkdir()
    shutil.copy(dataset / "manifest.csv", tmp_path / "ours")
    with pytest.raises(ShardError, match=f"(?s)has no shards.*based_on.*{tmp_path / 'paper'}"):
        ShardDataset(tmp_path / "ours")
