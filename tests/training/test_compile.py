"""Compiled training steps, without the code that torch.compile generates: that takes minutes."""

from collections.abc import Iterator
from functools import partialmethod
from pathlib import Path
from typing import Any

import pytest
import torch
import torch.distributed as dist
from torch import nn
from torch._dynamo.utils import counters
from torch.nn.parallel import DistributedDataParallel

from cocon.config.schema import Network
from cocon.registry.views import VIEWS as ALL
from cocon.training.loop import RunContext
from cocon.training.state import RunState
from tests.training.small import silent_context
from tests.training.test_host_waits import finetuning, losses, pretraining

VIEWS = ("rgb", "flow")
SHAPES: dict[str, dict[str, Any]] = {"resnet2d3d": {"layers": (1, 1, 1, 1)}, "r2plus1d_18": {}, "s3d": {}}


@pytest.fixture(autouse=True)
def only_traced(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Graphs are made, and run operator by operator; more of them than the limit are an error."""
    monkeypatch.setattr(nn.Module, "compile", partialmethod(nn.Module.compile, backend="eager"))
    torch._dynamo.reset()
    counters.clear()
    with torch._dynamo.config.patch(recompile_limit=8, fail_on_recompile_limit_hit=True):
        yield
    torch._dynamo.reset()
    torch.compiler.set_stance("default")


def made() -> int:
    """The graphs so far."""
    return int(counters["stats"]["unique_graphs"])


@pytest.fixture
def context(tmp_path: Path) -> RunContext:
    return silent_context(RunState(tmp_path, {}))


def network(encoder: str) -> Network:
    return Network(encoder=encoder, width=8, features=16, dropout=0.0, **SHAPES[encoder])


@pytest.mark.parametrize("encoder", SHAPES)
@pytest.mark.thorough
def test_every_view_is_compiled_once_and_losses_stay(context: RunContext, encoder: str) -> None:
    shape = network(encoder)
    views = VIEWS if encoder == "resnet2d3d" else VIEWS[:1]  # deep ones take long to trace
    plain = losses(pretraining(context, "cocon", 4, views, shape))
    assert made() == 0
    trainer = pretraining(context, "cocon", 4, views, shape, compile=True)
    found = losses(trainer)
    assert found[0] == pytest.approx(plain[0], rel=1e-4)
    assert found == pytest.approx(plain, rel=1e-2)  # Adam's first steps enlarge any rounding
    assert made() == len(views)
    assert sum(counters["graph_break"].values()) == 0


def test_evaluation_is_not_compiled_and_names_stay(context: RunContext) -> None:
    trainer = pretraining(context, "cocon", 4, VIEWS, network("resnet2d3d"), compile=True)
    names = list(trainer.module.state_dict())
    losses(trainer, 2)
    before = made()
    trainer.model.eval()
    with torch.no_grad():
        for batch in range(1, 3):
            inputs = {view: torch.rand(batch, 4, ALL[view].channels, 2, 32, 32) for view in VIEWS}
            trainer.model([inputs.copy])
    assert made() == before
    assert list(trainer.module.state_dict()) == names
    assert not [name for name in names if "_orig_mod" in name]
    assert losses(trainer, 1)
    assert made() == before


@pytest.mark.thorough
def test_the_layout_of_weights_stays(context: RunContext, monkeypatch: pytest.MonkeyPatch) -> None:
    """Here the backward pass is traced, too, which takes several times as long."""
    monkeypatch.setattr(nn.Module, "compile", partialmethod(nn.Module.compile, backend="aot_eager"))
    settings = {"channels_last_3d": True, "clip_gradient": 1.0}
    shape = network("resnet2d3d")
    plain = losses(pretraining(context, "cocon", 4, VIEWS[:1], shape, **settings), 2)
    trainer = pretraining(context, "cocon", 4, VIEWS[:1], shape, compile=True, **settings)
    assert losses(trainer, 2) == pytest.approx(plain, rel=1e-3)
    weights = [p for p in trainer.parameters if p.dim() == 5]
    assert all(p.is_contiguous(memory_format=torch.channels_last_3d) for p in weights)


@pytest.mark.thorough
def test_under_ddp_losses_and_graphs_are_the_same(context: RunContext) -> None:
    shape = network("resnet2d3d")
    plain = losses(pretraining(context, "cocon", 4, VIEWS, shape))
    trainer = pretraining(context, "cocon", 4, VIEWS, shape, compile=True)
    dist.init_process_group("gloo", store=dist.HashStore(), rank=0, world_size=1)
    try:
        trainer.model = DistributedDataParallel(
            trainer.module, gradient_as_bucket_view=True, static_graph=True
        )
        found = losses(trainer)
    finally:
        dist.destroy_process_group()
    assert found == pytest.approx(plain, rel=1e-2)
    assert made() == len(VIEWS)


@pytest.mark.parametrize("frozen", [False, True])
@pytest.mark.thorough
def test_fine_tuning(context: RunContext, frozen: bool) -> None:
    def tuned(**settings: Any) -> list[float]:
        torch.manual_seed(0)  # of the new layer
        trainer = finetuning(context, 8, dropout=0.0, backbone_rate=0.0 if frozen else 1.0, **settings)
        trainer.classifier.frozen = frozen
        trainer.classifier.dropout.p = trainer.classifier.aggregator.dropout = 0.0
        return losses(trainer, 2)

    plain = tuned()
    assert tuned(compile=True) == pytest.approx(plain, rel=1e-3)
    assert made() == 1
