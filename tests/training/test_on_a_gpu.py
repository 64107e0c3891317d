"""What only a GPU does: steps without a wait, and the same training with each switch on and off."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import torch

from cocon.training.devices import World
from cocon.training.state import RunState
from cocon.training.step import in_groups
from cocon.training.switches import Switches
from tests.training.small import silent_context
from tests.training.test_host_waits import NETWORK, TRAINED, finetuning, losses, pretraining

pytestmark = [pytest.mark.gpu, pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU")]
EXACT = {"amp": "off", "tf32": False}


@pytest.fixture
def context(tmp_path: Path) -> Any:
    return lambda device: silent_context(RunState(tmp_path, {}), World(torch.device(device)))


@pytest.mark.parametrize("preset", ["cocon", "coclr"])
@pytest.mark.parametrize("amp", ["auto", "fp16", "off"])
def test_no_step_of_pretraining_synchronises(context: Any, preset: str, amp: str) -> None:
    """torch makes an error of everything that waits for the device."""
    _no_wait(pretraining(context("cuda"), preset, 4, amp=amp, clip_gradient=1.0))


@pytest.mark.parametrize("amp", ["auto", "fp16"])
def test_no_step_with_gradient_caching_synchronises(context: Any, amp: str) -> None:
    stage = {"batch_size": 2, "global_batch_size": 4}
    _no_wait(pretraining(context("cuda"), "cocon", 2, amp=amp, stage2=stage))


@pytest.mark.parametrize(("room", "kept"), [(1e12, 3), (0, 0)])
def test_a_single_batch_keeps_the_views_that_fit(
    context: Any, monkeypatch: pytest.MonkeyPatch, room: float, kept: int
) -> None:
    network = NETWORK.model_copy(update={"dropout": 0.0})
    on_cpu = pretraining(context("cpu"), "cocon", 4, TRAINED, network, **EXACT)
    monkeypatch.setattr("cocon.training.trainer.room_for_activations", lambda *_: room)
    on_gpu = pretraining(context("cuda"), "cocon", 4, TRAINED, network, **EXACT)
    assert len(on_gpu.cache.kept) == kept
    assert on_cpu.cache is None
    assert losses(on_gpu) == pytest.approx(losses(on_cpu), rel=0.02)


@pytest.mark.parametrize(
    ("fits_here", "fits_there", "is_synchronised", "kept"),
    [
        (True, True, False, None),
        (True, False, False, 3),
        (False, True, False, 0),
        (True, True, True, None),
        (True, False, True, 0),
    ],
)
def test_all_processes_cache_gradients_if_one_of_them_must(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    fits_here: bool,
    fits_there: bool,
    is_synchronised: bool,
    kept: int | None,
) -> None:
    monkeypatch.setattr("cocon.training.trainer.room_for_activations", lambda *_: 1e12 * fits_here)
    monkeypatch.setattr(World, "gather", lambda _, fits: [fits, fits_there])
    monkeypatch.setattr(World, "share", Mock())
    monkeypatch.setattr("cocon.training.step.DistributedDataParallel", Mock())
    first_of_two = silent_context(RunState(tmp_path, {}), World(torch.device("cuda"), 0, 2))
    trainer = pretraining(first_of_two, "cocon", 4, sync_batch_norm=is_synchronised)
    assert (trainer.cache and len(trainer.cache.kept)) == kept
    assert (trainer.model is trainer.module) == (kept is not None), "DDP is for trainings without a cache"


def test_no_step_of_our_recipe_synchronises(context: Any) -> None:
    stage = {"batch_size": 2, "global_batch_size": 4}
    settings = {"optimiser": "muon", "decoupled_weight_decay": True, "loss": {"earned": 20}}
    _no_wait(pretraining(context("cuda"), "cmc_sync", 2, stage2=stage, **settings))


@pytest.mark.parametrize("optimiser", ["adam", "sgd", "muon"])
def test_no_step_of_fine_tuning_synchronises(context: Any, optimiser: str) -> None:
    trainer = finetuning(context("cuda"), 8, optimiser=optimiser, jitter=0.5, clip_gradient=1.0)
    _no_wait(trainer)


def _no_wait(trainer: Any) -> None:
    trainer.model.train()
    loaded = in_groups(trainer.loader, trainer.batches_per_loss)
    values = [trainer.training_step(next(loaded)) for _ in range(2)]
    batches = next(loaded)
    torch.cuda.set_sync_debug_mode("error")
    try:
        values.append(trainer.training_step(batches))
    finally:
        torch.cuda.set_sync_debug_mode("default")
    assert all(torch.tensor(step.read()["loss"]).isfinite() for step in values)


def test_in_float32_the_losses_are_those_of_the_cpu(context: Any) -> None:
    """Without dropout, which every device draws for itself."""
    network = NETWORK.model_copy(update={"dropout": 0.0})
    found = [
        losses(pretraining(context(device), "cocon", 4, TRAINED, network, **EXACT))
        for device in ("cpu", "cuda")
    ]
    assert found[1] == pytest.approx(found[0], rel=0.02)


@pytest.mark.parametrize(
    "switch", [{"fused_optimiser": False}, {"pin_memory": False}, {"channels_last_3d": False}, {"tf32": True}]
)
def test_a_switch_changes_how_numbers_are_rounded_and_nothing_else(
    context: Any, switch: dict[str, Any]
) -> None:
    found = [
        losses(pretraining(context("cuda"), "cocon", 4, **{**EXACT, **chosen})) for chosen in ({}, switch)
    ]
    assert found[1] == pytest.approx(found[0], rel=0.02)


def test_what_a_gpu_has_saved_a_cpu_continues(context: Any, caplog: pytest.LogCaptureFixture) -> None:
    here = pretraining(context("cuda"), "cpc", 4)
    losses(here)
    assert here.switches != Switches()
    there = pretraining(context("cpu"), "cpc", 4)
    path = here.state.save(here.state_dict(), 2)
    there.reporter._silent = False
    caplog.set_level("INFO", "cocon")
    there._restore(path)
    losses(there, 1)
    assert "made with bf16" in caplog.text
