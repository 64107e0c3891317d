"""Every encoder trains, goes on after an interruption, and is refused in the place of another one."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

from cocon.config.schema import Clip, Network
from cocon.datasets.manifest import read_manifest
from cocon.errors import CheckpointError
from cocon.registry.encoders import ENCODERS, TCN
from cocon.shards import ShardWriter, VideoRecord
from cocon.training.initialise import initial_network
from cocon.training.network_file import load_network, save_encoder
from tests.training.small import CLIP, Job, assert_resumes, info_of, run

SHAPES: dict[str, dict[str, Any]] = {
    "resnet2d3d": {"layers": [1, 1, 1, 1], "width": 8},
    "r2plus1d_18": {"width": 2},
    "r3d_18": {"width": 2},
    "mc3_18": {"width": 2},
    "s3d": {"width": 4},
    "keypoint_mlp": {"width": 2},
    "convnet": {"width": 2},
    "stacked_convnet": {"width": 2},
}
OF_VIDEOS = [name for name in ENCODERS if name != TCN]
OTHERS = [name for name in OF_VIDEOS if name != "resnet2d3d"]


def small(name: str) -> Network:
    return Network(encoder=name, features=16, **SHAPES[name])


def poses(manifest: Path, shards: Path) -> dict[str, Any]:
    """Write a person with a motion of their own for each video; returns how a job trains on them."""
    generator, ids = np.random.default_rng(0), [video.id for video in read_manifest(manifest)]
    path = shards / "pose" / "00000.h5"
    with ShardWriter(
        path, view="pose", video_ids=ids, parameters={"sigma": 1.0}, codec="keypoints"
    ) as writer:
        for video in ids:
            rest_J2, phase_J2 = generator.uniform(0.3, 0.7, (17, 2)), generator.uniform(0, 2 * np.pi, (17, 2))
            joints_TJ2 = rest_J2 + 0.05 * np.sin(np.arange(10)[:, None, None] / 2 + phase_J2)
            seen_T1J3 = np.dstack([joints_TJ2, np.ones((10, 17))])[:, None].astype(np.float32)
            writer.add(VideoRecord(video, 36, 36, 36, 36, 16.0, keypoints=list(seen_T1J3)))
        writer.finish()
    return {"views": ["pose"], "shards": shards, "clip": CLIP | {"crop": {"pose": 32}}}


@pytest.mark.parametrize("name", OTHERS)
@pytest.mark.thorough
def test_learns_and_goes_on_after_an_interruption(job: Job, name: str, tmp_path: Path) -> None:
    stage = {"epochs": 4, "batch_size": 8, "learning_rate": 3e-3}
    data = poses(job().manifest, tmp_path / "shards") if name == "keypoint_mlp" else {}
    this = job(network=small(name), stage1=stage, loss={"temperature": 0.1}, **data)
    rows = assert_resumes(this, 3)
    assert rows[-1]["loss"] < 0.9 * rows[0]["loss"]
    network, info = load_network(this.output / f"{this.views[0]}.safetensors")
    assert (info.network.encoder, network.encoder.features) == (name, 16)


def test_views_with_other_encoders_train_together(together: Job) -> None:
    """S = 1 of one view and 2 of the other: what is compared is pooled."""
    shape = Network(features=16, width=4, layers=(1, 1, 1, 1), views={"mask": {"encoder": "r2plus1d_18"}})
    this = together("cocon", network=shape)
    assert {"sync/rgb-mask", "sim/rgb-mask"} <= run(this)[-1].keys()
    kinds = {view: info_of(this, view).network for view in ("rgb", "mask")}
    assert [network.encoder for network in kinds.values()] == ["resnet2d3d", "r2plus1d_18"]
    assert kinds["mask"] == Network(encoder="r2plus1d_18", features=16, width=4)


def test_stage2_refuses_another_encoder(job: Job, tmp_path: Path) -> None:
    run(job("stage1", network=small("s3d"), stage1={"epochs": 1, "batch_size": 16}))
    with pytest.raises(CheckpointError, match=r"another network: encoder s3d \(not resnet2d3d\)") as error:
        run(job(stage="stage2", init=tmp_path / "stage1", network=small("resnet2d3d")))
    assert "use the network settings that it was trained with" in error.value.hint


@pytest.mark.parametrize("name", OF_VIDEOS)
def test_a_file_has_what_its_encoder_reads_and_no_more(tmp_path: Path, name: str) -> None:
    network = small(name)
    path = tmp_path / "rgb.safetensors"
    save_encoder(path, initial_network("rgb", network, 0), "rgb", Clip(), "random")
    assert load_network(path)[1].network == network
    stored = json.loads(network.model_dump_json())
    assert stored.keys() == {"encoder", "features", "dropout", "views", *ENCODERS[name].reads}


@pytest.mark.parametrize("name", OTHERS)
def test_the_default_encoder_is_drawn_as_before(name: str) -> None:
    """One view's encoder changes nothing of another's."""
    alone = initial_network("flow", Network(width=4, features=8, layers=(1, 1, 1, 1)), 0)
    mixed = Network(width=4, features=8, layers=(1, 1, 1, 1), views={"rgb": {"encoder": name}})
    beside = initial_network("flow", mixed, 0)
    assert all(torch.equal(value, beside.state_dict()[key]) for key, value in alone.state_dict().items())
