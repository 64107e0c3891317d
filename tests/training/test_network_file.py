import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors import safe_open
from safetensors.torch import load_file, save_file

from cocon.config.schema import Clip, Network
from cocon.errors import CheckpointError
from cocon.registry.encoders import ENCODERS
from cocon.registry.views import REGISTRY, VIEWS
from cocon.training.initialise import InitSettings, initial_network, write_initial_encoders
from cocon.training.network_file import load_network, save_encoder
from tests.damage import flips, mutants, refused
from tests.models.agreement import assert_same_weights

NETWORK = Network(layers=(1, 1, 1, 1), width=8, features=16)
CLIP = Clip(stride=2)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "flow.safetensors"
    save_encoder(path, initial_network("flow", NETWORK, 3), "flow", CLIP, "cocon", epoch=7, seed=3)
    return path


def document_of(path: Path) -> dict[str, Any]:
    with safe_open(path, "pt") as file:
        return json.loads(file.metadata()["cocon"])


def edited(path: Path, tensors: Any = (), **changes: object) -> Path:
    """The same file with other tensors or metadata, and without a checksum, as by hand."""
    save_file(load_file(path) | dict(tensors), path, {"cocon": json.dumps(document_of(path) | changes)})
    return path


def test_round_trip(path: Path) -> None:
    model, info = load_network(path)
    assert (info.view, info.network, info.clip, info.pretraining) == ("flow", NETWORK, CLIP, "cocon")
    assert info.extra == {"epoch": 7, "seed": 3}
    assert_same_weights(model.state_dict(), initial_network("flow", NETWORK, 3).state_dict())
    content = path.read_bytes()
    for _ in range(3):
        save_encoder(path, model, "flow", CLIP, "cocon", **info.extra)
        assert path.read_bytes() == content, "equal networks are equal files"
    assert load_network(edited(path))[1] == info, "a file of an earlier version has no checksum"


def test_the_expected_view_and_network_are_checked(path: Path) -> None:
    load_network(path, view="flow", network=NETWORK)
    with pytest.raises(CheckpointError, match="view 'flow', not of 'rgb'"):
        load_network(path, view="rgb")
    with pytest.raises(CheckpointError, match=r"features 16 \(not 32\)"):
        load_network(path, network=NETWORK.model_copy(update={"features": 32}))


@pytest.mark.parametrize(
    ("write", "message"),
    [
        (Path.unlink, "there is no checkpoint"),
        (lambda path: path.write_text("hello, I am a text"), "not a readable safetensors file"),
        (lambda path: save_file({"a": torch.zeros(1)}, path), "another program"),
    ],
)
def test_something_else_in_its_place(path: Path, write: Any, message: str) -> None:
    write(path)
    with pytest.raises(CheckpointError, match=message):
        load_network(path)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"kind": "classifier"}, r"flow.safetensors is a classifier \(flow\), not an encoder"),
        ({"format": 3}, "not an encoder"),
        ({"view": "sound"}, "needs the view 'sound', which is not loaded"),
        ({"network": {"depth": 3}}, "settings that this version does not support"),
        ({"network": NETWORK.model_dump() | {"layers": (1, 1, 1, 2)}}, "does not match"),
        *[
            ({"network": {"encoder": name, "width": 1, "features": 4}}, "network it describes: aggregator")
            for name in ENCODERS
        ],
        # What is larger than its file is never built.
        ({"network": NETWORK.model_dump() | {"layers": (1, 1, 1, 10**9)}}, "too few weights"),
        *[({"network": {"encoder": name, "width": 10**6}}, "too few weights") for name in ENCODERS],
        *[({"network": {"encoder": name, "features": 10**15}}, "too few weights") for name in ENCODERS],
    ],
)
def test_metadata_that_do_not_fit(path: Path, changes: dict[str, object], message: str) -> None:
    with pytest.raises(CheckpointError, match=message):
        load_network(edited(path, **changes))


def test_initial_encoders(tmp_path: Path) -> None:
    write_initial_encoders(["rgb", "pose"], tmp_path, InitSettings(clip=CLIP, network=NETWORK), seed=5)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["pose.safetensors", "rgb.safetensors"]
    model, info = load_network(tmp_path / "pose.safetensors")
    assert (info.view, info.pretraining, info.clip) == ("pose", "random", CLIP)
    again, other = (initial_network("pose", NETWORK, seed).state_dict() for seed in (5, 6))
    assert all(torch.equal(tensor, again[name]) for name, tensor in model.state_dict().items())
    assert any(not torch.equal(tensor, other[name]) for name, tensor in model.state_dict().items())


def test_initialising_leaves_the_global_generator_alone() -> None:
    torch.manual_seed(0)
    expected = torch.rand(1)
    torch.manual_seed(0)
    initial_network("rgb", NETWORK, 0)
    assert torch.equal(torch.rand(1), expected)


def test_a_flipped_bit_is_noticed_wherever_it_is(path: Path) -> None:
    model, info = load_network(path)
    before = {name: tensor.clone() for name, tensor in model.state_dict().items()}

    def same(found: tuple[torch.nn.Module, object]) -> bool:
        tensors = found[0].state_dict()
        return found[1] == info and all(torch.equal(tensors[name], before[name]) for name in before)

    content = path.read_bytes()
    errors = [refused(path, flipped, lambda: load_network(path), same) for flipped in flips(content, 150)]
    assert sum(error is not None for error in errors) > 140
    assert "its checksum is wrong" in str(errors[-1])
    assert "delete it and run" in str(errors[-1])
    for damaged in mutants(content, 40):
        refused(path, damaged, lambda: load_network(path), same)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("no JSON", "not a readable encoder"),
        ("[1, 2]", "a list instead of a JSON object"),
        ('{"kind": "encoder", "a": NaN}', "not a finite number"),
        ('{"kind": ' + "[" * 100_000, "nested too deeply"),
        ('{"kind": ["encoder"], "format": 1}', "not an encoder"),
        ('{"kind": "encoder", "format": "1"}', "that this version can read"),
        ('{"kind": "encoder", "format": 1}', "needs the view 'None'"),
        ('{"kind": "encoder", "format": 1, "view": ["rgb"]}', "needs the view"),
        ('{"kind": "encoder", "format": 1, "view": "rgb"}', "settings that this version does not support"),
        ('{"kind": "encoder", "format": 1, "view": "rgb", "network": {}, "clip": {}}', "how it was trained"),
    ],
)
def test_metadata_of_another_kind(path: Path, text: str, message: str) -> None:
    save_file(load_file(path), path, {"cocon": text})
    with pytest.raises(CheckpointError, match=message) as error:
        load_network(path)
    assert str(path) in error.value.message
    assert "\n" not in error.value.message
    assert error.value.hint


def test_weights_of_another_type_are_refused(path: Path) -> None:
    name, tensor = next(iter(load_file(path).items()))
    with pytest.raises(CheckpointError, match=f"does not match the network it describes: {name}"):
        load_network(edited(path, {name: tensor.half()}))


@pytest.mark.parametrize("value", [float("nan"), float("inf")])
def test_weights_that_are_not_finite_are_neither_written_nor_loaded(path: Path, value: float) -> None:
    model = initial_network("flow", NETWORK, 3)
    with torch.no_grad():
        model.aggregator.update.bias[2] = value
    before = path.read_bytes()
    with pytest.raises(CheckpointError, match=r"view flow has weights .*aggregator\.update\.bias") as error:
        save_encoder(path, model, "flow", CLIP, "cocon")
    assert "learning rate" in error.value.hint
    assert path.read_bytes() == before
    assert [file.name for file in path.parent.iterdir()] == [path.name]
    edited(path, {"aggregator.update.bias": model.aggregator.update.bias.detach()})
    with pytest.raises(CheckpointError, match=r"flow.safetensors has weights that are not finite"):
        load_network(path)


def test_the_normalisation_of_the_view_is_that_of_the_training(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A file that does not record it was trained with the values in `unrecorded`."""
    document = document_of(path)
    assert document.pop("normalisation") == {"mean": [128 / 255] * 2, "std": [127 / 255] * 2}
    unrecorded = path.with_name("unrecorded.safetensors")
    save_file(load_file(path), unrecorded, {"cocon": json.dumps(document)})
    load_network(unrecorded)

    monkeypatch.setitem(REGISTRY, "flow", replace(VIEWS["flow"], std=(0.5, 0.5)))
    for trained in (path, unrecorded):
        with pytest.raises(CheckpointError, match="another normalisation of the view 'flow'"):
            load_network(trained)
    write_initial_encoders(["flow"], path.parent, InitSettings(clip=CLIP, network=NETWORK), seed=5)
    load_network(path)
