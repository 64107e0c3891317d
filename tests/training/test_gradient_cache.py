import itertools
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest
import torch
from torch import Tensor, nn

from cocon.config.schema import Loss, Network, Recipe, Stage
from cocon.errors import ConfigError
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork
from cocon.training.gradient_cache import GradientCache, Pass
from cocon.training.memory import footprint_of
from cocon.training.pretrain import PretrainSettings
from cocon.training.state import RunState
from cocon.training.trainer import Trainer
from cocon.training.view_networks import ViewNetworks
from tests.training import test_host_waits as host_waits
from tests.training.small import NETWORK, Job, assert_resumes, silent_context

CHANNELS = {"rgb": 3, "flow": 2}


BATCHES = 3
PASSES = [Pass(batch, view) for batch in range(BATCHES) for view in CHANNELS]


def make_inputs(seed: int) -> dict[str, Tensor]:
    torch.manual_seed(seed)
    return {view: torch.randn(2, 4, channels, 2, 32, 32).double() for view, channels in CHANNELS.items()}


def new_networks() -> dict[str, ViewNetwork]:
    torch.manual_seed(0)
    settings = Network(**NETWORK | {"dropout": 0.3})
    return {view: ViewNetwork(channels, settings).double() for view, channels in CHANNELS.items()}


def step(networks: dict[str, ViewNetwork], cache: GradientCache) -> list[Tensor]:
    """Return the gradients and the statistics of batch norm after a loss over all batches."""
    module = ViewNetworks(networks, 2, nullcontext, None)
    batches = [partial(make_inputs, seed) for seed in range(BATCHES)]
    CoConLoss(Loss(), "cocon")(module(batches, cache)).total.backward()
    cache.backward(batches)
    return [*(weight.grad for weight in module.parameters()), *module.buffers()]


def step_keeping(kept: list[Pass]) -> list[Tensor]:
    networks = new_networks()
    return step(networks, GradientCache(networks, nullcontext, kept))


def test_gradient_and_dropout_are_those_of_a_gpu_per_batch_and_statistics_follow_the_first() -> None:
    plain = nn.ModuleDict(new_networks())
    by_batch = []
    statistics = []
    for seed in range(BATCHES):
        by_batch.append({view: plain[view](x, 2) for view, x in make_inputs(seed).items()})
        statistics.append([buffer.clone() for buffer in plain.buffers()])
    outputs = {
        view: tuple(torch.cat([outputs[view][part] for outputs in by_batch]) for part in range(2))
        for view in CHANNELS
    }
    CoConLoss(Loss(), "cocon")(outputs).total.backward()
    torch.testing.assert_close(
        step_keeping([]), [*(weight.grad for weight in plain.parameters()), *statistics[0]]
    )


@pytest.mark.parametrize("kept", [PASSES, PASSES[:3], PASSES[1::2]])
def test_kept_activations_save_their_passes_and_change_no_bit(kept: list[Pass]) -> None:
    with patch.object(ViewNetwork, "encode", autospec=True, side_effect=ViewNetwork.encode) as encode:
        found = step_keeping(kept)
    assert encode.call_count == 2 * len(PASSES) - len(kept)
    torch.testing.assert_close(found, step_keeping([]), rtol=0, atol=0)


def run_out_at(call: int) -> Callable[..., None]:
    """Return a hook that runs out of memory at one of its calls."""
    calls = itertools.count()

    def run_out(*_: object) -> None:
        if next(calls) == call:
            raise torch.OutOfMemoryError("CUDA out of memory")

    return run_out


def trainer_with_queue(folder: Path) -> Trainer:
    """Its step has two losses of two batches of two views."""
    stage = {"batch_size": 2, "global_batch_size": 4, "accumulate": 2}
    context = silent_context(RunState(folder, {}))
    return host_waits.pretraining(context, "coclr", 2, ("rgb", "flow"), stage2=stage, loss={"queue": 12})


def state_after_a_step(trainer: Trainer) -> list[Tensor]:
    trainer.training_step(list(itertools.islice(trainer.loader, 4))).read()
    return list(trainer.module.state_dict().values())


def in_augmentation(trainer: Trainer, hook: Callable[..., None]) -> None:
    augment = trainer.augment
    trainer.augment = lambda *arguments: hook() or augment(*arguments)


def in_loss(trainer: Trainer, hook: Callable[..., None], *, backward: bool = False) -> None:
    compute_loss = trainer.compute_loss

    def hooked(*arguments: Any) -> dict[str, Tensor]:
        values = compute_loss(*arguments)
        if not backward:
            hook()
        elif trainer.model.training:
            values["loss"].register_hook(hook)
        return values

    trainer.compute_loss = hooked


def middle_layer(trainer: Trainer) -> nn.Module:
    """Return a layer before which half of an encoder's statistics or gradients have changed."""
    return trainer.networks["rgb"].encoder.stage2[0].conv1


PLACES = {
    "augmentation": in_augmentation,
    "forward": lambda trainer, hook: middle_layer(trainer).register_forward_hook(hook),
    "loss": in_loss,
    "backward of the loss": partial(in_loss, backward=True),
    "backward": lambda trainer, hook: middle_layer(trainer).weight.register_hook(hook),
}


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("call", [0, 1])
def test_a_lack_of_memory_anywhere_in_a_step_changes_no_bit(tmp_path: Path, place: str, call: int) -> None:
    trainer = trainer_with_queue(tmp_path)
    PLACES[place](trainer, run_out_at(call))
    found = state_after_a_step(trainer)
    torch.testing.assert_close(found, state_after_a_step(trainer_with_queue(tmp_path)), rtol=0, atol=0)
    assert trainer.cache.kept == PASSES[:2]


@pytest.mark.parametrize("place", ["backward", "backward without kept passes", "optimiser"])
def test_the_driver_gets_the_memory_that_torch_has_cached(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, place: str
) -> None:
    empty_cache = Mock()
    monkeypatch.setattr(torch.cuda, "empty_cache", empty_cache)

    def ask_the_driver(*_: object) -> None:
        if not empty_cache.called:
            raise RuntimeError("cuDNN error: CUDNN_STATUS_ALLOC_FAILED")

    trainer = trainer_with_queue(tmp_path)
    if place == "optimiser":
        trainer.optimiser.register_step_pre_hook(ask_the_driver)
    else:
        PLACES["backward"](trainer, ask_the_driver)
    if place == "backward without kept passes":
        trainer.cache.kept = []
    state_after_a_step(trainer)
    assert trainer.optimiser.state


@pytest.mark.parametrize(
    ("error", "attempts"),
    [
        (torch.OutOfMemoryError(), 4),
        (RuntimeError("shapes differ"), 1),
        (torch.distributed.DistBackendError("NCCL error: Cuda failure 2 'out of memory'"), 1),
    ],
)
def test_a_step_is_given_up_once_it_keeps_nothing(error: Exception, attempts: int) -> None:
    networks = new_networks()
    work = Mock(side_effect=error)
    with pytest.raises(type(error)):
        GradientCache(networks, nullcontext, PASSES).with_room(work, nn.ModuleDict(networks))
    assert work.call_count == attempts


@pytest.mark.parametrize(("passes_of_rgb", "expected"), [(0, 0), (1.1, 1), (100, 4)])
def test_as_many_passes_keep_their_activations_as_fit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, passes_of_rgb: float, expected: int
) -> None:
    of_pass = 2 * footprint_of("rgb", host_waits.CLIP, host_waits.NETWORK).per_clip
    monkeypatch.setattr("cocon.training.memory.KEPT_ON_CPU", passes_of_rgb * of_pass)
    stage = {"batch_size": 2, "global_batch_size": 4}
    context = silent_context(RunState(tmp_path, {}))
    trainer = host_waits.pretraining(context, "cocon", 2, ("rgb", "flow"), stage2=stage)
    assert trainer.cache.kept == PASSES[:expected]


def test_a_training_resumes_in_the_middle_of_an_epoch(job: Job) -> None:
    rows = assert_resumes(job(stage1={"epochs": 1, "batch_size": 4, "global_batch_size": 8}), 1)
    assert rows[-1]["step"] == 2


@pytest.mark.parametrize(
    ("keys", "clips_by_processes"),
    [
        ({}, {1: 64, 2: 64, 4: 64, 3: 48, 8: 128}),
        ({"batch_size": 16}, {1: 16, 2: 32}),
        ({"accumulate": 4}, {1: 16, 2: 32}),
        ({"batch_size": 8, "global_batch_size": 64}, {1: 64, 8: 64}),
    ],
)
def test_the_contrasted_clips(keys: dict[str, Any], clips_by_processes: dict[int, int]) -> None:
    stage = Recipe(pretraining={"stage2": keys}).pretraining.stage2
    assert {count: stage.contrasted_clips(count) for count in clips_by_processes} == clips_by_processes


def test_the_single_command_keeps_one_batch_per_process() -> None:
    longer = PretrainSettings(pretraining={"stage2": {"epochs": 70}})
    for settings in (PretrainSettings(), longer):
        assert settings.pretraining.stage2.contrasted_clips(1) == 16


def test_a_global_batch_that_cannot_be_divided_is_refused() -> None:
    with pytest.raises(ValueError, match="multiple of batch_size, which is 12"):
        Stage(epochs=1, batch_size=12, global_batch_size=64)
    with pytest.raises(ConfigError, match="64 cannot be divided among 3 processes"):
        Stage(epochs=1, global_batch_size=64).contrasted_clips(3)
