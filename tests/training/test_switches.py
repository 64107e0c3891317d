import platform
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
import torch
from torch import nn

from cocon.config.keys_read import pretraining_settings, training_settings
from cocon.config.schema import Finetune, Pretraining, Recipe, Training
from cocon.errors import ConfigError
from cocon.machine.host_to_device import Pinning
from cocon.registry.views import VIEWS
from cocon.training.pretrain import hardware
from cocon.training.switches import Switches, _say_no_bf16, allow_compilations

CPU, GPU = torch.device("cpu"), torch.device("cuda", 0)
ASKS = {
    "x86_64": "torch.cpu._is_avx512_bf16_supported",
    "arm64": "torch.ops.mkldnn._is_mkldnn_bf16_supported",
}
FAST = Switches(amp="bf16", tf32=True, channels_last_3d=True, fused=True, pinned=True)


@pytest.fixture(autouse=True)
def with_bf16(monkeypatch: pytest.MonkeyPatch) -> None:
    """A GPU and a processor that have instructions for it."""
    monkeypatch.setattr(torch.cuda, "get_device_capability", lambda device: (9, 0))
    monkeypatch.setattr(platform, "machine", lambda: "x86_64")
    monkeypatch.setattr(ASKS["x86_64"], lambda: True)


@pytest.mark.parametrize(
    ("settings", "cpu", "gpu"),
    [
        ({}, {}, {}),
        ({"amp": "off"}, {}, {"amp": "off"}),
        ({"amp": "fp16"}, {"amp": "fp16"}, {"amp": "fp16"}),
        ({"amp": "bf16"}, {"amp": "bf16"}, {}),
        ({"channels_last_3d": False}, {}, {"channels_last_3d": False}),
        ({"channels_last_3d": True}, {"channels_last_3d": True}, {}),
        ({"tf32": False}, {}, {"tf32": False}),
        ({"fused_optimiser": False}, {}, {"fused": False}),
        ({"pin_memory": False}, {}, {"pinned": False}),
        ({"compile": True}, {"compiled": True}, {"compiled": True}),
    ],
)
def test_the_fast_ones_are_the_defaults_of_a_gpu_and_each_can_be_switched_off(
    settings: dict[str, Any], cpu: dict[str, Any], gpu: dict[str, Any]
) -> None:
    chosen = Training.model_validate(settings)
    assert Switches.of(chosen, CPU) == Switches(**cpu)
    assert Switches.of(chosen, GPU) == replace(FAST, **gpu)


def test_muon_is_not_reported_as_fused() -> None:
    assert Switches.of(Pretraining(optimiser="adam"), GPU) == FAST
    assert Switches.of(Pretraining(optimiser="muon"), GPU) == replace(FAST, fused=False)


@pytest.mark.parametrize(("capability", "amp"), [((7, 5), "off"), ((8, 0), "bf16"), ((12, 0), "bf16")])
def test_bf16_where_the_card_has_it(
    monkeypatch: pytest.MonkeyPatch, capability: tuple[int, int], amp: str
) -> None:
    monkeypatch.setattr(torch.cuda, "get_device_capability", lambda device: capability)
    assert Switches.of(Training(), GPU).amp == Switches.of(Training(amp="bf16"), GPU).amp == amp


@pytest.mark.parametrize("machine", ASKS)
def test_a_recipe_with_bf16_computes_in_it_where_the_processor_can(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, machine: str
) -> None:
    caplog.set_level("INFO")
    monkeypatch.setattr(platform, "machine", lambda: machine)
    monkeypatch.setattr(ASKS[machine], lambda: True)
    assert Switches.of(Training(amp="bf16"), CPU).amp == "bf16"
    assert not caplog.messages
    monkeypatch.setattr(ASKS[machine], lambda: False)
    _say_no_bf16.cache_clear()
    assert [Switches.of(Training(amp="bf16"), CPU).amp for _ in range(2)] == ["off", "off"]
    assert caplog.messages == ["computing in float32: this processor has no instructions for bf16"]


@pytest.mark.parametrize(
    ("capability", "amp", "gains"),
    [
        ((7, 5), "auto", ["memory", "tensor cores"]),
        ((7, 0), "bf16", ["memory", "tensor cores"]),
        ((6, 1), "auto", ["memory"]),
        ((7, 5), "fp16", []),
        ((7, 5), "off", []),
        ((8, 6), "auto", []),
    ],
)
def test_a_card_without_bf16_says_what_fp16_would_give_it(
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    capability: tuple[int, int],
    amp: str,
    gains: list[str],
) -> None:
    caplog.set_level("INFO")
    monkeypatch.setattr(torch.cuda, "get_device_capability", lambda device: capability)
    _say_no_bf16.cache_clear()
    for device in (CPU, GPU, GPU):
        Switches.of(Training(amp=amp), device)
    assert caplog.text.count("`amp: fp16`") == bool(gains)
    assert [gain for gain in ("memory", "tensor cores") if gain in caplog.text] == gains


def test_compiled_and_rounded_is_refused_on_a_cpu() -> None:
    with pytest.raises(ConfigError, match="cannot be combined on a CPU"):
        Switches.of(Training(compile=True, amp="bf16"), CPU)
    assert Switches.of(Training(compile=True), CPU).compiled


@pytest.mark.parametrize(
    "settings", [{"amp": "auto"}, {"amp": "off"}, {"channels_last_3d": False}, {"tf32": False}]
)
def test_what_was_made_before_there_was_a_choice_stays(settings: dict[str, Any]) -> None:
    """A recipe that said ``amp: off`` said what everybody had."""
    recipe, usual = Recipe(pretraining=Pretraining.model_validate(settings)), Recipe()
    for stage, views in (("stage1", ["rgb"]), ("stage2", ["rgb", "flow"])):
        documents = [pretraining_settings(of, stage, "cocon", views) for of in (recipe, usual)]
        assert documents[0] == documents[1]
    assert training_settings(Finetune.model_validate(settings)) == training_settings(Finetune())


@pytest.mark.parametrize("settings", [{"amp": "bf16"}, {"amp": "fp16"}, {"channels_last_3d": True}])
def test_what_changes_a_result_is_in_its_document(settings: dict[str, Any]) -> None:
    usual, found = (
        pretraining_settings(Recipe(pretraining=pretraining), "stage1", "cpc", ["rgb"])["pretraining"]
        for pretraining in (Pretraining(), Pretraining.model_validate(settings))
    )
    assert {key: value for key, value in found.items() if value != usual[key]} == settings
    assert training_settings(Finetune.model_validate(settings)) == training_settings(Finetune()) | settings


def test_layout_of_weights() -> None:
    network = nn.Sequential(nn.Conv2d(3, 4, 3), nn.Conv3d(4, 5, 3), nn.Linear(2, 2))
    before = [parameter.detach().clone() for parameter in network.parameters()]
    Switches(channels_last_3d=True).apply(network, CPU)
    assert network[0].weight.is_contiguous(memory_format=torch.channels_last)
    assert network[1].weight.is_contiguous(memory_format=torch.channels_last_3d)
    assert all(torch.equal(a, b) for a, b in zip(before, network.parameters(), strict=True))


@pytest.fixture
def precision(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Restore the TF32 flags and the pinning of memory after a test."""
    monkeypatch.setattr(Pinning, "is_on", Pinning.is_on)
    before = torch.backends.cuda.matmul.allow_tf32, torch.backends.cudnn.allow_tf32
    yield
    torch.backends.cuda.matmul.allow_tf32, torch.backends.cudnn.allow_tf32 = before


@pytest.mark.usefixtures("precision")
@pytest.mark.parametrize("tf32", [False, True])
def test_tf32_is_set_for_products_and_convolutions_of_a_gpu(tf32: bool) -> None:
    torch.backends.cuda.matmul.allow_tf32 = torch.backends.cudnn.allow_tf32 = not tf32
    Switches(tf32=tf32).apply(nn.Identity(), CPU)
    assert torch.backends.cuda.matmul.allow_tf32 == torch.backends.cudnn.allow_tf32 == (not tf32)
    Switches(tf32=tf32).apply(nn.Identity(), GPU)
    assert torch.backends.cuda.matmul.allow_tf32 == torch.backends.cudnn.allow_tf32 == tf32


def test_encoders_say_what_was_used() -> None:
    assert hardware(CPU, 1, FAST).endswith(" (bf16, TF32, channels last, fused optimiser, pinned memory)")
    assert not hardware(CPU, 1, Switches()).endswith(")")
    assert hardware(CPU, 2, Switches(compiled=True)).endswith(" (float32, compiled)")


@pytest.mark.parametrize("name", ["recompile_limit", "cache_size_limit"])
def test_the_limit_of_compilations_has_a_name_in_every_torch(name: str) -> None:
    config = SimpleNamespace(**{name: 1})
    allow_compilations(config)
    assert getattr(config, name) >= len(VIEWS)
    assert vars(config).keys() == {name}


def test_without_onednn_an_arm_processor_computes_in_float32(monkeypatch: pytest.MonkeyPatch) -> None:
    """That is torch for macOS."""
    monkeypatch.setattr(platform, "machine", lambda: "arm64")
    monkeypatch.setattr(torch.ops, "mkldnn", object())
    monkeypatch.setattr(torch.backends.mkldnn, "is_available", lambda: False)
    assert Switches.of(Pretraining(amp="bf16"), CPU).amp == "off"
