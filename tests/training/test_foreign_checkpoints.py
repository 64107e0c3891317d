"""Checkpoints of other code bases give the features that they give there, or a clear error.

The reference values were computed with the classes of torchvision 0.28, TengdaHan/DPC (1592e5f),
TengdaHan/MemDPC (d7dbbf0) and nishantrai18/cocon (f8ffd8a), from the weights and pixels of `foreign_files`.
"""

import argparse
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from safetensors.torch import save_file
from torch import Tensor

from cocon.config.schema import Clip, Network
from cocon.config.schema.checkpoints import Checkpoint
from cocon.datasets.manifest import read_manifest, write_manifest
from cocon.errors import CheckpointError
from cocon.evaluation.import_checkpoint import ImportJob, ImportSettings, import_checkpoint
from cocon.evaluation.training_notes import notes_of_checkpoints
from cocon.models.foreign import Conventions, ForeignEncoder, clip_for
from cocon.models.network import ViewNetwork
from cocon.registry.views import VIEWS
from cocon.training.foreign_checkpoints import load_foreign
from cocon.training.network_file import load_network
from tests.training.foreign_files import of_dpc, of_torchvision, stored_pixels, without_statistics

thorough = pytest.mark.thorough


def saved(folder: Path, content: Any, **keys: Any) -> Checkpoint:
    torch.save(content, folder / "theirs.pth")
    return Checkpoint(file=folder / "theirs.pth", size=32, **keys)


@torch.no_grad()
def features_of(network: ViewNetwork, view: str, frames: int) -> tuple[list[float], list[float]]:
    """Return the means of the first three octets of the encoder's features, and of the context's."""
    mean, std = (torch.tensor(values).view(-1, 1, 1, 1) for values in (VIEWS[view].mean, VIEWS[view].std))
    z = network.eval().encode((stored_pixels(VIEWS[view].channels, frames) - mean) / std)
    features, context = z.mean((0, 1, 3, 4)), network.context(z).mean((0, 2, 3))
    return features[:24].view(3, 8).mean(1).tolist(), context[:24].view(3, 8).mean(1).tolist()


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        pytest.param("r3d_18", [1.5184, 2.3093, 1.6916], marks=thorough),
        ("mc3_18", [1.6063, 3.3848, 1.0276]),
        pytest.param("r2plus1d_18", [1.7971, 1.2687, 0.7185], marks=thorough),
        ("s3d", [0.0888, 0.1251, 0.2754]),
    ],
)
def test_features_are_those_of_torchvision(tmp_path: Path, name: str, expected: list[float]) -> None:
    content = {"model": of_torchvision(name), "args": argparse.Namespace(lr=0.1)}
    foreign = load_foreign(saved(tmp_path, content), "rgb")
    assert (foreign.network.settings.encoder, foreign.had_classifier) == (name, True)
    assert features_of(foreign.network, "rgb", 16)[0] == pytest.approx(expected, abs=5e-4)


@pytest.mark.parametrize(
    ("view", "aggregator", "mode", "features", "context"),
    [
        ("rgb", "agg", "", [2.9031, 1.6427, 2.886], [0.3194, -0.0566, 0.0752]),
        ("flow", "agg_f", "", [2.5117, 1.7443, 2.3999], [-0.0262, 0.2889, 0.1086]),
        pytest.param("rgb", "agg", "imgs", [0.0378, 0.0193, 0.0383], [0.0473, 0.0106, 0.032], marks=thorough),
        ("flow", "agg", "flow", [0.0423, 0.0166, 0.0286], [0.0461, 0.0124, 0.0381]),
    ],
    ids=["DPC", "flow of MemDPC", "rgb of CoCon", "flow of CoCon"],
)
def test_features_are_those_of_the_authors(
    tmp_path: Path, view: str, aggregator: str, mode: str, features: list[float], context: list[float]
) -> None:
    content = {"state_dict": of_dpc(2 if mode == "flow" else 3, aggregator), "best_acc": np.float64(0.5)}
    foreign = load_foreign(saved(tmp_path, content | ({"mode": mode} if mode else {})), view)
    assert foreign.has_statistics
    assert not foreign.had_classifier
    found = features_of(foreign.network, view, 5)
    assert found[0] == pytest.approx(features, abs=5e-4)
    assert found[1] == pytest.approx(context, abs=5e-4)


@pytest.mark.parametrize(("name", "prefix"), [("mc3_18", "backbone."), ("s3d", "model.encoder.")])
def test_a_prefix_of_all_names_is_left_out(tmp_path: Path, name: str, prefix: str) -> None:
    state = {
        prefix + key: x for key, x in of_torchvision(name).items() if not key.startswith(("fc", "classifier"))
    }
    assert load_foreign(saved(tmp_path, state), "rgb").network.settings.encoder == name


def test_the_error_names_the_tensors_that_do_not_fit(tmp_path: Path) -> None:
    state = of_dpc()
    del state["backbone.layer3.0.bn1.running_var"]
    state["projector.weight"] = torch.ones(1)
    state["backbone.layer1.0.conv1.weight"] = torch.ones(64, 64, 3, 3, 1)
    save_file({name: tensor.clone() for name, tensor in state.items()}, tmp_path / "theirs.safetensors")
    with pytest.raises(CheckpointError) as error:
        load_foreign(Checkpoint(file=tmp_path / "theirs.safetensors"), "rgb")
    assert error.value.message.endswith(
        "is not the 2D3D-ResNet-18 of DPC; missing: backbone.layer3.0.bn1.running_var; left over: "
        "projector.weight; of another shape: backbone.layer1.0.conv1.weight is (64, 64, 3, 3, 1) instead of "
        "(64, 64, 1, 3, 3)"
    )


def named(*names: str) -> Mapping[str, Tensor]:
    return dict.fromkeys(names, torch.ones(1))


@pytest.mark.parametrize(
    ("content", "view", "message"),
    [
        (torch.nn.Linear(1, 1), "rgb", "no code of a file is run"),
        ([torch.ones(1)], "rgb", "no named tensors"),
        ({"epoch": 3, "weights": named("stem.0.weight")}, "rgb", "epoch is not a tensor"),
        (named("patch_embed.proj.weight", "features.0.0.norm1.weight"), "rgb", "not supported"),
        (named("backbone.layer1.0.conv3.weight", "agg.x"), "rgb", "ResNet-50"),
        (named("stem.0.weight"), "flow", "a network of rgb, not of flow"),
        ({"mode": "seg", "state_dict": named("backbone.x", "agg.x")}, "pose", "of mask, not of pose"),
    ],
)
def test_other_files_are_refused(tmp_path: Path, content: Any, view: str, message: str) -> None:
    with pytest.raises(CheckpointError, match=message):
        load_foreign(saved(tmp_path, content), view)


@pytest.mark.parametrize(
    ("name", "fault"), [("a.pth", "checksum of .* is wrong"), ("a.safetensors", "are zero")]
)
def test_a_download_with_a_hole_is_refused(tmp_path: Path, name: str, fault: str) -> None:
    path = tmp_path / name
    (torch.save if path.suffix == ".pth" else save_file)(of_torchvision("mc3_18"), path)
    size = path.stat().st_size
    with path.open("r+b") as file:
        file.seek(size // 2)
        file.write(bytes(4096 if path.suffix == ".pth" else size - size // 2))
    with pytest.raises(CheckpointError, match=fault):
        load_foreign(Checkpoint(file=path), "rgb")


def test_a_normalisation_needs_all_channels(tmp_path: Path) -> None:
    with pytest.raises(CheckpointError, match="each of its 3 channels"):
        load_foreign(saved(tmp_path, named("stem.0.weight"), mean=[0.5]), "rgb")


def test_an_encoder_gets_its_size_and_its_frames() -> None:
    conventions = Conventions((0.0,) * 3, (1.0,) * 3, size=64, frames_per_block=16)
    encoder = ForeignEncoder("rgb", Network(encoder="r3d_18", width=2, features=4), conventions)
    assert encoder(torch.zeros(2, 3, 16, 20, 20)).shape == (2, 4, 4, 4)
    clip = clip_for(encoder, Clip(blocks=10, framing="whole"))
    assert (clip.blocks, clip.frames_per_block, clip.framing) == (3, 16, "whole")
    assert clip_for(encoder.network, Clip()) == Clip()


@pytest.mark.thorough
def test_missing_statistics_come_from_videos_that_no_split_tests(dataset: Path, tmp_path: Path) -> None:
    videos = [
        replace(video, splits=video.splits | {"2": "test" if video.group < "p6" else "train"})
        for video in read_manifest(dataset / "manifest.csv")
    ]
    write_manifest(tmp_path / "manifest.csv", videos)
    clip = Clip(blocks=2, predicted_blocks=1, stride=1, crop={"rgb": 32})
    settings = ImportSettings(checkpoint=saved(tmp_path, without_statistics(of_dpc())), clip=clip)
    job = ImportJob("dpc", "rgb", settings, tmp_path / "manifest.csv", "1", dataset / "shards", None, 0)
    file = tmp_path / "dpc" / "rgb.safetensors"
    import_checkpoint(job, file, torch.device("cpu"))
    network, info = load_network(file)
    assert info.pretraining == "dpc"
    assert network.state_dict()["encoder.network.stage4.1.norm2.running_mean"].abs().min() > 0
    assert "estimated without labels, on 4 training videos of split 1" in notes_of_checkpoints([file])[-1]
    with pytest.raises(CheckpointError, match="can only be evaluated"):
        load_network(file, network=Network())
