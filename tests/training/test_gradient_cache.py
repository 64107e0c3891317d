from contextlib import nullcontext
from copy import deepcopy
from functools import partial
from typing import Any

import pytest
import torch
from torch import Tensor, nn

from cocon.config.schema import Loss, Network, Recipe, Stage
from cocon.errors import ConfigError
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork
from cocon.training.gradient_cache import GradientCache, concatenate_outputs
from cocon.training.pretrain import PretrainSettings
from tests.training.small import NETWORK, Job, assert_resumes

CHANNELS = {"rgb": 3, "flow": 2}


def make_inputs(seed: int) -> dict[str, Tensor]:
    torch.manual_seed(seed)
    return {view: torch.randn(2, 3, channels, 2, 32, 32).double() for view, channels in CHANNELS.items()}


def test_the_gradient_is_that_of_all_batches_at_once_and_statistics_follow_the_first() -> None:
    cached = nn.ModuleDict({view: ViewNetwork(count, Network(**NETWORK)) for view, count in CHANNELS.items()})
    plain = deepcopy(cached.double())
    loss = CoConLoss(Loss(), "cocon")
    outputs = []
    statistics = []
    for seed in range(3):
        outputs.append({view: plain[view](x, 1) for view, x in make_inputs(seed).items()})
        statistics.append([buffer.clone() for buffer in plain.buffers()])
    loss(concatenate_outputs(outputs)).total.backward()

    cache = GradientCache(dict(cached), [partial(make_inputs, seed) for seed in range(3)], nullcontext)
    loss(cache.forward(1)).total.backward()
    assert all(weight.grad is None for weight in cached["rgb"].encoder.parameters()), "no graph was kept"
    cache.backward()

    for found, expected in zip(cached.parameters(), plain.parameters(), strict=True):
        torch.testing.assert_close(found.grad, expected.grad)
    torch.testing.assert_close(list(cached.buffers()), statistics[0])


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
