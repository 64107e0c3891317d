import os
import pickle
from collections import deque

import numpy as np
import pytest
import torch

from cocon.errors import AssetError
from tests.damage import mutants, refused
from view_extractors.networks import checkpoints
from view_extractors.networks.checkpoints import load_published, read_tensors


class Evil:
    """Runs a command when it is unpickled."""

    def __init__(self, path) -> None:
        self.path = path

    def __reduce__(self):
        return os.system, (f"touch '{self.path}'",)


class Meta:
    """Stands for a training framework's own classes."""

    def __init__(self) -> None:
        self.history = deque([1.0, 2.0])


@pytest.fixture
def network() -> torch.nn.Module:
    torch.manual_seed(0)
    return torch.nn.Sequential(torch.nn.Conv2d(3, 4, 3), torch.nn.BatchNorm2d(4))


def saved(folder, kind, tensors, **others):
    """A checkpoint in one of torch's two formats, or with arrays as Detectron2 writes it."""
    path = folder / ("a.pkl" if kind == "pkl" else "a.pth")
    if kind == "pkl":
        arrays = {name: tensor.numpy() for name, tensor in tensors.items()}
        path.write_bytes(pickle.dumps({"model": arrays, **others}, protocol=2))
    else:
        torch.save({"state_dict": tensors, **others}, path, _use_new_zipfile_serialization=kind == "zip")
    return path


@pytest.mark.parametrize("kind", ["zip", "legacy", "pkl"])
def test_tensors_are_read_and_nothing_is_executed(network, tmp_path, kind):
    trace = tmp_path / "trace"
    meta = {"evil": Evil(trace), "meta": Meta(), "palette": np.arange(6), "classes": ("person",)}
    path = saved(tmp_path, kind, network.state_dict(), meta=meta, __author__="someone", evil=Evil(trace))
    torch.testing.assert_close(read_tensors(path), network.state_dict())
    assert not trace.exists()


def test_an_evil_weight_is_no_weight(tmp_path):
    with pytest.raises(AssetError, match="contains no tensors"):
        read_tensors(saved(tmp_path, "zip", {"weight": Evil(tmp_path / "trace")}))
    assert not (tmp_path / "trace").exists()


def test_weights_are_loaded(network, tmp_path, monkeypatch):
    tensors = {name: torch.full_like(tensor, 3) for name, tensor in network.state_dict().items()}
    del tensors["1.num_batches_tracked"]
    tensors["anchors"] = torch.zeros(2)
    monkeypatch.setattr(checkpoints, "resolve", lambda name: saved(tmp_path, "zip", tensors))
    load_published(network, "any")
    assert all((parameter == 3).all() for parameter in network.parameters())


@pytest.mark.parametrize(
    ("tensors", "message"),
    [
        ({"0.weight": torch.zeros(4, 3, 3, 3)}, r"another network: it lacks 0\.bias"),
        ({"0.weight": torch.zeros(9, 3, 3, 3)}, "another network"),
        ({"0.bias": torch.full((4,), torch.nan)}, r"weights that are not finite numbers: 0\.bias"),
    ],
)
def test_wrong_weights_are_named(network, tmp_path, monkeypatch, tensors, message):
    monkeypatch.setattr(checkpoints, "resolve", lambda name: saved(tmp_path, "zip", tensors))
    with pytest.raises(AssetError, match=message):
        load_published(network, "any")


@pytest.mark.parametrize(
    "content", [[1, 2], {}, "text", {"a": "b"}, {"a": [1.0]}, {1: np.ones(2)}, {"a": np.array(["x"])}]
)
@pytest.mark.parametrize("suffix", [".pth", ".pkl"])
def test_something_else_in_place_of_weights(tmp_path, content, suffix):
    path = tmp_path / f"a{suffix}"
    torch.save(content, path) if suffix == ".pth" else path.write_bytes(pickle.dumps(content))
    if content == {}:
        assert read_tensors(path) == {}
        return
    with pytest.raises(AssetError, match=f"a{suffix}") as error:
        read_tensors(path)
    assert "delete it" in error.value.hint


@pytest.mark.parametrize("kind", ["zip", "legacy", "pkl"])
def test_damaged_checkpoints_get_a_sentence(tmp_path, kind):
    path = saved(tmp_path, kind, {"a": torch.ones(3, 4)})
    for damaged in mutants(path.read_bytes(), 60):
        # Its sha256 is compared before; here it only must not end with another error than ours.
        refused(path, damaged, lambda: read_tensors(path), lambda found: True)
